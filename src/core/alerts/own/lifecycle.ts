import type { AlertRecord } from '../../alert-catalog/own-types.ts'
import type { ConditionName } from '../../alert-catalog/table.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import { durationText } from '../../phrase.ts'
import { isTakenOver } from '../../power/managed-elsewhere.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { requestsIn } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import { type At, later } from '../../time.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { AlertContext } from './condition.ts'
import { nameOf } from './condition.ts'
import { conditionOf, type RegisteredCondition } from './conditions.ts'
import { firing, isDisabled, labelsOf, resolved } from './update.ts'

/** An alert that resolves this many times within an hour is flapping, and keeps firing until it has stabilized. */
const FLAP_THRESHOLD = 3
const FLAPS_WITHIN_MS = 3_600_000
const QUIET_AFTER_FLAPS_MS = 600_000

/** The alert updates that one decision produces, in the order in which they are reported. */
export type AlertTransitions = { readonly fired: AlertUpdate[]; readonly ended: AlertUpdate[] }

/** Makes an alert pending because its condition is true. It fires once its `forMs` has passed, which may be at once. */
export function open(context: AlertContext, name: ConditionName, subject: string): void {
  const key = `${name}/${subject}`
  const known = context.state.alerts[key]
  if ((known !== undefined && known.state !== 'quiet') || isDisabled(context, name)) return
  context.draft.put('alerts', key, pending(context, name, subject, known))
}

function pending(
  context: AlertContext,
  name: ConditionName,
  subject: string,
  known: AlertRecord | undefined,
): AlertRecord {
  const before = known === undefined ? {} : { resolvedAt: known.resolvedAt, fired: known.fired }
  return { key: `${name}/${subject}`, name, subject, state: 'pending', since: context.now, ...before }
}

/** Records an explicit report that the alert's condition is true. */
export function raise(
  context: AlertContext,
  name: ConditionName,
  subject: string,
  sentence: string,
  labels?: Labels,
): void {
  const key = `${name}/${subject}`
  const known = context.state.alerts[key]
  if (isDisabled(context, name)) return
  const raised = { holds: true, sentence, ...(labels && { labels }) }
  if (known === undefined || known.state === 'quiet') {
    context.draft.put('alerts', key, { ...pending(context, name, subject, known), raised })
  } else if (known.raised?.holds !== true || (known.state === 'pending' && known.raised.sentence !== sentence)) {
    context.draft.put('alerts', key, { ...known, raised })
  }
}

/** Records an explicit report that the alert's condition is no longer true. `sentence` may be empty. */
export function clearAlert(context: AlertContext, name: ConditionName, subject: string, sentence: string): void {
  const known = context.state.alerts[`${name}/${subject}`]
  if (known?.raised?.holds !== true) return
  context.draft.put('alerts', known.key, { ...known, raised: { holds: false, sentence } })
}

/** Advances an alert through its life cycle: it may fire, resolve, or have its record deleted. */
export function step(context: AlertContext, record: AlertRecord, steps: AlertTransitions): void {
  if (record.state === 'quiet') return forget(context, record)
  const known = conditionOf(record.name)
  if (known === undefined) return
  if (isSteady(context, known, record)) return
  const judged = isDisabled(context, known.name) ? 'ended' : known.condition.judge(context, record.subject, record)
  if (judged === 'unsure') return
  if (record.state === 'pending') {
    if (judged === 'holds') waitOrFire(context, known, withoutGap(context, record), steps)
    else waitOrDrop(context, known, record, judged)
  } else if (judged === 'holds') {
    if (record.overSince !== undefined) put(context, { ...record, overSince: undefined })
  } else if (judged === 'ended')
    resolve(context, known, { ...record, overSince: context.now }, whyEnded(context, known, record), steps)
  else waitOrResolve(context, known, record, steps)
}

