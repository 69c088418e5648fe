import { parseDuration } from './duration.ts'
import type { YamlEntry } from './entry.ts'
import type { FindingCollector } from './grammar/notes.ts'
import { allMatch } from './matcher.ts'
import type { Labels, Matcher } from './matcher-types.ts'
import { matchersOf, parseLegacyMatchers } from './read-matchers.ts'

export type Route = {
  readonly entry: YamlEntry
  /** The effective receiver, which may be inherited. It is empty if no receiver is set. */
  readonly receiver: string
  readonly matchers: readonly Matcher[]
  readonly goOn: boolean
  readonly groupIntervalMs: number
  readonly repeatIntervalMs: number
  /** The names of time intervals. Unlike the other settings, they are not inherited. */
  readonly mutedIn: readonly string[]
  readonly activeIn: readonly string[]
  readonly routes: readonly Route[]
}

type InheritedRouteSettings = Pick<Route, 'receiver' | 'groupIntervalMs' | 'repeatIntervalMs'>

/** The defaults of Alertmanager's `dispatch.DefaultRouteOpts`. */
const DEFAULTS: InheritedRouteSettings = { receiver: '', groupIntervalMs: 300_000, repeatIntervalMs: 14_400_000 }

/** Builds the routing tree like `dispatch.NewRoute`. Invalid parts are reported and left out. */
export function buildRouteTree(
  entry: YamlEntry,
  notes: FindingCollector,
  above: InheritedRouteSettings = DEFAULTS,
): Route {
  const groupIntervalMs = parseIntervalOrInherit(entry.get('group_interval'), above.groupIntervalMs)
  const repeatIntervalMs = parseIntervalOrInherit(entry.get('repeat_interval'), above.repeatIntervalMs)
  const inherited = { receiver: entry.get('receiver').text() || above.receiver, groupIntervalMs, repeatIntervalMs }
  return {
    entry,
    ...inherited,
    matchers: [
      ...parseLegacyMatchers(entry.get('match'), '=', notes),
      ...parseLegacyMatchers(entry.get('match_re'), '=~', notes),
      ...matchersOf(entry.get('matchers'), notes),
    ],
    goOn: entry.get('continue').flag() === true,
    mutedIn: entry.get('mute_time_intervals').stringItems(),
    activeIn: entry.get('active_time_intervals').stringItems(),
    routes: entry
      .get('routes')
      .items()
      .map((child) => buildRouteTree(child, notes, inherited)),
  }
}

/**
 * Returns the routes that match an alert, like `dispatch.Route.Match`. The result is empty only if the root has
 * matchers.
 */
export function matchRoutes(route: Route, labels: Labels): readonly Route[] {
  if (!allMatch(route.matchers, labels)) return []
  const found: Route[] = []
  for (const child of route.routes) {
    const below = matchRoutes(child, labels)
    found.push(...below)
    if (below.length > 0 && !child.goOn) break
  }
  return found.length > 0 ? found : [route]
}

export function flattenRoutes(route: Route): readonly Route[] {
  return [route, ...route.routes.flatMap(flattenRoutes)]
}

/**
 * Returns how often the notification for a firing alert is repeated. Alertmanager evaluates a group once per
 * `group_interval` and notifies only if the last notification is strictly older than `repeat_interval`.
 */
export function effectiveRepeatIntervalMs({ groupIntervalMs, repeatIntervalMs }: Route): number {
  return (Math.floor(repeatIntervalMs / groupIntervalMs) + 1) * groupIntervalMs
}

/** Parses an interval and falls back to the inherited one. The grammar check reports invalid durations. */
function parseIntervalOrInherit(entry: YamlEntry, inheritedMs: number): number {
  const ms = parseDuration(entry.text() ?? '') ?? 0
  return ms > 0 ? ms : inheritedMs
}
