import { type NoticeName, OWN_ALERTS } from '../../alert-catalog/table.ts'
import type { AlertUpdate, Labels } from '../../alert-catalog/types.ts'
import type { EventCode } from '../../codes.ts'
import { outletsAre } from '../../power/arbiter.ts'
import { hostsOn, outletOf } from '../../power/outlets.ts'
import type { PowerOperation } from '../../state/features/power.ts'
import { operationsIn } from '../../state/rows.ts'
import type { Event } from '../../state/types.ts'
import type { Sight } from './condition.ts'
import { nameOf } from './condition.ts'
import { partsOf } from './device-conditions.ts'
import { hasCut } from './operation-conditions.ts'
import { isDisabled, labelsOf, notice } from './update.ts'

/** The notice that is sent for each event code. */
const NOTICE_OF: Partial<Record<EventCode, NoticeName>> = {
  'switched-on': 'ProxmoxSwitchedOn',
  'cycle-done': 'ProxmoxSwitchedOn',
  'cycle-cut-short': 'ProxmoxPowerCycleCutShort',
  'cycle-fallback': 'ProxmoxPowerCycleFallback',
  'breadcrumb-honoured': 'ProxmoxBreadcrumbHonoured',
  'boot-gate-timed-out': 'ProxmoxBootGateTimedOut',
  'network-rescued': 'ProxmoxNetworkRescued',
  'network-rescue-failed': 'ProxmoxNetworkRescueFailed',
  'person-switched-on': 'OutletSwitchedByPerson',
  'image-missing': 'ImageMissing',
  'image-update': 'ImageUpdateAvailable',
  'image-check-incomplete': 'ImageCheckIncomplete',
  'guest-watchdog-expired': 'ProxmoxGuestReset',
  'guest-reset-probable': 'ProxmoxGuestReset',
  'guest-recovering': 'ProxmoxGuestReset',
  'guest-recovery-failed': 'ProxmoxGuestReset',
  'patching-succeeded': 'GuestPatchingFinished',
  'patching-failed': 'GuestPatchingFailed',
  'power-outage-begun': 'PowerFailure',
  'power-outage-urgent': 'PowerFailure',
  'power-returning': 'PowerFailure',
  'power-relapsed': 'PowerFailure',
  'power-stage-begun': 'PowerFailureStage',
  'power-stage-would-begin': 'PowerFailureStage',
  'power-stage-moved': 'PowerFailureStage',
  'power-stage-deferred': 'PowerFailureStage',
  'power-node-shutting-down': 'PowerFailureHost',
  'power-node-back': 'PowerFailureHost',
  'power-ha-refused': 'PowerFailureTrouble',
  'power-guest-held-up': 'PowerFailureTrouble',
  'power-guest-left': 'PowerFailureTrouble',
  'power-guest-not-back': 'PowerFailureTrouble',
  'power-outage-over': 'PowerFailureOver',
  'ups-forced-shutdown': 'UpsForcedShutdown',
  'ups-fsd-latched': 'UpsForcedShutdownLatched',
  'update-ended': 'UpdateEnded',
  'watchdog-late': 'WatchdogLate',
  'watchdog-late-exit': 'WatchdogLate',
  'watchdog-suspended': 'WatchdogLate',
}

/** Returns the notices for the one-time events in this decision, including each power switch and its reason. */
export function noticesOf(sight: Sight): AlertUpdate[] | undefined {
  const { before } = sight
  const { intents: operations, outlets } = sight.state
  if (sight.draft.events.length === 0 && operations === before.intents && outlets === before.outlets) return undefined
  const notices: AlertUpdate[] = []
  for (const event of sight.draft.events) {
    const name = NOTICE_OF[event.code]
    if (name !== undefined && isNews(sight, event))
      add(sight, notices, name, subjectOf(event), sentenceOf(sight, event), event.code, severityOf(event))
  }
  for (const operation of operationsIn(operations)) {
    if (turnsOff(operation) && !turnsOff(before.intents[operation.id])) {
      add(sight, notices, 'ProxmoxSwitchedOff', operation.target, whyOff(sight, operation), 'switched-off')
    }
  }
  if (outlets !== before.outlets) addPersons(sight, notices)
  return notices
}

/**
 * Reports whether an event needs a notice. The end of a power cycle is reported by the cycle's own alert, unless the
 * operation was restored from a breadcrumb and so never had one.
 */
function isNews(sight: Sight, { code, intent: id }: Event): boolean {
  if (code === 'watchdog-late' || code === 'watchdog-suspended') return takesTurn(sight, code)
  if (code !== 'switched-on' && code !== 'cycle-done') return true
  const operation = id === undefined ? undefined : sight.before.intents[id]
  return operation?.kind !== 'cycle' || operation.claim.id.startsWith('breadcrumb:')
}

/** Rate-limits a recurring notice. The time of the last report is stored as a quiet alert record. */
function takesTurn(sight: Sight, code: EventCode): boolean {
  const key = `WatchdogLate/${code}`
  const last = sight.state.alerts[key]?.resolvedAt?.at(-1)
  if (last !== undefined && sight.sinceMs(last) < OWN_ALERTS.WatchdogLate.keepFiringMs) return false
  const { now } = sight
  const row = { key, name: 'WatchdogLate', subject: code, state: 'quiet', since: now, resolvedAt: [now] } as const
  sight.draft.put('alerts', key, row)
  return true
}

/** Raises the severity for an update that left work undone, because it needs an operator's attention. */
function severityOf({ code, severity }: Event): Labels {
  return code === 'update-ended' && severity === 'warning' ? { severity } : {}
}

