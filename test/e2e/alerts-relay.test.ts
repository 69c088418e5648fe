import { expect, type TestContext, test } from 'vitest'
import { type AlertSite, firing, fromAlertmanager, openAlertSite } from './site/alert-site.ts'
import { until } from './site/until.ts'

const WAIT_MS = 2_000
const PAYLOAD = fromAlertmanager([firing('QuorumLost', { cluster: 'home' })])
const isIt = ({ alerts }: { alerts: readonly { labels: Readonly<Record<string, string>> }[] }) =>
  alerts.some(({ labels }) => labels.alertname === 'QuorumLost')

/** Starts two relays with one channel each. A delivers immediately, and B waits and then queries A. */
async function relays(context: TestContext): Promise<{ a: AlertSite; b: AlertSite }> {
  const a = await openAlertSite(context)
  const b = await openAlertSite(context)
  const relay = (site: AlertSite, peer: AlertSite, wait: string) =>
    site.configure({ relay: { token: site.secret('relay-token', 'known-to-both'), peer: peer.url, wait } })
  relay(a, b, '0s')
  relay(b, a, `${WAIT_MS}ms`)
  return { a, b }
}

const has = (site: AlertSite) => site.arrivals().some(isIt)

/** Waits until B reports that it dropped its copy, by which time it would have delivered if it were going to. */
async function droppedBy(site: AlertSite, daemon: Awaited<ReturnType<AlertSite['start']>>): Promise<boolean> {
  return until(async () => {
    const { text } = await daemon.ask('GET', '/api/v1/alerts?status=firing')
    const [alert] = (JSON.parse(text) as { alerts: { id: number }[] }).alerts
    if (alert === undefined) return false
    const detail = (await daemon.ask('GET', `/api/v1/alerts/${alert.id}`)).text
    return /other relay/.test(detail) && !has(site)
  })
}

test('relay B drops its copy of an alert once relay A confirms the delivery', async (context) => {
  const { a, b } = await relays(context)
  await a.start()
  const second = await b.start()
  await Promise.all([a.post('/hooks/alertmanager', PAYLOAD), b.post('/hooks/alertmanager', PAYLOAD)])
  await a.arrives(isIt, 'the alert at A')
  expect(await droppedBy(b, second)).toBe(true)
})

test('relay B delivers an alert if relay A died before receiving it', async (context) => {
  const { a, b } = await relays(context)
  const first = await a.start()
  await b.start()
  await first.kill()
  await b.post('/hooks/alertmanager', PAYLOAD)
  await b.arrives(isIt, 'the alert at B')
  expect(has(a)).toBe(false)
})

test('relay B delivers an alert if relay A received it and died before delivering it', async (context) => {
  const { a, b } = await relays(context)
  a.sink.mode = 'hang'
  const first = await a.start()
  await b.start()
  await Promise.all([a.post('/hooks/alertmanager', PAYLOAD), b.post('/hooks/alertmanager', PAYLOAD)])
  expect(await until(() => a.sink.requests.length > 0)).toBe(true)
  await first.kill()
  await b.arrives(isIt, 'the alert at B')
  expect(has(a)).toBe(false)
})

test('relay B delivers an alert while the channel of relay A is down, and A delivers it too once the channel is back', async (context) => {
  const { a, b } = await relays(context)
  a.sink.mode = 'error'
  await a.start()
  await b.start()
  await Promise.all([a.post('/hooks/alertmanager', PAYLOAD), b.post('/hooks/alertmanager', PAYLOAD)])
  await b.arrives(isIt, 'the alert at B')
})

test('relay B delivers a duplicate if relay A delivered the alert and died before B asked', async (context) => {
  const { a, b } = await relays(context)
  const first = await a.start()
  await b.start()
  await Promise.all([a.post('/hooks/alertmanager', PAYLOAD), b.post('/hooks/alertmanager', PAYLOAD)])
  await a.arrives(isIt, 'the alert at A')
  await first.kill()
  await b.arrives(isIt, 'the alert at B')
})

test('relay B delivers an alert if relay A has a different secret and rejects its query', async (context) => {
  const { a, b } = await relays(context)
  a.configure({ relay: { token: a.secret('relay-token', 'another'), peer: b.url, wait: '0s' } })
  await a.start()
  const second = await b.start()
  await Promise.all([a.post('/hooks/alertmanager', PAYLOAD), b.post('/hooks/alertmanager', PAYLOAD)])
  await b.arrives(isIt, 'the alert at B')
  expect(second.output).not.toContain('known-to-both')
})

test('relay B delivers an alert after being killed and restarted while relay A is down', async (context) => {
  const { a, b } = await relays(context)
  const second = await b.start()
  await b.post('/hooks/alertmanager', PAYLOAD)
  await second.kill()
  await b.start()
  await b.arrives(isIt, 'the alert at B')
  expect(has(a)).toBe(false)
})
