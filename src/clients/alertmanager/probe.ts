import { httpCall } from '../../io/http-client/call.ts'
import { redactUrl } from './address.ts'
import { type AlertmanagerFinding, buildConfigFinding } from './finding.ts'
import { type Webhook, webhookUrlEntry } from './receivers.ts'

const PROBE_TIMEOUT_MS = 5_000
/** These statuses mean that the server does not support HEAD. The probe then sends an empty POST. */
const HEAD_UNSUPPORTED_STATUSES = new Set([405, 501])

/**
 * Sends a HEAD request to each webhook URL and reports redirects and URLs that are unreachable from this machine. It
 * does not verify certificates or present credentials.
 */
export async function probeWebhooks(
  webhooks: readonly Webhook[],
  signal: AbortSignal,
): Promise<readonly AlertmanagerFinding[]> {
  const found = await Promise.all(
    webhooks.map(async (hook) => {
      const { url } = hook
      return url === undefined || !/^https?:\/\//i.test(url) ? undefined : await probeWebhook(hook, url, signal)
    }),
  )
  return found.filter((result) => result !== undefined)
}

async function probeWebhook(hook: Webhook, url: string, signal: AbortSignal): Promise<AlertmanagerFinding | undefined> {
  const send = (method: 'HEAD' | 'POST') =>
    httpCall({
      url,
      method,
      timeoutMs: PROBE_TIMEOUT_MS,
      signal,
      tls: { verify: false },
      body: method === 'POST' ? '' : undefined,
    })
  let response = await send('HEAD')
  if (response.ok && HEAD_UNSUPPORTED_STATUSES.has(response.status)) response = await send('POST')
  if (!response.ok) {
    return buildConfigFinding('warning', 'url-unreachable', webhookUrlEntry(hook), {
      sentence: `${redactUrl(url)} is not reachable from this machine: ${response.sentence}.`,
      impact: 'If Alertmanager cannot reach this URL either, no notifications will be delivered.',
      remedy: 'Run this check on the machine that runs Alertmanager.',
    })
  }
  if (response.status < 300 || response.status >= 400) return undefined
  const { location } = response.headers
  const redirectUrl =
    typeof location === 'string' && URL.canParse(location, url) ? new URL(location, url).href : undefined
  const { severity, impact } = describeRedirectEffect(
    response.status,
    redirectUrl !== undefined && followsRedirects(hook),
  )
  return buildConfigFinding(severity, 'url-redirects', webhookUrlEntry(hook), {
    sentence: `${redactUrl(url)} responds with a redirect (${response.status})${redirectUrl === undefined ? '' : ` to ${redactUrl(redirectUrl)}`}.`,
    impact,
    remedy: 'Use the final URL, and set follow_redirects: false.',
  })
}

function followsRedirects({ httpConfig }: Webhook): boolean {
  return httpConfig.get('follow_redirects').asBoolean() !== false
}

/**
 * Describes what happens to a notification that is redirected. Go's HTTP client resends the POST after a 307 or 308.
 * After a 301, 302 or 303, it sends a GET without the body. It does not follow other statuses. See `redirectBehavior`
 * in net/http/client.go.
 */
function describeRedirectEffect(status: number, followed: boolean): Pick<AlertmanagerFinding, 'severity' | 'impact'> {
  if (followed && (status === 307 || status === 308)) {
    return {
      severity: 'note',
      impact:
        'Alertmanager follows the redirect and the alerts are delivered, but delivery depends on both URLs working.',
    }
  }
  if (followed && [301, 302, 303].includes(status)) {
    const impact =
      'Alertmanager follows the redirect, so the POST becomes an empty GET that counts as delivered. Every alert is silently lost.'
    return { severity: 'error', impact }
  }
  return { severity: 'error', impact: 'Alertmanager does not follow the redirect, so every notification fails.' }
}
