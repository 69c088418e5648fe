import type { AlertDefinition, AlertRecord, FlapDamping } from '../../alert-catalog/built-in-types.ts'
import { toRecordKey } from '../../alert-catalog/names.ts'
import {
  type AlertText,
  addRemark,
  formatAlertText,
  toAlertText,
  toFindingText,
  withPresent,
} from '../../alert-catalog/text.ts'
import type { AlertUpdate } from '../../alert-catalog/types.ts'
import { findGravityChange, isWorse } from '../../alert-catalog/worsening.ts'
import { isCheckAlert } from '../../checks/catalog.ts'
import { formatDurationText, withoutFigures } from '../../format.ts'
import { isHostTargeted } from '../../power/managed-elsewhere.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { listRequests } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import { addMs, HOUR_MS, type Instant, MINUTE_MS } from '../../time.ts'
import { formatWords, type Words } from '../../words.ts'
import { toEventSubject } from '../event-subject.ts'
import { computeFingerprint } from '../fingerprint.ts'
import { buildAlertLabels, buildFiringUpdate, buildResolvedUpdate, isAlertDisabled } from './build-update.ts'
import { type ConditionAlertName, findAlertCondition, type RegisteredCondition } from './catalog.ts'
import type { AlertContext } from './condition.ts'
import { targetDisplayName } from './condition.ts'

/** An alert that resolves this many times within an hour is flapping, and keeps firing until it has stabilized. */
const USUAL_DAMPING: FlapDamping = { afterEnds: 3, cooldownMs: 600_000 }
const FLAP_WINDOW_MS = HOUR_MS
/** How long a new process may take to make its own observations. */
const FIRST_OBSERVATION_MS = 30_000
/** How long a new process may take to read what shows whether the problem of a flapping alert is over. */
export const FIRST_READINGS_MS = 2 * MINUTE_MS

/** The alerts that fired or resolved while the core processed one input. Each list is in reporting order. */
export type AlertTransitions = { readonly fired: AlertUpdate[]; readonly ended: AlertUpdate[] }

/**
 * Creates a pending alert, which fires once its condition has been true for `forMs` (possibly zero). Does nothing if
 * the alert is disabled, already pending or already firing.
 */
export function openAlert(context: AlertContext, name: ConditionAlertName, subject: string): void {
  const key = toRecordKey(name, subject)
  const existing = context.state.alerts[key]
  if ((existing !== undefined && existing.state !== 'quiet') || isAlertDisabled(context, name)) return
  context.draft.put('alerts', key, pendingAlertRecord(context, name, subject, existing))
}

function pendingAlertRecord(
  context: AlertContext,
  name: ConditionAlertName,
  subject: string,
  existing: AlertRecord | undefined,
): AlertRecord {
  const history = existing === undefined ? {} : { resolvedAt: existing.resolvedAt, fired: existing.fired }
  return { key: toRecordKey(name, subject), name, subject, state: 'pending', since: context.now, ...history }
}

/**
 * Marks an alert's condition as true. Used for alerts that are raised explicitly instead of being derived from the
 * state.
 */
export function raiseAlert(
  context: AlertContext,
  name: ConditionAlertName,
  subject: string,
  { sentence, labels, facts, present }: Omit<Raised, 'holds'>,
): void {
  const key = toRecordKey(name, subject)
  const existing = context.state.alerts[key]
  if (isAlertDisabled(context, name)) return
  const found = { holds: true, sentence, ...(labels && { labels }), ...(facts && { facts }) }
  const raised = present === undefined || existing?.state === 'firing' ? found : { ...found, present }
  const change = findGravityChange(existing?.raised?.facts, facts)
  if (existing === undefined || existing.state === 'quiet') {
    context.draft.put('alerts', key, { ...pendingAlertRecord(context, name, subject, existing), raised })
  } else if (
    existing.raised?.holds !== true ||
    (existing.state === 'pending' &&
      (formatFound(existing.raised) !== formatFound(raised) ||
        existing.raised.facts?.forMs !== facts?.forMs ||
        change !== undefined))
  ) {
    context.draft.put('alerts', key, { ...existing, raised: withFirstOutage(existing, raised) })
  } else if (change !== undefined || isNewText(name, existing.raised, raised)) {
    // A firing alert keeps the other facts that decisions read.
    const known = existing.raised.facts ?? (change && facts)
    const kept = known && {
      ...known,
      ...change,
      guestTitle: facts?.guestTitle ?? known.guestTitle,
      firstStep: facts?.firstStep,
      details: facts?.details,
      hang: facts?.hang,
      sharedSentence: facts?.sharedSentence,
    }
    context.draft.put('alerts', key, { ...existing, raised: { ...existing.raised, sentence, facts: kept } })
  }
}

