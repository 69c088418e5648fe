import { findIncompatibleService, type IncompatibleService, likelyRedirectReason, redactUrl } from '../address.ts'
import { type AlertmanagerFinding, buildConfigFinding } from '../finding.ts'
import { isTemplated } from '../go/template.ts'
import { allMatch } from '../matcher.ts'
import { type AlertmanagerCheck, type AlertmanagerModel, SAMPLE_WARNING_LABELS } from '../model.ts'
import { type Receiver, type Webhook, webhookUrlEntry } from '../receivers.ts'
import { flattenRoutes, matchRoutes } from '../routes.ts'
import { postsToRelay } from './relays.ts'

/** Checks that integrations are notified when an alert is resolved. */
export const checkSendResolved: AlertmanagerCheck = (model) =>
  model.receivers.flatMap((receiver) =>
    receiver.integrations
      .filter(({ entry }) => entry.get('send_resolved').asBoolean() === false)
      .filter(() => !isHeartbeatOnlyReceiver(model, receiver))
      .map(({ entry, kind }) => {
        const isRelay = model.webhooks.some(
          (hook) => hook.entry.path.join() === entry.path.join() && postsToRelay(model, hook),
        )
        return buildConfigFinding(
          isRelay ? 'error' : 'warning',
          'send-resolved-off',
          entry.get('send_resolved'),
          {
            sentence: `The ${kind} integration in ${receiver.name} does not send a notification when an alert resolves.`,
            impact: isRelay
              ? 'The relay will treat the alert as firing forever, and will keep escalating it and sending reminders.'
              : 'Recipients cannot tell whether a problem has been fixed.',
            remedy: 'Set send_resolved: true.',
          },
          'key',
        )
      }),
  )

/** Reports whether the receiver serves only as a dead man's switch, which does not need resolved notifications. */
function isHeartbeatOnlyReceiver({ route, options }: AlertmanagerModel, receiver: Receiver): boolean {
  const routes = flattenRoutes(route).filter((candidate) => candidate.receiver === receiver.name)
  const warningRoutes = matchRoutes(route, SAMPLE_WARNING_LABELS)
  return (
    routes.length > 0 &&
    routes.every(
      (candidate) =>
        candidate.matchers.some(({ name, value }) => name === 'alertname' && value === options.deadMan) &&
        allMatch(candidate.matchers, { alertname: options.deadMan, severity: 'none' }) &&
        !warningRoutes.includes(candidate),
    )
  )
}

/** Checks that `max_alerts` does not drop alerts from a notification. */
export const checkMaxAlerts: AlertmanagerCheck = (model) =>
  model.webhooks
    .filter(({ entry }) => Number(entry.get('max_alerts').text() ?? 0) > 0)
    .map((hook) => {
      const limit = hook.entry.get('max_alerts')
      return buildConfigFinding(
        postsToRelay(model, hook) ? 'error' : 'warning',
        'alerts-truncated',
        limit,
        {
          sentence: `Each notification to ${hook.receiver.name} is cut off after ${limit.text()} ${limit.text() === '1' ? 'alert' : 'alerts'}.`,
          impact: 'If more alerts fire at once, the extra alerts are counted but left out of the notification.',
          remedy: 'Remove max_alerts, or set it to 0.',
        },
        'key',
      )
    })

/** Finds webhook URLs that do not accept notifications or are likely to respond with a redirect. */
export const checkWebhookUrls: AlertmanagerCheck = ({ webhooks }) =>
  webhooks.flatMap((hook) => {
    const { url } = hook
    if (url === undefined || !URL.canParse(url) || !/^https?:\/\//i.test(url) || isTemplated(url)) return []
    const service = findIncompatibleService(url)
    if (service !== undefined) return [incompatibleServiceFinding(hook, service)]
    const redirectReason = likelyRedirectReason(url)
    if (redirectReason === undefined) return []
    const followsRedirects = hook.httpConfig.get('follow_redirects').asBoolean() !== false
    return [
      buildConfigFinding('warning', 'url-may-redirect', webhookUrlEntry(hook), {
        sentence: `${redactUrl(url)} may respond with a redirect: ${redirectReason}.`,
        impact: followsRedirects
          ? 'Alertmanager follows redirects, and most of them (301, 302, 303) turn the POST into an empty GET that counts as delivered, so the alert is silently lost.'
          : 'Alertmanager does not follow the redirect, so every notification fails.',
        remedy: 'Use the final URL. Run with `--probe` to test it.',
      }),
    ]
  })

function incompatibleServiceFinding(
  { entry, receiver }: Webhook,
  { description, reason, remedy }: IncompatibleService,
): AlertmanagerFinding {
  return buildConfigFinding('error', 'url-takes-none', entry.get('url'), {
    sentence: `A webhook in receiver ${receiver.name} posts to ${description}.`,
    impact: `${reason}, so no notifications will be delivered.`,
    remedy,
  })
}

/**
 * Finds webhooks that follow redirects, because a redirect can silently lose a notification. An explicit
 * `follow_redirects: true` is always reported. If the setting is omitted, it defaults to true. That case is reported
 * only for webhooks that post to a relay.
 */
export const checkFollowRedirects: AlertmanagerCheck = (model) =>
  model.webhooks.flatMap((hook) => {
    const followEntry = hook.httpConfig.get('follow_redirects')
    const flag = followEntry.asBoolean()
    if (flag === false || (flag === undefined && !postsToRelay(model, hook))) return []
    return [
      buildConfigFinding(
        'warning',
        'follows-redirects',
        flag === true ? followEntry : hook.entry,
        {
          sentence: `Alertmanager follows redirects for ${hook.receiver.name}${flag === true ? '' : ' by default'}.`,
          impact:
            'A 301, 302 or 303 redirect turns the POST into an empty GET that counts as delivered, so the alert is silently lost.',
          remedy:
            'Set follow_redirects: false in the webhook’s `http_config`, so that a redirect counts as an error and the notification is retried.',
        },
        flag === true ? 'key' : 'value',
      ),
    ]
  })
