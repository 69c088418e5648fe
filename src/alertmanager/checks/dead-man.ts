import { formatDuration } from '../duration.ts'
import { type Finding, finding } from '../finding.ts'
import { allMatch } from '../matcher.ts'
import { type Check, deadManLabels, integrationsOf, type Model, receiverEntry, WARNING, waysOf } from '../model.ts'
import { periodMs, type Route, resolve } from '../routes.ts'

const SLOW_MS = 300_000
const HOPELESS_MS = 3_600_000

/** Checks that the always-firing alert is routed to a dead man's switch, which notices when the alert stops. */
export const deadMansSwitch: Check = (model) => {
  const { options, route, root } = model
  const ways = waysOf(model, deadManLabels(options))
  const [first] = ways.all
  // The check of the root route already reports a missing receiver.
  if (first === undefined || first.receiver === '') return []
  if (ways.notifying.length === 0) {
    return [
      finding('error', 'watchdog-nowhere', receiverEntry(first, root), {
        sentence: `${options.deadMan} goes to ${first.receiver}, which notifies nobody.`,
        why: 'It always fires, so that somebody misses it when this Alertmanager, its Prometheus or their network is dead. With this route, nobody would.',
        remedy:
          "Give it a route of its own to the relay and to a dead man's switch outside, repeated about every minute.",
      }),
    ]
  }
  const others = resolve(route, WARNING)
  return ways.notifying.flatMap((way) => (others.includes(way) ? [shared(model, way)] : ownRoute(model, way)))
}

function shared({ options, root }: Model, way: Route): Finding {
  return finding('warning', 'watchdog-shared', receiverEntry(way, root), {
    sentence: `${options.deadMan} goes to ${way.receiver} with everything else, about every ${formatDuration(periodMs(way))}.`,
    why: 'People get a message that means nothing until they no longer look, and nobody notices when it does not come.',
    remedy: 'Give it a route of its own, before the others, to a receiver that expects it and pages when it stops.',
  })
}

function ownRoute(model: Model, way: Route): Finding[] {
  const { options, root } = model
  const findings: Finding[] = []
  const everyMs = periodMs(way)
  if (everyMs > SLOW_MS) {
    const repeat = way.entry.get('repeat_interval')
    findings.push(
      finding(everyMs > HOPELESS_MS ? 'error' : 'warning', 'watchdog-slow', repeat.given ? repeat : way.entry, {
        sentence: `${options.deadMan} is sent to ${way.receiver} only about every ${formatDuration(everyMs)}.`,
        why: 'If it stops, that takes even longer to notice.',
        remedy: 'Set group_interval: 30s and repeat_interval: 45s on its route: it is then sent every minute.',
      }),
    )
  }
  if (!integrationsOf(model, way).some(({ kind }) => kind === 'webhook')) {
    findings.push(
      finding('warning', 'watchdog-unexpected', receiverEntry(way, root), {
        sentence: `${options.deadMan} goes to ${way.receiver}, which has no webhook.`,
        why: 'A message to people is not missed when it does not come.',
        remedy:
          "Send it by `webhook_configs` to what expects it: the relay, another watchdog, Healthchecks, Dead Man's Snitch.",
      }),
    )
  }
  if (way.mutedIn.length + way.activeIn.length > 0) {
    findings.push(
      finding(
        'error',
        'watchdog-muted',
        way.entry.get(way.mutedIn.length > 0 ? 'mute_time_intervals' : 'active_time_intervals'),
        {
          sentence: `${options.deadMan} is not sent at all hours.`,
          why: 'While it is muted, either somebody is paged although nothing is wrong, or nobody is watching for it.',
          remedy: 'Take the time intervals off its route.',
        },
        'key',
      ),
    )
  }
  return findings
}

/** Checks that no other alert can inhibit the always-firing alert. */
export const deadManInhibited: Check = ({ inhibitions, options }) =>
  inhibitions
    .filter(({ target, source }) => {
      const labels = deadManLabels(options)
      // An alert that matches both sides of a rule cannot be inhibited by another alert that matches both sides.
      return allMatch(target, labels) && !(source.length > 0 && allMatch(source, labels))
    })
    .map(({ entry, equal }) =>
      finding(equal.length === 0 ? 'error' : 'warning', 'watchdog-inhibited', entry, {
        sentence: `This rule may mute ${options.deadMan}.`,
        why:
          equal.length === 0
            ? 'Whenever its source fires anywhere, the sign of life stops, and somebody is paged for that.'
            : `It does where the labels ${equal.join(', ')} are the same on both, and they are when neither has them.`,
        remedy: `Add alertname!="${options.deadMan}" to the target matchers.`,
      }),
    )
