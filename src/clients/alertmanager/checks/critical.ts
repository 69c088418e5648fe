import { buildConfigFinding } from '../finding.ts'
import { allMatch } from '../matcher.ts'
import { type AlertmanagerCheck, findMatchingRoutes, findReceiverEntry, SAMPLE_CRITICAL_LABELS } from '../model.ts'

/** Checks that a critical alert is delivered at any time of day. */
export const checkCriticalDelivery: AlertmanagerCheck = (model) => {
  const { all, notifyingRoutes } = findMatchingRoutes(model, SAMPLE_CRITICAL_LABELS)
  const [first] = all
  // Skip this check if the alert has no route or no receiver, because `checkRootRoute` already reports the error.
  if (first === undefined || first.receiver === '') return []
  if (notifyingRoutes.length === 0) {
    return [
      buildConfigFinding('error', 'critical-nowhere', findReceiverEntry(first, model.root), {
        sentence: `Critical alerts are routed to ${first.receiver}, which does not send any notifications.`,
        impact: 'The most important alerts are never delivered.',
        remedy: 'Add an integration to the default receiver, or route severity="critical" to a receiver that has one.',
      }),
    ]
  }
  const mutedRoutes = notifyingRoutes.filter(
    ({ muteTimeIntervals, activeTimeIntervals }) => muteTimeIntervals.length + activeTimeIntervals.length > 0,
  )
  const hasUnmutedRoute = mutedRoutes.length < notifyingRoutes.length
  return mutedRoutes.map((route) => {
    const key = route.muteTimeIntervals.length > 0 ? 'mute_time_intervals' : 'active_time_intervals'
    const names = [...route.muteTimeIntervals, ...route.activeTimeIntervals].join(', ')
    return buildConfigFinding(
      hasUnmutedRoute ? 'warning' : 'error',
      'critical-muted',
      route.entry.get(key),
      {
        sentence: `Critical alerts routed to ${route.receiver} are muted at certain times (${names}).`,
        impact: hasUnmutedRoute
          ? 'While the route is muted, fewer people are notified.'
          : 'While the route is muted, you will not be notified of critical alerts.',
        remedy: 'Use quiet hours only on routes for alerts that can wait.',
      },
      'key',
    )
  })
}

/**
 * Finds inhibit rules without `equal`. With such a rule, a source alert on one host mutes the target alerts on every
 * host.
 */
export const checkInhibitScope: AlertmanagerCheck = ({ inhibitions }) =>
  inhibitions
    .filter(({ equal }) => equal.length === 0)
    .map(({ entry, target, source }) => {
      const mutesCritical = target.length === 0 || allMatch(target, SAMPLE_CRITICAL_LABELS)
      const subject = source.length === 0 ? 'Any alert' : 'A single alert'
      return buildConfigFinding(mutesCritical ? 'error' : 'warning', 'inhibits-everywhere', entry, {
        sentence: 'This rule has no `equal` labels.',
        impact: `${subject} that matches the rule’s source matchers will mute all target alerts on every host${mutesCritical ? ', including critical alerts' : ''}.`,
        remedy:
          'List the labels that the source and target alerts must share, such as equal: [host] or equal: [cluster, namespace].',
      })
    })
