import { isFailureConfirmed, type Observation, type SignName } from './signs.ts'

/**
 * The reasons to doubt that a host which does not work has hung:
 * - `shut-down`: it has announced a shutdown.
 * - `left-cluster`: only its peers saw it leave, which looks the same for a shutdown and a reboot.
 * - `spare`: it has `mayBeOff`, and nothing shows a failure.
 * - `stayed-off`: it has drawn only standby power ever since its outlet was turned on.
 * - `standby`: it draws only standby power, or did so when it was last metered.
 * - `unwatched`: it fell silent while neither the watchdog nor another node could see why.
 */
export type Doubt = 'shut-down' | 'left-cluster' | 'spare' | 'stayed-off' | 'standby' | 'unwatched'

/** Returns the strongest doubt. Unlike a state, a doubt needs no time to settle and has no deadline. */
export function findDoubt(
  { host, record, stop, meter }: Observation,
  evidence: SignName | undefined,
): Doubt | undefined {
  const { standbySince, bootGraceUntil, startingSince } = record
  if (stop?.kind === 'shut-down' && evidence !== 'reboot-overdue') return stop.isGuess ? 'left-cluster' : 'shut-down'
  if (host.mayBeOff && evidence !== 'spare-failed' && !isFailureConfirmed(record)) return 'spare'
  // Without a reading, the last one still counts. After a restart, only a fallback device may be reachable.
  const wasInStandby = standbySince !== undefined && (meter.watts === undefined || !meter.isPowered)
  if (wasInStandby || (meter.isPowered && meter.suggests === 'off')) {
    const hasStayedOff = bootGraceUntil !== undefined && standbySince !== undefined && startingSince === undefined
    return hasStayedOff && stop === undefined ? 'stayed-off' : 'standby'
  }
  return record.isSilenceWatched === false ? 'unwatched' : undefined
}
