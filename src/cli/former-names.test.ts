import { createServer } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { alertingWithProblems } from '../../test/faces/alert-situation.ts'
import { NOON } from '../../test/faces/clock.ts'
import { run } from '../../test/faces/command-line.ts'
import { call, startTestServer, type TestServer } from '../../test/faces/serving.ts'
import { powerCyclingState } from '../../test/faces/situation.ts'
import { onBattery, outageOf } from '../../test/faces/ups-situation.ts'
import type { Event } from '../api/events.ts'
import { LEGACY_FIELD_NAMES } from '../api/former-names.ts'
import { ROUTES, type RouteName } from '../api/routes.ts'
import { buildRequestPath, Client } from './client.ts'
import { readEvents } from './event-reader.ts'

type Json = Record<string, unknown>

let served: TestServer
beforeAll(async () => {
  served = await startTestServer()
  const { daemon } = served
  const powerOutages = { live: outageOf({}), past: { ...outageOf({}), phase: 'over' as const } }
  daemon.current = { ...onBattery(powerCyclingState()), powerOutages }
  daemon.alerting = alertingWithProblems()
  daemon.answer = () => ({ ok: true, code: 'cycling', sentence: 'Started.', operation: 'plan-9' })
  daemon.report('cycle-done', 'An earlier power cycle.', { operation: 'plan-1' })
  daemon.report('cycle-begun', 'This power cycle.', { operation: 'plan-9' })
  const row = { goal: 'disarmed', permanent: true, by: 'cli:anna', since: NOON, note: '' }
  const progress = { row, isInProgress: false, steps: [] }
  const status = { ...progress, cluster: 'home', armed: 'disarmed', facts: { node: 'pve1' }, findings: [] }
  daemon.watchdogs = { getProgress: () => progress, status: async () => status } as never
})
afterAll(() => served.close())

const CALLS = Object.keys(LEGACY_FIELD_NAMES).filter((name) => name in ROUTES && name !== 'stream') as RouteName[]

function optionsOf(name: RouteName) {
  const body = name === 'orders' ? { by: 'cli:anna', order: 'resume', target: '*' } : undefined
  return { host: 'pve2', node: 'pve1', id: 11, body }
}

async function rawAnswer(name: RouteName): Promise<unknown> {
  const { method, path } = ROUTES[name]
  const options = optionsOf(name)
  return (await call(served.socketPath, method, buildRequestPath(path, options), JSON.stringify(options.body))).body
}

/** Returns the objects in a response that have a renamed field. Every renamed field must occur at least once. */
function renamedIn(source: string, answer: unknown) {
  return Object.entries(LEGACY_FIELD_NAMES[source] ?? {}).flatMap(([path, former]) => {
    const steps = path.replaceAll('[]', '').split('.')
    const name = steps.pop() as string
    const holders = steps.reduce<Json[]>((all, step) => all.flatMap((each) => each[step] as Json[]), [answer as Json])
    expect(holders, path).not.toEqual([])
    return holders.map((holder) => ({ holder, name, former }))
  })
}

it.each(CALLS)('the route %s returns renamed fields under both names', async (route) => {
  for (const { holder, name, former } of renamedIn(route, await rawAnswer(route))) {
    expect(holder[name], name).toBeDefined()
    expect(holder[former], former).toEqual(holder[name])
  }
})

it.each(CALLS)('the client understands %s from a watchdog that knows only the former names', async (route) => {
  const current = await rawAnswer(route)
  const old = structuredClone(current)
  for (const { holder, name } of renamedIn(route, old)) delete holder[name]
  const path = join(served.directory, `${route}.sock`)
  const server = createServer((_, response) => response.end(JSON.stringify(old)))
  onTestFinished(() => void server.close())
  await new Promise<void>((resolve) => server.listen(path, resolve))
  expect(await new Client(path).call(route, optionsOf(route))).toEqual({ ok: true, value: current })
})

it.each(['operation', 'intent'])('?%s= filters the history and the stream of events', async (key) => {
  const wanted = { operation: 'plan-9', intent: 'plan-9' }
  const { body } = await call(served.socketPath, 'GET', `/api/v1/events?${key}=plan-9`)
  expect(body).toMatchObject({ events: [wanted] })
  const stop = new AbortController()
  onTestFinished(() => stop.abort())
  const first = await new Promise<Event>((onEvent) => {
    void readEvents(served.socketPath, { [key]: 'plan-9', after: 0 }, { onEvent }, stop.signal)
  })
  expect(first).toMatchObject(wanted)
})

it('a script that reads the former names of `status --json` keeps working', async () => {
  const { out } = await run(['status', '--json', '--state-directory', served.directory])
  const status = JSON.parse(out)
  expect(status).toMatchObject({ plans: [{ id: 'plan-9' }], claims: [{ id: 'claim-3' }], brokenChannels: [] })
  expect([status.hosts[0].channels[0].name, status.health.proved.well]).toEqual(['icmp', true])
})

it('`plan --json` prints its events under both names', async () => {
  const file = join(import.meta.dirname, '../../test/golden/plans/storm-of-two.json')
  const { events, tells } = JSON.parse((await run(['plan', file, '--json'])).out)
  expect(tells).toHaveLength(2)
  expect(events).toEqual(tells)
})

it('a renamed metric has the same series under both names', async () => {
  const lines = (await (await fetch(`${served.url}/metrics`)).text()).split('\n')
  const series = (prefix: string) => lines.flatMap((line) => (line.startsWith(prefix) ? line.slice(prefix.length) : []))
  expect(series('proxmox_watchdog_plan')).toContain('_on_overdue_seconds 0')
  expect(series('proxmox_watchdog_plan')).toEqual(series('proxmox_watchdog_power_operation'))
})
