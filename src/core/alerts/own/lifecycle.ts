import type { AlertRecord } from '../../alert-catalog/own-types.ts'
import type { ConditionAlertName } from '../../alert-catalog/table.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import { durationText } from '../../phrase.ts'
import { isTakenOver } from '../../power/managed-elsewhere.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { requestsIn } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import { type At, later } from '../../time.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { AlertContext } from './condition.ts'
import { targetDisplayName } from './condition.ts'
import { conditionOf, type RegisteredCondition } from './conditions.ts'
import { firingUpdate, isAlertDisabled, labelsOf, resolvedUpdate } from './update.ts'

/** An alert that resolves this many times within an hour is flapping, and keeps firing until it has stabilized. */
const FLAP_THRESHOLD = 3
const FLAP_WINDOW_MS = 3_600_000
const FLAP_COOLDOWN_MS = 600_000

/** The alert updates that one decision produces, in the order in which they are reported. */
export type AlertTransitions = { readonly fired: AlertUpdate[]; readonly ended: AlertUpdate[] }

/** Makes an alert pending because its condition is true. It fires once its `forMs` has passed, which may be at once. */
export function openAlert(context: AlertContext, name: ConditionAlertName, subject: string): void {
  const key = `${name}/${subject}`
  const known = context.state.alerts[key]
  if ((known !== undefined && known.state !== 'quiet') || isAlertDisabled(context, name)) return
  context.draft.put('alerts', key, pendingAlertRecord(context, name, subject, known))
}

function pendingAlertRecord(
  context: AlertContext,
  name: ConditionAlertName,
  subject: string,
  known: AlertRecord | undefined,
): AlertRecord {
  const before = known === undefined ? {} : { resolvedAt: known.resolvedAt, fired: known.fired }
  return { key: `${name}/${subject}`, name, subject, state: 'pending', since: context.now, ...before }
}

/** Records an explicit report that the alert's condition is true. */
export function raiseAlert(
  context: AlertContext,
  name: ConditionAlertName,
  subject: string,
  sentence: string,
  labels?: Labels,
): void {
  const key = `${name}/${subject}`
  const known = context.state.alerts[key]
  if (isAlertDisabled(context, name)) return
  const raised = { holds: true, sentence, ...(labels && { labels }) }
  if (known === undefined || known.state === 'quiet') {
    context.draft.put('alerts', key, { ...pendingAlertRecord(context, name, subject, known), raised })
  } else if (known.raised?.holds !== true || (known.state === 'pending' && known.raised.sentence !== sentence)) {
    context.draft.put('alerts', key, { ...known, raised })
  }
}

/** Records an explicit report that the alert's condition is no longer true. `sentence` may be empty. */
export function clearAlert(context: AlertContext, name: ConditionAlertName, subject: string, sentence: string): void {
  const known = context.state.alerts[`${name}/${subject}`]
  if (known?.raised?.holds !== true) return
  context.draft.put('alerts', known.key, { ...known, raised: { holds: false, sentence } })
}

/** Advances an alert through its life cycle: it may fire, resolve, or have its record deleted. */
export function advanceAlert(context: AlertContext, record: AlertRecord, steps: AlertTransitions): void {
  if (record.state === 'quiet') return deleteExpiredRecord(context, record)
  const known = conditionOf(record.name)
  if (known === undefined) return
  if (canSkipEvaluation(context, known, record)) return
  const judged = isAlertDisabled(context, known.name) ? 'ended' : known.condition.judge(context, record.subject, record)
  if (judged === 'unsure') return
  if (record.state === 'pending') {
    if (judged === 'holds') fireAlertWhenDue(context, known, excludeGapFromPendingTime(context, record), steps)
    else dropPendingAlertWhenDue(context, known, record, judged)
  } else if (judged === 'holds') {
    if (record.overSince !== undefined) saveAlertRecord(context, { ...record, overSince: undefined })
  } else if (judged === 'ended')
    resolveAlert(
      context,
      known,
      { ...record, overSince: context.now },
      describeWhyAlertEnded(context, known, record),
      steps,
    )
  else resolveAlertWhenDue(context, known, record, steps)
}

/** Reports whether the alert is firing and nothing that could resolve it has changed in this decision. */
function canSkipEvaluation(
  { before, draft, isFreshStart }: AlertContext,
  { condition }: RegisteredCondition,
  record: AlertRecord,
): boolean {
  if (record.state !== 'firing' || record.overSince !== undefined || isFreshStart) return false
  const { state } = draft
  const isSame = state.alerts === before.alerts || before.alerts[record.key] === record
  return isSame && !condition.isTouched(before, state, record.subject)
}

/**
 * Moves the start time of a pending alert forward by the time for which its condition was false. Intermittent failures
 * thus add up, so that they neither fire immediately nor go unreported.
 */
function excludeGapFromPendingTime(context: AlertContext, record: AlertRecord): AlertRecord {
  const { overSince, ...rest } = record
  if (overSince === undefined) return record
  return { ...rest, since: later(context.now, context.sinceMs(overSince) - context.sinceMs(record.since)) }
}

/**
 * Drops a pending alert whose condition is false. Externally reported conditions get a short grace period, because they
 * can flicker during a boot.
 */
