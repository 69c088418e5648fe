import type { EventCode } from '../codes.ts'
import type { Event, HostRecord } from '../state/types.ts'
import type { ExternalEvidence } from './types.ts'

/** The period in which the reboot happened, on the watchdog's clock. */
export type RebootWindow = {
  /** The time of the node's last reply, or of the last line in its journal. */
  readonly fromMs: number
  /** The start of the current boot. */
  readonly untilMs: number
}

/**
 * How far before the reboot window to search for events. The journal on disk may end up to half a minute before a power
 * cut, and the clocks of the node and the watchdog differ slightly.
 */
const MARGIN_BEFORE_REBOOT_MS = 90_000
const MARGIN_AFTER_REBOOT_MS = 60_000

export const AUTOMATIC_POWER_OFF_EVENTS: readonly EventCode[] = ['cycle-begun', 'outlets-off']
const MANUAL_POWER_OFF_EVENTS: readonly EventCode[] = ['switched-off', 'person-switched-off']

/** Returns the time range of the event history that is relevant to a reboot. */
export function getRebootHistoryWindow({ fromMs, untilMs }: RebootWindow): RebootWindow {
  return { fromMs: fromMs - MARGIN_BEFORE_REBOOT_MS, untilMs: untilMs + MARGIN_AFTER_REBOOT_MS }
}

/** Extracts evidence about a reboot from the watchdog's own events. `events` should cover `getRebootHistoryWindow`. */
export function extractEventEvidence(
  host: string,
  window: RebootWindow,
  events: readonly Event[],
): Pick<ExternalEvidence, 'ownCycle' | 'ownShutdown' | 'outletOff'> {
  const { fromMs, untilMs } = getRebootHistoryWindow(window)
  const nearbyEvents = events.filter(({ at }) => at.wallMs >= fromMs && at.wallMs <= untilMs)
  const cycleEvent = nearbyEvents.findLast(
    (event) => event.host === host && AUTOMATIC_POWER_OFF_EVENTS.includes(event.code),
  )
  const manualOffEvent = nearbyEvents.findLast(
    (event) => event.host === host && MANUAL_POWER_OFF_EVENTS.includes(event.code),
  )
  const shutdownEvent = nearbyEvents.findLast((event) => event.host === host && event.facts?.action === 'shut-down')
  return {
    ...(cycleEvent === undefined
      ? {}
      : {
          ownCycle: {
            operation: cycleEvent.operation ?? cycleEvent.code,
            reason: cycleEvent.sentence,
            plannedAs: cycleEvent.facts?.plannedAs,
          },
        }),
    ownShutdown: shutdownEvent?.sentence,
    outletOff: manualOffEvent?.sentence,
  }
}

/** Returns the power cycle that explains a reboot on any instance of a pair, whichever of them has cut the power. */
export function extractSharedCut(
  record: HostRecord | undefined,
  window: RebootWindow,
): Pick<ExternalEvidence, 'ownCycle'> {
  const { fromMs, untilMs } = getRebootHistoryWindow(window)
  const cut = record?.lastCut
  if (cut === undefined || cut.at.wallMs < fromMs || cut.at.wallMs > untilMs) return {}
  return { ownCycle: { operation: cut.operation, reason: 'The leader cut its power.', plannedAs: cut.plannedAs } }
}
