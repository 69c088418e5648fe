import type { AlertDefinition, AlertSubjectKind } from './own-types.ts'
import type { Labels } from './types.ts'

const SECOND = 1_000
const MINUTE = 60 * SECOND
const HOUR = 60 * MINUTE

/** The alerts about a Proxmox cluster. The rules that trigger them are in src/core/cluster/conditions/. */
export const CLUSTER_ALERTS = {
  PveNodeOffline: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means:
      'The quorate nodes report that a node is offline. The alert waits ten minutes after an intentional reboot, and an hour after a clean shutdown.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
  },
  PveQuorumLost: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means: 'A node, or the whole cluster, has lost quorum: nodes with active HA will be reset by their watchdogs.',
    forMs: 15 * SECOND,
    keepFiringMs: MINUTE,
  },
  PveMarginZero: {
    severity: 'warning',
    about: 'cluster',
    kind: 'observed',
    means: 'The cluster has lost votes and will lose quorum if it loses one more.',
    forMs: 2 * MINUTE,
    keepFiringMs: MINUTE,
  },
  PveQDeviceDown: {
    severity: 'warning',
    about: 'cluster',
    kind: 'observed',
    means: 'The QDevice is not voting. The cluster still has quorum, but survives fewer failures.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
  },
  PveVotesMissing: {
    severity: 'warning',
    about: 'cluster',
    kind: 'observed',
    means: 'The votes of offline nodes or of the QDevice have been missing for 15 minutes.',
    forMs: 15 * MINUTE,
    keepFiringMs: MINUTE,
  },
  PveViewsDisagree: {
    severity: 'warning',
    about: 'cluster',
    kind: 'observed',
    means: 'The nodes do not agree on who is a member, on quorum, or on the version of corosync.conf.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
  },
  PveViewStale: {
    severity: 'warning',
    about: 'node',
    kind: 'observed',
    means:
      'An online node, or every node, is not reporting its view of the cluster: actions that depend on that information are blocked.',
    forMs: 3 * MINUTE,
    keepFiringMs: MINUTE,
  },
  PveStorageFull: {
    severity: 'warning',
    about: 'storage',
    kind: 'observed',
    means: 'A storage is more than 90 % full.',
    forMs: 5 * MINUTE,
    keepFiringMs: 5 * MINUTE,
  },
  PveStorageInactive: {
    severity: 'critical',
    about: 'storage',
    kind: 'observed',
    means: 'A storage that is enabled is not active, and its node has been up for ten minutes.',
    forMs: 2 * MINUTE,
    keepFiringMs: MINUTE,
  },
  PveBackupFailed: {
    severity: 'warning',
    about: 'guest-or-node',
    kind: 'observed',
    means: 'The last backup of a guest, or of the guests of a node, failed.',
    forMs: 0,
    keepFiringMs: 0,
  },
  PveGuestNotBackedUp: {
    severity: 'warning',
    about: 'guest',
    kind: 'observed',
    means:
      'A guest is not in any enabled backup job, or no job is enabled at all. Templates, guests that a job leaves out by name and those tagged `no-alert` are exempt.',
    forMs: HOUR,
    keepFiringMs: 0,
  },
  PveReplicationFailed: {
    severity: 'warning',
    about: 'job',
    kind: 'observed',
    means: 'A replication job failed when it last ran.',
    forMs: 5 * MINUTE,
    keepFiringMs: 0,
  },
  PveReplicationStale: {
    severity: 'warning',
    about: 'job',
    kind: 'observed',
    means: 'The last successful replication is more than three scheduled intervals ago.',
    forMs: 5 * MINUTE,
    keepFiringMs: 0,
  },
  PveGuestDown: {
    severity: 'critical',
    about: 'guest',
    kind: 'observed',
    means:
      'A guest is stopped although onboot or HA should keep it running. The tags `no-alert` and `maintenance` silence it.',
    forMs: 3 * MINUTE,
    keepFiringMs: MINUTE,
  },
  PveGuestMaintenanceTagStale: {
    severity: 'warning',
    about: 'guest',
    kind: 'observed',
    means: 'A guest has had the tag `maintenance` for a day: nobody is notified if it goes down.',
    forMs: 24 * HOUR,
    keepFiringMs: 0,
  },
  PveGuestNotStarted: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means: 'Guests that are set to start with their node have not run since it booted.',
    forMs: MINUTE,
    keepFiringMs: 0,
  },
  PveGuestLockStuck: {
    severity: 'warning',
    about: 'guest',
    kind: 'observed',
    means:
      'A guest has been locked for half an hour although no task is running on it, so it can be neither started nor backed up.',
    forMs: 30 * MINUTE,
    keepFiringMs: 0,
  },
  PveHaError: {
    severity: 'critical',
    about: 'guest',
    kind: 'observed',
    means: 'HA has given up on a service: the service stays unmanaged until an operator intervenes.',
    forMs: MINUTE,
    keepFiringMs: 0,
  },
  PveHaFence: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means: 'HA is fencing a node: its services start on other nodes once the node is known to be down.',
    forMs: 0,
    keepFiringMs: 0,
  },
  PveFenceCountdown: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means: 'According to its journal, a node is about to be reset by its watchdog.',
    forMs: 0,
    keepFiringMs: 0,
  },
  PveNodeRebooted: {
    severity: 'critical',
    about: 'node',
    kind: 'observed',
    means: 'A node has rebooted unexpectedly. The alert gives the cause, and resolves after an hour.',
    forMs: 0,
    keepFiringMs: 0,
    everyTime: true,
  },
  PveRebootRequired: {
    severity: 'info',
    about: 'node',
    kind: 'observed',
    means: 'A newer kernel is installed than the running one.',
    forMs: HOUR,
    keepFiringMs: 0,
  },
  PveUpdatesPending: {
    severity: 'info',
    about: 'node',
    kind: 'observed',
    means: 'Package updates are available for a node.',
    forMs: HOUR,
    keepFiringMs: 0,
  },
  PveTimeSkew: {
    severity: 'warning',
    about: 'node',
    kind: 'observed',
    means: 'The clock of a node differs from those of the others.',
    forMs: 5 * MINUTE,
    keepFiringMs: 5 * MINUTE,
  },
  PveCertificateExpiring: {
    severity: 'warning',
    about: 'node',
    kind: 'observed',
    means:
      'A certificate of a node expires within 12 days, although Proxmox renews its own certificates two weeks before they expire.',
    forMs: 0,
    keepFiringMs: 0,
  },
  PveApiUnreadable: {
    severity: 'warning',
    about: 'node',
    kind: 'observed',
    means: 'A node rejects the API token or denies access to some data, or another server responds at its address.',
    forMs: 2 * MINUTE,
    keepFiringMs: MINUTE,
  },
} as const satisfies Record<string, AlertDefinition>

