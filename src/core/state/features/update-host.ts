/**
 * This file defines the data that an update reads from a host and the actions that it runs there. Kernel versions are
 * in the format of `uname -r`.
 */

/**
 * The facts that a host can report without using the network or taking the package lock. The watchdog polls these facts
 * every few seconds while the host upgrades or reboots.
 */
export type HostFacts = {
  readonly bootId: string
  readonly boot: BootFacts
  /** Reasons to reboot other than the kernel, such as `/run/reboot-required exists`. */
  readonly rebootReasons: readonly string[]
  /** Whether any apt or dpkg process holds the package lock. */
  readonly packagesBusy: boolean
  /** The Proxmox services that should be active but are not, such as `pve-cluster`. */
  readonly servicesDown: readonly string[]
  readonly problems: readonly HostProblem[]
  /**
   * The storage that this host serves to other machines. An entry is either the name of a cluster storage or an open
   * client connection, formatted as `SERVICE to ADDRESS`.
   */
  readonly servedStorages?: readonly string[]
  /**
   * The server addresses of each cluster storage, keyed by storage name. Storages that this host serves are omitted.
   */
  readonly storageServers?: Readonly<Record<string, readonly string[]>>
  /** The state of the systemd unit that runs the upgrade, if it was queried. */
  readonly upgrade?: UpgradeUnitStatus
}

export type BootFacts = {
  readonly loader: 'grub' | 'systemd-boot' | 'unknown'
  readonly runningKernel: string
  /**
   * The kernel that the host is configured to boot, which is the pinned kernel or else the newest one. The `try-kernel`
   * action does not change this value.
   */
  readonly nextKernel: string
  /** Whether the administrator has pinned `nextKernel`. */
  readonly pinned: boolean
  /**
   * The reason why the boot loader does not support one-shot boot entries, or undefined if it does. An example is `GRUB
   * cannot write to LVM`, which means that GRUB cannot clear the entry after using it.
   */
  readonly oneShotUnsupportedReason?: string
  /** The previous kernel, which is the boot default while a new kernel is being tried. */
  readonly fallbackKernel?: string
}

/**
 * A problem found on a host. `blocks` specifies what the problem prevents:
 * - `upgrade`: any change to the host. Examples are half-configured packages, a full disk and unattended-upgrades.
 * - `reboot`: only the reboot. Examples are a missing DKMS module for `nextKernel` and disabled networking.
 * - `nothing`: the problem is only a warning, such as a held package.
 *
 * If the upgrade has already run, both `upgrade` and `reboot` prevent the reboot.
 */
export type HostProblem = {
  readonly code: string
  readonly blocks: 'upgrade' | 'reboot' | 'nothing'
  /** A message that names the host, the problem and the remedy. */
  readonly sentence: string
}

/**
 * The state of the systemd unit that runs the upgrade. `missing` means that the unit never started. An upgrade that was
 * interrupted by a reboot is reported as `failed`. The result remains available after the unit exits and after a
 * reboot.
 */
export type UpgradeUnitStatus = {
  readonly state: 'missing' | 'running' | 'done' | 'failed'
  /**
   * Details of the upgrade. This is apt's progress while it is running, or the error if it failed. After a successful
   * upgrade, it lists the configuration files that were kept.
   */
  readonly sentence?: string
}

/** The result of simulating the upgrade after `apt-get update`. */
export type PendingUpgrade = {
  /** The packages to upgrade or install. `from` is undefined for new ones. */
  readonly packages: readonly { readonly name: string; readonly from?: string; readonly to: string }[]
  /**
   * The reasons why a reboot will be needed, such as `kernel 6.14.11-4-pve`. A new kernel is not listed if another is
   * pinned.
   */
  readonly rebootReasons: readonly string[]
  readonly problems: readonly HostProblem[]
}

/** An action that an update runs on a host. Each action is idempotent and returns within seconds. */
export type HostAction =
  /**
   * Enables or disables HA maintenance for `target`, which may be another node. It completes once the command is
   * queued.
   */
  | { readonly do: 'maintenance'; readonly target: string; readonly enable: boolean }
  /**
   * Starts the upgrade in the systemd unit `unit` and returns without waiting. It does nothing if the unit was already
   * started. `changedFiles` specifies how to resolve conflicts between locally modified configuration files and new
   * package versions. Downloads are abandoned after `deadlineMs`, but dpkg is never killed.
   */
  | {
      readonly do: 'upgrade'
      readonly unit: string
      readonly securityOnly: boolean
      readonly changedFiles: 'keep' | 'replace'
      readonly deadlineMs: number
    }
  /** Configures the boot loader to boot `kernel` once and `fallback` by default, and reads both settings back. */
  | { readonly do: 'try-kernel'; readonly kernel: string; readonly fallback: string }
  /** Undoes `try-kernel` by removing the one-shot entry and making `nextKernel` the default again. */
  | { readonly do: 'end-trial' }
  /**
   * Reboots the host. If the host's boot ID is no longer `bootId`, the action succeeds without rebooting again. The
   * action is refused while dpkg is running.
   */
  | { readonly do: 'reboot'; readonly bootId: string }
  /**
   * Keeps every CPU busy for `seconds` at the lowest priority. The action completes as soon as the load has started.
   * `pulse` is the sequence number of this burst of load within the load test, starting at 1.
   */
  | { readonly do: 'load'; readonly seconds: number; readonly pulse: number }
  /** Writes the caches of the local file systems to disk before a power cut. It is refused while dpkg runs. */
  | { readonly do: 'sync' }
