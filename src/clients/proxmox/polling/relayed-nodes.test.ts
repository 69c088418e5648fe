import { expect, onTestFinished, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import { pveNodeScript } from '../../../../test/support/clients/proxmox/pve-node.ts'
import type { ScriptedResponse } from '../../../../test/support/clients/proxmox/pve-server.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { EndpointPoller } from './endpoint-poller.ts'
import { RelayedNodes } from './relayed-nodes.ts'

const POLL_MS = 15_000
const STORAGE_PATH = '/nodes/pve3/storage'

/** Reads pve3 through pve1 after each poll. Requests for the storages of pve3 get `failure` until `repair` is called. */
function failWith(failure: ScriptedResponse) {
  const clock = new ManualClock()
  const deps = { clock, random: () => 0.5, pollMs: POLL_MS, onChange: () => {} }
  const failingScript = pveNodeScript('pve1', ({ path }) => (path === STORAGE_PATH ? failure : undefined))
  const endpoint = fakeEndpoint('https://10.99.0.1:8006', clock, failingScript)
  const nodes = new RelayedNodes(deps)
  const relay: EndpointPoller = new EndpointPoller(endpoint, {
    ...deps,
    getPollScope: () => ({ includesNodeData: false, pollsClusterData: false }),
    onStatus: () => nodes.follow(relay, ['pve3']),
  })
  relay.start()
  onTestFinished(() => relay.close())
  const countReads = () => endpoint.receivedRequests.filter(({ path }) => path === STORAGE_PATH).length
  const repair = () => {
    endpoint.script = (request) => pveNodeScript(request.path === STORAGE_PATH ? 'pve3' : 'pve1')(request)
  }
  return { clock, nodes, countReads, repair }
}

test.each([
  ['is refused', { status: 595, reason: 'Connection refused' }],
  ['times out', { delayUntil: new Promise(() => {}) }],
  ['gets a malformed response', { data: 'nonsense' }],
])('a read through another node that %s is repeated until it succeeds', async (_, failure) => {
  const { clock, nodes, countReads, repair } = failWith(failure)
  await clock.advance(8 * POLL_MS)
  expect(countReads()).toBeGreaterThan(2)
  expect(nodes.readings.pve3?.storage).toBeUndefined()
  repair()
  await clock.advance(4 * POLL_MS)
  expect(nodes.readings.pve3?.storage).toBeDefined()
})

test('a forbidden read through another node is repeated only after ten minutes', async () => {
  const { clock, countReads } = failWith({ status: 403, reason: 'Permission check failed' })
  await clock.advance(9 * 60_000)
  expect(countReads()).toBe(1)
  await clock.advance(2 * 60_000)
  expect(countReads()).toBe(2)
})
