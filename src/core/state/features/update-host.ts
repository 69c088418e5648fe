/** What an update needs to know of the inside of a host, and what it can do there. Kernels are named as by `uname -r`. */

/** Cheap to read: no network, no lock. Read every few seconds while a host upgrades or comes back. */
export type HostFacts = {
  readonly bootId: string
  readonly boot: BootFacts
  /** Reasons to reboot other than the kernel, such as `/run/reboot-required exists`. */
  readonly rebootReasons: readonly string[]
  /** apt or dpkg holds its lock, whoever started it. */
  readonly packagesBusy: boolean
  /** Services of Proxmox that should be active and are not (yet), such as `pve-cluster`. */
  readonly servicesDown: readonly string[]
  readonly problems: readonly HostProblem[]
  /** The unit that was asked about, if any. */
  readonly upgrade?: UpgradeUnit
}

export type BootFacts = {
  readonly loader: 'grub' | 'systemd-boot' | 'unknown'
  readonly runningKernel: string
  /** What the boot loader takes by the owner's settings: their pin, else the newest. `try-kernel` does not change it. */
  readonly nextKernel: string
  /** The owner has pinned `nextKernel`. */
  readonly pinned: boolean
  /** Why the boot loader cannot clear a one-shot entry itself, such as `GRUB cannot write to LVM`. Missing where it can. */
  readonly noOneShot?: string
  /** The kernel that `try-kernel` made the default, until `end-trial`. */
  readonly fallbackKernel?: string
}

/**
 * `blocks`: `upgrade` keeps the host from being touched at all (half-configured packages, a full disk,
 * unattended-upgrades). `reboot` keeps it from being rebooted (a DKMS module is missing for `nextKernel`, networking is
 * disabled). `nothing` is a warning (a held package). After an upgrade both kinds stop the reboot.
 */
export type HostProblem = {
  readonly code: string
  readonly blocks: 'upgrade' | 'reboot' | 'nothing'
  /** Names the host, says what is wrong and what to do. */
  readonly sentence: string
}

/**
 * `missing`: it was never started. `failed` includes a unit that a reboot cut short. The result outlives the unit and a
 * reboot.
 */
export type UpgradeUnit = {
  readonly state: 'missing' | 'running' | 'done' | 'failed'
  /** While it runs, what apt is doing. After a failure, why. After success, changed files that were kept, if any. */
  readonly sentence?: string
}

/** What an upgrade would do, by a simulation after `apt-get update`. */
export type PendingUpgrade = {
  /** Upgraded or newly installed. `from` is missing for new ones. */
  readonly packages: readonly { readonly name: string; readonly from?: string; readonly to: string }[]
  /** Why a reboot will be due afterwards, such as `kernel 6.14.11-4-pve`. Empty for a new kernel behind a pin. */
  readonly rebootReasons: readonly string[]
  readonly problems: readonly HostProblem[]
}

/** Each is safe to repeat, and returns within seconds. */
export type HostAction =
  /** HA maintenance of `target`, which need not be the node on which the command runs. Done when it is queued. */
  | { readonly do: 'maintenance'; readonly target: string; readonly enable: boolean }
  /**
   * Starts the upgrade in a unit of this name, unless that was started before. Done when it is started. `changedFiles`:
   * what becomes of a configuration file that both the owner and the package have changed. After `deadlineMs` downloads
   * are given up; dpkg is never killed.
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
  /** Undoes `try-kernel`: no one-shot entry, and `nextKernel` is the default again. */
  | { readonly do: 'end-trial' }
  /** Reboots only while the boot id is `bootId`, and is done without a reboot otherwise. Refused while dpkg runs. */
  | { readonly do: 'reboot'; readonly bootId: string }
