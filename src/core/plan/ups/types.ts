import type { EventCode } from '../../codes.ts'
import type { ShutdownEstimate } from '../../ups/timing/budget.ts'

/** The assumptions that a forecast is based on. The forecast's output lists them. */
export type ForecastAssumptions = {
  /** The UPSes that lose mains power. The default is all of them. */
  readonly units?: readonly string[]
  /** The duration of the power failure. By default, mains returns after the shutdown has finished. */
  readonly mainsBackAfterMs?: number
  /** The remaining runtime of each battery. The default is what the UPS reports, or unlimited if it reports none. */
  readonly runtimeMs?: number
  /** The share of its estimated time that the shutdown of a host or guest takes. The default is 1. */
  readonly shutdownRatio?: number
}

/** The timeline of a simulated power failure that begins now, computed by the real decision code. */
export type Forecast = {
  /** Whether the forecast continues a real power failure that is in progress. */
  readonly isLive: boolean
  /** The current mode of the watchdog. */
  readonly mode: 'act' | 'dry-run'
  readonly units: readonly UpsForecast[]
  readonly hosts: readonly ForecastHost[]
  readonly clusters: readonly ForecastCluster[]
  /** Why hosts and guests go in another order than the configured stages suggest, or why they must keep it. */
  readonly order: readonly string[]
  /** Whether the site comes back by itself, whenever mains power returns. Undefined if no host is shut down. */
  readonly comesBack?: { readonly byItself: boolean; readonly sentences: readonly string[] }
  readonly timeline: readonly ForecastTimelineEntry[]
  /** The assumed time at which mains power returns. */
  readonly mainsBackAfterMs?: number
  /** How the simulation ended: `over` if it finished, or `horizon` if it reached the limit of one simulated day. */
  readonly ends: 'over' | 'horizon'
  /** The assumptions, as text for the user. */
  readonly supposed: readonly string[]
}

export type ForecastTimelineEntry = {
  readonly afterMs: number
  /**
   * The code `supposed` marks an assumed external event, such as the return of mains power. All other codes are events
   * that the watchdog would report.
   */
  readonly code: EventCode | 'supposed'
  readonly sentence: string
  readonly host?: string
}

export type UpsForecast = {
  readonly unit: string
  /** The charge, runtime and power draw that the UPS currently reports. */
  readonly chargePercent?: number
  readonly runtimeMs?: number
  readonly watts?: number
  /**
   * Each host's share of the UPS load, and its power draw in watts if it is metered. `restRatio` is the share that is
   * not attributed to any host.
   */
  readonly loads: readonly { readonly host: string; readonly watts?: number; readonly ratio: number }[]
  readonly restRatio: number
  /** The battery charge at the time when mains power returns. */
  readonly leftPercent?: number
  /** The time at which the battery ran out under load. */
  readonly emptyAfterMs?: number
}

export type ForecastHost = ShutdownEstimate & {
  readonly stage?: string
  /** Set if the host only shuts down its other guests in its stage, and stays up until the battery is low. */
  readonly staysUp?: true
  readonly offAfterMs?: number
  /** The time at which the host lost power while still running. */
  readonly lostPowerAfterMs?: number
  readonly backAfterMs?: number
}

/** The forecast for one cluster, including the quorum votes that it has left after each shutdown stage. */
export type ForecastCluster = {
  readonly cluster: string
  readonly ha: 'nothing-managed' | 'disarm' | 'ignore' | 'none'
  readonly why?: string
  readonly stages: readonly {
    readonly stage: string
    readonly hosts: readonly string[]
    readonly leftVotes: number
    readonly neededVotes: number
  }[]
}
