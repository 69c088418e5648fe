import type { Delivery, Incident, Labels, Silence } from '../../core/alert-catalog/types.ts'
import { listIncidentIds } from '../../core/alerts/delivery/events.ts'
import { withoutProgress } from '../../core/alerts/delivery/outcome.ts'
import { toEventSubject } from '../../core/alerts/event-subject.ts'
import { acknowledgeIncident, getAlertSummary, withdrawAcknowledgement } from '../../core/alerts/incidents/incident.ts'
import { cancelsRestart, quoteAlerts } from '../../core/alerts/incidents/reach.ts'
import { findMutedGuest } from '../../core/alerts/routing/guest-mute.ts'
import { buildIgnoreRule, getRuleLabels, listChangedRules } from '../../core/alerts/routing/ignoring.ts'
import { parseMatcher } from '../../core/alerts/routing/matchers.ts'
import { describeMatchingAlerts, isIgnoreRule } from '../../core/alerts/routing/muting.ts'
import {
  findSilenceLabels,
  isCopyOfAlert,
  listSilencedAlerts,
  nameSilence,
  type Surroundings,
} from '../../core/alerts/routing/silence-names.ts'
import type { SubjectChange } from '../../core/cluster/identities.ts'
import { capitalize, formatCount, formatDurationText } from '../../core/format.ts'
import { isCancellable } from '../../core/guests/remedies.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import type { Risk } from '../../core/risk-catalog/risk.ts'
import { buildAcceptance } from '../../core/risks/acceptance.ts'
import { DAY_MS } from '../../core/time.ts'
import type { AlertStore, TransactionResult } from '../../ports/alert-store.ts'
import type { AlertingResponse, ProblemSilenceRequest, SilenceRequest } from '../../ports/alerting.ts'
import type { AlertingObservation, AlertingSetup } from './deps.ts'
import { withCurrentTexts } from './descriptions.ts'
import { reviewIncidentNotifications } from './grouping/notifications.ts'
import { writeIncidentChange } from './intake/incidents.ts'
import { MAX_EXAMINED_ALERTS, planSilence } from './intake/problem-silences.ts'
import { forgetRings } from './problems/down-list.ts'
import { listReach } from './problems/reach.ts'
import { listRelatedIncidentIds } from './problems/records.ts'
import { type AlertTransaction, addTimelineEntries, type TransactionRunner } from './transaction-runner.ts'

// This file implements the operator commands that acknowledge alerts, silence or ignore them and resend undelivered messages.
// Each command responds after its transaction has been committed.

type OrderResponse = AlertingResponse & { readonly id?: number }

/**
 * `deed` says what an order has changed, after the name of whoever gave it. It is undefined if nothing has changed. `about`
 * names the host or the guest in whose history it belongs.
 */
type OrderOutcome = OrderResponse & { readonly deed?: string; readonly about?: Labels }

const RESTART_CANCELLED = 'The announced restart has been cancelled.'

/** Runs an order, and leaves an event that names who gave it once its change has been committed. */
function runOrder(tx: AlertTransaction, by: string, comment: string, carryOut: () => OrderOutcome): OrderResponse {
  const { deed, about = {}, ...response } = carryOut()
  if (deed !== undefined) {
    const sentence = `${by} ${deed}${comment === '' ? '.' : `: ${comment}`}`
    const state = tx.setup.site?.().state
    tx.afterCommit(() => tx.effects.recordOrder(sentence, state && toEventSubject(state, about)))
  }
  return response
}

/** Acknowledges the problem of an alert, which stops its reminders and any escalation that waits for that. */
export function executeAcknowledge(tx: AlertTransaction, id: number, by: string, comment: string): AlertingResponse {
  const found = findFiringAlert(tx, id)
  return found.ok ? acknowledgeReach(tx, listReach(tx, found.incident), by, comment) : found
}

/** Acknowledges those alerts of a list from `problems/reach.ts` that are not acknowledged yet. */
export function acknowledgeReach(
  tx: AlertTransaction,
  reach: readonly Incident[],
  by: string,
  comment: string,
): AlertingResponse {
  return runOrder(tx, by, comment, () => {
    const targets = reach.filter(({ acknowledged }) => acknowledged === undefined)
    if (targets.length === 0)
      return successResponse(
        'already-acknowledged',
        `${reach[0]?.acknowledged?.by} has already acknowledged ${quoteAlerts(reach)}.`,
      )
    const state = tx.setup.site?.().state
    const isCancellation = targets.some((target) => state !== undefined && cancelsRestart(state, target))
    const stored = readStored(tx, targets)
    for (const target of stored) writeIncidentChange(tx, acknowledgeIncident(target, by, comment, tx.nowMs))
    for (const id of new Set(stored.flatMap((target) => listRelatedIncidentIds(tx, target))))
      reviewIncidentNotifications(tx, id)
    const names = quoteAlerts(targets)
    const restart = isCancellation ? ` ${RESTART_CANCELLED}` : ''
    return {
      ...successResponse('acknowledged', `Acknowledged ${names}.${restart}`),
      deed: `acknowledged ${names}`,
      about: reach[0]?.labels,
    }
  })
}

