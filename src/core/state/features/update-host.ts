/**
 * This file defines what an update reads from a host and the actions that it runs there. Kernels are named as by `uname
 * -r`.
 */

/**
 * The facts about a host that it can report without network access or the package lock. They are polled every few
 * seconds while the host upgrades or reboots.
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
  /** The cluster storages that this host serves, and the types of storage service that it provides to any client. */
  readonly servedStorages?: readonly string[]
  /** The server addresses of the cluster's other storages, keyed by storage name. */
  readonly storageServers?: Readonly<Record<string, readonly string[]>>
  /** The state of the upgrade unit, if it was queried. */
  readonly upgrade?: UpgradeUnit
}

export type BootFacts = {
  readonly loader: 'grub' | 'systemd-boot' | 'unknown'
  readonly runningKernel: string
  /**
   * The kernel that the host is configured to boot: the pinned one, or else the newest. `try-kernel` does not change
   * it.
   */
  readonly nextKernel: string
  /** Whether the administrator has pinned `nextKernel`. */
  readonly pinned: boolean
  /**
   * The reason why the boot loader cannot clear a one-shot entry, such as `GRUB cannot write to LVM`. The field is
   * undefined if one-shot entries work.
   */
  readonly oneShotUnsupportedReason?: string
  /** The previous kernel, which is the boot default while a new kernel is being tried. */
  readonly fallbackKernel?: string
}

/**
 * A problem on a host. If `blocks` is `upgrade`, the host is not touched at all (half-configured packages, a full disk,
 * unattended-upgrades). `reboot` only prevents the reboot (a missing DKMS module for `nextKernel`, disabled
 * networking), and `nothing` is a warning (a held package). After an upgrade, both blocking kinds prevent the reboot.
 */
export type HostProblem = {
  readonly code: string
  readonly blocks: 'upgrade' | 'reboot' | 'nothing'
  /** A message that names the host, the problem and the remedy. */
  readonly sentence: string
}

/**
 * The state of the systemd unit that runs the upgrade. `missing` means that it never started, and `failed` includes an
 * interruption by a reboot. The result survives both the unit and a reboot.
 */
export type UpgradeUnit = {
  readonly state: 'missing' | 'running' | 'done' | 'failed'
  /** The progress of apt while it runs, the reason after a failure, or the kept configuration files after a success. */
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

/** The actions on a host. Each is idempotent and returns within seconds. */
export type HostAction =
  /**
   * Enables or disables HA maintenance for `target`, which may be another node. It completes once the command is
   * queued.
   */
  | { readonly do: 'maintenance'; readonly target: string; readonly enable: boolean }
  /**
   * Starts the upgrade in a systemd unit of this name, unless it was already started, and completes at once.
   * `changedFiles` decides what happens to configuration files that both the administrator and the package changed.
   * Downloads are abandoned after `deadlineMs`, but dpkg is never killed.
   */
  | {
      readonly do: 'upgrade'
      readonly unit: string
      readonly securityOnly: boolean
      readonly changedFiles: 'keep' | 'replace'
      readonly deadlineMs: number
    }
  /** Makes `fallback` the default and `kernel` the one-shot entry, and reads both back. */
  | { readonly do: 'try-kernel'; readonly kernel: string; readonly fallback: string }
  /** Undoes `try-kernel` by removing the one-shot entry and making `nextKernel` the default again. */
  | { readonly do: 'end-trial' }
  /**
   * Reboots the host if its boot ID is still `bootId`, and otherwise succeeds without a reboot. It is refused while
   * dpkg runs.
   */
  | { readonly do: 'reboot'; readonly bootId: string }
  /**
   * Keeps every CPU busy for `seconds` at the lowest priority. The action completes as soon as the load has started.
   * `pulse` numbers the loads of a test, starting at 1.
   */
  | { readonly do: 'load'; readonly seconds: number; readonly pulse: number }
  /** Writes the caches of the local file systems to disk before a power cut. It is refused while dpkg runs. */
  | { readonly do: 'sync' }
