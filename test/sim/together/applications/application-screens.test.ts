// These tests read and choose through the API of a real daemon. They share one site and run in order.
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Action } from '../../../../src/api/page.ts'
import { ROUTES } from '../../../../src/api/routes.ts'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { createMetrics } from '../../../../src/http/metrics/metrics.ts'
import { buildApplicationList } from '../../../../src/http/page/application-rows.ts'
import { loadGuestDetails } from '../../../../src/http/page/guests.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { buildPreview } from '../../../../src/http/page/preview.ts'
import { Audience, settingsWith } from '../../problems/audience.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

const GUEST = 'qemu/102'
let site: Site

beforeAll(async () => {
  site = new Site({ ...THREE_NODES, settings: { ...settingsWith(), applications: { discover: true } } }, 1)
  new Audience().listen(site)
  for (const port of [80, 8123, 7000]) site.act({ kind: 'application-install', guest: GUEST, port })
  await site.pass(75 * MINUTE_MS)
})
afterAll(() => site.watchdog.close())

const daemon = () => site.watchdog.daemon!
const cluster = () => daemon().clusters()[0]!.cluster
const overview = () => createOverviewBuilder(daemon())()
const findAlert = async (name: string) => (await overview()).alerts.find((alert) => alert.name === name)!

async function request(path: string, body?: object): Promise<Response> {
  const metrics = createMetrics(daemon())
  const app = createSocketApp({ daemon: daemon(), metrics, closeSignal: new AbortController().signal })
  const response = await app.request(path, body && { method: 'POST', body: JSON.stringify({ ...body, by: 'anna' }) })
  metrics.close()
  return response
}

const readText = async (path: string) => (await request(path)).text()
const readJson = async (path: string) => JSON.parse(await readText(path))
const choose = (choice: object, guest = GUEST) =>
  request(ROUTES.chooseApplication.path, { cluster: cluster(), guest, choice })
const listGuests = async () => ROUTES.applications.response.parse(await readJson(ROUTES.applications.path)).guests
const readGuest = async () => (await listGuests()).find(({ guest }) => guest === GUEST)!

/** Does what the page's dialog does, and returns the text that it shows. */
async function act(action: Action): Promise<string> {
  const preview = await buildPreview(daemon(), action)
  if (!preview.ok) throw new Error(preview.sentence)
  const { call, will, against } = preview.value
  expect((await request(call.path, call.body)).status).toBe(200)
  return [...will, ...against].join(' ')
}

async function kill(port: number, survivesRestart = false): Promise<void> {
  site.act({ kind: 'application-die', guest: GUEST, port, survivesRestart })
  await site.pass(9 * MINUTE_MS)
}

async function revive(): Promise<void> {
  site.act({ kind: 'application-revive', guest: GUEST })
  await site.pass(10 * MINUTE_MS)
}

test('status dates its events once they are older than a day', async () => {
  const status = await readJson(ROUTES.status.path)
  const render = (at: string) => renderStatus({ ...status, at }, { paint: (_, text) => text, columns: 0 })
  expect(render(status.at)).toMatch(/Recent events\s+\d\d:/)
  expect(render('2099-01-01T00:00:00Z')).toMatch(/Recent events\s+\d{4}-/)
})

test('the API, the check’s rows and the metrics list what is watched, and why the other guests are not', async () => {
  expect((await readGuest()).applications).toMatchObject([
    { id: '80', origin: 'found', state: 'up' },
    { title: 'Home Assistant (port 8123)', state: 'up' },
  ])
  expect((await listGuests()).map(({ notWatched }) => notWatched?.code)).toContain('no-address')
  const { checks } = ROUTES.checks.response.parse(await readJson(ROUTES.checks.path))
  const rows = checks
    .find(({ name }) => name === 'applications')!
    .rows.map(({ subject, state }) => `${subject} ${state}`)
  expect(rows).toEqual(expect.arrayContaining(['102/80 ok', '100 not-applicable']))
  const metrics = await readText('/metrics')
  expect(metrics).toMatch(/^proxmox_watchdog_application_up\{.*guest="qemu\/102",application="80"\} 1$/m)
  expect(metrics).toMatch(/^proxmox_watchdog_guest_applications_unwatched\{.*reason="no-address"\} 1$/m)
})

test.for([
  { path: '/ HTTP/1.1\r\nHost: other' },
  { path: '/health\n' },
  { path: 'health' },
  { name: 'two\nlines' },
  { name: 'two\u2028lines' },
  { name: 'x'.repeat(61) },
  { port: 9100 },
  { port: 65_536 },
  { protocol: 'udp' },
  { protocol: 'tcp', path: '/health' },
  { host: 'other.example' },
])('an application with %j cannot be added', async (fields) => {
  expect((await choose({ do: 'add', port: 7000, ...fields })).status).toBe(400)
})

test('a choice about an unknown guest or application is refused', async () => {
  expect((await choose({ do: 'confirm', id: '80' }, 'qemu/999')).status).toBe(409)
  expect((await choose({ do: 'confirm', id: '81' })).status).toBe(409)
})