type Raised = NonNullable<AlertRecord['raised']>

const formatFound = (raised: Raised) => formatAlertText(withPresent(toFindingText(raised), raised.present))

/** Each text costs a write. The checks limit their own, and for other alerts a new figure is not enough. */
function isNewText(name: ConditionAlertName, stored: Raised, raised: Raised): boolean {
  const [before, now] = [formatFound(stored), formatFound(raised)]
  return isCheckAlert(name) ? before !== now : withoutFigures(before) !== withoutFigures(now)
}

/** Marks the condition of an explicitly raised alert as false. `sentence` describes the resolution and may be empty. */
export function clearAlert(context: AlertContext, name: ConditionAlertName, subject: string, sentence: Words): void {
  const existing = context.state.alerts[toRecordKey(name, subject)]
  if (existing?.raised?.holds !== true) return
  context.draft.put('alerts', existing.key, {
    ...existing,
    raised: withFirstOutage(existing, { holds: false, sentence }),
  })
}

/** A flapping alert keeps the outage with which it fired, because that identifies its problem. */
function withFirstOutage(record: AlertRecord, raised: Raised): Raised {
  const outageMs = record.flapping ? record.raised?.facts?.outageMs : undefined
  return outageMs === undefined ? raised : { ...raised, facts: { ...raised.facts, outageMs } }
}

/**
 * Keeps a pending alert from firing right after a start. It rests on an observation by the previous process, and the
 * problem may have ended since. If no new observation arrives in time, the alert still fires.
 */
export function postponeObservedAlert(context: AlertContext, record: AlertRecord): void {
  const alert = findAlertCondition(record.name)?.alert
  if (alert?.kind !== 'observed' || record.state !== 'pending' || record.overSince !== undefined) return
  const maxElapsedMs = Math.max(0, (record.raised?.facts?.forMs ?? alert.forMs) - FIRST_OBSERVATION_MS)
  if (context.elapsedMs(record.since) > maxElapsedMs)
    saveAlertRecord(context, { ...record, since: addMs(context.now, -maxElapsedMs) })
}

/**
 * Keeps the cooldown of a flapping alert from ending before a new process has had a look. One that has run out meanwhile
 * does end, so that the next failure is reported as a new one.
 */
export function extendCooldown(context: AlertContext, record: AlertRecord): void {
  const { name, flapping, overSince } = record
  const alert = findAlertCondition(name)?.alert
  if (alert === undefined || !isCheckAlert(name) || !flapping || overSince === undefined) return
  const remainingMs = getDamping(alert).cooldownMs - context.elapsedMs(overSince)
  const missingMs = FIRST_READINGS_MS + FIRST_OBSERVATION_MS - remainingMs
  if (remainingMs > 0 && missingMs > 0) saveAlertRecord(context, { ...record, overSince: addMs(overSince, missingMs) })
}

/** Advances an alert through its life cycle: it may fire, resolve, or have its record deleted. */
export function advanceAlert(context: AlertContext, record: AlertRecord, transitions: AlertTransitions): void {
  if (record.state === 'quiet') return deleteExpiredRecord(context, record)
  const registered = findAlertCondition(record.name)
  if (registered === undefined) return
  if (canSkipEvaluation(context, registered, record)) return
  const result = isAlertDisabled(context, registered.name)
    ? 'ended'
    : registered.condition.evaluate(context, record.subject, record)
  if (result === 'unsure') return
  if (record.state === 'pending') {
    if (result === 'holds') fireAlertWhenDue(context, registered, resumePendingTimer(context, record), transitions)
    else dropPendingAlertWhenDue(context, registered, record, result)
  } else if (result === 'holds') {
    if (record.overSince !== undefined) saveAlertRecord(context, { ...record, overSince: undefined })
    reportIfWorse(context, registered, record, transitions)
  } else if (result === 'ended')
    resolveAlert(
      context,
      registered,
      { ...record, overSince: context.now },
      describeEndReason(context, registered, record),
      transitions,
    )
  else resolveAlertWhenDue(context, registered, record, transitions)
}

function reportIfWorse(
  context: AlertContext,
  { condition }: RegisteredCondition,
  record: AlertRecord,
  transitions: AlertTransitions,
): void {
  const { key, subject, fired, raised } = record
  if (fired === undefined || !isWorse(context.previousState.alerts[key]?.raised?.facts, raised?.facts)) return
  transitions.fired.push({ ...buildFiringUpdate(fired, condition.describe(context, subject, record)), isWorse: true })
}

