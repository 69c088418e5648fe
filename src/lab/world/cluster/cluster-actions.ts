import type { ApplicationSpec } from './spec.ts'
import type { ApplicationFailure } from './types.ts'

/** The run states in which the QEMU process still exists but the VM is not executing. */
export const FROZEN_STATES = ['io-error', 'internal-error', 'guest-panicked', 'paused'] as const

type ClusterSelector = { readonly cluster?: string }

type LinkAction =
  /** Cuts or restores the node's corosync links to all other nodes. The watchdog can still reach its API. */
  | { readonly kind: 'partition' | 'rejoin'; readonly host: string }
  /**
   * Cuts or restores one direction of a corosync link. While it is cut, `host` receives no messages from the node named
   * in `from`. Messages in the other direction still arrive.
   */
  | { readonly kind: 'partition-from' | 'rejoin-from'; readonly host: string; readonly from: string }
  | ({ readonly kind: 'qdevice-down' | 'qdevice-up' } & ClusterSelector)

/** Without `port`, an action applies to all applications of the guest. */
export type ApplicationAction = { readonly guest: string; readonly port?: number } & (
  | ({ readonly kind: 'application-install' } & ApplicationSpec)
  /** By default, the application refuses connections until the next boot of its guest. */
  | { readonly kind: 'application-die'; readonly how?: ApplicationFailure; readonly survivesRestart?: boolean }
  | { readonly kind: 'application-revive' | 'application-remove' }
)

type GuestAction =
  | ApplicationAction
  | { readonly kind: 'guest-addresses'; readonly guest: string; readonly addresses: readonly string[] }
  /** A person changes devices of a running guest, such as `{ usb0: 'host=1-2' }`. Its next start applies the change. */
  | { readonly kind: 'guest-pending'; readonly guest: string; readonly devices: Readonly<Record<string, string>> }
  /** A person reboots the guest through Proxmox. */
  | { readonly kind: 'guest-reboot'; readonly guest: string }
  /** Stops or starts a guest. Stopping simulates a crashed process or a shutdown from inside the guest. */
  | { readonly kind: 'guest-stop' | 'guest-start'; readonly guest: string }
  /** A person shuts the guest down through Proxmox, which leaves a task. `user` may be a token, such as `a@pve!b`. */
  | { readonly kind: 'guest-shutdown'; readonly guest: string; readonly user?: string }
  /** The guest's kernel hangs, while Proxmox still reports it as running. */
  | { readonly kind: 'guest-hang'; readonly guest: string }
  /** QEMU stops executing the VM. The default state is `io-error`. */
  | { readonly kind: 'guest-freeze'; readonly guest: string; readonly state?: (typeof FROZEN_STATES)[number] }
  | { readonly kind: 'guest-resume'; readonly guest: string }
  /** A person pauses a VM through Proxmox, or presses Stop on a guest's start task. */
  | { readonly kind: 'guest-pause' | 'guest-cancel-start'; readonly guest: string }
  /** Sets the memory that the guest uses. If its node lacks the room, the kernel kills the largest guest. */
  | { readonly kind: 'guest-memory'; readonly guest: string; readonly usedMiB: number }
  /** A person restores a backup to the first storage of the node `to`, and starts it. It keeps its fixed addresses. */
  | {
      readonly kind: 'guest-restore'
      readonly guest: string
      readonly to: string
      readonly vmid: number
      readonly name: string
      /** Whether the copy gets its own MAC address and UUID. */
      readonly unique?: boolean
      /** Boots a VM while its disks are still being copied. */
      readonly live?: LiveRestore
    }
  /** A person restores a backup over a stopped VM, which boots while its disks are still being copied. */
  | { readonly kind: 'guest-live-restore'; readonly guest: string; readonly forMs: number }
  /** The node runs out of memory, and its kernel kills the guest. */
  | { readonly kind: 'guest-oom'; readonly guest: string }
  | { readonly kind: 'guest-disk-full' | 'guest-disk-freed'; readonly guest: string }
  | { readonly kind: 'guest-lock'; readonly guest: string; readonly lock: string }
  | { readonly kind: 'guest-unlock'; readonly guest: string }
  | { readonly kind: 'guest-tags'; readonly guest: string; readonly tags: readonly string[] }
  | { readonly kind: 'migration-fail' | 'migration-ok'; readonly guest: string }
  | { readonly kind: 'migrate'; readonly guest: string; readonly to: string }