test('a dead application shows in the status, the report and the metrics, but the query of its path never does', async () => {
  const added = await choose({ do: 'add', port: 7000, path: '/ping?key=hunter2' })
  expect(await added.json()).toEqual({ ok: true, code: 'saved', sentence: 'anna added port 7000/ping in app (102).' })
  await kill(7000)
  expect(site.probed.has('http://192.0.2.102:7000/ping?key=hunter2')).toBe(true)
  const summary = /Applications: 3 watched, 1 down; \d+ running guests are not watched\./
  const status = ROUTES.status.response.parse(await readJson(ROUTES.status.path))
  expect(renderStatus(status, { paint: (_, text) => text, columns: 0 })).toMatch(summary)
  expect(await readText(ROUTES.report.path)).toMatch(summary)
  const metrics = await readText('/metrics')
  expect(metrics).toMatch(/^proxmox_watchdog_application_up\{.*"7000\/ping"\} 0$/m)
  expect(metrics).toMatch(
    /_failing\{alert="PveApplicationDown",.*vmid="102",application="7000\/ping",guest="qemu\/102"\} 1/,
  )
  for (const name of ['applications', 'status', 'checks', 'events', 'alerts', 'export'] as const)
    expect((await readText(ROUTES[name].path)).includes('hunter2'), name).toBe(false)
  expect(JSON.stringify([metrics, await overview(), await loadGuestDetails(daemon(), '102')])).not.toContain('hunter2')
})

test('ignoring the alert of one application hides its problem, and leaves the guest’s other applications alone', async () => {
  const listProblems = async () => (await overview()).problems.filter(({ id }) => id.startsWith('applications/'))
  for (const [name, nextPort] of [
    ['PveApplicationDown', 80],
    ['PveApplicationMissing', 8123],
  ] as const) {
    const { id, ignorable } = await findAlert(name)
    expect(ignorable).toBe('application')
    await act({ order: 'ignore', id })
    await kill(nextPort)
    expect(await listProblems()).toMatchObject([{ title: expect.stringContaining(`port ${nextPort}`) }])
  }
})

test('the problem of an application offers an hour or a day, whether it was found or added', async () => {
  const offers = (await overview()).problems.flatMap(({ downAfterOffers = [] }) => downAfterOffers)
  expect(offers).toMatchObject([{ guest: GUEST, id: '8123', choicesMs: [3_600_000, 86_400_000] }])
  expect((await findAlert('PveApplicationDown')).downAfterOffers).toMatchObject([{ id: '7000/ping' }])
  const choice = { do: 'set-down-after', id: '7000/ping', downAfterMs: 3_600_000 } as const
  const action = { order: 'choose-application', cluster: cluster(), guest: GUEST, name: '', choice } as const
  expect(await act(action)).toContain('until it has been off for an hour')
  expect(await act({ ...action, choice: { ...choice, downAfterMs: undefined } })).toContain('for six minutes')
})

test('the problem of an application that was only found ends with its "Stop watching" button', async () => {
  const [remedy] = (await overview()).problems.flatMap(({ alertRemedies = [] }) => alertRemedies)
  expect(await act(remedy!)).toContain('neither probe nor report Home Assistant (port 8123) in app (102)')
  await site.pass(2 * MINUTE_MS)
  expect(JSON.stringify((await overview()).alerts)).not.toContain('8123')
  expect(await readText('/metrics')).not.toContain('application="8123"')
  await revive()
})

test('restarts are allowed for all ticked guests or for none, and an allowed guest is no longer offered', async () => {
  const listOffered = async () => (await buildApplicationList(daemon())).guests.filter((view) => view.isConsentOffered)
  const guests = [GUEST, 'qemu/999'].map((guest) => ({ cluster: cluster(), guest }))
  expect((await request(ROUTES.allowRestarts.path, { guests })).status).toBe(409)
  expect(await listOffered()).toMatchObject([{ guest: GUEST }])
  // A guest that is named twice counts once.
  const answer = await request(ROUTES.allowRestarts.path, { guests: [guests[0], guests[0]] })
  expect(await answer.json()).toMatchObject({ sentence: expect.stringMatching(/applications in app \(102\)\.$/) })
  await choose({ do: 'allow-restart', isAllowed: false })
  await act({ order: 'allow-restarts', guests: guests.slice(0, 1) })
  expect(await listOffered()).toEqual([])
})

test('the alert that announces a restart has a button that cancels it', async () => {
  await choose({ do: 'confirm', id: '8123' })
  await choose({ do: 'mark-essential', id: '8123', isEssential: true })
  await site.pass(2 * MINUTE_MS)
  await kill(8123)
  expect(await act((await findAlert('PveApplicationRestart')).remedy!)).toContain('will be cancelled')
  await site.pass(7 * MINUTE_MS)
  expect((await readGuest()).restart.stage).toBe('cancelled')
  await revive()
})

test('a restart that has begun can no longer be cancelled, and the weekly report says that it did not help', async () => {
  await kill(8123, true)
  await site.pass(7 * MINUTE_MS)
  const { id, remedy } = await findAlert('PveApplicationRestart')
  expect(remedy).toBeUndefined()
  expect(JSON.stringify(await buildPreview(daemon(), { order: 'acknowledge', id }))).toContain('too late')
  await site.pass(11 * MINUTE_MS)
  expect(await readText(ROUTES.report.path)).toMatch(/application was restarted on \w+day; .* did not help on \w+day/)
  await revive()
})

test('a guest whose restart alert is ignored is not restarted, and its next failure rings', async () => {
  await kill(8123)
  const { id } = await findAlert('PveApplicationRestart')
  expect(await act({ order: 'ignore', id })).toContain('never restarted without this warning')
  await site.pass(2 * MINUTE_MS)
  expect((await readGuest()).restart.stage).toBe('cancelled')
  await revive()
  await kill(8123)
  await site.pass(7 * MINUTE_MS)
  expect((await readGuest()).restart.failure).toContain('will not be restarted')
  expect(await findAlert('PveApplicationDown')).toMatchObject({ severity: 'critical', muted: undefined })
})
