import { expect, onTestFinished, test } from 'vitest'
import { fakeEndpoint } from '../../../../test/support/clients/proxmox/fake-endpoint.ts'
import { buildClusterStatus, pveNodeScript } from '../../../../test/support/clients/proxmox/pve-node.ts'
import { recordedData } from '../../../../test/support/clients/proxmox/recorded.ts'
import { findSchemaViolations } from '../../../../test/support/clients/proxmox/schema.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { EndpointPoller } from './endpoint-poller.ts'
import { SPARED_SECTIONS } from './lone-node.ts'

const POLL_MS = 15_000
/** Twenty ticks. */
const SERVICES_MS = 294_000
const STATUS = '/cluster/status'
const RESOURCES = '/cluster/resources'
const HA = '/cluster/ha/status/current'
const MANAGER = '/cluster/ha/status/manager_status'
const VOTES = '/cluster/config/nodes'
const QDEVICE = '/cluster/config/qdevice'
const REPLICATION = '/nodes/pve1/replication'
const SERVICES = '/nodes/pve1/services'
const SPARED_PATHS = [HA, MANAGER, QDEVICE, REPLICATION, SERVICES]
const NODE_ROW = { type: 'node', node: 'pve1', status: 'online' }
const GUEST_ROW = { type: 'qemu', vmid: 100, name: 'haos', node: 'pve1', status: 'running' }
const QUORUM_ROW = { id: 'quorum', type: 'quorum', node: 'pve1', quorate: 1, status: 'OK' }
const WATCHED = ['chrony', 'cron', 'pve-cluster', 'pve-firewall', 'pvescheduler', 'pvestatd', 'qmeventd', 'sshd']
const RUNNING = [...WATCHED, 'pveproxy', 'pvedaemon', 'pve-ha-crm', 'pve-ha-lrm', 'postfix']

/** Polls a node without a cluster or HA until every section has been read. `prepare` can change the node first. */
async function pollLoneNode(prepare = (_node) => {}) {
  const services = Object.fromEntries([
    ...RUNNING.map((name) => [name, { name, state: 'running', 'unit-state': 'enabled' }]),
    ['corosync', { name: 'corosync', state: 'dead', 'unit-state': 'enabled' }],
    ['systemd-timesyncd', { name: 'systemd-timesyncd', state: 'dead', 'unit-state': 'not-found' }],
  ])
  const responses = {
    [STATUS]: { data: [{ type: 'node', name: 'pve1', nodeid: 0, local: 1, online: 1 }] },
    [RESOURCES]: { data: [NODE_ROW, GUEST_ROW] },
    [HA]: { data: [QUORUM_ROW] },
    [MANAGER]: { data: { manager_status: { node_status: {} } } },
    [VOTES]: { data: [] },
    [QDEVICE]: { data: {} },
    [REPLICATION]: { data: [] },
    [SERVICES]: { data: Object.values(services) },
  }
  for (const [name, data] of Object.entries(services)) responses[`${SERVICES}/${name}/state`] = { data }
  prepare({ services, responses })
  const clock = new ManualClock()
  const script = pveNodeScript('pve1', ({ path }) => responses[path])
  const endpoint = fakeEndpoint('https://10.99.0.1:8006', clock, script)
  const poller = new EndpointPoller(endpoint, {
    clock,
    random: () => 0,
    pollMs: POLL_MS,
    getPollScope: () => ({ includesNodeData: true, pollsClusterData: true }),
    onStatus: () => {},
    onChange: () => {},
  })
  poller.start()
  onTestFinished(() => poller.close())
  await clock.advance(1_000)
  endpoint.receivedRequests.length = 0
  const calls = (path: string) => endpoint.receivedRequests.filter((request) => request.path === path).length
  const service = (name: string) => poller.readings.services?.value.find((each) => each.name === name)
  return { clock, endpoint, poller, services, responses, calls, service }
}

test('a lone node is still asked about a replication job that its former cluster has left behind', async () => {
  const job = { id: '100-0', guest: 100, source: 'pve1', target: 'pve2', type: 'local', fail_count: 3 }
  const { clock, calls } = await pollLoneNode(({ responses }) => (responses[REPLICATION] = { data: [job] }))
  await clock.advance(SERVICES_MS)
  expect(calls(REPLICATION)).toBe(5)
})

