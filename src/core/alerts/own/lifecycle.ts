import type { AlertRecord } from '../../alert-catalog/own-types.ts'
import type { ConditionName } from '../../alert-catalog/table.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import { spell } from '../../phrase.ts'
import { isTakenOver } from '../../power/in-hands.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { requestsIn } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import { type At, later } from '../../time.ts'
import { fingerprintOf } from '../fingerprint.ts'
import type { Sight } from './condition.ts'
import { nameOf } from './condition.ts'
import { conditionOf, type Known } from './conditions.ts'
import { firing, isDisabled, labelsOf, resolved } from './update.ts'

/** An alert that resolves this many times within an hour is flapping, and keeps firing until it has stabilized. */
const FLAPS = 3
const FLAPS_WITHIN_MS = 3_600_000
const QUIET_AFTER_FLAPS_MS = 600_000

/** The alert updates that one decision produces, in the order in which they are reported. */
export type Steps = { readonly fired: AlertUpdate[]; readonly ended: AlertUpdate[] }

/** Makes an alert pending because its condition is true. It fires once its `forMs` has passed, which may be at once. */
export function open(sight: Sight, name: ConditionName, subject: string): void {
  const key = `${name}/${subject}`
  const known = sight.state.alerts[key]
  if ((known !== undefined && known.state !== 'quiet') || isDisabled(sight, name)) return
  sight.draft.put('alerts', key, pending(sight, name, subject, known))
}

function pending(sight: Sight, name: ConditionName, subject: string, known: AlertRecord | undefined): AlertRecord {
  const before = known === undefined ? {} : { resolvedAt: known.resolvedAt, fired: known.fired }
  return { key: `${name}/${subject}`, name, subject, state: 'pending', since: sight.now, ...before }
}

/** Records an explicit report that the alert's condition is true. */
export function raise(sight: Sight, name: ConditionName, subject: string, sentence: string, labels?: Labels): void {
  const key = `${name}/${subject}`
  const known = sight.state.alerts[key]
  if (isDisabled(sight, name)) return
  const raised = { holds: true, sentence, ...(labels && { labels }) }
  if (known === undefined || known.state === 'quiet') {
    sight.draft.put('alerts', key, { ...pending(sight, name, subject, known), raised })
  } else if (known.raised?.holds !== true || (known.state === 'pending' && known.raised.sentence !== sentence)) {
    sight.draft.put('alerts', key, { ...known, raised })
  }
}

/** Records an explicit report that the alert's condition is no longer true. `sentence` may be empty. */
export function lower(sight: Sight, name: ConditionName, subject: string, sentence: string): void {
  const known = sight.state.alerts[`${name}/${subject}`]
  if (known?.raised?.holds !== true) return
  sight.draft.put('alerts', known.key, { ...known, raised: { holds: false, sentence } })
}

/** Advances an alert through its life cycle: it may fire, resolve, or have its record deleted. */
export function step(sight: Sight, record: AlertRecord, steps: Steps): void {
  if (record.state === 'quiet') return forget(sight, record)
  const known = conditionOf(record.name)
  if (known === undefined) return
  if (isSteady(sight, known, record)) return
  const judged = isDisabled(sight, known.name) ? 'ended' : known.condition.judge(sight, record.subject, record)
  if (judged === 'unsure') return
  if (record.state === 'pending') {
    if (judged === 'holds') waitOrFire(sight, known, resumed(sight, record), steps)
    else waitOrDrop(sight, known, record, judged)
  } else if (judged === 'holds') {
    if (record.overSince !== undefined) put(sight, { ...record, overSince: undefined })
  } else if (judged === 'ended')
    resolve(sight, known, { ...record, overSince: sight.now }, whyEnded(sight, known, record), steps)
  else waitOrResolve(sight, known, record, steps)
}

/** Reports whether the alert is firing and nothing that could resolve it has changed in this decision. */
function isSteady({ before, draft, isFreshStart }: Sight, { condition }: Known, record: AlertRecord): boolean {
  if (record.state !== 'firing' || record.overSince !== undefined || isFreshStart) return false
  const { state } = draft
  const isSame = state.alerts === before.alerts || before.alerts[record.key] === record
  return isSame && !condition.isTouched(before, state, record.subject)
}

/**
 * Shifts the start of a pending alert to exclude a gap in its condition. Intermittent failures thus add up, so that
 * they neither fire immediately nor go unreported.
 */
function resumed(sight: Sight, record: AlertRecord): AlertRecord {
  const { overSince, ...rest } = record
  if (overSince === undefined) return record
  return { ...rest, since: later(sight.now, sight.sinceMs(overSince) - sight.sinceMs(record.since)) }
}

