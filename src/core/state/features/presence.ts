import type { Instant } from '../../time.ts'

/**
 * The states of a host:
 * - `running`: its services respond, or it is known to run although the watchdog cannot reach it.
 * - `stopping`: a shutdown has begun.
 * - `off`: it is off or asleep.
 * - `starting`: it is rebooting or has been given power, and its time to boot is not over.
 * - `failed`: it should be running or off by now, and is neither.
 * - `unknown`: the watchdog cannot see it.
 */
export const PRESENCE_STATES = ['running', 'stopping', 'off', 'starting', 'failed', 'unknown'] as const
export type PresenceState = (typeof PRESENCE_STATES)[number]

/** Whoever can take a host down, and is then responsible for bringing it back. */
export const RESPONSIBLE_PARTIES = ['owner', 'plan', 'update', 'recovery'] as const
export type Responsible = (typeof RESPONSIBLE_PARTIES)[number]

/** A boot whose duration is being measured. */
export type TimedBoot = {
  readonly since: Instant
  /** What began it. After `unclear-stop`, the host may have been shut down instead of rebooted. */
  readonly after: 'power-on' | 'update' | 'reboot' | 'unclear-stop'
  /** The highest draw so far, if the meter has shown a rise. */
  readonly watts?: number
}