/** Takes back the acknowledgement of an alert's problem, so that its reminders come as usual. */
export function executeUnacknowledge(tx: AlertTransaction, id: number, by: string): AlertingResponse {
  return runOrder(tx, by, '', () => {
    const found = findFiringAlert(tx, id)
    if (!found.ok) return found
    const targets = listReach(tx, found.incident).filter(({ acknowledged }) => acknowledged !== undefined)
    if (targets.length === 0)
      return failure('not-acknowledged', `${quoteAlerts([found.incident])} is not acknowledged.`)
    const sentence = `${by} took back the acknowledgement.`
    for (const target of readStored(tx, targets))
      writeIncidentChange(tx, withdrawAcknowledgement(target, sentence, tx.setup.policy.remindEveryMs, tx.nowMs))
    const names = quoteAlerts(targets)
    return {
      ...successResponse('unacknowledged', `Reminders will come again for ${names}.`),
      deed: `took back the acknowledgement of ${names}`,
      about: found.incident.labels,
    }
  })
}

function findFiringAlert(tx: AlertTransaction, id: number): Result<{ incident: Incident }, CodedFailure> {
  const [incident] = tx.rows.incidents([id])
  if (incident === undefined) return failure('unknown-alert', `There is no alert ${id}.`)
  if (incident.status === 'firing') return { ok: true, incident }
  return failure('not-firing', `The alert is not firing: ${getAlertSummary(incident)}.`)
}

/** The titles in a reach are worded for a reader, and must not be stored. */
function readStored(tx: AlertTransaction, reach: readonly Incident[]): readonly Incident[] {
  return tx.rows.incidents(reach.map(({ id }) => id))
}

const MAX_SILENCE_MS = 366 * DAY_MS
const MAX_MATCHERS = 50

/** Creates a silence. Matching alerts are still recorded, but no notifications are sent. */
export function executeSilence(tx: AlertTransaction, request: SilenceRequest): OrderResponse {
  return runOrder(tx, request.by, request.comment, () => createSilence(tx, request))
}

function createSilence(tx: AlertTransaction, request: SilenceRequest): OrderOutcome {
  const { matchers, forMs } = request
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
  return refuseDuration(forMs) ?? storeSilence(tx, { matchers }, request)
}

/** Silences the problem of an alert: its subject for the whole time, and its consequences while the cause lasts. */
export function executeSilenceProblem(tx: AlertTransaction, id: number, request: ProblemSilenceRequest): OrderResponse {
  return runOrder(tx, request.by, request.comment, () => {
    const found = findFiringAlert(tx, id)
    if (!found.ok) return found
    const plan = planSilence(tx, id)
    if (plan === undefined) return failure('no-problem', `${quoteAlerts([found.incident])} is not listed as a problem.`)
    const refusal = refuseDuration(request.forMs)
    if (refusal !== undefined) return refusal
    forgetRings(tx, new Set(plan.takenDown))
    return storeSilence(tx, { matchers: [], problem: plan.problem }, request)
  })
}

function refuseDuration(forMs: number): AlertingResponse | undefined {
  if (forMs > 0 && forMs <= MAX_SILENCE_MS) return undefined
  return failure(
    'invalid-time',
    `The silence duration must be greater than zero and no longer than ${formatDurationText(MAX_SILENCE_MS)}.`,
  )
}

function storeSilence(
  tx: AlertTransaction,
  target: Pick<Silence, 'matchers' | 'problem'>,
  { forMs, by, comment }: ProblemSilenceRequest,
): OrderOutcome {
  const { rows, nowMs, effects } = tx
  const { id } = rows.insertSilence({ ...target, startsMs: nowMs, endsMs: nowMs + Math.round(forMs), by, comment })
  tx.afterCommit(() => effects.reevaluateMuting('firing'))
  const surroundings = readSurroundings(tx)
  const { firing } = surroundings
  const verb = findMutedGuest(target.matchers) === undefined ? 'silenced' : 'muted'
  const deed = `${verb} ${nameSilence(target, surroundings)} for ${formatDurationText(forMs)}`
  const matching = describeMatchingAlerts(target.matchers, firing, firing.length === MAX_EXAMINED_ALERTS)
  const isNamed = target.problem !== undefined || isCopyOfAlert(target.matchers, firing)
  const state = tx.setup.site?.().state
  const isCancellation =
    state !== undefined && listSilencedAlerts(target, firing).some((alert) => isCancellable(state, alert))
  const sentences = [
    `${capitalize(deed)}.`,
    ...(isNamed ? [] : [matching.sentence]),
    ...(isCancellation ? [RESTART_CANCELLED] : []),
  ]
  return {
    ...successResponse('silenced', sentences.join(' ')),
    id,
    deed,
    about: findSilenceLabels(target, surroundings),
  }
}

