import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { watchCluster } from '../../src/clients/proxmox/watch.ts'
import { getDependencies } from '../../src/core/dependencies/queries.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import { DeviceQueues } from '../../src/engine/device-queues.ts'
import { Engine } from '../../src/engine/engine.ts'
import { UpdateLoop } from '../../src/engine/updates/update-loop.ts'
import { LAB_API_TOKEN, startLab } from '../../src/lab/servers/index.ts'
import { ALL_PRIVILEGES } from '../../src/lab/servers/pve/options.ts'
import { SimulatedNodes } from '../../src/lab/servers/simulated-nodes.ts'
import type { Cluster } from '../../src/lab/world/index.ts'
import type { Clock } from '../../src/ports/clock.ts'
import { GUESTS, type SiteOptions, updateSite } from '../sim/updates/site.ts'
import { FakeBreadcrumbs, FakeJournal, FakeProber } from '../support/engine/fakes.ts'
import { ManualClock } from '../support/engine/manual-clock.ts'
import { createTestRunner } from '../support/engine/runner.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../support/lab/network.ts'

const NETWORK = await reserveSubnet()

/**
 * Connects the engine and the real client to the lab's API. Time passes only in short sleeps, so the load of the
 * machine does not matter. No node reboots, because an unanswered call would never time out.
 */