export type ClusterAlert = keyof typeof CLUSTER_ALERTS

/** The one-line summary of each alert. `what` is `pve1 in cluster home`, or `cluster home` for the whole cluster. */
const SUMMARIES: Record<ClusterAlert, (what: string, parts: { name: string; cluster: string }) => string> = {
  PveNodeOffline: (_what, { name, cluster }) => `${name || 'A node'} is offline in cluster ${cluster}`,
  PveQuorumLost: (what) => `${what} has lost quorum`,
  PveMarginZero: (what) => `${what} will lose quorum if one more vote is lost`,
  PveQDeviceDown: (what) => `The QDevice of ${what} is not voting`,
  PveVotesMissing: (what) => `Votes are missing in ${what}`,
  PveViewsDisagree: (what) => `The nodes of ${what} disagree about its state`,
  PveViewStale: (what) => `${what} is not reporting its status`,
  PveStorageFull: (what) => `Storage ${what} is nearly full`,
  PveStorageInactive: (what) => `Storage ${what} is not active`,
  PveBackupFailed: (what) => `The last backup of ${what} failed`,
  PveGuestNotBackedUp: (what) => `${what} is not backed up`,
  PveReplicationFailed: (what) => `Replication job ${what} is failing`,
  PveReplicationStale: (what) => `Replication job ${what} is overdue`,
  PveGuestDown: (what) => `${what} is down but should be running`,
  PveGuestMaintenanceTagStale: (what) => `${what} has been tagged maintenance for a day`,
  PveGuestNotStarted: (what) => `Guests did not start when ${what} booted`,
  PveGuestLockStuck: (what) => `${what} is locked with no task running`,
  PveHaError: (what) => `HA has given up on ${what}`,
  PveHaFence: (what) => `HA is fencing ${what}`,
  PveFenceCountdown: (what) => `${what} is about to be reset by its watchdog`,
  PveNodeRebooted: (what) => `${what} has rebooted unexpectedly`,
  PveRebootRequired: (what) => `${what} needs a reboot for its new kernel`,
  PveUpdatesPending: (what) => `${what} has updates to install`,
  PveTimeSkew: (what) => `The clock of ${what} is out of sync`,
  PveCertificateExpiring: (what) => `A certificate of ${what} expires soon`,
  PveApiUnreadable: (what) => `The API of ${what} cannot be read in full`,
}

/**
 * Returns `web1 (qemu/100)` for the ID `qemu/100` if the alert's description names the guest that way, and otherwise the
 * ID. The subject and labels cannot hold the name, because renaming a guest would then create a new alert.
 */
export function guestDisplayNameFromDescription(description: string, id: string): string {
  const end = description.indexOf(` (${id})`)
  return end < 0 || !/^(?:qemu|lxc)\//.test(id) ? id : `${description.slice(0, end).split(' ').at(-1)} (${id})`
}

/** Returns the summary of a cluster alert. `subject` is `CLUSTER` or `CLUSTER/NAME`, such as `home/qemu/100`. */
export function clusterSummary(alert: ClusterAlert, subject: string, description: string): string {
  const [cluster = '', ...rest] = subject.split('/')
  const name = guestDisplayNameFromDescription(description, rest.join('/'))
  const what = name === '' ? `cluster ${cluster}` : `${name} in cluster ${cluster}`
  const summary = SUMMARIES[alert](what, { name, cluster })
  return name === '' ? summary.replace(/^cluster /, 'Cluster ') : summary
}

/**
 * Derives the labels of an alert from its subject: `home` (a cluster), `home/pve1` (a node), `home/qemu/100` (a guest),
 * `home/pve1/local` (a local storage) or `home/nfs` (a shared storage).
 */
export function clusterLabels(about: AlertSubjectKind, subject: string): Labels {
  const [cluster = '', ...rest] = subject.split('/')
  const within = rest.join('/')
  if (within === '') return { cluster }
  switch (about) {
    case 'guest':
      return { cluster, guest: within }
    case 'guest-or-node':
      return /^(?:qemu|lxc)\//.test(within) ? { cluster, guest: within } : { cluster, node: within }
    case 'storage':
      return rest.length > 1
        ? { cluster, node: rest[0] ?? '', storage: rest.slice(1).join('/') }
        : { cluster, storage: within }
    case 'job':
      return { cluster, job: within }
    default:
      return { cluster, node: within }
  }
}
