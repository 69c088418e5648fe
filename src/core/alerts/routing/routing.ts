import type { AlertSeverity, HeldEvent, Labels } from '../../alert-catalog/types.ts'
import type { AlertPolicy, InhibitionPolicy, QuietHours, RoutePolicy } from '../policy.ts'
import { type Matcher, matchedLabels, matchesAll, parseMatcher } from './matchers.ts'

/** The routes and inhibitions of a policy with their matchers read, so that no alert pays for that again. */
export type Routing = {
  readonly receivers: readonly string[]
  readonly routes: readonly (Omit<RoutePolicy, 'matchers'> & { readonly matchers: readonly Matcher[] })[]
  readonly inhibitions: readonly Inhibition[]
}

export type Inhibition = {
  readonly source: readonly Matcher[]
  readonly target: readonly Matcher[]
  readonly equal: readonly { readonly source: string; readonly target: string }[]
}

type Matched = { readonly labels: Labels; readonly severity: AlertSeverity }

/**
 * A matcher that cannot be read was refused with the configuration; should one come here all the same, a route with it
 * takes everything and an inhibition with it inhibits nothing: better too many alerts than none.
 */
export function routingOf(policy: AlertPolicy): Routing {
  return {
    receivers: policy.receivers.map(({ name }) => name),
    routes: policy.routes.map((route) => ({ ...route, matchers: readAll(route.matchers) ?? [] })),
    inhibitions: policy.inhibitions.flatMap((inhibition) => inhibitionOf(inhibition)),
  }
}

/**
 * Who is notified: the receivers of the first route that matches, and with `goOn` those of the next that matches as well. An
 * emergency goes to everybody.
 */
export function receiversFor(routing: Routing, alert: Matched): readonly string[] {
  if (alert.severity === 'emergency') return routing.receivers
  const labels = matchedLabels(alert)
  const receivers = new Set<string>()
  for (const route of routing.routes) {
    if (route.severities.length > 0 && !route.severities.includes(alert.severity)) continue
    if (!matchesAll(route.matchers, labels)) continue
    for (const receiver of route.receivers) receivers.add(receiver)
    if (!route.goOn) return [...receivers]
  }
  // The last route takes everything; a policy without one notifies everybody rather than nobody.
  return receivers.size > 0 ? [...receivers] : routing.receivers
}

/** Matchers that are all readable; undefined where one is not. */
export function readAll(texts: readonly string[]): readonly Matcher[] | undefined {
  const read = texts.map(parseMatcher)
  return read.every((parsed) => parsed.ok) ? read.map(({ matcher }) => matcher) : undefined
}

function inhibitionOf({ source, target, equal }: InhibitionPolicy): Inhibition[] {
  const sources = readAll(source)
  const targets = readAll(target)
  if (sources === undefined || targets === undefined) return []
  const pairs = equal.map((pair) => {
    const [first = '', second = first] = pair.split('=').map((name) => name.trim())
    return { source: first, target: second }
  })
  return [{ source: sources, target: targets, equal: pairs }]
}

/**
 * What waits together for one receiver: alerts with the same values of the labels of `groupBy`, equally loud, and held
 * for the same reason, so that what waits for the morning holds nothing else back.
 */
export function groupOf(
  why: HeldEvent['why'],
  alert: { readonly labels: Labels; readonly severity: AlertSeverity },
  groupBy: readonly string[],
): string {
  const values = groupBy.map((label) => (Object.hasOwn(alert.labels, label) ? alert.labels[label] : '') ?? '')
  return JSON.stringify([why, alert.severity, ...values])
}

const DAY_MINUTES = 1_440
const MINUTE_MS = 60_000

/** Whether what is that loud waits for the morning at this minute of the local day. Critical never does. */
export function isQuiet(hours: QuietHours | undefined, severity: AlertSeverity, minuteOfDay: number): boolean {
  if (hours === undefined || severity === 'critical' || severity === 'emergency') return false
  const { fromMinute, toMinute } = hours
  if (fromMinute <= toMinute) return minuteOfDay >= fromMinute && minuteOfDay < toMinute
  return minuteOfDay >= fromMinute || minuteOfDay < toMinute
}

/**
 * The begin of the next minute `toMinute` of the local day, in wall-clock milliseconds. On a day with a change of the
 * clocks it may be an hour off: whoever wakes then asks `isQuiet` again.
 */
export function nextMinuteMs(toMinute: number, minuteOfDay: number, nowMs: number): number {
  const minutes = (toMinute - minuteOfDay + DAY_MINUTES) % DAY_MINUTES || DAY_MINUTES
  return Math.floor(nowMs / MINUTE_MS) * MINUTE_MS + minutes * MINUTE_MS
}
