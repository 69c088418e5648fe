import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { NOW } from '../../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../../test/support/engine/fakes.ts'
import { initialLiveHostState } from '../../../core/evidence/observe.ts'
import { EMPTY_SNAPSHOT, getHostRecord, initialState } from '../../../core/state/initial.ts'
import { http } from '../../../drivers/probes/http.ts'
import { WitnessProber } from './prober.ts'

/** Asks the web application of a silent node's only guest over a real socket. Without `serve`, its port is closed. */
async function ask(serve: RequestListener | undefined, reserved: string[] = []) {
  const server = createServer(serve).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const web = { protocol: 'http', port: server.address().port, path: '/health' }
  if (serve === undefined) server.close()
  else onTestFinished(() => void server.close())
  const initial = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
  const list = [{ guest: 'lxc/105', title: 'photos (105)', address: '127.0.0.1', web }]
  const state = {
    ...initial,
    hosts: { pve1: { ...getHostRecord(initial, 'pve1'), witnesses: { node: 'pve1', list, confirmedAt: NOW } } },
    liveHosts: { pve1: { ...initialLiveHostState('pve1', NOW), failures: 1 } },
  }
  const prober = new WitnessProber({
    clock: { now: () => NOW, pace: 1 },
    drivers: { http },
    state: () => state,
    getCluster: () => ({
      model: () => ({ guests: [], nodes: [] }),
      applications: { listTakenAddresses: () => ({ reserved: new Set(reserved), otherClusters: new Set() }) },
    }),
  })
  onTestFinished(() => prober.close())
  const evidence = await prober.runRound(2, 20_000, new AbortController().signal)
  return evidence.map(({ host, says, guests }) => ({ host, says, guests }))
}

const respond: RequestListener = ({ url }, response) => response.writeHead(url === '/health' ? 200 : 404).end()

test('the good response of a guest’s web application is a sign of life of its node', async () => {
  expect(await ask(respond)).toEqual([{ host: 'pve1', says: 'life', guests: { replied: 'photos (105)' } }])
})

test.each<[string, RequestListener | undefined]>([
  ['a refused connection', undefined],
  ['a connection that is closed without a response', ({ socket }) => socket.end()],
  ['the error of a proxy', (_, response) => response.writeHead(504).end()],
])('%s is no sign of life of a guest’s node', async (_, serve) => {
  expect(await ask(serve)).toEqual([{ host: 'pve1', says: 'silence', guests: {} }])
})

test('a guest is not asked at an address that now belongs to a node or a power device', async () => {
  expect(await ask(respond, ['127.0.0.1'])).toEqual([])
})