test('a lone node is asked about its membership and guests in every poll, but not about HA or replication, and about eight services instead of all', async () => {
  const { clock, endpoint, calls } = await pollLoneNode()
  await clock.advance(SERVICES_MS)
  expect([STATUS, RESOURCES, VOTES].map(calls)).toEqual([20, 20, 5])
  expect(SPARED_PATHS.filter(calls)).toEqual([])
  const asked = endpoint.receivedRequests.filter(({ path }) => path.startsWith(SERVICES))
  expect(asked.map(({ path }) => path.split('/')[4])).toEqual(WATCHED)
  expect(asked.flatMap(({ method, path, params }) => findSchemaViolations(method, path, params))).toEqual([])
})

test('the spared readings of a lone node stay recent, and a refresh asks about each of them', async () => {
  const { clock, poller, calls } = await pollLoneNode()
  await clock.advance(12 * SERVICES_MS)
  for (const section of SPARED_SECTIONS)
    expect(clock.now().monoMs - poller.readings[section].at.monoMs, section).toBeLessThanOrEqual(POLL_MS + 1_000)
  const spared = SPARED_SECTIONS.map((section) => poller.readings[section].value)
  await poller.refresh(SPARED_SECTIONS)
  expect([...SPARED_PATHS, `${SERVICES}/cron/state`].map(calls)).toEqual([1, 1, 1, 1, 0, 13])
  expect(SPARED_SECTIONS.map((section) => poller.readings[section].value)).toEqual(spared)
})

test.each(WATCHED)('a stop of %s on a lone node is seen in the next poll of the services', async (name) => {
  const { clock, services, service } = await pollLoneNode()
  services[name].state = 'dead'
  await clock.advance(SERVICES_MS)
  expect(service(name).state).toBe('dead')
})

test('a disabled service of a lone node is seen to be enabled, although it still does not run', async () => {
  const { clock, services, service } = await pollLoneNode(({ services }) =>
    Object.assign(services.pvescheduler, { state: 'dead', 'unit-state': 'disabled' }),
  )
  services.pvescheduler['unit-state'] = 'enabled'
  await clock.advance(SERVICES_MS)
  expect(service('pvescheduler').unitState).toBe('enabled')
})

test('a lone node whose pvedaemon was listed as stopped is asked about it until it runs', async () => {
  const { clock, services, service } = await pollLoneNode(({ services }) => {
    services.pvedaemon.state = 'stop'
  })
  services.pvedaemon.state = 'running'
  await clock.advance(SERVICES_MS)
  expect(service('pvedaemon').state).toBe('running')
})

test('a lone node that refuses the request for one service is asked for the list', async () => {
  const { clock, poller, responses, calls } = await pollLoneNode()
  responses[`${SERVICES}/cron/state`] = { status: 500, reason: 'no such service' }
  await clock.advance(SERVICES_MS)
  expect([calls(SERVICES), poller.errors.services]).toEqual([1, undefined])
})

test('a request for one service that hangs is an error of the section, and ties up no second worker', async () => {
  const { clock, poller, responses, calls } = await pollLoneNode()
  responses[`${SERVICES}/cron/state`] = { delayUntil: new Promise(() => {}) }
  await clock.advance(SERVICES_MS + 10_000)
  expect([calls(SERVICES), poller.errors.services?.code]).toEqual([0, 'timeout'])
})

test('the poll that finds a lone node in a cluster also reads its votes, HA, QDevice and services', async () => {
  const { clock, poller, responses, services, service, calls } = await pollLoneNode()
  responses[STATUS] = { data: buildClusterStatus('pve1') }
  responses[VOTES] = { data: recordedData('healthy/cluster_config_nodes') }
  services.corosync.state = 'running'
  await clock.advance(POLL_MS)
  expect(SPARED_PATHS.filter(calls)).toEqual(SPARED_PATHS)
  expect([poller.readings.votes.value.length, service('corosync').state]).toEqual([3, 'running'])
})