function subjectOf({ code, host, device, outlet, guest }: Event): string {
  if (code === 'person-switched-on') return `${device}/${outlet}`
  return guest ?? host ?? ''
}

/** Returns the event's message, and appends the reason of the power operation if the message lacks it. */
function sentenceOf({ before }: Sight, { code, intent: id, sentence }: Event): string {
  const operation = code === 'switched-on' && id !== undefined ? before.intents[id] : undefined
  return operation === undefined ? sentence : `${sentence} Reason: ${operation.reason}.`
}

function turnsOff(operation: PowerOperation | undefined): boolean {
  return operation !== undefined && operation.kind === 'off' && hasCut(operation)
}

function whyOff({ state }: Sight, operation: PowerOperation): string {
  const by = state.claims[operation.claim.id]?.by ?? operation.purpose
  return `${outletsAre(operation)} being turned off at the request of ${by}: ${operation.reason}.`
}

/** Adds notices for outlets that were turned off manually. Outlets that are not configured are ignored. */
function addPersons(sight: Sight, notices: AlertUpdate[]): void {
  const { before } = sight
  for (const { collection, key } of sight.draft.changes) {
    if (collection !== 'outlets' || before.outlets[key]?.personOffSince !== undefined) continue
    if (sight.state.outlets[key]?.personOffSince === undefined) continue
    const host = hostsOn(sight.state, partsOf(key))[0]?.name
    if (host === undefined && outletOf(sight.state, partsOf(key)) === undefined) continue
    // The OutletTripped alert reports this case.
    if (sight.state.outlets[key]?.tripped !== undefined) continue
    const of = host === undefined ? '' : ` of ${host}`
    const why = `Outlet ${key}${of} was turned off by someone else: the watchdog leaves it off.`
    add(sight, notices, 'OutletSwitchedByPerson', key, why, 'person-switched-off')
  }
}

function add(
  sight: Sight,
  notices: AlertUpdate[],
  name: NoticeName,
  subject: string,
  sentence: string,
  code: EventCode,
  severity: Labels = {},
): void {
  if (isDisabled(sight, name)) return
  const labels = withHost(sight, name, subject, { ...labelsOf(sight, name, subject), ...severity })
  let atMs = Math.round(sight.now.wallMs)
  const made = notice(labels, SUMMARIES[name](subject, sentence, code), sentence, atMs)
  // Notices with the same fingerprint need distinct start times.
  while (notices.some(({ fingerprint, startsMs }) => fingerprint === made.fingerprint && startsMs === atMs)) atMs += 1
  notices.push({ ...made, startsMs: atMs })
}

function withHost(sight: Sight, name: NoticeName, subject: string, labels: Labels): Labels {
  if (OWN_ALERTS[name].about !== 'outlet') return labels
  const host = hostsOn(sight.state, partsOf(subject))[0]
  return host === undefined ? labels : { ...labels, host: host.name, cluster: host.cluster }
}

const MAX_SUMMARY = 120

/** Returns the first clause of a message, shortened for use as a summary. */
function firstOf(sentence: string): string {
  const first = sentence.split(/[:.](?: |$)/)[0] ?? sentence
  return first.length <= MAX_SUMMARY ? first : `${first.slice(0, MAX_SUMMARY - 1)}…`
}

const SUMMARIES: Record<NoticeName, (subject: string, sentence: string, code: EventCode) => string> = {
  ProxmoxSwitchedOff: (target) => `${nameOf(target)} is being switched off on request`,
  ProxmoxSwitchedOn: (target) => `${nameOf(target)} is switched on`,
  ProxmoxPowerCycleCutShort: (target) => `The power operation on ${nameOf(target)} was ended early`,
  ProxmoxPowerCycleFallback: (target) => `The next power device of ${nameOf(target)} takes over`,
  ProxmoxBreadcrumbHonoured: (target) =>
    `${nameOf(target)} was left off after the state was lost: it is being turned on`,
  ProxmoxBootGateTimedOut: (host) => `${host} started its guests before their storage was ready`,
  ProxmoxNetworkRescued: (host) => `${host} lost a network address and restored it`,
  ProxmoxNetworkRescueFailed: (host) => `${host} lost a network address and could not restore it`,
  OutletSwitchedByPerson: (outlet, _sentence, code) =>
    `Outlet ${outlet} was switched ${code === 'person-switched-on' ? 'on' : 'off'} by somebody else`,
  ImageMissing: (_, sentence) => firstOf(sentence),
  ImageUpdateAvailable: (_, sentence) => firstOf(sentence),
  ImageCheckIncomplete: (_, sentence) => firstOf(sentence),
  ProxmoxGuestReset: (_, sentence) => firstOf(sentence),
  GuestPatchingFinished: (_, sentence) => firstOf(sentence),
  GuestPatchingFailed: (_, sentence) => firstOf(sentence),
  WatchdogLate: () => 'The watchdog is late',
  PowerFailure: (_, sentence) => firstOf(sentence),
  PowerFailureStage: (_, sentence) => firstOf(sentence),
  PowerFailureHost: (host, _sentence, code) =>
    code === 'power-node-back'
      ? `${host} is back after the power failure`
      : `${host} is being shut down: power failure`,
  PowerFailureTrouble: (_, sentence) => firstOf(sentence),
  UpdateEnded: (_, sentence) => firstOf(sentence),
  PowerFailureOver: () => 'The power failure is over',
  UpsForcedShutdown: (_, sentence) => firstOf(sentence),
  UpsForcedShutdownLatched: (_, sentence) => firstOf(sentence),
}
