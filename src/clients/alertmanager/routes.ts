import { parsePrometheusDuration } from './duration.ts'
import type { YamlEntry } from './entry.ts'
import type { FindingCollector } from './grammar/finding-collector.ts'
import { allMatch } from './matcher.ts'
import type { Labels, Matcher } from './matcher-types.ts'
import { parseLegacyMatchers, parseMatcherEntries } from './read-matchers.ts'

export type AlertmanagerRoute = {
  readonly entry: YamlEntry
  /** The effective receiver, which may be inherited. It is empty if no receiver is set. */
  readonly receiver: string
  readonly matchers: readonly Matcher[]
  readonly shouldContinue: boolean
  readonly groupIntervalMs: number
  readonly repeatIntervalMs: number
  /**
   * The names of the time intervals during which the route is muted. Unlike other route settings, time intervals are
   * not inherited from the parent route.
   */
  readonly muteTimeIntervals: readonly string[]
  readonly activeTimeIntervals: readonly string[]
  readonly routes: readonly AlertmanagerRoute[]
}

type InheritedRouteSettings = Pick<AlertmanagerRoute, 'receiver' | 'groupIntervalMs' | 'repeatIntervalMs'>

/** The defaults of Alertmanager's `dispatch.DefaultRouteOpts`. */
const DEFAULT_ROUTE_SETTINGS: InheritedRouteSettings = {
  receiver: '',
  groupIntervalMs: 300_000,
  repeatIntervalMs: 14_400_000,
}

/** Builds the routing tree like `dispatch.NewRoute`. Invalid parts are reported and left out. */
export function buildRouteTree(
  entry: YamlEntry,
  collector: FindingCollector,
  parent: InheritedRouteSettings = DEFAULT_ROUTE_SETTINGS,
): AlertmanagerRoute {
  const groupIntervalMs = parseIntervalOrInherit(entry.get('group_interval'), parent.groupIntervalMs)
  const repeatIntervalMs = parseIntervalOrInherit(entry.get('repeat_interval'), parent.repeatIntervalMs)
  const inherited = { receiver: entry.get('receiver').text() || parent.receiver, groupIntervalMs, repeatIntervalMs }
  return {
    entry,
    ...inherited,
    matchers: [
      ...parseLegacyMatchers(entry.get('match'), '=', collector),
      ...parseLegacyMatchers(entry.get('match_re'), '=~', collector),
      ...parseMatcherEntries(entry.get('matchers'), collector),
    ],
    shouldContinue: entry.get('continue').asBoolean() === true,
    muteTimeIntervals: entry.get('mute_time_intervals').asStringList(),
    activeTimeIntervals: entry.get('active_time_intervals').asStringList(),
    routes: entry
      .get('routes')
      .items()
      .map((child) => buildRouteTree(child, collector, inherited)),
  }
}

/**
 * Returns the routes that match an alert, like `dispatch.Route.Match`. If no child route matches, `route` itself is
 * returned. The result is empty if the alert does not match `route`.
 */
export function matchRoutes(route: AlertmanagerRoute, labels: Labels): readonly AlertmanagerRoute[] {
  if (!allMatch(route.matchers, labels)) return []
  const found: AlertmanagerRoute[] = []
  for (const child of route.routes) {
    const childMatches = matchRoutes(child, labels)
    found.push(...childMatches)
    if (childMatches.length > 0 && !child.shouldContinue) break
  }
  return found.length > 0 ? found : [route]
}

export function flattenRoutes(route: AlertmanagerRoute): readonly AlertmanagerRoute[] {
  return [route, ...route.routes.flatMap(flattenRoutes)]
}

/**
 * Returns how often the notification for a firing alert is repeated. Alertmanager evaluates a group once per
 * `group_interval` and notifies only if the last notification is strictly older than `repeat_interval`.
 */
export function effectiveRepeatIntervalMs({ groupIntervalMs, repeatIntervalMs }: AlertmanagerRoute): number {
  return (Math.floor(repeatIntervalMs / groupIntervalMs) + 1) * groupIntervalMs
}

/**
 * Parses an interval. Returns `inheritedMs` if the value is missing, zero or invalid. Invalid durations are reported
 * separately by `validateGrammar`.
 */
function parseIntervalOrInherit(entry: YamlEntry, inheritedMs: number): number {
  const ms = parsePrometheusDuration(entry.text() ?? '') ?? 0
  return ms > 0 ? ms : inheritedMs
}
