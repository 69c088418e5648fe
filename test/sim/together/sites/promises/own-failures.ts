import { OWNERS_START_MS } from '../guest-deadlines.ts'
import {
  contains,
  findOutage,
  type GuestHistory,
  listConsoleTimes,
  overlapsAny,
  type Period,
  type Phase,
} from '../guest-history.ts'
import { LAG_MS } from '../statement-rules.ts'
import { IN_FLIGHT_MS } from './record.ts'

// Promise 4 counts only a guest's own failures. The record has none of a node or the power, and ends with a maintenance.
// A failure that a mute or a console covers only in part may be counted or not.

export function isSurelyOwn({ mutes, consoles }: GuestHistory, outage: Period): boolean {
  return !overlapsAny([...mutes, ...listConsoleTimes(consoles, outage.fromMs)], outage)
}

export function mayBeOwn(guest: GuestHistory, failure: Phase): boolean {
  const { fromMs, toMs, phases } = findOutage(guest, failure.fromMs) ?? { ...failure, phases: [failure] }
  const covers = (period: Period) => contains(period, fromMs - IN_FLIGHT_MS) && contains(period, toMs + LAG_MS)
  const isAtConsole =
    phases.every(({ condition }) => condition !== 'stopped') &&
    toMs + LAG_MS - fromMs < OWNERS_START_MS['at the console'] &&
    listConsoleTimes(guest.consoles, toMs).some(covers)
  return !isAtConsole && !guest.mutes.some(covers)
}