/** Drops a pending alert. Observed conditions can flicker, such as during a boot, so they are allowed a short gap. */
function waitOrDrop(sight: Sight, { alert }: Known, record: AlertRecord, judged: 'over' | 'ended'): void {
  const leftMs = alert.keepFiringMs - (record.overSince === undefined ? 0 : sight.sinceMs(record.overSince))
  if (alert.kind !== 'observed' || judged === 'ended' || leftMs <= 0) return drop(sight, record)
  if (record.overSince === undefined) put(sight, { ...record, overSince: sight.now })
  sight.draft.wakeIn(leftMs)
}

function waitOrFire(sight: Sight, known: Known, record: AlertRecord, steps: Steps): void {
  const leftMs = known.alert.forMs - sight.sinceMs(record.since)
  if (leftMs > 0) {
    if (sight.state.alerts[record.key] !== record) put(sight, record)
    return sight.draft.wakeIn(leftMs)
  }
  const { name, condition } = known
  const labels = { ...labelsOf(sight, name, record.subject), ...record.raised?.labels }
  const flapping = known.alert.everyTime !== true && flaps(sight, record)
  const fired = {
    labels,
    fingerprint: fingerprintOf(labels),
    summary: condition.summary(sight, record.subject, record),
    startsMs: beginOf(sight, record),
  }
  put(sight, { ...record, state: 'firing', fired, ...(flapping ? { flapping } : {}) })
  const why = condition.why(sight, record.subject, record)
  steps.fired.push(firing(fired, flapping ? `${why} ${DAMPED}` : why))
  const { kind, severity } = known.alert
  if (kind !== 'observed') return
  sight.draft.report('trouble-observed', why, { severity: severity === 'emergency' ? 'critical' : severity })
}

const DAMPED = `It has flapped ${FLAPS} times within an hour: it keeps firing until it has been quiet for ${spell(QUIET_AFTER_FLAPS_MS)}.`

function flaps(sight: Sight, { resolvedAt = [] }: AlertRecord): boolean {
  return resolvedAt.filter((at) => sight.sinceMs(at) < FLAPS_WITHIN_MS).length >= FLAPS
}

/** Returns the start time for a firing alert. It identifies the occurrence, so it must differ from the previous one. */
function beginOf({ now }: Sight, { fired }: AlertRecord): number {
  const nowMs = Math.round(now.wallMs)
  return fired?.startsMs === nowMs ? nowMs + 1 : nowMs
}

function waitOrResolve(sight: Sight, known: Known, record: AlertRecord, steps: Steps): void {
  const needMs = record.flapping === true ? QUIET_AFTER_FLAPS_MS : known.alert.keepFiringMs
  const overSince = record.overSince ?? sight.now
  const leftMs = needMs - sight.sinceMs(overSince)
  const over = { ...record, overSince }
  if (leftMs <= 0) return resolve(sight, known, over, known.condition.end(sight, record.subject, over), steps)
  if (record.overSince === undefined) put(sight, over)
  sight.draft.wakeIn(leftMs)
}

function resolve(sight: Sight, known: Known, record: AlertRecord, sentence: string, steps: Steps): void {
  if (known.alert.kind === 'observed' && sentence !== '') sight.draft.report('trouble-over', sentence)
  if (record.fired !== undefined) {
    steps.ended.push(resolved(record.fired, sentence, record.overSince?.wallMs ?? sight.now.wallMs))
  }
  if (known.alert.everyTime === true) sight.draft.put('alerts', record.key, undefined)
  else rest(sight, record, [...(record.resolvedAt ?? []), sight.now].slice(-FLAPS))
}

/** Deletes an alert that never fired, but keeps any history that is needed to detect flapping. */
function drop(sight: Sight, record: AlertRecord): void {
  if (record.resolvedAt === undefined) sight.draft.put('alerts', record.key, undefined)
  else rest(sight, record, record.resolvedAt)
}

function rest(sight: Sight, { key, name, subject, fired }: AlertRecord, resolvedAt: readonly At[]): void {
  put(sight, {
    key,
    name,
    subject,
    state: 'quiet',
    since: sight.now,
    resolvedAt,
    fired,
  })
}

function forget(sight: Sight, { key, resolvedAt }: AlertRecord): void {
  const last = resolvedAt?.at(-1)
  if (last === undefined || sight.sinceMs(last) >= FLAPS_WITHIN_MS) sight.draft.put('alerts', key, undefined)
}

function put(sight: Sight, record: AlertRecord): void {
  sight.draft.put('alerts', record.key, record)
}

function whyEnded(sight: Sight, { name, alert }: Known, { subject }: AlertRecord): string {
  if (isDisabled(sight, name)) return 'This alert is disabled now.'
  const host = alert.about === 'host' ? sight.host(subject) : undefined
  if (host !== undefined) return `${subject} is now ${takenOverAs(sight.state, host)}.`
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
