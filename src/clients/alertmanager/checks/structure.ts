import type { YamlEntry } from '../entry.ts'
import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import { FILE_REJECTED_MESSAGE } from '../grammar/finding-collector.ts'
import type { AlertmanagerCheck } from '../model.ts'
import { type AlertmanagerRoute, flattenRoutes } from '../routes.ts'

/** Checks Alertmanager's requirements for the root route. */
export const checkRootRoute: AlertmanagerCheck = ({ route }) => {
  if (!route.entry.isMap) return []
  const findings: AlertmanagerFinding[] = []
  const reportError = (entry: YamlEntry, sentence: string, remedy: string) =>
    findings.push(
      buildConfigFinding('error', 'root-invalid', entry, { sentence, impact: FILE_REJECTED_MESSAGE, remedy }),
    )
  if (route.receiver === '') {
    reportError(
      route.entry,
      'The root route has no receiver.',
      'Set a default receiver for the alerts that no other route matches.',
    )
  }
  if (route.matchers.length > 0) {
    reportError(
      route.entry,
      'The root route has matchers.',
      'Move the matchers to a child route. The root route must match every alert.',
    )
  }
  if (route.shouldContinue)
    reportError(
      route.entry.get('continue'),
      'The root route sets `continue`.',
      'Remove `continue`, because the root route has no siblings to continue to.',
    )
  for (const key of ['mute_time_intervals', 'active_time_intervals']) {
    const entry = route.entry.get(key)
    if (entry.items().length > 0)
      reportError(entry, 'The root route has time intervals.', 'Move the time intervals to a child route.')
  }
  return findings
}

/** Finds routes that are unreachable because an earlier sibling matches everything and does not continue. */
export const checkUnreachableRoutes: AlertmanagerCheck = ({ route }) =>
  flattenRoutes(route).flatMap(({ routes }) => {
    const catchAll = routes.findIndex((child) => child.matchers.length === 0 && !child.shouldContinue)
    const unreachableRoutes = catchAll < 0 ? [] : routes.slice(catchAll + 1)
    return unreachableRoutes.map(({ entry }) =>
      buildConfigFinding('warning', 'route-unreached', entry, {
        sentence: 'This route is unreachable.',
        impact: 'An earlier route has no matchers, so it matches every alert.',
        remedy: 'Move the earlier route to the end, or give it a matcher or `continue: true`.',
      }),
    )
  })

/** Checks that time intervals have unique names and that routes refer only to intervals that are defined. */
export const checkTimeIntervals: AlertmanagerCheck = ({ root, route }) => {
  const names = ['mute_time_intervals', 'time_intervals']
    .flatMap((key) => root.get(key).items())
    .map((entry) => entry.get('name'))
    .filter((entry) => (entry.text() ?? '') !== '')
  const definedNames = new Set(names.map((entry) => entry.text()))
  const duplicates = names.filter((entry, index) =>
    names.slice(0, index).some((other) => other.text() === entry.text()),
  )
  return [...duplicates.map(duplicateIntervalFinding), ...findUndefinedIntervals(route, definedNames)]
}

function duplicateIntervalFinding(entry: YamlEntry): AlertmanagerFinding {
  return buildConfigFinding('error', 'time-interval-twice', entry, {
    sentence: `There are two time intervals named ${entry.text()}.`,
    impact: FILE_REJECTED_MESSAGE,
    remedy: 'Merge the two definitions into one time interval.',
  })
}

function findUndefinedIntervals(
  route: AlertmanagerRoute,
  definedNames: ReadonlySet<string | undefined>,
): AlertmanagerFinding[] {
  return flattenRoutes(route)
    .flatMap(listIntervalReferences)
    .filter((entry) => !definedNames.has(entry.text()))
    .map((entry) =>
      buildConfigFinding('error', 'time-interval-undefined', entry, {
        sentence: `The time interval ${entry.text() ?? 'named here'} is not defined.`,
        impact: FILE_REJECTED_MESSAGE,
        remedy: 'Define the time interval in `time_intervals`.',
      }),
    )
}

function listIntervalReferences({ entry }: AlertmanagerRoute): YamlEntry[] {
  return ['mute_time_intervals', 'active_time_intervals'].flatMap((key) => entry.get(key).items())
}

/**
 * Finds routes whose `repeat_interval` equals `group_interval`. Such a route repeats notifications half as often as
 * configured.
 */
export const checkRepeatInterval: AlertmanagerCheck = ({ route }) =>
  flattenRoutes(route)
    .filter(({ entry }) => entry.get('repeat_interval').isPresent || entry.get('group_interval').isPresent)
    .filter(({ repeatIntervalMs, groupIntervalMs }) => repeatIntervalMs === groupIntervalMs)
    .map(({ entry }) => {
      const repeat = entry.get('repeat_interval')
      return buildConfigFinding(
        'warning',
        'repeat-equals-group',
        repeat.isPresent ? repeat : entry.get('group_interval'),
        {
          sentence: '`repeat_interval` is the same as `group_interval`.',
          impact:
            'Notifications will repeat half as often as configured, because `repeat_interval` has not quite elapsed when the group is next evaluated.',
          remedy:
            'Set `repeat_interval` slightly below the desired time between notifications, and `group_interval` to a fraction of that time.',
        },
        'key',
      )
    })
