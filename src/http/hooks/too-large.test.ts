import { gzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeAlerting, fakeGate, HOOK_TOKEN, RELAY_TOKEN } from '../../../test/faces/fake-alerting.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { startTestServer, type TestServer } from '../../../test/faces/serving.ts'
import { fromAlertmanager } from './alertmanager.ts'

let served: TestServer
let alerting: FakeAlerting
beforeEach(async () => {
  alerting = new FakeAlerting()
  const daemon = new FakeDaemon()
  daemon.alerting = alerting
  served = await startTestServer(daemon, () => fakeGate())
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})

async function post(path: string, body: string | Buffer, headers: Record<string, string> = {}) {
  const init = { method: 'POST', body, headers: { authorization: `Bearer ${HOOK_TOKEN}`, ...headers } }
  const answer = await fetch(`${served.url}${path}`, init)
  return [answer.status, await answer.text()] as const
}
const names = () => alerting.alerts.map(({ labels }) => labels.alertname)
const ours = () => alerting.alerts.filter(({ labels }) => labels.alertname === 'HookCallUnreadable')
const alerts = (count: number) =>
  Array.from({ length: count }, (_, index) => ({ labels: { alertname: 'NodeDown', host: `pve${index}` } }))

describe('more alerts than fit', () => {
  it('an oversized Alertmanager payload is accepted in part, and a notice names the sender and the setting to change', async () => {
    const body = JSON.stringify({ receiver: 'watchdog', status: 'firing', alerts: alerts(5_000), version: '4' })
    const [status, text] = await post('/hooks/alertmanager', body, { 'user-agent': 'Alertmanager/0.28.0' })
    const taken = alerting.alerts.length - 1
    expect(taken).toBeGreaterThan(1_000)
    expect([status, text]).toEqual([
      413,
      expect.stringContaining(`accepted ${taken} alerts and dropped ${5_000 - taken}`),
    ])
    expect(ours()).toMatchObject([{ severity: 'critical', labels: { sender: '127.0.0.1' } }])
    const description = ours()[0]?.annotations.description
    for (const words of ['127.0.0.1 (Alertmanager/0.28.0)', body.length.toLocaleString('en'), '65,536', 'max_alerts']) {
      expect(description).toContain(words)
    }
    await post('/hooks/alertmanager', body)
    // The notice is the same, because less than an hour has passed.
    expect(ours()[1]).toMatchObject({ fingerprint: ours()[0]?.fingerprint, startsMs: ours()[0]?.startsMs })
  })

  it.each(['/hooks/generic', '/hooks/alertmanager'])('an oversized payload for %s may be compressed', async (path) => {
    const body = gzipSync(JSON.stringify(path.endsWith('generic') ? alerts(5_000) : { alerts: alerts(5_000) }))
    expect(body.length).toBeLessThan(64 * 1024)
    expect((await post(path, body, { 'content-encoding': 'gzip' }))[0]).toBe(413)
    expect(names().filter((name) => name === 'NodeDown').length).toBeGreaterThan(1_000)
    expect(ours()).toHaveLength(1)
  })

  it('all alerts of a long list are accepted if the body fits', async () => {
    const [status, text] = await post('/hooks/generic', JSON.stringify([...Array(4_000)].map(() => ({ title: 'X' }))))
    expect([status, JSON.parse(text).accepted]).toEqual([200, 4_000])
  })
})

describe('a single oversized item', () => {
  it('an oversized Proxmox notification loses the end of its log but keeps its severity', async () => {
    const body = JSON.stringify({ title: 'Backup failed', message: 'vm 100\n'.repeat(50_000), severity: 'error' })
    expect(await post('/hooks/proxmox', body)).toEqual([200, expect.stringContaining('truncated long values')])
    expect(alerting.alerts).toMatchObject([
      {
        severity: 'critical',
        annotations: { summary: 'Backup failed', description: expect.stringMatching(/^vm 100\n.*…$/s) },
      },
      { severity: 'warning', labels: { alertname: 'HookCallUnreadable' } },
    ])
  })

  it('an oversized heartbeat still counts as a sign of life', async () => {
    const body = JSON.stringify({ log: 'x'.repeat(100_000), status: 'ill', reasons: ['2 jobs failed'] })
    expect(await post('/heartbeats/home', body)).toEqual([200, expect.stringMatching(/100,\d{3} bytes.*65,536/)])
    expect(alerting.beats).toEqual([['home', { isHealthy: false, reasons: ['2 jobs failed'] }]])
  })

  it('an oversized relay query is rejected with its size', async () => {
    const headers = { authorization: `Bearer ${RELAY_TOKEN}` }
    const answer = await post('/relay/states', ' '.repeat(2 * 1024 * 1024), headers)
    expect(answer).toEqual([413, expect.stringMatching(/2,097,152 bytes.*1,048,576/)])
  })
})

it('the stored size of payload-wide fields does not grow with the number of alerts', () => {
  const payload = { alerts: alerts(5_000), shared: 'x'.repeat(10_000) }
  const { incoming } = fromAlertmanager(payload, Date.UTC(2025, 2, 1))
  expect(JSON.stringify(incoming).length).toBeLessThan(10 * JSON.stringify(payload).length)
})
