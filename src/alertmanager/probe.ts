import { httpCall } from '../http-client/call.ts'
import { shownAddress } from './address.ts'
import { type Finding, finding } from './finding.ts'
import { addressEntry, type Webhook } from './receivers.ts'

const ASK_MS = 5_000
/** These statuses mean that the server does not support HEAD. The probe then sends an empty POST. */
const NO_HEAD = new Set([405, 501])

/**
 * Sends a HEAD request to each webhook URL and reports redirects and URLs that are unreachable from this machine. It
 * does not verify certificates or present credentials.
 */
export async function probeWebhooks(webhooks: readonly Webhook[], signal: AbortSignal): Promise<readonly Finding[]> {
  const found = await Promise.all(
    webhooks.map(async (hook) => {
      const { url } = hook
      return url === undefined || !/^https?:\/\//i.test(url) ? undefined : await probe(hook, url, signal)
    }),
  )
  return found.filter((one) => one !== undefined)
}

async function probe(hook: Webhook, url: string, signal: AbortSignal): Promise<Finding | undefined> {
  const ask = (method: 'HEAD' | 'POST') =>
    httpCall({
      url,
      method,
      timeoutMs: ASK_MS,
      signal,
      tls: { verify: false },
      body: method === 'POST' ? '' : undefined,
    })
  let answer = await ask('HEAD')
  if (answer.ok && NO_HEAD.has(answer.status)) answer = await ask('POST')
  if (!answer.ok) {
    return finding('warning', 'url-unreachable', addressEntry(hook), {
      sentence: `${shownAddress(url)} is not reachable from this machine: ${answer.sentence}.`,
      why: 'If Alertmanager does not reach it either, nobody is notified.',
      remedy: 'Run this check on the machine that runs Alertmanager.',
    })
  }
  if (answer.status < 300 || answer.status >= 400) return undefined
  const { location } = answer.headers
  const goal = typeof location === 'string' && URL.canParse(location, url) ? new URL(location, url).href : undefined
  const { severity, why } = redirected(answer.status, goal !== undefined && follows(hook))
  return finding(severity, 'url-redirects', addressEntry(hook), {
    sentence: `${shownAddress(url)} responds with a redirect (${answer.status})${goal === undefined ? '' : `, to ${shownAddress(goal)}`}.`,
    why,
    remedy: 'Give the final address, and set follow_redirects: false.',
  })
}

function follows({ httpConfig }: Webhook): boolean {
  return httpConfig.get('follow_redirects').flag() !== false
}

/**
 * Describes the effect of a redirect on a notification. Go's client repeats the full POST after 307 and 308, sends an
 * empty GET after 301, 302 and 303, and follows no other status (`redirectBehavior` in net/http/client.go).
 */
function redirected(status: number, followed: boolean): Pick<Finding, 'severity' | 'why'> {
  if (followed && (status === 307 || status === 308)) {
    return {
      severity: 'note',
      why: 'Alertmanager follows it, and the alerts arrive, but delivery depends on one more URL.',
    }
  }
  if (followed && [301, 302, 303].includes(status)) {
    const why =
      'Alertmanager follows it, the POST then becomes an empty GET, and that counts as delivered: every alert is lost without notice.'
    return { severity: 'error', why }
  }
  return { severity: 'error', why: 'Alertmanager does not follow it: every notification fails.' }
}
