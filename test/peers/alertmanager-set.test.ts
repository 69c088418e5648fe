import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { AlertSite } from '../e2e/site/alert-site.ts'
import type { DaemonProcess } from '../e2e/site/daemon-process.ts'
import { type Alertmanager, alertmanagerMissing, startAlertmanager } from './alertmanager.ts'

const reason = alertmanagerMissing()
if (reason !== undefined) console.warn(`skipped: a set of real Alertmanagers: ${reason}`)

type Hook = {
  readonly alerts: readonly { readonly status: string; readonly labels: Readonly<Record<string, string>> }[]
}

/** These tests run the daemon with two real, unclustered Alertmanagers, and check what the receivers of each get. */
describe.skipIf(reason)('the receivers of two real Alertmanagers', () => {
  let site: AlertSite
  let daemon: DaemonProcess
  let sink: Server
  let both: readonly [Alertmanager, Alertmanager]
  const received: [string[], string[]] = [[], []]

  beforeAll(async () => {
    sink = createServer((incoming, outgoing) => {
      let text = ''
      incoming.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk
      })
      incoming.on('end', () => {
        const { alerts } = JSON.parse(text) as Hook
        const words = alerts.map(({ status, labels }) => `${status} ${labels.alertname}`).sort()
        received[incoming.url === '/0' ? 0 : 1].push(words.join(', '))
        outgoing.end()
      })
    })
    await new Promise<void>((resolve) => sink.listen(0, '127.0.0.1', resolve))
    const { port } = sink.address() as AddressInfo
    const config = (at: number) => `
route: { receiver: people, group_by: [alertname], group_wait: 100ms, group_interval: 500ms, repeat_interval: 24h }
receivers: [{ name: people, webhook_configs: [{ url: 'http://127.0.0.1:${port}/${at}' }] }]
`
    both = [await startAlertmanager(config(0)), await startAlertmanager(config(1))]
    site = await AlertSite.open()
    site.configure({
      channels: [{ name: 'am', type: 'alertmanager', servers: both.map(({ url }) => url) }],
      alerts: { groupWait: '50ms', drill: { every: '0s' } },
    })
    daemon = await site.start()
  })
  afterAll(async () => {
    await site?.close()
    await Promise.all((both ?? []).map((each) => each.stop()))
    await new Promise((resolve) => sink.close(resolve))
  })

  const say = async (title: string, status?: 'firing' | 'resolved') => {
    const body = { title, labels: { alertname: title }, severity: 'critical', ...(status && { status }) }
    expect((await site.post('/hooks/generic', body)).status).toBe(200)
  }
  const about = (at: 0 | 1, title: string) => received[at].filter((words) => words.includes(title))
  const hears = (at: 0 | 1, title: string, all: readonly string[]) => expect.poll(() => about(at, title)).toEqual(all)

  it('receivers are notified of firing and resolution although one Alertmanager was down', async () => {
    await both[1].restart(async () => {
      await say('A', 'firing')
      await hears(0, 'A', ['firing A'])
      const health = async () => (await daemon.get('/api/v1/health')).text
      await expect.poll(health).toContain(new URL(both[1].url).host)
    })
    await hears(1, 'A', ['firing A'])
    await both[0].restart(async () => {
      await say('A', 'resolved')
      await hears(1, 'A', ['firing A', 'resolved A'])
    })
    await hears(0, 'A', ['firing A', 'resolved A'])
  })

  it('receivers are notified of an alert that fired and resolved while no Alertmanager was reachable', async () => {
    await both[0].restart(() =>
      both[1].restart(async () => {
        await say('B', 'firing')
        await expect.poll(async () => (await daemon.get('/api/v1/health')).text).toMatch(/"queued": ?1/)
        await say('B', 'resolved')
      }),
    )
    await hears(0, 'B', ['firing B'])
    await hears(1, 'B', ['firing B'])
  })

  it('receivers are notified of each event, even while the previous one is still active', async () => {
    await say('C')
    await hears(0, 'C', ['firing C'])
    await hears(1, 'C', ['firing C'])
    await say('C')
    await hears(0, 'C', ['firing C', 'firing C, firing C'])
    await hears(1, 'C', ['firing C', 'firing C, firing C'])
  })

  it('receivers are notified again of all firing alerts after the watchdog or an Alertmanager restarts', async () => {
    await say('D', 'firing')
    await hears(0, 'D', ['firing D'])
    const held = async (at: 0 | 1) => {
      const answer = await fetch(`${both[at].url}/api/v2/alerts?filter=alertname%3DD`).catch(() => undefined)
      return ((await answer?.json()) ?? []) as { updatedAt: string; endsAt: string }[]
    }
    const restartedMs = Date.now()
    await site.restart()
    const renewed = async () => Date.parse((await held(0))[0]?.updatedAt ?? '') > restartedMs
    await expect.poll(renewed).toBe(true)
    const [{ updatedAt, endsAt } = { updatedAt: '', endsAt: '' }] = await held(0)
    expect(Date.parse(endsAt) - Date.parse(updatedAt)).toBeGreaterThan(240_000)
    await both[1].restart(async () => undefined)
    await expect.poll(async () => (await held(1)).length).toBe(1)
    expect([about(0, 'D'), about(1, 'D')]).toEqual([['firing D'], ['firing D']])
  })
})