type StorageAction =
  | { readonly kind: 'storage-full' | 'storage-freed'; readonly storage: string }
  /**
   * Sets Ceph's health status, or mutes the failing health check. Setting the status also enables Ceph if the cluster
   * does not have it yet.
   */
  | ({ readonly kind: 'ceph-warn' | 'ceph-error' | 'ceph-mute' | 'ceph-ok' } & ClusterSelector)
  /** Backs up all guests. With `backup-fail`, this backup and later ones fail. With `backup-ok`, they succeed. */
  | ({ readonly kind: 'backup-fail' | 'backup-ok' } & ClusterSelector)
  /**
   * `backup-often` adds a job that runs every five minutes. `backup-miss` adds that job and makes the scheduler skip
   * all jobs. `backup-omit` adds that job and makes backups leave out one guest per node.
   */
  | ({ readonly kind: 'backup-often' | 'backup-miss' | 'backup-omit' | 'backup-hang' } & ClusterSelector)
  /** Starts a backup of one guest. The guest is locked until the backup finishes. */
  | { readonly kind: 'backup-start'; readonly guest: string; readonly forMs?: number }
  | { readonly kind: 'replication-fail' | 'replication-ok'; readonly job: string }

type NodeAction =
  /** A person masks pve-guests.service for the next boot only, or presses Stop on the running `startall` task. */
  | { readonly kind: 'startall-mask' | 'startall-stop'; readonly host: string }
  /** From the next boot on, `startall` waits until the storages are active, or for at most `timeoutMs`. */
  | {
      readonly kind: 'boot-gate'
      readonly host: string
      readonly storages: readonly string[]
      readonly timeoutMs: number
    }
  | { readonly kind: 'node-maintenance' | 'node-maintenance-end'; readonly host: string }
  | { readonly kind: 'clock-skew'; readonly host: string; readonly skewMs: number }
  | {
      readonly kind: 'updates'
      readonly host: string
      readonly packages: readonly { readonly package: string; readonly from: string; readonly to: string }[]
      /** The version of a newly installed kernel. If set, the node requires a reboot. */
      readonly kernel?: string
    }
  /** Stops watchdog-mux. If an HA daemon is connected to it, the watchdog device resets the machine. */
  | { readonly kind: 'stop-watchdog-mux'; readonly host: string }
  /**
   * Stops or starts the node's corosync-qdevice daemon. While the daemon is stopped, the node does not get the
   * QDevice's vote. The node's API then reports the QDevice status as `{}`.
   */
  | { readonly kind: 'qdevice-daemon-stop' | 'qdevice-daemon-start'; readonly host: string }

export const DISK_ACTIONS = [
  'disk-fail',
  'disk-errors',
  'disk-wear',
  'disk-heat',
  'disk-cool',
  'disk-vanish',
  'disk-replace',
] as const
export const POOL_ACTIONS = [
  'pool-scrub',
  'pool-scrub-errors',
  'pool-metadata-full',
  'pool-stop',
  'pool-repair',
] as const
/** `service-stop` is a crash, `service-break` also fails every start, and `service-shutdown` is a person's stop. */
export const SERVICE_ACTIONS = ['service-stop', 'service-break', 'service-shutdown', 'service-start'] as const
export const RESOURCE_ACTIONS = ['memory-full', 'memory-freed', 'root-full', 'root-freed'] as const
/** These actions affect only corosync's second link, so the node stays in the cluster. */
export const LINK_ACTIONS = ['link-down', 'link-flap', 'link-up'] as const