/** Reports whether the alert is firing and nothing that could resolve it has changed in this decision. */
function isSteady(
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
function withoutGap(context: AlertContext, record: AlertRecord): AlertRecord {
  const { overSince, ...rest } = record
  if (overSince === undefined) return record
  return { ...rest, since: later(context.now, context.sinceMs(overSince) - context.sinceMs(record.since)) }
}

/**
 * Drops a pending alert whose condition is false. Externally reported conditions get a short grace period, because they
 * can flicker during a boot.
 */
function waitOrDrop(
  context: AlertContext,
  { alert }: RegisteredCondition,
  record: AlertRecord,
  judged: 'over' | 'ended',
): void {
  const leftMs = alert.keepFiringMs - (record.overSince === undefined ? 0 : context.sinceMs(record.overSince))
  if (alert.kind !== 'observed' || judged === 'ended' || leftMs <= 0) return drop(context, record)
  if (record.overSince === undefined) put(context, { ...record, overSince: context.now })
  context.draft.wakeIn(leftMs)
}

function waitOrFire(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  steps: AlertTransitions,
): void {
  const leftMs = known.alert.forMs - context.sinceMs(record.since)
  if (leftMs > 0) {
    if (context.state.alerts[record.key] !== record) put(context, record)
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
  put(context, { ...record, state: 'firing', fired, ...(flapping ? { flapping } : {}) })
  const why = condition.why(context, record.subject, record)
  steps.fired.push(firing(fired, flapping ? `${why} ${FLAPPING_NOTE}` : why))
  const { kind, severity } = known.alert
  if (kind !== 'observed') return
  context.draft.report('trouble-observed', why, { severity: severity === 'emergency' ? 'critical' : severity })
}

const FLAPPING_NOTE = `It has flapped ${FLAP_THRESHOLD} times within an hour, so it keeps firing until it has been stable for ${durationText(QUIET_AFTER_FLAPS_MS)}.`

function isAlertFlapping(context: AlertContext, { resolvedAt = [] }: AlertRecord): boolean {
  return resolvedAt.filter((at) => context.sinceMs(at) < FLAPS_WITHIN_MS).length >= FLAP_THRESHOLD
}

/** Returns the start time for a firing alert. It identifies the occurrence, so it must differ from the previous one. */
function startTimeOf({ now }: AlertContext, { fired }: AlertRecord): number {
  const nowMs = Math.round(now.wallMs)
  return fired?.startsMs === nowMs ? nowMs + 1 : nowMs
}

function waitOrResolve(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  steps: AlertTransitions,
): void {
  const needMs = record.flapping === true ? QUIET_AFTER_FLAPS_MS : known.alert.keepFiringMs
  const overSince = record.overSince ?? context.now
  const leftMs = needMs - context.sinceMs(overSince)
  const over = { ...record, overSince }
  if (leftMs <= 0) return resolve(context, known, over, known.condition.end(context, record.subject, over), steps)
  if (record.overSince === undefined) put(context, over)
  context.draft.wakeIn(leftMs)
}

function resolve(
  context: AlertContext,
  known: RegisteredCondition,
  record: AlertRecord,
  sentence: string,
  steps: AlertTransitions,
): void {
  if (known.alert.kind === 'observed' && sentence !== '') context.draft.report('trouble-over', sentence)
  if (record.fired !== undefined) {
    steps.ended.push(resolved(record.fired, sentence, record.overSince?.wallMs ?? context.now.wallMs))
  }
  if (known.alert.everyTime === true) context.draft.put('alerts', record.key, undefined)
  else markQuiet(context, record, [...(record.resolvedAt ?? []), context.now].slice(-FLAP_THRESHOLD))
}

/** Deletes an alert that never fired, but keeps any history that is needed to detect flapping. */
function drop(context: AlertContext, record: AlertRecord): void {
  if (record.resolvedAt === undefined) context.draft.put('alerts', record.key, undefined)
  else markQuiet(context, record, record.resolvedAt)
}

function markQuiet(context: AlertContext, { key, name, subject, fired }: AlertRecord, resolvedAt: readonly At[]): void {
  put(context, {
    key,
    name,
    subject,
    state: 'quiet',
    since: context.now,
    resolvedAt,
    fired,
  })
}

function forget(context: AlertContext, { key, resolvedAt }: AlertRecord): void {
  const last = resolvedAt?.at(-1)
  if (last === undefined || context.sinceMs(last) >= FLAPS_WITHIN_MS) context.draft.put('alerts', key, undefined)
}

function put(context: AlertContext, record: AlertRecord): void {
  context.draft.put('alerts', record.key, record)
}

function whyEnded(context: AlertContext, { name, alert }: RegisteredCondition, { subject }: AlertRecord): string {
  if (isDisabled(context, name)) return 'This alert has been disabled.'
  const host = alert.about === 'host' ? context.host(subject) : undefined
  if (host !== undefined) return `${subject} is now ${takenOverAs(context.state, host)}.`
  if (name === 'KasaOutletHighPower') return `The limit of outlet ${subject} is no longer configured.`
  if (alert.about === 'outlet') return `Outlet ${subject} no longer belongs to a configured host.`
  if (name === 'PowerPlanImpossible') return 'The power failure plan is no longer configured.'
  return `${nameOf(subject)} is no longer configured.`
}

const TAKEN_OVER_AS = {
  operator: 'switched off on request',
  ups: 'controlled by the power failure plan',
  maintenance: 'in maintenance',
  update: 'being updated',
} as const

/** Describes why a host is out of service on purpose. */
function takenOverAs(state: State, host: HostPolicy): string {
  for (const { purpose, goal, target } of requestsIn(state.claims)) {
    if (purpose === 'recovery' || !isTakenOver(host, new Set([target]))) continue
    if (goal === 'off' || (goal === 'hands-off' && purpose !== 'operator')) return TAKEN_OVER_AS[purpose]
  }
  return 'switched off on purpose'
}