function dropPendingAlertWhenDue(
  context: AlertContext,
  { alert }: RegisteredCondition,
  record: AlertRecord,
  judged: 'over' | 'ended',
): void {
  const leftMs = alert.keepFiringMs - (record.overSince === undefined ? 0 : context.sinceMs(record.overSince))
  if (alert.kind !== 'observed' || judged === 'ended' || leftMs <= 0) return dropPendingAlert(context, record)
  if (record.overSince === undefined) saveAlertRecord(context, { ...record, overSince: context.now })
  context.draft.wakeIn(leftMs)
}

function fireAlertWhenDue(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  steps: AlertTransitions,
): void {
  const leftMs = known.alert.forMs - context.sinceMs(record.since)
  if (leftMs > 0) {
    if (context.state.alerts[record.key] !== record) saveAlertRecord(context, record)
    return context.draft.wakeIn(leftMs)
  }
  const { name, condition } = known
  const labels = { ...labelsOf(context, name, record.subject), ...record.raised?.labels }
  const flapping = known.alert.everyTime !== true && isAlertFlapping(context, record)
  const fired = {
    labels,
    fingerprint: fingerprintOf(labels),
    summary: condition.summary(context, record.subject, record),
    startsMs: startTimeOf(context, record),
  }
  saveAlertRecord(context, { ...record, state: 'firing', fired, ...(flapping ? { flapping } : {}) })
  const why = condition.why(context, record.subject, record)
  steps.fired.push(firingUpdate(fired, flapping ? `${why} ${FLAPPING_NOTE}` : why))
  const { kind, severity } = known.alert
  if (kind !== 'observed') return
  context.draft.report('trouble-observed', why, { severity: severity === 'emergency' ? 'critical' : severity })
}

const FLAPPING_NOTE = `It has flapped ${FLAP_THRESHOLD} times within an hour, so it will keep firing until it has been stable for ${durationText(FLAP_COOLDOWN_MS)}.`

function isAlertFlapping(context: AlertContext, { resolvedAt = [] }: AlertRecord): boolean {
  return resolvedAt.filter((at) => context.sinceMs(at) < FLAP_WINDOW_MS).length >= FLAP_THRESHOLD
}

/** Returns the start time for a firing alert. It identifies the occurrence, so it must differ from the previous one. */
function startTimeOf({ now }: AlertContext, { fired }: AlertRecord): number {
  const nowMs = Math.round(now.wallMs)
  return fired?.startsMs === nowMs ? nowMs + 1 : nowMs
}

function resolveAlertWhenDue(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  steps: AlertTransitions,
): void {
  const needMs = record.flapping === true ? FLAP_COOLDOWN_MS : known.alert.keepFiringMs
  const overSince = record.overSince ?? context.now
  const leftMs = needMs - context.sinceMs(overSince)
  const over = { ...record, overSince }
  if (leftMs <= 0) return resolveAlert(context, known, over, known.condition.end(context, record.subject, over), steps)
  if (record.overSince === undefined) saveAlertRecord(context, over)
  context.draft.wakeIn(leftMs)
}

function resolveAlert(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  sentence: string,
  steps: AlertTransitions,
): void {
  if (known.alert.kind === 'observed' && sentence !== '') context.draft.report('trouble-over', sentence)
  if (record.fired !== undefined) {
    steps.ended.push(resolvedUpdate(record.fired, sentence, record.overSince?.wallMs ?? context.now.wallMs))
  }
  if (known.alert.everyTime === true) context.draft.put('alerts', record.key, undefined)
  else markRecentlyResolved(context, record, [...(record.resolvedAt ?? []), context.now].slice(-FLAP_THRESHOLD))
}

/** Deletes an alert that never fired, but keeps any history that is needed to detect flapping. */
function dropPendingAlert(context: AlertContext, record: AlertRecord): void {
  if (record.resolvedAt === undefined) context.draft.put('alerts', record.key, undefined)
  else markRecentlyResolved(context, record, record.resolvedAt)
}

function markRecentlyResolved(
  context: AlertContext,
  { key, name, subject, fired }: AlertRecord,
  resolvedAt: readonly At[],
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
  if (last === undefined || context.sinceMs(last) >= FLAP_WINDOW_MS) context.draft.put('alerts', key, undefined)
}

function saveAlertRecord(context: AlertContext, record: AlertRecord): void {
  context.draft.put('alerts', record.key, record)
}

function describeWhyAlertEnded(
  context: AlertContext,
  { name, alert }: RegisteredCondition,
  { subject }: AlertRecord,
): string {
  if (isAlertDisabled(context, name)) return 'This alert has been disabled.'
  const host = alert.about === 'host' ? context.host(subject) : undefined
  if (host !== undefined) return `${subject} is now ${outOfServiceReason(context.state, host)}.`
  if (name === 'KasaOutletHighPower') return `Outlet ${subject} no longer has a power limit.`
  if (alert.about === 'outlet') return `Outlet ${subject} no longer belongs to a configured host.`
  if (name === 'PowerPlanImpossible') return 'The power failure plan is no longer configured.'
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
  for (const { purpose, goal, target } of requestsIn(state.requests)) {
    if (purpose === 'recovery' || !isTakenOver(host, new Set([target]))) continue
    if (goal === 'off' || (goal === 'hands-off' && purpose !== 'operator')) return OUT_OF_SERVICE_REASONS[purpose]
  }
  return 'switched off on purpose'
}
