import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import type { AlertNote } from '../../alert-catalog/types.ts'
import type { EventCode } from '../../codes.ts'
import { append } from '../../large-arrays.ts'
import { OUTLET_PREFIX } from '../../power/arbiter.ts'
import type { Draft } from '../../state/draft.ts'
import { listAlertRecords } from '../../state/rows.ts'
import type { Event, Input, State } from '../../state/types.ts'
import { isAlertDisabled } from './build-update.ts'
import { BUILT_IN_ALERTS, findAlertCondition, LASTING_ALERTS } from './catalog.ts'
import { AlertContext } from './condition.ts'
import { splitOutletKey } from './device-conditions.ts'
import { openAllApplicableAlerts, openNewAlerts } from './discover.ts'
import {
  type AlertTransitions,
  advanceAlert,
  clearAlert,
  extendCooldown,
  postponeObservedAlert,
  raiseAlert,
} from './lifecycle.ts'
import { collectNotices } from './notices.ts'

/**
 * Updates the built-in alerts after the core has processed `input`. Alert changes are committed in the same transaction
 * as the state changes that caused them. `before` is the state before `input` was processed.
 */
export function updateBuiltInAlerts(draft: Draft, before: State, input: Input): void {
  const isFreshStart = input.kind === 'started' || input.kind === 'configured'
  const context = new AlertContext(draft, before, isFreshStart)
  if (input.kind === 'started') clearPreviousProcessAlerts(context)
  if (input.kind === 'observed') applyObservedAlert(context, input)
  for (const event of draft.events) applyEvent(context, event)
  if (isFreshStart) openAllApplicableAlerts(context)
  else openNewAlerts(context)
  // Collect the timeline notes before advancing the alerts, so that alerts that are about to resolve also get notes.
  const records = listAlertRecords(draft.state.alerts)
  const notes = buildTimelineNotes(context, records)
  const transitions = advanceAllAlerts(context, records)
  const notices = collectNotices(context)
  const { incoming } = draft
  // A timeline note can only be attached to a firing alert. Queue the notes after the updates that fire alerts, and
  // before the updates that resolve alerts.
  if (transitions !== undefined) append(incoming, transitions.fired)
  if (notices !== undefined) append(incoming, notices)
  if (notes !== undefined) append(incoming, notes)
  if (transitions !== undefined) append(incoming, transitions.ended)
}

/**
 * Clears alerts left over from the previous watchdog process, which would otherwise never resolve. If a problem still
 * exists, the new process raises its alert again. Other pending alerts and cooldowns are postponed.
 */
function clearPreviousProcessAlerts(context: AlertContext): void {
  // The `started` input does not always mean a process restart. An instance also receives it on becoming the leader.
  const isTakeover = context.state.liveRound.now?.pair !== undefined
  for (const record of listAlertRecords(context.state.alerts)) {
    const registered = findAlertCondition(record.name)
    const sentence = registered?.alert.resolveAtStart?.(isTakeover, record.subject)
    if (registered !== undefined && sentence !== undefined)
      clearAlert(context, registered.name, record.subject, sentence)
    else if (record.state === 'firing') extendCooldown(context, record)
    else postponeObservedAlert(context, record)
  }
}

function applyObservedAlert(context: AlertContext, observation: Extract<Input, { kind: 'observed' }>): void {
  const { name, subject, holds, sentence } = observation
  if (BUILT_IN_ALERTS[name]?.kind !== 'observed' || isAlertDisabled(context, name)) return
  if (holds) raiseAlert(context, name, subject, observation)
  else clearAlert(context, name, subject, sentence)
}

const EVENT_ALERTS = LASTING_ALERTS.filter(({ onEvent }) => onEvent !== undefined)

/** Raises and clears the alerts that depend on events and cannot be derived from the state. */
function applyEvent(context: AlertContext, event: Event): void {
  for (const { name, onEvent } of EVENT_ALERTS) {
    const change = onEvent?.(context, event)
    if (change?.holds === true) raiseAlert(context, name, change.subject, change)
    else if (change !== undefined) clearAlert(context, name, change.subject, change.sentence)
  }
}

function advanceAllAlerts(context: AlertContext, records: readonly AlertRecord[]): AlertTransitions | undefined {
  if (records.length === 0) return undefined
  const transitions: AlertTransitions = { fired: [], ended: [] }
  for (const record of records) advanceAlert(context, record, transitions)
  return transitions
}

/** The events that already have an alert of their own, and so need no timeline note. */
const EVENTS_WITH_OWN_ALERT: ReadonlySet<EventCode> = new Set<EventCode>([
  'host-silent',
  'host-down',
  'host-wedged',
  'host-unknown',
  'high-power',
  'outlet-fault',
  'power-device-unreachable',
  'identity-mismatch',
])

/** Creates a timeline note for each event whose host or device has a pending or firing alert. */
function buildTimelineNotes({ draft }: AlertContext, records: readonly AlertRecord[]): AlertNote[] | undefined {
  if (draft.events.length === 0 || records.length === 0) return undefined
  let alerting: AlertingSubjects | undefined
  let notes: AlertNote[] | undefined
  for (const event of draft.events) {
    if ((event.host === undefined && event.device === undefined) || EVENTS_WITH_OWN_ALERT.has(event.code)) continue
    alerting ??= findAlertingSubjects(records)
    const note = toTimelineNote(event, alerting)
    if (note === undefined) continue
    notes ??= []
    notes.push(note)
  }
  return notes
}

function toTimelineNote(event: Event, alerting: AlertingSubjects): AlertNote | undefined {
  const outletDevice =
    event.host?.startsWith(OUTLET_PREFIX) === true
      ? splitOutletKey(event.host.slice(OUTLET_PREFIX.length)).device
      : undefined
  const host = outletDevice === undefined ? event.host : undefined
  const device = outletDevice ?? event.device
  const matchesHost = host !== undefined && alerting.hosts.has(host)
  const matchesDevice = device !== undefined && alerting.devices.has(device)
  if (!matchesHost && !matchesDevice) return undefined
  return {
    kind: 'note',
    ...(matchesHost ? { host } : {}),
    ...(matchesDevice ? { device } : {}),
    code: event.code,
    sentence: event.sentence,
    atMs: Math.round(event.at.wallMs),
  }
}

type AlertingSubjects = { readonly hosts: ReadonlySet<string>; readonly devices: ReadonlySet<string> }

/** Returns the hosts and devices that have a pending or firing alert. */
function findAlertingSubjects(records: readonly AlertRecord[]): AlertingSubjects {
  const hosts = new Set<string>()
  const devices = new Set<string>()
  for (const { state, name, subject } of records) {
    if (state === 'quiet') continue
    const subjectKind = findAlertCondition(name)?.alert.about
    if (subjectKind === 'device') devices.add(subject)
    else if (subjectKind === 'outlet') devices.add(splitOutletKey(subject).device)
    else if (subjectKind === 'target' && subject.startsWith(OUTLET_PREFIX))
      devices.add(splitOutletKey(subject.slice(OUTLET_PREFIX.length)).device)
    else if (subjectKind === 'host' || subjectKind === 'target') hosts.add(subject)
  }
  return { hosts, devices }
}
