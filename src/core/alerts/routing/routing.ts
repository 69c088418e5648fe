import { isAlert } from '../../alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { AlertSeverity, DeferredAlertEvent, Labels } from '../../alert-catalog/types.ts'
import { MINUTE_MS } from '../../time.ts'
import type { AlertPolicy, InhibitionPolicy, QuietHours, RoutePolicy } from '../policy.ts'
import { getMatchLabels, type Matcher, matchesAll, parseMatcher } from './matchers.ts'

/** The routes and inhibition rules of a policy, with their matchers parsed once in advance. */
export type Routing = {
  readonly receivers: readonly string[]
  readonly routes: readonly (Omit<RoutePolicy, 'matchers'> & { readonly matchers: readonly Matcher[] })[]
  readonly inhibitions: readonly Inhibition[]
}

export type Inhibition = {
  readonly source: readonly Matcher[]
  readonly target: readonly Matcher[]
  readonly equal: readonly { readonly source: string; readonly target: string }[]
  readonly unlessSilenced?: true
}

type RoutableAlert = { readonly labels: Labels; readonly severity: AlertSeverity }

/**
 * Parses the matchers of a policy. They should all be valid, because the configuration has been validated. As a
 * fallback, a route with an invalid matcher matches everything, and an inhibition rule with one is ignored. This errs
 * on the side of sending too many alerts.
 */
export function compileRouting(policy: AlertPolicy): Routing {
  return {
    receivers: policy.receivers.map(({ name }) => name),
    routes: policy.routes.map((route) => ({ ...route, matchers: parseMatcherList(route.matchers) ?? [] })),
    inhibitions: policy.inhibitions.flatMap((inhibition) => parseInhibitionRule(inhibition)),
  }
}

/**
 * Returns the receivers of the first route that matches the alert. If a matching route has `goOn` set, the receivers of
 * the next matching route are added. An emergency goes to all receivers.
 */
export function selectReceivers(routing: Routing, alert: RoutableAlert): readonly string[] {
  if (alert.severity === 'emergency') return routing.receivers
  const labels = getMatchLabels(alert)
  const receivers = new Set<string>()
  for (const route of routing.routes) {
    if (route.severities.length > 0 && !route.severities.includes(alert.severity)) continue
    if (!matchesAll(route.matchers, labels)) continue
    for (const receiver of route.receivers) receivers.add(receiver)
    if (!route.goOn) return [...receivers]
  }
  // The last route should match everything. If it does not, notify all receivers rather than none.
  return receivers.size > 0 ? [...receivers] : routing.receivers
}

/** Parses a list of matchers. Returns undefined if any of them is invalid. */
export function parseMatcherList(texts: readonly string[]): readonly Matcher[] | undefined {
  const results = texts.map(parseMatcher)
  return results.every((parsed) => parsed.ok) ? results.map(({ matcher }) => matcher) : undefined
}

function parseInhibitionRule({ source, target, equal, ...rest }: InhibitionPolicy): Inhibition[] {
  const sources = parseMatcherList(source)
  const targets = parseMatcherList(target)
  if (sources === undefined || targets === undefined) return []
  const pairs = equal.map((pair) => {
    const [first = '', second = first] = pair.split('=').map((name) => name.trim())
    return { source: first, target: second }
  })
  return [{ source: sources, target: targets, equal: pairs, ...rest }]
}

/**
 * Returns the key that determines which of a receiver's alerts are sent together. The key consists of the `groupBy`
 * labels, the severity and `holdReason` (why the alert is deferred). Including `holdReason` keeps alerts that are
 * deferred by quiet hours from delaying other alerts.
 */
export function buildGroupKey(
  holdReason: DeferredAlertEvent['why'],
  alert: { readonly labels: Labels; readonly severity: AlertSeverity },
  groupBy: readonly string[],
): string {
  const values = groupBy.map((label) => (Object.hasOwn(alert.labels, label) ? alert.labels[label] : '') ?? '')
  return JSON.stringify([holdReason, alert.severity, ...values])
}

const MINUTES_PER_DAY = 1_440

/** The owner must get the chance to cancel a restart. */
export const ignoresQuietHours = (labels: Labels) => isAlert(labels.alertname, 'PveApplicationRestart')

/** Reports whether quiet hours defer this severity at this local time. Critical alerts are never deferred. */
export function isDeferredByQuietHours(
  hours: QuietHours | undefined,
  severity: AlertSeverity,
  minuteOfDay: number,
): boolean {
  if (hours === undefined || isCriticalOrWorse(severity)) return false
  const { fromMinute, toMinute } = hours
  if (fromMinute <= toMinute) return minuteOfDay >= fromMinute && minuteOfDay < toMinute
  return minuteOfDay >= fromMinute || minuteOfDay < toMinute
}

/**
 * Returns the next occurrence of a local time of day, in Unix milliseconds. `toMinute` is in minutes since midnight. A
 * daylight saving change can make the result an hour off, so the caller must check quiet hours again at that time.
 */
export function nextTimeOfDayMs(toMinute: number, minuteOfDay: number, nowMs: number): number {
  const minutes = (toMinute - minuteOfDay + MINUTES_PER_DAY) % MINUTES_PER_DAY || MINUTES_PER_DAY
  return Math.floor(nowMs / MINUTE_MS) * MINUTE_MS + minutes * MINUTE_MS
}