/** Reports whether a firing alert can skip evaluation because the state that it depends on has not changed. */
function canSkipEvaluation(
  { previousState, draft, needsFullEvaluation }: AlertContext,
  { condition }: RegisteredCondition,
  record: AlertRecord,
): boolean {
  if (record.state !== 'firing' || record.overSince !== undefined || needsFullEvaluation) return false
  const { state } = draft
  const isUnchanged = state.alerts === previousState.alerts || previousState.alerts[record.key] === record
  return isUnchanged && !condition.hasInputChanged(previousState, state, record.subject)
}

/**
 * Resumes the timer of a pending alert whose condition has become true again. `since` is moved forward to exclude the
 * time during which the condition was false. As a result, several short failures can add up to `forMs` and fire the
 * alert.
 */
function resumePendingTimer(context: AlertContext, record: AlertRecord): AlertRecord {
  const { overSince, ...rest } = record
  if (overSince === undefined) return record
  return { ...rest, since: addMs(context.now, context.elapsedMs(overSince) - context.elapsedMs(record.since)) }
}

/**
 * Drops a pending alert whose condition is false. An `observed` alert (reported by another component) is dropped only
 * after `keepFiringMs`, because its condition can flap while a node boots.
 */
function dropPendingAlertWhenDue(
  context: AlertContext,
  { alert }: RegisteredCondition,
  record: AlertRecord,
  result: 'over' | 'ended',
): void {
  const remainingMs = alert.keepFiringMs - (record.overSince === undefined ? 0 : context.elapsedMs(record.overSince))
  if (alert.kind !== 'observed' || result === 'ended' || remainingMs <= 0) return dropPendingAlert(context, record)
  if (record.overSince === undefined) saveAlertRecord(context, { ...record, overSince: context.now })
  context.draft.scheduleWakeIn(remainingMs)
}

function fireAlertWhenDue(
  context: AlertContext,
  registered: RegisteredCondition,
  record: AlertRecord,
  transitions: AlertTransitions,
): void {
  const remainingMs = (record.raised?.facts?.forMs ?? registered.alert.forMs) - context.elapsedMs(record.since)
  if (remainingMs > 0) {
    if (context.state.alerts[record.key] !== record) saveAlertRecord(context, record)
    return context.draft.scheduleWakeIn(remainingMs)
  }
  const { name, condition } = registered
  const labels = { ...buildAlertLabels(context, name, record.subject), ...record.raised?.labels }
  const flapping = registered.alert.everyTime !== true && isAlertFlapping(context, registered.alert, record)
  const { guestTitle, partTitle } = record.raised?.facts ?? {}
  const fired = {
    labels,
    fingerprint: computeFingerprint(labels),
    summary: condition.summary(context, record.subject, record),
    ...(guestTitle !== undefined && { naming: { guestTitle, partTitle } }),
    startsMs: computeStartTimeMs(context, record),
  }
  const raised = record.raised?.present && { ...record.raised, present: undefined }
  saveAlertRecord(context, {
    ...record,
    state: 'firing',
    fired,
    ...(raised && { raised }),
    ...(flapping ? { flapping } : {}),
  })
  const description = condition.describe(context, record.subject, record)
  transitions.fired.push(buildFiringUpdate(fired, withFlappingNote(description, registered.alert, flapping)))
  const { kind, severity } = registered.alert
  if (kind !== 'observed' || registered.alert.hasOwnEvent) return
  context.draft.report(
    'trouble-observed',
    formatAlertText(withPresent(toAlertText(description), record.raised?.present)),
    {
      severity: severity === 'emergency' ? 'critical' : severity,
      ...toEventSubject(context.state, labels),
    },
  )
}

const getDamping = ({ flapDamping = USUAL_DAMPING }: AlertDefinition) => flapDamping

export function withFlappingNote(
  text: Words | AlertText,
  alert: AlertDefinition,
  isFlapping = false,
): Words | AlertText {
  if (!isFlapping) return text
  const { afterEnds, cooldownMs } = getDamping(alert)
  return addRemark(
    toAlertText(text),
    `It has flapped ${afterEnds} times within an hour, so its all-clear waits until it has been stable for ${formatDurationText(cooldownMs)}.`,
  )
}

function isAlertFlapping(context: AlertContext, alert: AlertDefinition, { resolvedAt = [] }: AlertRecord): boolean {
  return resolvedAt.filter((at) => context.elapsedMs(at) < FLAP_WINDOW_MS).length >= getDamping(alert).afterEnds
}