function readSurroundings({ rows, setup }: AlertTransaction): Surroundings {
  const firing = withCurrentTexts(setup, rows.firingIncidents(0, MAX_EXAMINED_ALERTS))
  return { firing, clusters: setup.site?.().clusters ?? [] }
}

/** Ignores an alert for its guest, disk or other subject until the rule is removed. The alert need not be firing. */
export function executeIgnore(tx: AlertTransaction, alertId: number, by: string, comment: string): OrderResponse {
  return runOrder(tx, by, comment, () => {
    const { rows, nowMs, effects } = tx
    const built = buildIgnoreRule(rows.incidents([alertId])[0], rows.silences(nowMs))
    if (!built.ok) return built
    const { id } = rows.insertSilence({ ...built.rule, startsMs: nowMs, by, comment })
    tx.afterCommit(() => effects.reevaluateMuting('firing'))
    const name = nameSilence(built.rule, readSurroundings(tx))
    return {
      ...successResponse('ignored', `${name} is now ignored.`),
      id,
      deed: `ignored ${name}`,
      about: getRuleLabels(built.rule),
    }
  })
}

/** Accepts the risk with this ID among `risks`, and ignores the alerts that report it. */
export function executeAccept(
  tx: AlertTransaction,
  riskId: string,
  risks: readonly Risk[],
  by: string,
  comment: string,
): OrderResponse {
  return runOrder(tx, by, comment, () => {
    const { rows, nowMs, effects } = tx
    const built = buildAcceptance(riskId, risks, rows.silences(nowMs))
    if (!built.ok) return built
    const { id } = rows.insertSilence({ ...built.rule, startsMs: nowMs, by, comment })
    tx.afterCommit(() => effects.reevaluateMuting('firing'))
    const name = nameSilence(built.rule, readSurroundings(tx))
    return { ...successResponse('ignored', `${capitalize(name)} is now accepted.`), id, deed: `accepted ${name}` }
  })
}

/** Ends or moves the ignore rules whose subjects have gone or have new labels. Returns a sentence for each. */
export function executeSubjectChanges(tx: AlertTransaction, changes: readonly SubjectChange[]): readonly string[] {
  const { rows, nowMs, effects } = tx
  const changed = listChangedRules(rows.silences(nowMs), changes)
  for (const { rule, matchers } of changed)
    rows.updateSilence(matchers ? { ...rule, matchers } : { ...rule, endsMs: nowMs })
  if (changed.length > 0) tx.afterCommit(() => effects.reevaluateMuting('firing'))
  return changed.map(({ sentence }) => sentence)
}

/** Ends a silence early. Notifications are then sent for any alerts that it muted and that are still firing. */
export function executeUnsilence(tx: AlertTransaction, id: number, by: string): AlertingResponse {
  return runOrder(tx, by, '', () => {
    const { rows, nowMs, effects } = tx
    const found = rows.silences(nowMs).find((candidate) => candidate.id === id && candidate.endsMs > nowMs)
    if (found === undefined) return failure('unknown-silence', `There is no silence ${id}, or it has expired.`)
    rows.updateSilence({ ...found, endsMs: nowMs })
    tx.afterCommit(() => effects.reevaluateMuting('muted'))
    const surroundings = readSurroundings(tx)
    const name = nameSilence(found, surroundings)
    const about = findSilenceLabels(found, surroundings)
    if (isIgnoreRule(found))
      return {
        ...successResponse('silence-ended', `${capitalize(name)} is no longer ignored.`),
        deed: `stopped ignoring ${name}`,
        about,
      }
    const deed = findMutedGuest(found.matchers) === undefined ? `ended the silence for ${name}` : `unmuted ${name}`
    return {
      ...successResponse('silence-ended', `${capitalize(deed)}. What is still firing will be sent.`),
      deed,
      about,
    }
  })
}

const MAX_DEAD_LETTERS_PER_REPLAY = 10_000
const REPLAY_PAGE_SIZE = 200

type ReplayDeps = {
  readonly store: AlertStore
  readonly transactions: TransactionRunner
  readonly setup: AlertingSetup
  readonly observe: (observation: AlertingObservation) => void
  readonly recordOrder: (sentence: string) => void
}

