import { findIncompatibleService, type IncompatibleService, likelyRedirectReason, redactedUrl } from '../address.ts'
import { type AlertmanagerFinding, finding } from '../finding.ts'
import { isTemplated } from '../go/template.ts'
import { allMatch } from '../matcher.ts'
import { type AlertmanagerModel, type Check, SAMPLE_WARNING_LABELS } from '../model.ts'
import { type Receiver, type Webhook, webhookUrlEntry } from '../receivers.ts'
import { flattenRoutes, matchRoutes } from '../routes.ts'
import { postsToRelay } from './relays.ts'

/** Checks that integrations are notified when an alert is resolved. */
export const checkSendResolved: Check = (model) =>
  model.receivers.flatMap((receiver) =>
    receiver.integrations
      .filter(({ entry }) => entry.get('send_resolved').flag() === false)
      .filter(() => !isOnlyDeadMansSwitch(model, receiver))
      .map(({ entry, kind }) => {
        const relay = model.webhooks.some(
          (hook) => hook.entry.path.join() === entry.path.join() && postsToRelay(model, hook),
        )
        return finding(
          relay ? 'error' : 'warning',
          'send-resolved-off',
          entry.get('send_resolved'),
          {
            sentence: `The ${kind} integration in ${receiver.name} is not notified when an alert is resolved.`,
            why: relay
              ? 'The relay will treat the alert as firing forever, and will keep escalating it and sending reminders.'
              : 'Recipients cannot tell whether a problem has been fixed.',
            remedy: 'Set send_resolved: true.',
          },
          'key',
        )
      }),
  )

/** Reports whether the receiver serves only as a dead man's switch, which does not need resolved notifications. */
function isOnlyDeadMansSwitch({ route, options }: AlertmanagerModel, receiver: Receiver): boolean {
  const routes = flattenRoutes(route).filter((one) => one.receiver === receiver.name)
  const others = matchRoutes(route, SAMPLE_WARNING_LABELS)
  return (
    routes.length > 0 &&
    routes.every(
      (one) =>
        one.matchers.some(({ name, value }) => name === 'alertname' && value === options.deadMan) &&
        allMatch(one.matchers, { alertname: options.deadMan, severity: 'none' }) &&
        !others.includes(one),
    )
  )
}

/** Checks that `max_alerts` does not drop alerts from a notification. */
export const checkTruncation: Check = (model) =>
  model.webhooks
    .filter(({ entry }) => Number(entry.get('max_alerts').text() ?? 0) > 0)
    .map((hook) => {
      const limit = hook.entry.get('max_alerts')
      return finding(
        postsToRelay(model, hook) ? 'error' : 'warning',
        'alerts-truncated',
        limit,
        {
          sentence: `Each notification to ${hook.receiver.name} is cut off after ${limit.text()} ${limit.text() === '1' ? 'alert' : 'alerts'}.`,
          why: 'If more alerts fire at once, the extra alerts are counted but left out of the notification.',
          remedy: 'Remove max_alerts, or set it to 0.',
        },
        'key',
      )
    })

/** Finds webhook URLs that do not accept notifications or are likely to respond with a redirect. */
export const checkWebhookUrls: Check = ({ webhooks }) =>
  webhooks.flatMap((hook) => {
    const { url } = hook
    if (url === undefined || !URL.canParse(url) || !/^https?:\/\//i.test(url) || isTemplated(url)) return []
    const deaf = findIncompatibleService(url)
    if (deaf !== undefined) return [incompatibleServiceFinding(hook, deaf)]
    const suspicion = likelyRedirectReason(url)
    if (suspicion === undefined) return []
    const follows = hook.httpConfig.get('follow_redirects').flag() !== false
    return [
      finding('warning', 'url-may-redirect', webhookUrlEntry(hook), {
        sentence: `${redactedUrl(url)} may respond with a redirect: ${suspicion}.`,
        why: follows
          ? 'Alertmanager follows redirects, and most of them (301, 302, 303) turn the POST into an empty GET that counts as delivered, so the alert is silently lost.'
          : 'Alertmanager does not follow the redirect, so every notification fails.',
        remedy: 'Use the final URL. Run with `--probe` to test it.',
      }),
    ]
  })

function incompatibleServiceFinding(
  { entry, receiver }: Webhook,
  { what, answer, remedy }: IncompatibleService,
): AlertmanagerFinding {
  return finding('error', 'url-takes-none', entry.get('url'), {
    sentence: `A webhook in receiver ${receiver.name} posts to ${what}.`,
    why: `${answer}, so no notifications will be delivered.`,
    remedy,
  })
}

/** Checks that a redirect causes a visible error. By default, Alertmanager follows redirects. */
export const checkFollowRedirects: Check = (model) =>
  model.webhooks.flatMap((hook) => {
    const follow = hook.httpConfig.get('follow_redirects')
    const flag = follow.flag()
    if (flag === false || (flag === undefined && !postsToRelay(model, hook))) return []
    return [
      finding(
        'warning',
        'follows-redirects',
        flag === true ? follow : hook.entry,
        {
          sentence: `Alertmanager follows redirects for ${hook.receiver.name}${flag === true ? '' : ', which is the default'}.`,
          why: 'A 301, 302 or 303 redirect turns the POST into an empty GET that counts as delivered, so the alert is silently lost.',
          remedy:
            'Set follow_redirects: false in the webhook’s `http_config`, so that a redirect counts as an error and the notification is retried.',
        },
        flag === true ? 'key' : 'value',
      ),
    ]
  })
