import { expect, test } from 'vitest'
import { type HostHistory, type OverviewUpdate, PAGE_PATHS } from '../../src/api/page.ts'
import { addToken } from '../../src/app/access/manage-accounts.ts'
import { Caller } from '../faces/caller.ts'
import { firing, fromAlertmanager, openAlertSite } from './site/alert-site.ts'

test('history is recorded before any page is open, and notifications link to the card at the current address', async (context) => {
  const site = await openAlertSite(context)
  const sink = new URL(site.webhook)
  const target = { address: sink.hostname, probes: [{ tcp: { port: Number(sink.port), timeout: '500ms' } }] }
  const configure = (url: string) =>
    site.configure({
      http: { listen: site.address, port: 8000, url },
      rounds: { interval: '1s' },
      hosts: [{ name: 'nas', ...target }],
      references: [{ name: 'switch', ...target }],
    })
  configure('https://example.org/dog/')
  const daemon = await site.start()
  const added = addToken(site.stateDirectory, { name: 'page', role: 'viewer' })
  const viewer = new Caller(`http://${site.address}:8000`, { authorization: `Bearer ${added.ok && added.token}` })
  const get = async <T>(path: string): Promise<T> => JSON.parse((await viewer.call(path)).text)
  await expect.poll(async () => (await get<{ rounds: number }>('/api/v1/health')).rounds).toBeGreaterThan(2)
  expect((await get<HostHistory>(PAGE_PATHS.history.replace(':host', 'nas'))).timesS.length).toBeGreaterThan(1)

  const tables = async () => (await get<OverviewUpdate>(PAGE_PATHS.overview)).tables
  await expect.poll(async () => (await tables())?.hosts?.rows[0]?.answers).toContain('+')
  const expectLink = async (name: string, base: string) => {
    await site.post('/hooks/alertmanager', fromAlertmanager([firing(name)]))
    const { text } = await site.arrives((arrival) => arrival.title.includes(name), name)
    const id = async () => (await tables())?.alerts?.rows.find((alert) => alert.name === name)?.id
    await expect.poll(id).toBeDefined()
    expect(text).toContain(`Open: ${base}/#/alerts/${await id()}`)
  }
  await expectLink('DiskFull', 'https://example.org/dog')
  configure('https://dog.example.org')
  await daemon.ask('POST', '/api/v1/reload', {})
  await expectLink('FanFailed', 'https://dog.example.org')
})
