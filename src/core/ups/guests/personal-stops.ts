import { STATUS_LAG_S } from '../../cluster/node-times.ts'
import { findPresence } from '../../power/presence/presence.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../time.ts'
import type { OutageEditor } from '../outage-editor.ts'

// This file tells whether a person has asked for the stop of a guest before the plan did. Such a guest stays off.

/** upsmon's script can begin this long before the watchdog learns of its reason. */
const SCRIPT_LEAD_MS = 20_000
/** Tasks are dated in whole seconds, and on another clock. */
const SAME_MOMENT_MS = 2_000
/** A task that began before the plan's request is listed within this time. */
const TASK_DELAY_MS = MINUTE_MS

/** Reports whether a person's stop was under way at `at` or came later. A guest is listed as running a little longer. */
export function isStoppedByPersonSince(
  editor: OutageEditor,
  { host = '' }: GuestProgress,
  status: PowerPlanGuest | undefined,
  at: Instant,
): boolean {
  const request = status?.stopRequest
  if (request === undefined || elapsedMs(request.endedAt ?? at, at) > STATUS_LAG_S * 1000) return false
  // On a low battery, and while the node shuts down, a script may be stopping the guests.
  const scriptTimes = [editor.outage.urgent?.at, findPresence(editor.state, host)?.stop?.at]
  const mayBeScript = scriptTimes.some((since) => since !== undefined && elapsedMs(request.at, since) < SCRIPT_LEAD_MS)
  return request.origin === 'login' || !mayBeScript
}

/** Reports whether a person's stop has turned out to be under way already when the plan asked for its own. */
export function hasOvertakenPerson(
  editor: OutageEditor,
  guest: GuestProgress,
  status: PowerPlanGuest | undefined,
): boolean {
  const { stopAskedAt } = guest
  const request = status?.stopRequest
  if (stopAskedAt === undefined || request === undefined || request.origin === 'unknown') return false
  // Once mains is back, the plan no longer knows that the battery was low.
  if (editor.outage.mainsBackAt !== undefined || elapsedMs(stopAskedAt, editor.now) > TASK_DELAY_MS) return false
  const isEarlier = elapsedMs(stopAskedAt, request.at) <= SAME_MOMENT_MS
  return isEarlier && isStoppedByPersonSince(editor, guest, status, stopAskedAt)
}
