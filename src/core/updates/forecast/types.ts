import type { Hold } from '../../codes.ts'
import type { PendingUpgrade } from '../../state/features/update-host.ts'
import type { HostStep, Placement } from '../../state/features/updates.ts'

/** A preview of an update run, assuming that it begins now and nothing blocks it. Times are rough estimates. */
export type UpdateForecast = {
  readonly securityOnly: boolean
  /** The time until the next update window, or 0 if the run would begin at once. */
  readonly startsInMs: number
  readonly takesMs: number
  /** The blocking conditions that apply to several hosts or to the whole update. */
  readonly objections: readonly Hold[]
  readonly hosts: readonly HostForecast[]
}

export type HostForecast = {
  readonly host: string
  readonly canary: boolean
  readonly runsWatchdog: boolean
  /** The pending packages. It is undefined if the host could not be checked, and `objections` then gives the reason. */
  readonly packages?: PendingUpgrade['packages']
  /** The reasons for a reboot, or an empty list if none is needed. */
  readonly rebootReasons: readonly string[]
  /** A message that says what happens if the reboot hangs. */
  readonly ifRebootHangs?: string
  readonly guests: readonly Placement[]
  /**
   * The planned actions, or an empty list if the host is up to date. `atMs` is the offset from the start of the run.
   */
  readonly steps: readonly { readonly atMs: number; readonly step: HostStep; readonly what: string }[]
  readonly takesMs: number
  readonly objections: readonly Hold[]
  readonly warnings: readonly string[]
}
