import { listReportingAlerts } from '../../alert-catalog/guest-conditions.ts'
import type { AlertNames, BuiltInAlertName } from '../../alert-catalog/names.ts'
import type { EventCode } from '../../codes.ts'
import { isSignAwaited, isSilentSinceReset } from '../../guests/life-signs.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import type { Event } from '../../state/types.ts'
import { MINUTE_MS } from '../../time.ts'
import type { ProblemAlert, Site } from '../types.ts'

// This file finds in the event history what the watchdog has done with success, unasked or at an operator's request.

export const REPAIR_EVENT_CODES = [
  'outlets-off',
  'cycle-done',
  'host-down',
  'host-wedged',
  'host-recovered',
  'mapping-suspect',
  'switched-on',
  'person-switched-on',
  'proof-started',
  'proof-ended',
  'guest-started',
  'guest-order',
  'guest-order-failed',
  'guest-not-restarted',
  'guest-recovering',
  'guest-recovery-failed',
  'guest-restarting',
  'guest-restart-failed',
  'applications-changed',
  'service-started',
  'network-rescued',
  'network-card-reset',
  'power-outage-begun',
  'power-stage-begun',
  'power-outage-over',
] as const satisfies readonly EventCode[]

export type RepairKind = 'host' | 'guest' | 'reset' | 'application' | 'service' | 'network' | 'power' | 'order'
/** `subject` is a host, or a guest such as `main/qemu/100`. It is empty for the whole site. */
export type Repair = { readonly kind: RepairKind; readonly subject: string; readonly atMs: number }

/** A repair has not helped if its subject fails again within this time. */
const RELAPSE_MS = 2 * MINUTE_MS
/** Within this time, the watchdog has reported a guest that did not boot, or has reset it again. */
export const VERDICT_MS = 20 * MINUTE_MS
/** A recovery test that is part of an update does not report its end. */
const MAX_TEST_MS = 120 * MINUTE_MS

/** An event, with the other events and the alerts of its subject. `earlier` is sorted newest first. */
type Attempt = {
  readonly event: Event
  readonly earlier: readonly Event[]
  readonly later: readonly Event[]
  readonly alerts: readonly ProblemAlert[]
  readonly site: Site
}

const RULES: Partial<Record<EventCode, { kind: RepairKind; hasHelped: (attempt: Attempt) => boolean }>> = {
  'host-recovered': { kind: 'host', hasHelped: hasCycleHelped },
  'guest-started': { kind: 'guest', hasHelped: hasStartHelped },
  'guest-recovering': { kind: 'reset', hasHelped: hasResetHelped },
  'guest-restarting': { kind: 'application', hasHelped: hasRestartHelped },
  'guest-order': { kind: 'order', hasHelped: wasOrderCarriedOut },
  'service-started': { kind: 'service', hasHelped: hasServiceStayedUp },
  // The node reports these only after it has checked the result.
  'network-rescued': { kind: 'network', hasHelped: () => true },
  'network-card-reset': { kind: 'network', hasHelped: () => true },
  'power-outage-over': {
    kind: 'power',
    hasHelped: ({ event, earlier }) => event.severity === 'info' && earlier[0]?.code === 'power-stage-begun',
  },
}

/** No rule needs more events than this on either side of an attempt. */
const MAX_NEIGHBOURS = 20

/** `events` have one of `REPAIR_EVENT_CODES`, and are sorted oldest first. */
export function listRepairs(site: Site, events: readonly Event[], allAlerts: readonly ProblemAlert[]): Repair[] {
  const alertsBySubject = Map.groupBy(allAlerts, getAlertSubject)
  const eventsBySubject = Map.groupBy(events, ({ facts, host }) => facts?.guest ?? host ?? '')
  return [...eventsBySubject].flatMap(([subject, history]) =>
    history.flatMap((event, index) => {
      const rule = RULES[event.code]
      if (rule === undefined) return []
      const earlier = history.slice(Math.max(0, index - MAX_NEIGHBOURS), index).reverse()
      const later = history.slice(index + 1, index + 1 + MAX_NEIGHBOURS)
      const attempt = { event, earlier, later, site, alerts: alertsBySubject.get(subject) ?? [] }
      return rule.hasHelped(attempt) ? { kind: rule.kind, subject, atMs: event.at.wallMs } : []
    }),
  )
}

export function getAlertSubject({ labels: { cluster, guest, host, node } }: ProblemAlert): string {
  return guest === undefined ? (host ?? node ?? '') : `${cluster}/${guest}`
}

function wasOrdered({ event, earlier: [previous] }: Attempt, withinMs: number): boolean {
  return previous?.code === 'guest-order' && event.at.wallMs - previous.at.wallMs < withinMs
}

function isFollowedByEvent({ event, later }: Attempt, codes: readonly EventCode[], withinMs: number): boolean {
  return later.some(({ code, at }) => codes.includes(code) && at.wallMs - event.at.wallMs < withinMs)
}

