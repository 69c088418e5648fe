import { Agent } from 'node:https'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../../../test/support/lab/network.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { startLab } from '../../../lab/servers/index.ts'
import { LAB_API_TOKEN } from '../../../lab/servers/pve/options.ts'
import { homeLabWithCluster } from '../../../lab/world/index.ts'
import { Endpoint } from './endpoint.ts'
import { Semaphore } from './semaphore.ts'

const NETWORK = await reserveSubnet()
const FROM_PVEPROXY = { method: 'GET', path: '/cluster/resources' }
const FROM_PVEDAEMON = { method: 'GET', path: '/cluster/status' }

async function connectToLab() {
  const lab = await startLab({ spec: homeLabWithCluster(), network: NETWORK, ports: EPHEMERAL_PORTS })
  const { address, httpsPort } = lab.state().hosts.find(({ name }) => name === 'pve1')
  const auth = { kind: 'token', id: LAB_API_TOKEN.id, secret: new InMemorySecret(LAB_API_TOKEN.secret) }
  const endpoint = new Endpoint(
    { url: `https://${address}:${httpsPort}` },
    { clock: new ManualClock(), auth, tls: { verify: false }, timeoutMs: 10_000, clusterSemaphore: new Semaphore(5) },
  )
  const opening = vi.spyOn(Agent.prototype, 'createConnection')
  onTestFinished(async () => {
    opening.mockRestore()
    endpoint.close()
    await lab.stop()
  })
  const call = async (request) => (await endpoint.call(request, { section: 'status' })).ok
  return { call, countConnections: () => opening.mock.calls.length }
}

test('the connection outlasts a reply of pvedaemon, which says both close and Keep-Alive', async () => {
  const { call, countConnections } = await connectToLab()
  for (const request of [FROM_PVEDAEMON, FROM_PVEDAEMON, FROM_PVEPROXY, FROM_PVEDAEMON])
    expect(await call(request)).toBe(true)
  expect(countConnections()).toBe(1)
})

test('the connection ends with an error, as pveproxy says', async () => {
  const { call, countConnections } = await connectToLab()
  expect(await call({ method: 'GET', path: '/nothing' })).toBe(false)
  expect(await call(FROM_PVEDAEMON)).toBe(true)
  expect(countConnections()).toBe(2)
})
