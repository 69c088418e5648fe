import type { Doubt, Presence } from '../power/presence/presence.ts'
import type { State } from '../state/types.ts'
import type { GuardContext } from './guard.ts'

// The guard `shut-down` holds every host that may be off instead of hung. Its texts say only what was seen.

export function checkShutDown({ state, host: { name }, presence }: GuardContext): string | undefined {
  const { watts } = presence.power
  switch (presence.doubt) {
    case undefined:
      return undefined
    case 'shut-down':
      return `${name} was shut down cleanly.`
    case 'left-cluster':
      return `${name} left its cluster in good order, so it may have been shut down.`
    case 'spare':
      return `${name} may be off or asleep (mayBeOff), and neither a power meter nor its journal shows a failure.`
    case 'other-outlet':
      return `${name} may be asleep on the wrong outlet, because the draw of another host fell when it went silent.`
    case 'stayed-off':
      return describeFailedStart(state, name)
    case 'standby':
      return watts === undefined
        ? `${name} drew only standby power when it was last metered.`
        : `${name} is drawing only ${watts.toFixed(1)} W, so it was shut down or its power supply has failed.`
    case 'unwatched':
      return `${name} fell silent while neither the watchdog nor another node was running, so it may have been shut down.`
  }
}

export function describeFailedStart({ hosts }: State, host: string): string {
  const wasCycled = (hosts[host]?.outage?.cycles ?? 0) > 0
  return `${host} did not start ${wasCycled ? 'after the power cycle' : 'when it got power'}.`
}

const CLAUSES: Readonly<Record<Doubt, string>> = {
  'shut-down': 'it was shut down on purpose',
  'left-cluster': 'it left its cluster in good order and may have been shut down',
  spare: 'it may be off or asleep',
  'other-outlet': 'it may be asleep on the outlet of another host',
  'stayed-off': 'it did not start when it got power',
  standby: 'it draws only standby power',
  unwatched: 'it may have been shut down while the watchdog was not running',
}

/** Returns a clause that completes "It will not be power-cycled, because ...". */
export function describeDoubt({ doubt, by, stop, evidence, power }: Presence): string | undefined {
  if (doubt === undefined) return undefined
  if (by === 'plan' && stop !== undefined) return 'it was shut down in the power failure'
  if (evidence === 'start-overdue') return 'it was started after a shutdown and somebody may be at its console'
  if (doubt === 'shut-down' && (evidence === 'shutdown-overdue' || evidence === 'wedged'))
    return 'it has begun a shutdown that has not finished'
  if (doubt === 'unwatched' && power.shows === 'running')
    return 'the watchdog did not see it fail and somebody may be at its console'
  return CLAUSES[doubt]
}

/** The power button would shut a running host down, so it is advised only for one that may be off. */
export function adviseOnDoubt(presence: Presence | undefined): string {
  if (presence?.doubt === 'stayed-off') return 'Press its power button, and set its firmware to power on after AC loss.'
  if (presence?.evidence === 'wedged') return 'Check its console.'
  return presence?.power.shows === 'running'
    ? 'Its outlet still shows a load. Check its console, and restart it by hand if it hangs. If it is off, check which outlet it is plugged into.'
    : 'If it should be running, press its power button or check its console.'
}
