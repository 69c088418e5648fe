import type { AlertRecord } from '../../alert-catalog/own-types.ts'
import { OWN_ALERTS } from '../../alert-catalog/table.ts'
import type { AlertNote } from '../../alert-catalog/types.ts'
import type { EventCode } from '../../codes.ts'
import { append } from '../../long-lists.ts'
import { OUTLET } from '../../power/arbiter.ts'
import type { Draft } from '../../state/draft.ts'
import { outletKey } from '../../state/features/power.ts'
import { alertsIn } from '../../state/rows.ts'
import type { Event, Input, State } from '../../state/types.ts'
import { Sight } from './condition.ts'
import { conditionOf } from './conditions.ts'
import { partsOf } from './device-conditions.ts'
import { discover, discoverAll } from './discover.ts'
import { lower, raise, type Steps, step } from './lifecycle.ts'
import { noticesOf } from './notices.ts'
import { ORPHAN } from './operation-conditions.ts'
import { isDisabled } from './update.ts'

/**
 * Updates the built-in alerts as the last step of a decision, so that they are committed in the same transaction as the
 * changes that caused them. `before` is the state before the decision.
 */
export function announce(draft: Draft, before: State, input: Input): void {
  const isFreshStart = input.kind === 'started' || input.kind === 'configured'
  const sight = new Sight(draft, before, isFreshStart)
  if (input.kind === 'started') forgetProcess(sight)
  if (input.kind === 'observed') observe(sight, input)
  for (const event of draft.events) takeEvent(sight, event)
  if (isFreshStart) discoverAll(sight)
  else discover(sight)
  // Collect the notes first, so that alerts that resolve in this decision still get theirs.
  const records = alertsIn(draft.state.alerts)
  const notes = notesOf(sight, records)
  const steps = stepAll(sight, records)
  const notices = noticesOf(sight)
  const { incoming } = draft
  // An alert must fire before it gets notes, and must get its notes before it resolves.
  if (steps !== undefined) append(incoming, steps.fired)
  if (notices !== undefined) append(incoming, notices)
  if (notes !== undefined) append(incoming, notes)
  if (steps !== undefined) append(incoming, steps.ended)
}

const PAIR_ALERTS = [
  'WatchdogEtcdUnavailable',
  'WatchdogPairDegraded',
  'WatchdogPairFlapping',
  'WatchdogPairMismatch',
] as const

/** Clears alerts whose cause was known only to the previous process. They are raised again if they still apply. */
function forgetProcess(sight: Sight): void {
  // A takeover uses the same input as a start, but the process has not changed.
  const isTakeover = sight.state.roundNow.now?.pair !== undefined
  for (const { name, subject } of alertsIn(sight.state.alerts)) {
    const isOrphan = name === 'ProxmoxOutletNotOn' && subject.startsWith(ORPHAN)
    if (isOrphan) lower(sight, 'ProxmoxOutletNotOn', subject, '')
    if (isTakeover) continue
    if (name === 'WatchdogConfigurationRefused' || name === 'WatchdogHttpUnavailable') lower(sight, name, '', '')
    // If `pair` was removed from the configuration, nothing else would ever resolve these alerts.
    const ofPair = PAIR_ALERTS.find((each) => each === name)
    if (ofPair !== undefined)
      lower(sight, ofPair, subject, 'The problem has not recurred since the watchdog was restarted.')
  }
}

function observe(sight: Sight, { name, subject, holds, sentence, labels }: Extract<Input, { kind: 'observed' }>): void {
  if (OWN_ALERTS[name]?.kind !== 'observed' || isDisabled(sight, name)) return
  if (holds) raise(sight, name, subject, sentence, labels)
  else lower(sight, name, subject, sentence)
}

/** Raises and clears the alerts that depend on events and cannot be derived from the state. */
function takeEvent(sight: Sight, { code, sentence, host, device, outlet }: Event): void {
  switch (code) {
    case 'cycle-failed':
      if (host !== undefined && sight.host(host) !== undefined) raise(sight, 'ProxmoxPowerCycleFailed', host, sentence)
      return
    case 'breadcrumb-orphaned': {
      const key = device === undefined ? '' : outletKey({ device, outlet: outlet ?? '' })
      return raise(sight, 'ProxmoxOutletNotOn', `${ORPHAN}${key}`, sentence)
    }
    case 'configuration-refused':
      return raise(sight, 'WatchdogConfigurationRefused', '', sentence)
    case 'configuration-loaded':
      return lower(sight, 'WatchdogConfigurationRefused', '', '')
    case 'http-unavailable':
      return raise(sight, 'WatchdogHttpUnavailable', '', sentence)
    case 'http-available':
      return lower(sight, 'WatchdogHttpUnavailable', '', sentence)
  }
}

function stepAll(sight: Sight, records: readonly AlertRecord[]): Steps | undefined {
  if (records.length === 0) return undefined
  const steps: Steps = { fired: [], ended: [] }
  for (const record of records) step(sight, record, steps)
  return steps
}

/** The events that already have an alert of their own, and so need no timeline note. */
const SAID_BY_ALERTS: ReadonlySet<EventCode> = new Set<EventCode>([
  'host-silent',
  'host-down',
  'host-wedged',
  'host-unknown',
  'high-power',
  'outlet-fault',
  'power-device-unreachable',
  'identity-mismatch',
])

/** Turns events into timeline notes if their host or device has an active alert. */
function notesOf({ draft }: Sight, records: readonly AlertRecord[]): AlertNote[] | undefined {
  if (draft.events.length === 0 || records.length === 0) return undefined
  let open: Open | undefined
  let notes: AlertNote[] | undefined
  for (const event of draft.events) {
    if ((event.host === undefined && event.device === undefined) || SAID_BY_ALERTS.has(event.code)) continue
    open ??= openOf(records)
    const note = noteOf(event, open)
    if (note === undefined) continue
    notes ??= []
    notes.push(note)
  }
  return notes
}

function noteOf(event: Event, open: Open): AlertNote | undefined {
  const bare = event.host?.startsWith(OUTLET) === true ? partsOf(event.host.slice(OUTLET.length)).device : undefined
  const host = bare === undefined ? event.host : undefined
  const device = bare ?? event.device
  const isOfHost = host !== undefined && open.hosts.has(host)
  const isOfDevice = device !== undefined && open.devices.has(device)
  if (!isOfHost && !isOfDevice) return undefined
  return {
    kind: 'note',
    ...(isOfHost ? { host } : {}),
    ...(isOfDevice ? { device } : {}),
    code: event.code,
    sentence: event.sentence,
    atMs: Math.round(event.at.wallMs),
  }
}

type Open = { readonly hosts: ReadonlySet<string>; readonly devices: ReadonlySet<string> }

/** Returns the hosts and devices that have a pending or firing alert. */
function openOf(records: readonly AlertRecord[]): Open {
  const hosts = new Set<string>()
  const devices = new Set<string>()
  for (const { state, name, subject } of records) {
    if (state === 'quiet') continue
    const about = conditionOf(name)?.alert.about
    if (about === 'device') devices.add(subject)
    else if (about === 'outlet') devices.add(partsOf(subject).device)
    else if (about === 'target' && subject.startsWith(OUTLET)) devices.add(partsOf(subject.slice(OUTLET.length)).device)
    else if (about === 'host' || about === 'target') hosts.add(subject)
  }
  return { hosts, devices }
}
