import { HOUR_MS } from '../../../core/time.ts'
import { formatPrometheusDuration } from '../duration.ts'
import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import { allMatch } from '../matcher.ts'
import {
  type AlertmanagerCheck,
  type AlertmanagerModel,
  deadMansSwitchLabels,
  findMatchingRoutes,
  findReceiverEntry,
  getRouteIntegrations,
  SAMPLE_WARNING_LABELS,
} from '../model.ts'
import { type AlertmanagerRoute, effectiveRepeatIntervalMs, matchRoutes } from '../routes.ts'

const SLOW_HEARTBEAT_WARNING_MS = 300_000
const SLOW_HEARTBEAT_ERROR_MS = HOUR_MS

/** Checks that the always-firing alert is routed to a dead man's switch, which notices when the alert stops. */
export const checkDeadMansSwitch: AlertmanagerCheck = (model) => {
  const { options, route, root } = model
  const routes = findMatchingRoutes(model, deadMansSwitchLabels(options))
  const [first] = routes.all
  // Skip this check if the alert has no route or no receiver, because `checkRootRoute` already reports the error.
  if (first === undefined || first.receiver === '') return []
  if (routes.notifyingRoutes.length === 0) {
    return [
      buildConfigFinding('error', 'watchdog-nowhere', findReceiverEntry(first, root), {
        sentence: `${options.deadMan} is routed to ${first.receiver}, which does not send any notifications.`,
        impact:
          'This alert is always firing, so its absence indicates an Alertmanager, Prometheus or network failure. With the current routing, such a failure would go unnoticed.',
        remedy:
          "Add a dedicated route that sends this alert to the relay and to an external dead man's switch about once a minute.",
      }),
    ]
  }
  const warningRoutes = matchRoutes(route, SAMPLE_WARNING_LABELS)
  return routes.notifyingRoutes.flatMap((deadManRoute) =>
    warningRoutes.includes(deadManRoute)
      ? [sharedRouteFinding(model, deadManRoute)]
      : checkDedicatedRoute(model, deadManRoute),
  )
}

function sharedRouteFinding({ options, root }: AlertmanagerModel, route: AlertmanagerRoute): AlertmanagerFinding {
  return buildConfigFinding('warning', 'watchdog-shared', findReceiverEntry(route, root), {
    sentence: `${options.deadMan} goes to ${route.receiver} together with ordinary alerts, about every ${formatPrometheusDuration(effectiveRepeatIntervalMs(route))}.`,
    impact: 'People learn to ignore the repeated message, and will not notice when it stops.',
    remedy:
      'Add a dedicated route for this alert above the other routes. Point it at a service that pages you if the alert stops arriving.',
  })
}

function checkDedicatedRoute(model: AlertmanagerModel, route: AlertmanagerRoute): AlertmanagerFinding[] {
  const { options, root } = model
  const findings: AlertmanagerFinding[] = []
  const intervalMs = effectiveRepeatIntervalMs(route)
  if (intervalMs > SLOW_HEARTBEAT_WARNING_MS) {
    const repeat = route.entry.get('repeat_interval')
    findings.push(
      buildConfigFinding(
        intervalMs > SLOW_HEARTBEAT_ERROR_MS ? 'error' : 'warning',
        'watchdog-slow',
        repeat.isPresent ? repeat : route.entry,
        {
          sentence: `${options.deadMan} is sent to ${route.receiver} only about every ${formatPrometheusDuration(intervalMs)}.`,
          impact: 'With such a long interval, an outage will not be detected promptly.',
          remedy:
            'Set group_interval: 30s and repeat_interval: 45s on the alert’s route, so that the alert is sent every minute.',
        },
      ),
    )
  }
  if (!getRouteIntegrations(model, route).some(({ kind }) => kind === 'webhook')) {
    findings.push(
      buildConfigFinding('warning', 'watchdog-unexpected', findReceiverEntry(route, root), {
        sentence: `${options.deadMan} goes to ${route.receiver}, which has no webhook.`,
        impact: 'People are unlikely to notice that a routine message has stopped arriving.',
        remedy:
          "Use `webhook_configs` to send the alert to a service that detects its absence: the relay, another watchdog, Healthchecks or Dead Man's Snitch.",
      }),
    )
  }
  if (route.muteTimeIntervals.length + route.activeTimeIntervals.length > 0) {
    findings.push(
      buildConfigFinding(
        'error',
        'watchdog-muted',
        route.entry.get(route.muteTimeIntervals.length > 0 ? 'mute_time_intervals' : 'active_time_intervals'),
        {
          sentence: `${options.deadMan} is muted at certain times.`,
          impact:
            'While the alert is muted, the dead man’s switch either raises a false alarm or cannot detect an outage.',
          remedy: 'Remove the time intervals from the alert’s route.',
        },
        'key',
      ),
    )
  }
  return findings
}

/** Checks that no other alert can inhibit the always-firing alert. */
export const checkDeadMansSwitchInhibition: AlertmanagerCheck = ({ inhibitions, options }) =>
  inhibitions
    .filter(({ target, source }) => {
      const labels = deadMansSwitchLabels(options)
      // Skip a rule if the always-firing alert matches both the source and the target matchers. In Alertmanager, two
      // alerts that match both sides of a rule cannot inhibit each other.
      return allMatch(target, labels) && !(source.length > 0 && allMatch(source, labels))
    })
    .map(({ entry, equal }) =>
      buildConfigFinding(equal.length === 0 ? 'error' : 'warning', 'watchdog-inhibited', entry, {
        sentence: `This rule may mute ${options.deadMan}.`,
        impact:
          equal.length === 0
            ? 'Whenever any alert matches the rule’s source matchers, the heartbeat will be muted, causing a false alarm.'
            : `The rule applies if both alerts have the same values for ${equal.join(', ')}, or if neither alert has these labels.`,
        remedy: `Add alertname!="${options.deadMan}" to the target matchers.`,
      }),
    )