/** Resends undelivered messages (dead letters). `filter` can restrict them to the given IDs or to one channel. */
export function executeReplay(
  deps: ReplayDeps,
  filter: { readonly ids?: readonly number[]; readonly channel?: string },
  by: string,
): AlertingResponse {
  const { setup } = deps
  const { ids, channel } = filter
  if (channel !== undefined && !setup.isPresent(channel)) {
    return failure('unknown-channel', `There is no channel named ${channel}.`)
  }
  const replayed = ids === undefined ? replayAll(deps, channel, by) : replayByIds(deps, ids, channel, by)
  if (typeof replayed !== 'number') return replayed
  reportClearedDeadLetters(deps)
  if (replayed === 0)
    return failure('nothing-to-replay', 'No matching undelivered messages were found for any configured channel.')
  deps.recordOrder(`${by} sent ${formatCount(replayed, 'undelivered message')} again.`)
  const limitNote =
    replayed < MAX_DEAD_LETTERS_PER_REPLAY
      ? ''
      : ' No more can be sent in a single replay. Repeat the command to send the rest.'
  return successResponse(
    'replayed',
    `${replayed} undelivered ${replayed === 1 ? 'message is' : 'messages are'} being sent again.${limitNote}`,
  )
}

function replayByIds(
  deps: ReplayDeps,
  ids: readonly number[],
  channel: string | undefined,
  by: string,
): number | AlertingResponse {
  const result = deps.transactions.run((tx) => {
    const deadLetters = tx.rows.deliveries(ids.slice(0, MAX_DEAD_LETTERS_PER_REPLAY))
    return requeueDeadLetters(
      tx,
      deadLetters.filter((deadLetter) => channel === undefined || deadLetter.channel === channel),
      by,
    )
  })
  return result.ok ? result.value : unwrapCommandResult(result)
}

function replayAll(deps: ReplayDeps, channel: string | undefined, by: string): number | AlertingResponse {
  const { transactions, store } = deps
  let replayed = 0
  let beforeId: number | undefined
  for (let scannedCount = 0; scannedCount < MAX_DEAD_LETTERS_PER_REPLAY; scannedCount += REPLAY_PAGE_SIZE) {
    const deadLetters: readonly Delivery[] = store.listDeliveries({
      states: ['dead'],
      limit: REPLAY_PAGE_SIZE,
      channel,
      beforeId,
    })
    const result = transactions.run((tx) => requeueDeadLetters(tx, deadLetters, by))
    if (!result.ok) return unwrapCommandResult(result)
    replayed += result.value
    beforeId = deadLetters.at(-1)?.id
    if (deadLetters.length < REPLAY_PAGE_SIZE) break
  }
  return replayed
}

function reportClearedDeadLetters(deps: ReplayDeps): void {
  for (const { channel, dead } of deps.store.queues()) {
    if (dead > 0) continue
    const sentence = `${channel} has no undelivered messages left.`
    deps.observe({ code: 'dead-letter-gone', channel, sentence })
  }
}

/**
 * Requeues undelivered messages (dead letters) and returns how many were requeued. Each is sent again in its full
 * format, not the plain-text fallback, and shows the current state of its alerts.
 */
function requeueDeadLetters(tx: AlertTransaction, deadLetters: readonly Delivery[], by: string): number {
  const { rows, nowMs, setup } = tx
  let count = 0
  for (const { id } of deadLetters) {
    const [deadLetter] = rows.deliveries([id])
    if (deadLetter?.state !== 'dead' || !setup.isPresent(deadLetter.channel)) continue
    rows.updateDelivery({
      // If the message was partly delivered, keep its progress, so that recipients who already have it are not notified
      // again.
      ...(deadLetter.deliveredMs === undefined ? withoutProgress(deadLetter) : deadLetter),
      state: 'queued',
      dueMs: nowMs,
      expiresMs: nowMs + setup.policy.expireAfterMs,
      attempts: 0,
      plain: false,
    })
    const sentence = `${by} queued the message again for ${deadLetter.channel}.`
    addTimelineEntries(tx, listIncidentIds(rows.listDeliveryEvents(id)), [{ kind: 'note', sentence }])
    tx.afterCommit(() => tx.effects.wakeChannel(deadLetter.channel, true))
    count += 1
  }
  return count
}

function successResponse(code: string, sentence: string): AlertingResponse {
  return { ok: true, code, sentence }
}

/** Returns the result of a command, or a failure if its transaction could not be committed. */
export function unwrapCommandResult<T extends AlertingResponse>(result: TransactionResult<T>): T | AlertingResponse {
  return result.ok ? result.value : failure('store-unavailable', `The change could not be saved: ${result.sentence}`)
}
