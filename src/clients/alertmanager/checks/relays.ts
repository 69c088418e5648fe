import { buildRelayHookUrl, getUrlHost, isRelayHookUrl, looksLikeLoadBalancer, redactUrl } from '../address.ts'
import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import {
  type AlertmanagerCheck,
  type AlertmanagerModel,
  deadMansSwitchLabels,
  SAMPLE_CRITICAL_LABELS,
  SAMPLE_WARNING_LABELS,
} from '../model.ts'
import { type Webhook, webhookUrlEntry } from '../receivers.ts'
import { matchRoutes } from '../routes.ts'

/**
 * Reports whether a webhook posts to a relay. This is true if the URL path ends in `ALERTMANAGER_HOOK_PATH`, or if the
 * URL has the same host as one of `options.relays`.
 */
export function postsToRelay({ options }: Pick<AlertmanagerModel, 'options'>, { url }: Webhook): boolean {
  return (
    url !== undefined && (isRelayHookUrl(url) || options.relays.some((relay) => getUrlHost(relay) === getUrlHost(url)))
  )
}

/**
 * Checks that every alert is sent to two relays. Each relay needs its own `webhook_configs` entry, because Alertmanager
 * tracks delivery per entry.
 */
export const checkRelayRedundancy: AlertmanagerCheck = (model) => {
  const { receivers, root, webhooks, options } = model
  const relayHookGroups = receivers.flatMap((receiver) => {
    const hooks = webhooks.filter((hook) => hook.receiver === receiver && postsToRelay(model, hook))
    return hooks.length === 0 ? [] : [hooks]
  })
  if (relayHookGroups.length === 0) return Array.isArray(root.get('receivers').value) ? [noRelayFinding(model)] : []
  const missingRelays = options.relays.filter(
    (relay) => !webhooks.some(({ url = '' }) => getUrlHost(url) === getUrlHost(relay)),
  )
  const missingRelayFindings = missingRelays.map((relay) =>
    buildConfigFinding(
      'warning',
      'no-relay',
      root.get('receivers'),
      {
        sentence: `No receiver posts to ${redactUrl(buildRelayHookUrl(relay))}.`,
        impact: 'This relay gets no alerts from this Alertmanager.',
        remedy: 'Add an entry for this relay to `webhook_configs`, next to the entry for the other relay.',
      },
      'key',
    ),
  )
  return [
    ...relayHookGroups
      .filter((hooks) => distinctHosts(hooks).size === 1 && !reachesSecondRelay(model, hooks))
      .map(singleRelayFinding),
    ...missingRelayFindings,
  ]
}

/**
 * Reports whether the alerts sent to `hooks` also reach a second relay through another receiver. This can happen if a
 * route sets `continue: true`. The routing is tested with sample alerts.
 */
function reachesSecondRelay(model: AlertmanagerModel, hooks: readonly Webhook[]): boolean {
  const receiverLists = [deadMansSwitchLabels(model.options), SAMPLE_CRITICAL_LABELS, SAMPLE_WARNING_LABELS]
    .map((labels) => matchRoutes(model.route, labels).map(({ receiver }) => receiver))
    .filter((receivers) => hooks.some(({ receiver }) => receivers.includes(receiver.name)))
  const relays = model.webhooks.filter((hook) => postsToRelay(model, hook))
  return (
    receiverLists.length > 0 &&
    receiverLists.every(
      (receivers) => distinctHosts(relays.filter(({ receiver }) => receivers.includes(receiver.name))).size > 1,
    )
  )
}

function distinctHosts(hooks: readonly Webhook[]): ReadonlySet<string> {
  return new Set(hooks.map(({ url = '' }) => getUrlHost(url)))
}

function singleRelayFinding(hooks: readonly Webhook[]): AlertmanagerFinding {
  const [hook] = hooks as readonly [Webhook, ...Webhook[]]
  const url = hook.url ?? ''
  const duplicateNote = hooks.length > 1 ? ', although it has several entries for that relay' : ''
  return buildConfigFinding('warning', 'one-relay', webhookUrlEntry(hook), {
    sentence: `Receiver ${hook.receiver.name} posts to only one relay (${redactUrl(url)})${duplicateNote}.`,
    impact: looksLikeLoadBalancer(url)
      ? 'The URL looks like a load balancer: each alert reaches only one relay, and is lost if that relay fails.'
      : 'If that relay goes down, you will get no notifications, and alerts that fire and resolve during the outage will be lost.',
    remedy:
      'Run a second relay elsewhere, and give each relay its own entry in `webhook_configs`. The relays agree on which one sends each notification.',
  })
}

function noRelayFinding({ root, options }: AlertmanagerModel): AlertmanagerFinding {
  const expectsRelay = options.relays.length > 0
  return buildConfigFinding(
    expectsRelay ? 'warning' : 'note',
    'no-relay',
    root.get('receivers'),
    {
      sentence: 'No receiver posts to a proxmox-watchdog relay.',
      impact:
        'Without a relay, fallback channels, escalation and delayed delivery are not available for Prometheus alerts.',
      remedy: 'To use a relay, copy the receiver that this command prints into alertmanager.yml.',
    },
    'key',
  )
}
