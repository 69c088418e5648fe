import { afterEach, beforeEach, expect, test } from 'vitest'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { startTestServer, type TestServer, until } from '../../../test/faces/serving.ts'
import { type OverviewUpdate, PAGE_PATHS } from '../../api/page.ts'
import { addToken } from '../../app/access/manage-accounts.ts'
import { MAX_PAGE_STREAMS } from './feed.ts'

let served: TestServer
beforeEach(async () => {
  served = await startTestServer()
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})
const ask = (path: string, init?: RequestInit) => fetch(`${served.url}${path}`, init)

test('polling returns the full overview compressed, then only changes, and the full overview for an unknown version', async () => {
  served.daemon.report('claim-made', 'A long sentence. '.repeat(300))
  const first = await ask(PAGE_PATHS.overview)
  expect(first.headers.get('content-encoding')).toBe('gzip')
  const whole = (await first.json()) as OverviewUpdate
  const after = async (version: string) => (await ask(`${PAGE_PATHS.overview}?after=${version}`)).json()
  expect(await after(whole.version)).toEqual({ version: whole.version, now: served.daemon.clock.wallMs })
  for (const strange of ['', 'other-1', `${whole.version}9`, `${whole.version}x`])
    expect(await after(strange)).toEqual(whole)
})

test.each<[string, () => unknown]>([
  ['its reader may read no longer', () => served.configure({ read: 'login' })],
  ['the watchdog stops', () => served.http.close()],
])('a stream ends when %s', async (_, end) => {
  const stream = await ask(PAGE_PATHS.stream)
  expect(stream.headers.get('x-accel-buffering')).toBe('no')
  await end()
  expect(await stream.text()).toMatch(/^data: .*All 5 hosts are up/)
})

test('a page beyond the stream limit can still poll, and gets a stream when another page closes', async () => {
  const streams = await Promise.all(Array.from({ length: MAX_PAGE_STREAMS }, () => ask(PAGE_PATHS.stream)))
  expect((await ask(PAGE_PATHS.stream)).status).toBe(429)
  expect((await ask(PAGE_PATHS.overview)).status).toBe(200)
  await streams[0]?.body?.cancel()
  await until(async () => (await ask(PAGE_PATHS.stream, { method: 'HEAD' })).ok)
  expect(streams.every(({ ok }) => ok)).toBe(true)
})

test('an unknown host has no history, and a site without a UPS no plan', async () => {
  expect((await ask(PAGE_PATHS.history.replace(':host', 'constructor'))).status).toBe(404)
  expect((await ask(PAGE_PATHS.plan)).status).toBe(404)
})

test('a guest is found by its number, unless several clusters have it', async () => {
  const find = async (id: string) => (await ask(`${PAGE_PATHS.guest}?id=${id}`)).json()
  const watch = (cluster: string) => new FakeCluster({ ...healthyViews(), cluster })
  served.daemon.watched = [watch('home')]
  for (const id of ['102', 'qemu/102', 'home/102', 'home/qemu/102'])
    expect(await find(id)).toMatchObject({ id: 'home/qemu/102' })
  for (const id of ['', '999', 'lxc/102', 'away/102']) expect(JSON.stringify(await find(id))).toContain('no guest')
  served.daemon.watched = [watch('home'), watch('away')]
  expect(JSON.stringify(await find('102'))).toContain('End the address with home/102 or away/102.')
  expect(await find('away/102')).toMatchObject({ id: 'away/qemu/102' })
})

test.each(['', '0', '-1', '1.5', 'x', '9'.repeat(30)])('the alert "%s" has no problem', async (id) => {
  expect((await ask(`${PAGE_PATHS.problem}?alert=${id}`)).status).toBe(404)
})

test('only an operator gets a preview, and only of a valid action', async () => {
  const [viewer, operator] = (['viewer', 'operator'] as const).map((role) => {
    const added = addToken(served.directory, { name: role, role })
    return { authorization: `Bearer ${added.ok && added.token}` }
  })
  const status = async (who = {}, body = '{"order":"resume","target":"*"}') =>
    (await ask(PAGE_PATHS.preview, { method: 'POST', body, headers: { ...who, 'content-type': 'application/json' } }))
      .status
  expect([await status(), await status(viewer), await status(operator)]).toEqual([401, 403, 200])
  const endless = '{"order":"switch","goal":"off","target":"pve1","reason":"x"}'
  for (const body of ['', 'null', '[]', '{"order":"backup"}', endless]) expect(await status(operator, body)).toBe(400)
})

test('only an operator may download a support file', async () => {
  const [viewer, operator] = (['viewer', 'operator'] as const).map((role) => {
    const added = addToken(served.directory, { name: role, role })
    return { authorization: `Bearer ${added.ok && added.token}` }
  })
  const status = async (headers = {}) => (await ask(`${PAGE_PATHS.support}?alert=999`, { headers })).status
  expect([await status(), await status(viewer), await status(operator)]).toEqual([401, 403, 404])
})