test.each([
  [STATUS, () => buildClusterStatus('pve1')],
  [VOTES, () => recordedData('healthy/cluster_config_nodes')],
  [RESOURCES, () => [{ ...NODE_ROW, hastate: 'online' }, GUEST_ROW]],
  [HA, () => [QUORUM_ROW, { type: 'service', sid: 'vm:999', node: 'pve1', state: 'queued' }]],
])('a node is spared nothing if only %s shows a cluster or HA', async (path, build) => {
  const { clock, calls } = await pollLoneNode(({ responses }) => {
    responses[path] = { data: build() }
  })
  await clock.advance(SERVICES_MS)
  expect(SPARED_PATHS.map(calls)).toEqual([20, 20, 5, 5, 1])
})

test.each(['started', null])(
  'the next poll finds an HA resource with the state %s that no manager has picked up, and that the manager is stopped',
  async (hastate) => {
    const { clock, poller, responses, services, service } = await pollLoneNode()
    responses[RESOURCES] = { data: [NODE_ROW, { ...GUEST_ROW, hastate }] }
    responses[HA] = { data: [QUORUM_ROW, { type: 'service', sid: 'vm:100', node: 'pve1', state: 'queued' }] }
    services['pve-ha-crm'].state = 'dead'
    await clock.advance(POLL_MS)
    expect(poller.readings.ha.value.services).toMatchObject([{ sid: 'vm:100' }])
    expect(service('pve-ha-crm').state).toBe('dead')
  },
)

test('a service that an upgrade has added while the lone node was down is seen', async () => {
  const { clock, responses, service } = await pollLoneNode(({ responses }) => {
    responses[SERVICES] = { data: responses[SERVICES].data.filter(({ name }) => name !== 'qmeventd') }
  })
  const alone = responses[STATUS]
  responses[STATUS] = { disconnect: true }
  await clock.advance(2 * POLL_MS)
  responses[STATUS] = alone
  responses[SERVICES] = { data: [...responses[SERVICES].data, responses[`${SERVICES}/qmeventd/state`].data] }
  await clock.advance(SERVICES_MS)
  expect(service('qmeventd')).toBeDefined()
})

test('a QDevice that a lone node has left of a cluster is still read', async () => {
  const { clock, calls } = await pollLoneNode(({ responses }) => {
    responses[QDEVICE] = { data: { State: 'Connect failed' } }
  })
  await clock.advance(4 * POLL_MS)
  expect(calls(QDEVICE)).toBe(1)
})

test.each([STATUS, RESOURCES, VOTES])('nothing is assumed about a lone node while %s fails', async (path) => {
  const { clock, responses, calls } = await pollLoneNode()
  responses[path] = { status: 500, reason: 'ipcc_send_rec failed' }
  await clock.advance(SERVICES_MS)
  expect(SPARED_PATHS.filter(calls)).toEqual(SPARED_PATHS)
})

test('the services of a lone node are as old as the first of their responses', async () => {
  const { clock, endpoint, poller } = await pollLoneNode()
  const firstAt = poller.readings.services.at
  const { call } = endpoint
  endpoint.call = async (request, options) => {
    if (request.params?.service === 'sshd') await clock.sleep(500)
    return call(request, options)
  }
  await clock.advance(SERVICES_MS)
  expect(poller.readings.services.at.monoMs - firstAt.monoMs).toBe(SERVICES_MS)
})

test('after a request for one service has failed, the next poll asks a lone node for the list', async () => {
  const { clock, poller, responses, calls } = await pollLoneNode()
  responses[`${SERVICES}/cron/state`] = { delayUntil: new Promise(() => {}) }
  await clock.advance(SERVICES_MS + 4 * POLL_MS)
  expect([calls(SERVICES), poller.errors.services]).toEqual([1, undefined])
})

test('a service that is installed on a lone node later is seen, although it does not run', async () => {
  const { clock, services, service } = await pollLoneNode(({ services }) =>
    Object.assign(services.cron, { state: 'dead', 'unit-state': 'not-found' }),
  )
  services.cron['unit-state'] = 'enabled'
  await clock.advance(SERVICES_MS)
  expect(service('cron').unitState).toBe('enabled')
})
