import type { EventCode } from '../codes.ts'
import type { Event } from '../state/types.ts'
import type { ExternalEvidence } from './types.ts'

/** The period in which the reboot happened, on the watchdog's clock. */
export type RebootWindow = {
  /** The time of the node's last reply, or of the last line in its journal. */
  readonly fromMs: number
  /** The start of the current boot. */
  readonly untilMs: number
}

/** The journal may have been synced up to half a minute before a power cut, and clocks differ slightly. */
const MARGIN_BEFORE_REBOOT_MS = 90_000
const MARGIN_AFTER_REBOOT_MS = 60_000
/** Hosts that fail together are detected within one or two probe rounds of each other. */
const SIMULTANEOUS_FAILURE_MS = 30_000

const WATCHDOG_OFF_EVENTS: readonly EventCode[] = ['cycle-begun', 'outlets-off']
const MANUAL_OFF_EVENTS: readonly EventCode[] = ['switched-off', 'person-switched-off']

/** Returns the time range of the event history that is relevant to a reboot. */
export function historyWindow({ fromMs, untilMs }: RebootWindow): RebootWindow {
  return { fromMs: fromMs - MARGIN_BEFORE_REBOOT_MS, untilMs: untilMs + MARGIN_AFTER_REBOOT_MS }
}

/** Extracts evidence about a reboot from the watchdog's own events. `events` should cover `historyWindow`. */
export function evidenceFromEvents(
  host: string,
  window: RebootWindow,
  events: readonly Event[],
): Pick<ExternalEvidence, 'ownCycle' | 'outletOff' | 'diedTogether'> {
  const { fromMs, untilMs } = historyWindow(window)
  const near = events.filter(({ at }) => at.wallMs >= fromMs && at.wallMs <= untilMs)
  const own = near.findLast((event) => event.host === host && WATCHDOG_OFF_EVENTS.includes(event.code))
  const off = near.findLast((event) => event.host === host && MANUAL_OFF_EVENTS.includes(event.code))
  const together = hostsDownAtSameTime(host, near)
  return {
    ...(own === undefined ? {} : { ownCycle: { operation: own.operation ?? own.code, reason: own.sentence } }),
    outletOff: off?.sentence,
    ...(together.length === 0 ? {} : { diedTogether: together }),
  }
}

function hostsDownAtSameTime(host: string, events: readonly Event[]): readonly string[] {
  const downs = events.filter(({ code }) => code === 'host-down')
  const own = downs.findLast((event) => event.host === host)
  if (own === undefined) return []
  const others = downs.filter(
    (event) => event.host !== host && Math.abs(event.at.wallMs - own.at.wallMs) <= SIMULTANEOUS_FAILURE_MS,
  )
  return [...new Set(others.flatMap((event) => (event.host === undefined ? [] : [event.host])))]
}