async function open(options: SiteOptions, privileges: readonly string[] = ALL_PRIVILEGES) {
  const { world: spec, policy } = updateSite(options)
  const wallMs = Date.now()
  let nowMs = 0
  const clockOf = (maxMs: number, standsStill = () => false): Clock => ({
    pace: 1,
    now: () => ({ wallMs: wallMs + nowMs, monoMs: nowMs, bootId: 'boot' }),
    async sleep(ms, signal) {
      if (signal?.aborted) return
      if (ms > maxMs && signal !== undefined) return void (await once(signal, 'abort'))
      await setTimeout(2)
      if (!standsStill()) nowMs += ms
    },
  })
  const { id, secret } = LAB_API_TOKEN
  const proxmox = { tokens: { [id]: { secret, grants: { '/': privileges } } } }
  const lab = await startLab({ spec, network: NETWORK, ports: EPHEMERAL_PORTS, realNowMs: () => nowMs, proxmox })
  const cluster = lab.world.clusters[0] as Cluster
  const endpoints = lab
    .state()
    .hosts.slice(0, 2)
    .map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` }))
  const auth = { kind: 'token', id, secret: { reveal: () => secret } } as const
  const settings = {
    cluster: 'main',
    endpoints,
    auth,
    tls: { verify: false },
    pollMs: 60_000,
    timeoutMs: 60_000,
  } as const
  const watch = watchCluster(settings, { clock: clockOf(5_000), random: () => 0 })
  const updater = new SimulatedNodes(lab).updater('main')
  const clock = clockOf(-1)
  const engine: Engine = new Engine({
    clock,
    journal: new FakeJournal([]),
    breadcrumbs: new FakeBreadcrumbs([]),
    prober: new FakeProber(new ManualClock()),
    queues: new DeviceQueues([], clock),
    state: initialState(EMPTY_SNAPSHOT, policy, clock.now()),
    updates: () => loop,
    actions: { run: (action) => runner.run(action) },
    onEvent: () => {},
  })
  const runs = () => Object.values(engine.state.updateRuns)
  const isActing = () => runs().some(({ lastAction }) => lastAction !== undefined && lastAction.result === undefined)
  const shared = {
    clock: clockOf(30_000, isActing),
    state: () => engine.state,
    watches: () => [watch],
    updaters: () => [updater],
  }
  const runner = createTestRunner(shared)
  const loop = new UpdateLoop({
    ...shared,
    dispatch: (input) => engine.dispatch(input),
    order: (order) => engine.submitUpdateOrder(order),
    findHostName: (_cluster, node) => node,
    dependencies: () => getDependencies(engine.state),
    perform: (action) => runner.perform(action),
    isPatching: () => false,
    blockingAlerts: () => [],
    minuteOfWeek: () => Math.floor(nowMs / 60_000),
  })
  onTestFinished(async () => {
    engine.close()
    await loop.close()
    await watch.close()
    await lab.stop()
  })
  engine.start([])
  await expect.poll(() => Object.values(watch.views().views).filter(({ updates }) => updates).length).toBe(2)
  return { lab, cluster, loop, runs, nowMs: () => nowMs }
}

test('a window starts one run, which migrates VMs and containers away and back through the API', async () => {
  const updates = { hosts: ['pve1'], windows: ['monday 00:10-02:00'], automatic: true, securityOnly: true }
  const { lab, cluster, loop, runs, nowMs } = await open({
    guests: GUESTS.slice(0, 3).map((guest) => ({ ...guest, node: 'pve1', storage: guest.ha ? 'nas' : 'local' })),
    updates: { ...updates, drain: 'always', localDisks: 'copy' },
  })
  await lab.applyAction({ kind: 'migration-fail', guest: 'qemu/101' })
  loop.start()
  await expect.poll(() => runs()[0]?.paused?.sentence).toMatch(/migrate \S+ \(101\) .* migration problems/)
  await lab.applyAction({ kind: 'migration-ok', guest: 'qemu/101' })
  expect(await loop.order({ order: 'resume', by: 'test' })).toMatchObject({ ok: true })
  await expect.poll(() => runs()[0]?.ended?.sentence ?? runs()[0]?.paused?.sentence).toMatch(/pve1 updated\.$/)
  expect(runs()[0]?.startedAt.monoMs).toBeGreaterThanOrEqual(600_000)
  const moves = cluster.tasks.filter(({ type, status }) => type.endsWith('migrate') && status === 'OK')
  expect(moves.map(({ id }) => id)).toEqual(['101', '102', '102', '101'])
  expect(cluster.guests).toMatchObject(Array(3).fill({ node: 'pve1', running: true }))
  await expect.poll(nowMs).toBeGreaterThan(2 * 3_600_000)
  expect(runs().map(({ by }) => by)).toEqual(['schedule'])
})

test.each(['8.4', '9.2'] as const)('the plan reads what ties guests to their node from Proxmox %s', async (version) => {
  const { lab, loop } = await open({
    cluster: { version },
    guests: [
      { vmid: 100, name: 'gpu', node: 'pve1', hasPassthrough: true },
      { vmid: 101, name: 'media', node: 'pve1', type: 'lxc', hasPassthrough: true },
      { vmid: 102, name: 'db', node: 'pve1', type: 'lxc', storage: 'local' },
      { vmid: 103, name: 'pinned', node: 'pve1', ha: 'started', haNodes: ['pve1'] },
      { vmid: 104, name: 'web', node: 'pve1', ha: 'started', haNodes: ['pve1', 'pve3'] },
    ],
  })
  const plan = await loop.plan({ only: ['pve1'] })
  expect(plan.ok && plan.forecast.hosts[0]?.guests).toMatchObject([
    { handling: 'blocked', sentence: expect.stringContaining('local device hostpci0') },
    { handling: 'blocked', sentence: expect.stringContaining('bind mount mp0') },
    { handling: 'blocked', sentence: expect.stringContaining('disks on local storage') },
    { handling: 'blocked', sentence: expect.stringContaining('pve2 is excluded by an HA rule') },
    { handling: 'ha', target: 'pve3' },
  ])
  expect(
    lab
      .proxmox()
      .calls()
      .filter(({ httpMethod }) => httpMethod !== 'GET'),
  ).toEqual([])
})

test('a token that cannot see guests does not make a host look empty', async () => {
  const { loop } = await open(
    {},
    ALL_PRIVILEGES.filter((privilege) => privilege !== 'VM.Audit'),
  )
  const plan = await loop.plan({})
  expect(plan.ok && plan.forecast.objections).toMatchObject([{ sentence: 'The API token lacks VM.Audit on /vms.' }])
})