export type NodeHealthAction = { readonly host: string } & (
  | { readonly kind: (typeof DISK_ACTIONS)[number]; readonly disk: string }
  | { readonly kind: (typeof POOL_ACTIONS)[number]; readonly pool: string }
  | { readonly kind: (typeof SERVICE_ACTIONS)[number]; readonly service: string }
  | { readonly kind: (typeof RESOURCE_ACTIONS | typeof LINK_ACTIONS)[number] }
  /** The node has no room for another guest, although its API shows free memory. `memory-freed` clears the fault. */
  | { readonly kind: 'memory-tight' }
  /** The node's own task list and task logs cannot be read, also after a reboot. */
  | { readonly kind: 'task-log-fail' | 'task-log-ok' }
  /** The node loses its network connection while its kernel keeps logging. A reboot or `heal` clears the fault. */
  | { readonly kind: 'hang-card' }
)

type HaAction =
  | ({ readonly kind: 'disarm-ha'; readonly mode: 'freeze' | 'ignore' } & ClusterSelector)
  | ({ readonly kind: 'arm-ha' } & ClusterSelector)

/** A command that changes a simulated cluster. Actions are plain data. */
export type ClusterAction = LinkAction | GuestAction | StorageAction | NodeAction | NodeHealthAction | HaAction

const CLUSTER_ACTION_KINDS: Readonly<Record<ClusterAction['kind'], true>> = {
  partition: true,
  rejoin: true,
  'partition-from': true,
  'rejoin-from': true,
  'qdevice-down': true,
  'qdevice-up': true,
  'application-install': true,
  'application-die': true,
  'application-revive': true,
  'application-remove': true,
  'guest-addresses': true,
  'guest-pending': true,
  'guest-reboot': true,
  'guest-stop': true,
  'guest-shutdown': true,
  'guest-start': true,
  'guest-hang': true,
  'guest-freeze': true,
  'guest-resume': true,
  'guest-pause': true,
  'guest-cancel-start': true,
  'guest-memory': true,
  'guest-restore': true,
  'guest-live-restore': true,
  'guest-oom': true,
  'guest-disk-full': true,
  'guest-disk-freed': true,
  'guest-lock': true,
  'guest-unlock': true,
  'guest-tags': true,
  migrate: true,
  'migration-fail': true,
  'migration-ok': true,
  'storage-full': true,
  'storage-freed': true,
  'ceph-warn': true,
  'ceph-error': true,
  'ceph-mute': true,
  'ceph-ok': true,
  'disk-fail': true,
  'disk-errors': true,
  'disk-wear': true,
  'disk-heat': true,
  'disk-cool': true,
  'disk-vanish': true,
  'disk-replace': true,
  'pool-scrub': true,
  'pool-scrub-errors': true,
  'pool-metadata-full': true,
  'pool-stop': true,
  'pool-repair': true,
  'service-stop': true,
  'service-break': true,
  'service-shutdown': true,
  'service-start': true,
  'memory-full': true,
  'memory-tight': true,
  'memory-freed': true,
  'task-log-fail': true,
  'task-log-ok': true,
  'root-full': true,
  'root-freed': true,
  'link-down': true,
  'link-flap': true,
  'link-up': true,
  'hang-card': true,
  'backup-fail': true,
  'backup-ok': true,
  'backup-often': true,
  'backup-miss': true,
  'backup-omit': true,
  'backup-hang': true,
  'backup-start': true,
  'replication-fail': true,
  'replication-ok': true,
  'startall-mask': true,
  'startall-stop': true,
  'boot-gate': true,
  'node-maintenance': true,
  'node-maintenance-end': true,
  'clock-skew': true,
  updates: true,
  'stop-watchdog-mux': true,
  'qdevice-daemon-stop': true,
  'qdevice-daemon-start': true,
  'disarm-ha': true,
  'arm-ha': true,
}

export function isClusterAction(action: { readonly kind: string }): action is ClusterAction {
  return Object.hasOwn(CLUSTER_ACTION_KINDS, action.kind)
}

export type LiveRestore = { readonly kind: 'restore' | 'import'; readonly forMs: number }
