import type { Hold } from '../../codes.ts'
import type { PendingUpgrade } from '../../state/features/update-host.ts'
import type { HostStep, Placement } from '../../state/features/updates.ts'

/** What a run would do if it began now and nothing objected. Times are rough estimates. */
export type UpdateForecast = {
  readonly securityOnly: boolean
  /** Until the next window; 0 where it would begin at once. */
  readonly startsInMs: number
  readonly takesMs: number
  /** What speaks against more than one host, or against the run as such. */
  readonly objections: readonly Hold[]
  readonly hosts: readonly HostForecast[]
}

export type HostForecast = {
  readonly host: string
  readonly canary: boolean
  readonly runsWatchdog: boolean
  /** Missing where the host could not be checked; its objections say why. */
  readonly packages?: PendingUpgrade['packages']
  /** Empty where it is not rebooted. */
  readonly rebootReasons: readonly string[]
  /** What happens if that reboot hangs, as a sentence. */
  readonly ifRebootHangs?: string
  readonly guests: readonly Placement[]
  /** Each action in the imperative, `atMs` after the start of the run. Empty for a host that is up to date. */
  readonly steps: readonly { readonly atMs: number; readonly step: HostStep; readonly what: string }[]
  readonly takesMs: number
  readonly objections: readonly Hold[]
  readonly warnings: readonly string[]
}
