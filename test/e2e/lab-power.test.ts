import { afterEach, expect, test } from 'vitest'
import { SystemClock } from '../../src/app/system-clock.ts'
import { watchCluster } from '../../src/clients/proxmox/watch.ts'
import { OLD_CEPH_FLAGS } from '../../src/core/migration/rows/power-outages.ts'
import type { PowerPlanClusterAction } from '../../src/core/state/features/cluster-actions.ts'
import { createDisarmStore, DisarmService } from '../../src/engine/node-watchdog/disarm-service.ts'
import { LAB_API_TOKEN, startLab } from '../../src/lab/servers/index.ts'
import { type ClusterSpec, homeLabWithCluster } from '../../src/lab/world/index.ts'
import { createTestRunner } from '../support/engine/runner.ts'
import { MemoryServiceJournal } from '../support/engine/service-journal.ts'
import { EPHEMERAL_PORTS, reserveSubnet } from '../support/lab/network.ts'
import { SteadyClock } from './site/steady-clock.ts'

const NETWORK = await reserveSubnet()
const cleanup: (() => unknown)[] = []
afterEach(async () => {
  for (const one of cleanup.splice(0).reverse()) await one()
})

/** Connects the real client, and the components that act through it, to the lab's API. */
async function site(over: Partial<ClusterSpec> = {}) {
  const spec = homeLabWithCluster()
  const clusters = [{ ...spec.clusters![0]!, ...over }]
  const time = { timeScale: 20, realNowMs: new SteadyClock().nowMs }
  const lab = await startLab({ spec: { ...spec, clusters }, network: NETWORK, ports: EPHEMERAL_PORTS, ...time })
  cleanup.push(() => lab.stop())
  const clock = new SystemClock()
  const nodes = lab.state().hosts.filter(({ name }) => name.startsWith('pve'))
  const settings = {
    cluster: 'home',
    endpoints: nodes.map(({ address, httpsPort }) => ({ url: `https://${address}:${httpsPort}` })),
    auth: { kind: 'token' as const, id: LAB_API_TOKEN.id, secret: { reveal: () => LAB_API_TOKEN.secret } },
    tls: { verify: false as const },
    ...{ pollMs: 1_000, timeoutMs: 10_000 },
  }
  const watch = watchCluster(settings, { clock, random: () => 0 })
  cleanup.push(() => watch.close())
  await expect.poll(() => Object.keys(watch.views().views).length).toBe(nodes.length)
  const actions = createTestRunner({
    clock,
    watches: () => [watch],
    shells: () => [],
  })
  const run = (work: PowerPlanClusterAction) => actions.run({ id: 'action-1', limitMs: 60_000, ...work })
  return { lab, clock, watch, run }
}

test.each([
  ['9.2', {}],
  ['9.1 with its updates', { version: '9.1', disarmsHa: true }],
] as const)(
  'the watchdog of a node is disarmed on Proxmox %s, and an event reports that work may begin',
  async (_, over) => {
    const { clock, watch } = await site(over)
    const events: string[] = []
    const journal = new MemoryServiceJournal()
    const disarms = new DisarmService({
      clock,
      store: createDisarmStore(journal),
      actions: createTestRunner({ clock, watches: () => [watch] }),
      watches: () => [watch],
      shells: () => [],
      report: (_row, sentence, kind) => events.push(`${kind}: ${sentence}`),
      state: () => journal.state(),
      reportRearmOverdue: () => {},
    })
    disarms.start()
    cleanup.push(() => disarms.stop())
    const request = { node: 'pve1', by: 'test', forMs: 3_600_000, mode: 'freeze', acceptsQuorumLoss: false } as const
    expect(await disarms.disarm(request)).toMatchObject({ ok: true })
    await expect.poll(() => events.at(-1)).toMatch(/^disarmed: /)
  },
)

test('an HA stack that only ignores its services has released them, but not its watchdogs', async () => {
  const { lab, watch, run } = await site({ version: '8.4' })
  const services = [{ sid: 'vm:100', request: 'started' }]
  expect(await run({ do: 'quiet-ha', cluster: 'home', method: 'ignore', services })).toMatchObject({ outcome: 'done' })
  const lrms = Object.values(watch.views().views)[0]?.ha?.value.lrms
  expect(lrms?.find(({ node }) => node === 'pve1')?.watchdog).toBe('active')
  expect(lab.world.clusters[0]?.nodes[0]?.lrm.state).toBe('active')
})

test('shutting down a locked guest fails with the reason, and Ceph flags set by an earlier version are cleared', async () => {
  const { lab, run } = await site({ ceph: true })
  await lab.applyAction({ kind: 'guest-lock', guest: '102', lock: 'snapshot' })
  const stop = { do: 'stop-guest', cluster: 'home', node: 'pve2', guest: 'qemu/102', timeoutMs: 60_000 } as const
  expect(await run(stop)).toMatchObject({ outcome: 'failed', sentence: expect.stringContaining('locked (snapshot)') })
  const flags = lab.world.clusters[0]?.cephFlags
  expect(await run({ do: 'ceph-flags', cluster: 'home', set: true, flags: ['noout', 'pause'] })).toMatchObject({
    outcome: 'done',
  })
  expect([...(flags ?? [])]).toEqual(['noout', 'pause'])
  await run({ do: 'ceph-flags', cluster: 'home', set: false, flags: OLD_CEPH_FLAGS })
  expect([...(flags ?? [])]).toEqual([])
})