function isFollowedByAlert({ event: { at }, alerts }: Attempt, names: AlertNames, withinMs: number): boolean {
  return alerts.some(
    ({ name, startsMs }) => names.includes(name) && startsMs > at.wallMs && startsMs < at.wallMs + withinMs,
  )
}

function findFiringAlert({ alerts }: Attempt, name: BuiltInAlertName, atMs: number): ProblemAlert | undefined {
  return alerts.find((alert) => alert.name === name && alert.startsMs <= atMs && atMs <= (alert.endsMs ?? atMs))
}

/** A host that returns after its time to boot was probably started by a person. */
function hasCycleHelped(attempt: Attempt): boolean {
  const { event, earlier, site } = attempt
  const [on, off] = earlier.filter(({ code }) => code !== 'host-down' && code !== 'host-wedged')
  if (on?.code !== 'cycle-done' || off?.code !== 'outlets-off') return false
  // The events of old releases have no facts, and so do not say who wanted the cycle.
  if (off.facts === undefined || off.facts.plannedAs !== undefined) return false
  const test = earlier.find(({ code }) => code.startsWith('proof-') || code === 'host-recovered')
  if (test?.code === 'proof-started' && off.at.wallMs - test.at.wallMs < MAX_TEST_MS) return false
  const { bootGraceMs = VERDICT_MS } = getPolicyIndex(site.state.policy).host(event.host ?? '') ?? {}
  return (
    event.at.wallMs - on.at.wallMs <= bootGraceMs &&
    !isFollowedByEvent(attempt, ['host-down', 'host-wedged', 'mapping-suspect'], RELAPSE_MS)
  )
}

/** The start that completes a restart or a reset is judged with that. */
function hasStartHelped(attempt: Attempt): boolean {
  const { event, site } = attempt
  const repair = site.state.guestRepairs[event.facts?.guest ?? '']
  if (site.now.wallMs - event.at.wallMs < VERDICT_MS && repair !== undefined && isSignAwaited(site.state, repair))
    return false
  return (
    !wasOrdered(attempt, VERDICT_MS) &&
    event.facts?.loss !== 'restart' &&
    event.facts?.loss !== 'reset' &&
    !isFollowedByEvent(attempt, ['guest-started'], RELAPSE_MS) &&
    !isFollowedByAlert(attempt, listReportingAlerts(['stopped', 'frozen']), RELAPSE_MS) &&
    !isFollowedByAlert(attempt, listReportingAlerts(['stuck']), VERDICT_MS)
  )
}

function hasResetHelped(attempt: Attempt): boolean {
  const { event, site } = attempt
  const record = site.state.guestRecords[event.facts?.guest ?? '']
  const hasShownLife = record?.signs !== undefined && !isSilentSinceReset(record)
  return (
    !wasOrdered(attempt, MINUTE_MS) &&
    site.now.wallMs - event.at.wallMs >= (hasShownLife ? RELAPSE_MS : VERDICT_MS) &&
    !isFollowedByEvent(attempt, ['guest-recovering', 'guest-recovery-failed'], VERDICT_MS) &&
    !isFollowedByAlert(attempt, listReportingAlerts(['stuck', 'hung']), VERDICT_MS) &&
    findFiringAlert(attempt, 'ProxmoxGuestHung', event.at.wallMs + VERDICT_MS) === undefined
  )
}

/** The announcement ends when the applications answer, the restart has failed, or the owner stops watching them. */
function hasRestartHelped(attempt: Attempt): boolean {
  const { wallMs } = attempt.event.at
  const { endsMs } = findFiringAlert(attempt, 'PveApplicationRestart', wallMs) ?? {}
  return (
    !wasOrdered(attempt, MINUTE_MS) &&
    endsMs !== undefined &&
    !isFollowedByEvent(attempt, ['guest-restart-failed', 'applications-changed'], endsMs - wallMs + MINUTE_MS)
  )
}

const ORDER_FAILURES: readonly EventCode[] = [
  'guest-order-failed',
  'guest-not-restarted',
  'guest-restart-failed',
  'guest-recovery-failed',
]

/** An order counts as a repair only if its problem ends soon afterwards, which `listPastProblems` checks. */
function wasOrderCarriedOut(attempt: Attempt): boolean {
  const next = attempt.later.findIndex(({ code }) => code === 'guest-order')
  const later = next === -1 ? attempt.later : attempt.later.slice(0, next)
  return !isFollowedByEvent({ ...attempt, later }, [...ORDER_FAILURES, 'applications-changed'], VERDICT_MS)
}

function hasServiceStayedUp(attempt: Attempt): boolean {
  return (
    !isFollowedByAlert(attempt, ['PveServiceDown'], RELAPSE_MS) &&
    !isFollowedByEvent(attempt, ['service-started'], RELAPSE_MS) &&
    findFiringAlert(attempt, 'PveServiceDown', attempt.event.at.wallMs + RELAPSE_MS) === undefined
  )
}
