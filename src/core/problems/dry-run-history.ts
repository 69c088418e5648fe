import type { EventCode } from '../codes.ts'
import type { Event } from '../state/types.ts'
import type { DryRunHistory, HeldCycle } from './dry-run.ts'

/** The events which show that a person has switched a host on. In dry-run mode, nothing else does that. */
const RESTART_CODES = ['cycle-done', 'switched-on', 'person-switched-on'] as const

export const DRY_RUN_EVENT_CODES = [
  'watchdog-started',
  'watchdog-stopping',
  'configuration-loaded',
  'cycle-would-begin',
  'host-recovered',
  ...RESTART_CODES,
  'power-stage-would-begin',
  'power-outage-over',
  'guest-would-start',
  'guest-hung',
  'guest-not-restarted',
] as const satisfies readonly EventCode[]

/**
 * Finds the decisions since the watchdog was last in act mode. `events` are sorted oldest first, and hold the oldest
 * stored event and those with one of `DRY_RUN_EVENT_CODES`.
 */
export function readDryRunHistory(events: readonly Event[], nowMs: number): Omit<DryRunHistory, 'isPartial'> {
  const lastAct = events.findLastIndex(({ facts }) => facts?.mode === 'act')
  const start = lastAct < 0 ? 0 : events.findIndex(({ facts }, index) => index > lastAct && facts?.mode === 'dry-run')
  const period = start < 0 ? [] : events.slice(start)
  return {
    watchedMs: measureWatchedMs(period, nowMs),
    repairs: listSparedGuests(period, 'guest-would-start'),
    cycles: listCycles(period),
    shutdowns: listShutdowns(period),
    resets: listSparedGuests(period, 'guest-hung'),
    restarts: listSparedGuests(period, 'guest-not-restarted'),
  }
}

function listSparedGuests(events: readonly Event[], code: EventCode): DryRunHistory['resets'] {
  return events
    .filter((event) => event.code === code)
    .flatMap(({ at, facts }) => (facts?.spared ?? []).map((guest) => ({ atMs: at.wallMs, guest })))
}

/** Leaves out the time between a stop and the next start. A crash leaves no event, so the time after it is counted. */
function measureWatchedMs(events: readonly Event[], nowMs: number): number {
  let isRunning = true
  return events.reduce((total, { code, at }, index) => {
    if (code === 'watchdog-started' || code === 'watchdog-stopping') isRunning = code === 'watchdog-started'
    const next = events[index + 1]?.at
    // The wall clock may have been set in between, as on a machine without a battery for its clock.
    const ms = next?.bootId === at.bootId ? next.monoMs - at.monoMs : (next?.wallMs ?? nowMs) - at.wallMs
    return total + (isRunning ? Math.max(0, ms) : 0)
  }, 0)
}

/** Counts one cycle for each failure. Whether a second one would have been needed cannot be known. */
function listCycles(events: readonly Event[]): HeldCycle[] {
  const ended: HeldCycle[] = []
  const open = new Map<string, HeldCycle>()
  for (const { code, host = '', at } of events) {
    const cycle = open.get(host)
    if (cycle === undefined) {
      if (code === 'cycle-would-begin') open.set(host, { host, atMs: at.wallMs })
    } else if (code === 'host-recovered') {
      ended.push({ ...cycle, backMs: at.wallMs })
      open.delete(host)
    } else if (RESTART_CODES.some((restart) => restart === code)) open.set(host, { ...cycle, wasRestarted: true })
  }
  return [...ended, ...open.values()]
}

function listShutdowns(events: readonly Event[]): DryRunHistory['shutdowns'] {
  const ended: DryRunHistory['shutdowns'][number][] = []
  let open: (typeof ended)[number] | undefined
  for (const { code, at, facts } of events) {
    if (code === 'power-stage-would-begin') {
      const targets = [...new Set([...(open?.targets ?? []), ...(facts?.spared ?? [])])]
      open = { atMs: open?.atMs ?? at.wallMs, targets }
    } else if (code === 'power-outage-over' && open !== undefined) {
      ended.push({ ...open, overMs: at.wallMs })
      open = undefined
    }
  }
  return open === undefined ? ended : [...ended, open]
}