/**
 * Returns the start time for an alert that is about to fire. Each occurrence of an alert needs a unique start time. If
 * the previous occurrence started in the same millisecond, 1 ms is added.
 */
function computeStartTimeMs({ now }: AlertContext, { fired }: AlertRecord): number {
  const nowMs = Math.round(now.wallMs)
  return fired?.startsMs === nowMs ? nowMs + 1 : nowMs
}

function resolveAlertWhenDue(
  context: AlertContext,
  registered: RegisteredCondition,
  record: AlertRecord,
  transitions: AlertTransitions,
): void {
  const delayMs = record.flapping === true ? getDamping(registered.alert).cooldownMs : registered.alert.keepFiringMs
  const overSince = record.overSince ?? context.now
  const remainingMs = delayMs - context.elapsedMs(overSince)
  const clearedRecord = { ...record, overSince }
  if (remainingMs <= 0)
    return resolveAlert(
      context,
      registered,
      clearedRecord,
      registered.condition.describeResolution(context, record.subject, clearedRecord),
      transitions,
    )
  if (record.overSince === undefined) saveAlertRecord(context, clearedRecord)
  context.draft.scheduleWakeIn(remainingMs)
}

function resolveAlert(
  context: AlertContext,
  registered: RegisteredCondition,
  record: AlertRecord,
  description: Words,
  transitions: AlertTransitions,
): void {
  if (registered.alert.kind === 'observed' && description !== '')
    context.draft.report(
      'trouble-over',
      formatWords(description),
      toEventSubject(context.state, record.fired?.labels ?? {}),
    )
  if (record.fired !== undefined) {
    transitions.ended.push(
      buildResolvedUpdate(record.fired, description, record.overSince?.wallMs ?? context.now.wallMs),
    )
  }
  if (registered.alert.everyTime === true) context.draft.put('alerts', record.key, undefined)
  else
    markRecentlyResolved(context, record, [...(record.resolvedAt ?? []), context.now].slice(-USUAL_DAMPING.afterEnds))
}

/** Deletes an alert that never fired, but keeps any history that is needed to detect flapping. */
function dropPendingAlert(context: AlertContext, record: AlertRecord): void {
  if (record.resolvedAt === undefined) context.draft.put('alerts', record.key, undefined)
  else markRecentlyResolved(context, record, record.resolvedAt)
}

function markRecentlyResolved(
  context: AlertContext,
  { key, name, subject, fired }: AlertRecord,
  resolvedAt: readonly Instant[],
): void {
  saveAlertRecord(context, {
    key,
    name,
    subject,
    state: 'quiet',
    since: context.now,
    resolvedAt,
    fired,
  })
}

function deleteExpiredRecord(context: AlertContext, { key, resolvedAt }: AlertRecord): void {
  const last = resolvedAt?.at(-1)
  if (last === undefined || context.elapsedMs(last) >= FLAP_WINDOW_MS) context.draft.put('alerts', key, undefined)
}

function saveAlertRecord(context: AlertContext, record: AlertRecord): void {
  context.draft.put('alerts', record.key, record)
}

function describeEndReason(
  context: AlertContext,
  { name, alert, condition }: RegisteredCondition,
  { subject }: AlertRecord,
): string {
  if (isAlertDisabled(context, name)) return 'This alert has been disabled.'
  if (condition.describeEnd !== undefined) return condition.describeEnd(subject)
  const host = alert.about === 'host' ? context.host(subject) : undefined
  if (host !== undefined) return `${subject} is now ${outOfServiceReason(context.state, host)}.`
  if (alert.about === 'outlet') return `Outlet ${subject} no longer belongs to a configured host.`
  return `${targetDisplayName(subject)} is no longer configured.`
}

const OUT_OF_SERVICE_REASONS = {
  operator: 'switched off on request',
  ups: 'controlled by the power failure plan',
  maintenance: 'in maintenance',
  update: 'being updated',
} as const

/** Describes why a host is out of service on purpose. */
function outOfServiceReason(state: State, host: HostPolicy): string {
  for (const { purpose, goal, target } of listRequests(state.requests)) {
    if (purpose === 'recovery' || !isHostTargeted(host, new Set([target]))) continue
    if (goal === 'off' || (goal === 'hands-off' && purpose !== 'operator')) return OUT_OF_SERVICE_REASONS[purpose]
  }
  return host.mayBeOff ? 'allowed to be off' : 'expected to be away'
}
