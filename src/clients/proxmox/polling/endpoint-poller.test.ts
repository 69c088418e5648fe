import { describe, expect, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import { buildClusterStatus, pveNodeScript } from '../../../../test/support/clients/proxmox/pve-node.ts'
import type {
  ReceivedRequest,
  ResponseScript,
  ScriptedResponse,
} from '../../../../test/support/clients/proxmox/pve-server.ts'
import { findSchemaViolations } from '../../../../test/support/clients/proxmox/schema.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { SECTIONS } from '../../../core/cluster/sections.ts'
import type { Section } from '../../../core/cluster/types.ts'
import { EndpointPoller } from './endpoint-poller.ts'

const POLL_MS = 15_000
const HANGS: ScriptedResponse = { delayUntil: new Promise(() => {}) }

function polling(script: ResponseScript, options: { readonly once?: boolean; readonly node?: string } = {}) {
  const clock = new ManualClock()
  const endpoint = fakeEndpoint('https://10.99.0.1:8006', clock, script)
  const wanted = { includesNodeData: true, pollsClusterData: options.once ?? true }
  let changes = 0
  const poller = new EndpointPoller(endpoint, {
    clock,
    random: () => 0.5,
    pollMs: POLL_MS,
    getPollScope: () => wanted,
    onStatus: () => {},
    onChange: () => {
      changes += 1
    },
    ...(options.node === undefined ? {} : { configuredNode: options.node }),
  })
  poller.start()
  const calls = (path: string) => endpoint.receivedRequests.filter((each) => each.path === path).length
  return { clock, endpoint, poller, calls, wanted, changes: () => changes }
}

const ageMs = (poller: EndpointPoller, clock: ManualClock, section: Section) =>
  clock.now().monoMs - (poller.readings[section]?.at.monoMs ?? Number.NEGATIVE_INFINITY)

describe('a responding node', () => {
  test('all sections of a node are read within a minute, and an unsupported section fails alone', async () => {
    const { clock, poller } = polling(pveNodeScript('pve1'))
    await clock.advance(61_000)
    expect(Object.keys(poller.readings).sort()).toEqual(SECTIONS.filter((section) => section !== 'ceph').sort())
    expect(Object.entries(poller.errors).map(([section, { code }]) => [section, code])).toEqual([
      ['ceph', 'not-supported'],
    ])
    expect(poller.readings.updates?.value).toMatchObject({ pending: [], isPartial: true })
    expect(poller.readings.node?.value).toMatchObject({
      bootId: '571ed45b8fdd4c1e8ffb25745dce631b',
      clockS: expect.any(Number),
    })
    expect(Object.keys(poller.readings.guests?.value ?? {})).toEqual(['qemu/100', 'qemu/102'])
    await poller.close()
  })

  test('the poller sends only requests that match the API schema', async () => {
    const { clock, endpoint, poller } = polling(pveNodeScript('pve1'))
    await clock.advance(120_000)
    const wrong = endpoint.receivedRequests.flatMap(({ method, path, params }) =>
      findSchemaViolations(method, path, params),
    )
    expect(wrong).toEqual([])
    expect(new Set(endpoint.receivedRequests.map(({ path }) => path)).size).toBeGreaterThan(18)
    await poller.close()
  })

  test('the poller makes the expected number of requests per hour, and no unneeded ones', async () => {
    const { clock, poller, calls, endpoint } = polling(pveNodeScript('pve1'))
    await clock.advance(3_600_000)
    const paths = ['/cluster/status', '/cluster/tasks', '/cluster/config/nodes', '/cluster/backup']
    expect(paths.map(calls)).toEqual([245, 123, 62, 13])
    expect(calls('/nodes/pve1/apt/update')).toBeLessThanOrEqual(7)
    expect(calls('/cluster/ceph/status')).toBeLessThanOrEqual(7)
    expect(calls('/nodes/pve1/journal')).toBe(1)
    expect(calls('/nodes/pve1/qemu/100/config')).toBeLessThanOrEqual(2)
    expect(endpoint.receivedRequests.length / 240).toBeLessThan(9)
    await poller.close()
  })

  test('the view of a responding node is never older than two polls', async () => {
    const { clock, poller } = polling(pveNodeScript('pve1'))
    await clock.advance(20_000)
    for (let second = 0; second < 300; second += 1) {
      await clock.advance(1_000)
      for (const section of ['status', 'resources', 'ha'] as const) {
        expect(ageMs(poller, clock, section)).toBeLessThanOrEqual(POLL_MS)
      }
    }
    await poller.close()
  })

  test('cluster-wide sections are polled only on the chosen endpoint', async () => {
    const { clock, poller, calls, wanted } = polling(pveNodeScript('pve1'), { once: false })
    await clock.advance(120_000)
    expect(calls('/cluster/config/nodes') + calls('/cluster/backup') + calls('/cluster/ceph/status')).toBe(0)
    wanted.pollsClusterData = true
    await clock.advance(POLL_MS)
    expect(calls('/cluster/config/nodes')).toBe(1)
    expect(poller.readings.votes?.value).toHaveLength(3)
    await poller.close()
  })

  test('a healthy node announces each batch of polls once', async () => {
    const { clock, poller, changes } = polling(pveNodeScript('pve1'), { once: false })
    await clock.advance(61_000)
    const before = changes()
    await clock.advance(10 * POLL_MS)
    // The quick and the slow lane have ten batches each, and the steady lane five.
    expect(changes() - before).toBe(25)
    await poller.close()
  })

  test('a changed status is announced even while the next request hangs', async () => {
    const { clock, endpoint, poller, changes } = polling(pveNodeScript('pve1'), { once: false })
    await clock.advance(61_000)
    const before = changes()
    const alone = { data: [{ type: 'node', name: 'pve1', online: 1, local: 1 }] }
    endpoint.script = ({ path }) => (path === '/cluster/status' ? alone : HANGS)
    await clock.advance(POLL_MS)
    // The other announcement comes from the slow lane, which has nothing to request.
    expect(changes() - before).toBe(2)
    await poller.close()
  })

  test('an unchanged status with a missing member is announced even while the next request hangs', async () => {
    const degraded = { data: buildClusterStatus('pve1', {}, ['pve3']) }
    const status = ({ path }: ReceivedRequest) => (path === '/cluster/status' ? degraded : undefined)
    const { clock, endpoint, poller, changes } = polling(pveNodeScript('pve1', status), { once: false })
    await clock.advance(61_000)
    const before = changes()
    endpoint.script = (request) => status(request) ?? HANGS
    await clock.advance(POLL_MS)
    expect(changes() - before).toBe(2)
    await poller.close()
  })

  test('a section that hangs does not delay the quick sections', async () => {
    const slow = (asked: ReceivedRequest) => (/storage|replication|services/.test(asked.path) ? HANGS : undefined)
    const { clock, poller } = polling(pveNodeScript('pve1', slow))
    await clock.advance(120_000)
    expect(poller.errors.storage?.code).toBe('timeout')
    expect(ageMs(poller, clock, 'ha')).toBeLessThanOrEqual(POLL_MS)
    expect(ageMs(poller, clock, 'node')).toBeLessThanOrEqual(4 * POLL_MS)
    await poller.close()
  })
})

describe('a node that dies', () => {
  test('a dead node gets one request at a time, at least every two polls, and its last data is kept with its age', async () => {
    const { clock, endpoint, poller, calls } = polling(pveNodeScript('pve1'))
    await clock.advance(60_000)
    endpoint.script = () => HANGS
    await clock.advance(60_000)
    expect(poller.up).toBe(false)
    const before = endpoint.receivedRequests.length
    const asked = calls('/cluster/status')
    await clock.advance(600_000)
    expect(endpoint.receivedRequests.length - before).toBe(calls('/cluster/status') - asked)
    expect(calls('/cluster/status') - asked).toBeGreaterThanOrEqual(600_000 / (2 * POLL_MS))
    expect(calls('/cluster/status') - asked).toBeLessThan(600_000 / POLL_MS)
    expect(poller.errors.resources).toMatchObject({ code: 'timeout' })
    expect(poller.readings.resources?.value.guests).toHaveLength(4)
    expect(ageMs(poller, clock, 'resources')).toBeGreaterThan(600_000)
    await poller.close()
  })

  test('a node that comes back is polled immediately for all due sections', async () => {
    const { clock, endpoint, poller } = polling(pveNodeScript('pve1'))
    await clock.advance(60_000)
    endpoint.script = () => ({ disconnect: true })
    await clock.advance(600_000)
    endpoint.script = pveNodeScript('pve1')
    await clock.advance(2 * POLL_MS)
    expect(poller.up).toBe(true)
    expect(ageMs(poller, clock, 'services')).toBeLessThanOrEqual(2 * POLL_MS)
    expect(Object.values(poller.errors).filter(({ code }) => code === 'unreachable')).toEqual([])
    await poller.close()
  })

  test('a node that never responded has an error for every section', async () => {
    const { clock, poller, endpoint } = polling(() => ({ disconnect: true }))
    await clock.advance(60_000)
    expect(Object.keys(poller.errors)).toHaveLength(SECTIONS.length)
    expect(new Set(endpoint.receivedRequests.map(({ path }) => path))).toEqual(new Set(['/cluster/status']))
    expect(poller.node).toBeUndefined()
    await poller.close()
  })
})

describe('without permission to read the cluster status', () => {
  const forbidden: ResponseScript = ({ path }) =>
    path === '/cluster/status' ? { status: 403, reason: 'Permission check failed (/, Sys.Audit)' } : undefined

  test('if the cluster status is forbidden, a node with a configured name still reports the other sections', async () => {
    const { clock, poller } = polling(pveNodeScript('pve1', forbidden), { node: 'pve1' })
    await clock.advance(61_000)
    expect(poller.errors.status?.code).toBe('forbidden')
    expect(poller.readings.resources?.value.guests).toHaveLength(4)
    expect(poller.readings.node?.value.uptimeS).toBe(3397)
    await poller.close()
  })

  test('if the cluster status is forbidden, a node without a configured name reports only that error', async () => {
    const { clock, poller } = polling(pveNodeScript('pve1', forbidden))
    await clock.advance(61_000)
    expect(poller.errors.resources).toMatchObject({ code: 'forbidden', sentence: expect.stringMatching(/Sys\.Audit/) })
    await poller.close()
  })
})

test('the data of a node is discarded when a different node responds at its address', async () => {
  const { clock, endpoint, poller } = polling(pveNodeScript('pve1'))
  await clock.advance(61_000)
  endpoint.script = (asked) => (asked.path === '/cluster/status' ? pveNodeScript('pve2')(asked) : { disconnect: true })
  await clock.advance(POLL_MS)
  expect(poller.node).toBe('pve2')
  expect(Object.keys(poller.readings)).toEqual(['status'])
  await poller.close()
})

test('a refresh polls the given sections immediately', async () => {
  const { clock, poller, calls } = polling(pveNodeScript('pve1'))
  await clock.advance(61_000)
  const before = calls('/cluster/resources')
  await poller.refresh(['resources', 'ha'])
  expect(calls('/cluster/resources')).toBe(before + 1)
  expect(ageMs(poller, clock, 'resources')).toBe(0)
  await poller.close()
})

test('a refresh that finds the endpoint down is made up for as soon as it is back', async () => {
  const { clock, endpoint, poller, calls } = polling(pveNodeScript('pve1'))
  await clock.advance(61_000)
  endpoint.script = () => ({ disconnect: true })
  await clock.advance(POLL_MS)
  const before = calls('/nodes/pve1/services')
  endpoint.script = pveNodeScript('pve1')
  await poller.refresh(['services'])
  expect([poller.up, calls('/nodes/pve1/services')]).toEqual([false, before])
  await clock.advance(POLL_MS)
  expect(calls('/nodes/pve1/services')).toBe(before + 1)
  await poller.close()
})

test('a refresh that fails is retried as soon as a scheduled request would be', async () => {
  const { clock, endpoint, poller } = polling(pveNodeScript('pve1'))
  await clock.advance(61_000)
  endpoint.script = () => ({ disconnect: true })
  await poller.refresh(['services'])
  endpoint.script = pveNodeScript('pve1')
  expect(poller.errors.services).toBeDefined()
  await clock.advance(4 * POLL_MS)
  expect(poller.errors.services).toBeUndefined()
  await poller.close()
})

test('the response to an older request does not replace that of a newer one', async () => {
  const { clock, endpoint, poller } = polling(pveNodeScript('pve1'))
  await clock.advance(61_000)
  endpoint.script = pveNodeScript('pve1', ({ path }) => (path === '/cluster/resources' ? HANGS : undefined))
  const late = poller.refresh(['resources'])
  endpoint.script = pveNodeScript('pve1')
  await poller.refresh(['resources'])
  await clock.advance(10_000)
  await late
  expect(poller.errors.resources).toBeUndefined()
  await poller.close()
})

test('closing the poller ends all sleeps and calls', async () => {
  const { clock, endpoint, poller, changes } = polling(
    pveNodeScript('pve1', ({ path }) => (/ha/.test(path) ? HANGS : undefined)),
  )
  await clock.advance(1_000)
  await poller.close()
  const [asked, notified] = [endpoint.receivedRequests.length, changes()]
  await clock.advance(3_600_000)
  expect([endpoint.receivedRequests.length, changes()]).toEqual([asked, notified])
  expect(endpoint.closed).toBe(true)
})
