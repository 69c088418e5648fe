import type { Delivery } from '../../core/alert-catalog/types.ts'
import { incidentsOf } from '../../core/alerts/delivery/events.ts'
import { withoutProgress } from '../../core/alerts/delivery/outcome.ts'
import { acknowledgeIncident, summaryOf } from '../../core/alerts/incidents/incident.ts'
import { parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { durationText } from '../../core/phrase.ts'
import { failure } from '../../core/result.ts'
import type { AlertStore, TransactionResult } from '../../ports/alert-store.ts'
import type { AlertAnswer, SilenceRequest } from '../../ports/alerting.ts'
import { reviewNotificationsOf } from './grouping/notifications.ts'
import { writeIncidentChange } from './intake/incidents.ts'
import { type AlertTransaction, addTimelineEntries, type TransactionRunner } from './ledger.ts'
import type { AlertingSetup, AlertObservation } from './parts.ts'
import { relativesOf, siblingsOf } from './problems/records.ts'

// This file implements the operator commands that acknowledge alerts, silence them and resend undelivered messages.
// Each command responds after its transaction has been committed.

/** Acknowledges an alert, which stops any escalation that waits for an acknowledgement. */
export function acknowledge(work: AlertTransaction, id: number, by: string, comment: string): AlertAnswer {
  const [incident] = work.rows.incidents([id])
  if (incident === undefined) return failure('unknown-alert', `There is no alert ${id}.`)
  const what = summaryOf(incident)
  if (incident.status !== 'firing') return failure('not-firing', `The alert is not firing: ${what}.`)
  if (incident.acknowledged !== undefined) {
    return successAnswer(
      'already-acknowledged',
      `${incident.acknowledged.by} has already acknowledged this alert: ${what}.`,
    )
  }
  for (const each of [incident, ...siblingsOf(work, incident)])
    writeIncidentChange(work, acknowledgeIncident(each, by, comment, work.nowMs))
  for (const relative of relativesOf(work, incident)) reviewNotificationsOf(work, relative)
  return successAnswer('acknowledged', `Acknowledged: ${what}.`)
}

const MAX_SILENCE_MS = 366 * 86_400_000
const MAX_MATCHERS = 50

type SilenceResult = AlertAnswer & { readonly id?: number }

/** Creates a silence. Matching alerts are still recorded, but no notifications are sent. */
export function silence(work: AlertTransaction, { matchers, forMs, by, comment }: SilenceRequest): SilenceResult {
  if (matchers.length === 0)
    return failure(
      'invalid-matcher',
      'Specify at least one matcher. A silence without a matcher would mute every alert.',
    )
  if (matchers.length > MAX_MATCHERS)
    return failure(
      'invalid-matcher',
      `A silence can have at most ${MAX_MATCHERS} matchers, but this one has ${matchers.length}.`,
    )
  for (const text of matchers) {
    const parsed = parseMatcher(text)
    if (!parsed.ok) return failure('invalid-matcher', parsed.sentence)
  }
  if (!(forMs > 0 && forMs <= MAX_SILENCE_MS)) {
    return failure('invalid-time', `A silence must last more than 0 s and at most ${durationText(MAX_SILENCE_MS)}.`)
  }
  const { rows, nowMs, effects } = work
  const { id } = rows.insertSilence({ matchers, startsMs: nowMs, endsMs: nowMs + Math.round(forMs), by, comment })
  work.after(() => effects.lookAgain('firing'))
  const what = matchers.join(' and ')
  return {
    ...successAnswer('silenced', `Alerts that match ${what} are silenced for ${durationText(forMs)} (silence ${id}).`),
    id,
  }
}

/** Ends a silence. The alerts that it muted are sent if they are still firing. */
export function endSilence(work: AlertTransaction, id: number, by: string): AlertAnswer {
  const { rows, nowMs, effects } = work
  const found = rows.silences(nowMs).find((each) => each.id === id && each.endsMs > nowMs)
  if (found === undefined) return failure('unknown-silence', `There is no silence ${id}, or it has expired.`)
  rows.updateSilence({ ...found, endsMs: nowMs })
  work.after(() => effects.lookAgain('muted'))
  return successAnswer('silence-ended', `${by} ended silence ${id}: muted alerts that are still firing will be sent.`)
}

const MAX_DEAD_LETTERS_PER_REPLAY = 10_000
const REPLAY_PAGE_SIZE = 200

type ReplayParts = {
  readonly store: AlertStore
  readonly ledger: TransactionRunner
  readonly setup: AlertingSetup
  readonly observe: (observation: AlertObservation) => void
}

/** Resends dead letters: those with the given IDs, those of one channel, or all of them. */
export function replay(
  parts: ReplayParts,
  which: { readonly ids?: readonly number[]; readonly channel?: string },
  by: string,
): AlertAnswer {
  const { setup } = parts
  const { ids, channel } = which
  if (channel !== undefined && !setup.isThere(channel)) {
    return failure('unknown-channel', `There is no channel named ${channel}.`)
  }
  const replayed = ids === undefined ? replayAll(parts, channel, by) : replayByIds(parts, ids, channel, by)
  if (typeof replayed !== 'number') return replayed
  reportClearedDeadLetters(parts)
  if (replayed === 0)
    return failure('nothing-to-replay', 'No matching undelivered messages were found for any configured channel.')
  const rest =
    replayed < MAX_DEAD_LETTERS_PER_REPLAY ? '' : ' That is the limit for one replay. Replay again to send the rest.'
  return successAnswer(
    'replayed',
    `${replayed} undelivered ${replayed === 1 ? 'message is' : 'messages are'} being sent again.${rest}`,
  )
}

function replayByIds(
  parts: ReplayParts,
  ids: readonly number[],
  channel: string | undefined,
  by: string,
): number | AlertAnswer {
  const done = parts.ledger.run((work) => {
    const letters = work.rows.deliveries(ids.slice(0, MAX_DEAD_LETTERS_PER_REPLAY))
    return requeueDeadLetters(
      work,
      letters.filter((letter) => channel === undefined || letter.channel === channel),
      by,
    )
  })
  return done.ok ? done.value : answerOrStoreFailure(done)
}

function replayAll(parts: ReplayParts, channel: string | undefined, by: string): number | AlertAnswer {
  const { ledger, store } = parts
  let replayed = 0
  let beforeId: number | undefined
  for (let looked = 0; looked < MAX_DEAD_LETTERS_PER_REPLAY; looked += REPLAY_PAGE_SIZE) {
    const letters: readonly Delivery[] = store.listDeliveries({
      states: ['dead'],
      limit: REPLAY_PAGE_SIZE,
      channel,
      beforeId,
    })
    const done = ledger.run((work) => requeueDeadLetters(work, letters, by))
    if (!done.ok) return answerOrStoreFailure(done)
    replayed += done.value
    beforeId = letters.at(-1)?.id
    if (letters.length < REPLAY_PAGE_SIZE) break
  }
  return replayed
}

function reportClearedDeadLetters(parts: ReplayParts): void {
  for (const { channel, dead } of parts.store.queues()) {
    if (dead > 0) continue
    const sentence = `${channel} has no undelivered messages left.`
    parts.observe({ code: 'dead-letter-gone', channel, sentence })
  }
}

/** Requeues dead letters, to be sent in full with the current state of their alerts. Returns the number requeued. */
function requeueDeadLetters(work: AlertTransaction, letters: readonly Delivery[], by: string): number {
  const { rows, nowMs, setup } = work
  let count = 0
  for (const { id } of letters) {
    const [letter] = rows.deliveries([id])
    if (letter?.state !== 'dead' || !setup.isThere(letter.channel)) continue
    rows.updateDelivery({
      // Recipients who already have the message are not notified again.
      ...(letter.deliveredMs === undefined ? withoutProgress(letter) : letter),
      state: 'queued',
      dueMs: nowMs,
      expiresMs: nowMs + setup.policy.expireAfterMs,
      attempts: 0,
      plain: false,
    })
    const sentence = `${by} queued the message again for ${letter.channel}.`
    addTimelineEntries(work, incidentsOf(rows.deliveryEvents(id)), [{ kind: 'note', sentence }])
    work.after(() => work.effects.wakeChannel(letter.channel, true))
    count += 1
  }
  return count
}

function successAnswer(code: string, sentence: string): AlertAnswer {
  return { ok: true, code, sentence }
}

/** Returns the result of a command, or a failure if its transaction could not be committed. */
export function answerOrStoreFailure<T extends AlertAnswer>(done: TransactionResult<T>): T | AlertAnswer {
  return done.ok ? done.value : failure('store-unavailable', `The change could not be saved: ${done.sentence}`)
}
