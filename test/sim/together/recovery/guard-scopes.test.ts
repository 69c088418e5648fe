import { afterEach, describe, expect, test } from 'vitest'
import type { RunningDaemon } from '../../../../src/app/daemon.ts'
import { toClusterView } from '../../../../src/http/views/cluster.ts'
import { currentClusters } from '../../../../src/http/views/cluster-models.ts'
import { buildHostReport } from '../../../../src/http/views/hosts.ts'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import type { Action, ClusterNode, GuestSpec } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { BY } from '../episodes.ts'
import type { Home } from '../layout.ts'
import { awaitJournalRead } from '../request-counts.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { connectChannels, replaceMachine } from '../sites/outside.ts'
import type { SiteSpec } from '../sites/traits.ts'

type Configuration = { hosts: { name: string; mayBeOff?: boolean }[]; recovery?: object }
type Changes = { guests?: readonly GuestSpec[]; configure?: (configuration: Configuration) => void }

const sites: Site[] = []
afterEach(() => {
  for (const site of sites.splice(0)) site.watchdog.close()
})

/** Returns a site with these traits, whose watchdog has read everything once. */
async function watch(spec: SiteSpec, { guests, configure }: Changes = {}) {
  const layout = buildLayout(spec)
  const usual = layout.surroundings as NonNullable<typeof layout.surroundings>
  const clusters = usual.world.clusters?.map((cluster) => ({ ...cluster, guests: guests ?? cluster.guests }))
  const surroundings = {
    ...usual,
    world: { ...usual.world, clusters },
    configure(home: Home) {
      const configuration = { ...usual.configure?.(home), recovery: { bootGrace: '4m' } } as Configuration
      configure?.(configuration)
      return configuration
    },
  }
  const site = new Site({ ...layout, surroundings }, 0)
  sites.push(site)
  site.observer = { inspect() {}, change() {} }
  replaceMachine(site, spec)
  connectChannels(site, new Audience())
  const wait = (minutes: number, isOver?: () => boolean) => site.pass(minutes * MINUTE_MS, isOver)
  await wait(2.5)
  return {
    site,
    wait,
    /** Applies the action, and lets some minutes pass. */
    async act(action: Action, minutes = 0) {
      expect(site.act(action)).toBe(true)
      await wait(minutes)
    },
    /** Shuts a node down slowly enough for the watchdog to read that in the node's journal. */
    async shutDown(host: string, minutes: number) {
      const node = site.cluster.nodes.find(({ name }) => name === host) as ClusterNode
      site.atThisMoment(() =>
        appendJournal(site.world, site.cluster, node, 'systemd-logind', 'System is powering down.'),
      )
      await wait(0.5)
      expect(site.act({ kind: 'shutdown', host })).toBe(true)
      await wait(minutes)
    },
    async ask(order: (daemon: RunningDaemon) => Promise<{ ok: boolean }> | undefined) {
      let answer: { ok: boolean } | undefined
      void site.ask('order', order).then((value) => (answer = value))
      await wait(2, () => answer !== undefined)
      expect(answer).toMatchObject({ ok: true })
    },
    /** Returns `cycled` if the host is cut in time, and otherwise the guards that hold it. */
    async outcome(host: string, minutes = 6) {
      if (await wait(minutes, () => site.world.cuts.some((cut) => cut.host === host && cut.by === 'command')))
        return 'cycled'
      const report = buildHostReport(site.watchdog.daemon as RunningDaemon, host)
      return report?.host.holds.map(({ code }) => code).join()
    },
  }
}

const hang = (host: string): Action => ({ kind: 'hang', host })
const TWO: SiteSpec = { nodes: '2', qdevice: 'outside' }
const UNMETERED: SiteSpec = { ...TWO, outlets: 'unmetered' }
const withSpare: Changes = { configure: ({ hosts }) => Object.assign(hosts[1] as object, { mayBeOff: true }) }

describe('the last running node', () => {
  deepTest.each<[string, SiteSpec]>([
    ['one of two nodes with a QDevice', TWO],
    ['one of two nodes without a QDevice or meters', { nodes: '2', outlets: 'unmetered' }],
    ['one of four nodes', { nodes: '4' }],
  ])('is cycled as %s, after the owner has shut down the others', async (_, spec) => {
    const { site, act, shutDown, outcome } = await watch(spec)
    for (const { name } of site.cluster.nodes.slice(1)) await shutDown(name, 2)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('cycled')
  })

  deepTest('is cycled if the outlet of the other node was switched off by hand', async () => {
    const { act, outcome } = await watch(UNMETERED)
    await act({ kind: 'person-switches', strip: 'strip', outlet: 1, on: false }, 4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('cycled')
  })

  deepTest('is cycled after a restart of the watchdog, if that had seen it miss a single check', async () => {
    const { site, act, wait, shutDown, outcome } = await watch(UNMETERED)
    await shutDown('pve2', 5)
    await act(hang('pve1'))
    await wait(1, () => site.watchdog.daemon?.state().liveHosts.pve1?.failures === 1)
    site.kill(MINUTE_MS)
    expect(await outcome('pve1', 8)).toBe('cycled')
  })

  test('is held if it fell silent while the watchdog was stopped, until it has run again', async () => {
    const { site, act, shutDown, outcome } = await watch(UNMETERED)
    await shutDown('pve2', 5)
    site.kill(2 * MINUTE_MS)
    await act({ kind: 'shutdown', host: 'pve1' })
    expect(await outcome('pve1', 8)).toBe('shut-down')
    // Neither another restart nor a peer that was off at the time adds any evidence.
    site.kill(MINUTE_MS)
    await act({ kind: 'press-power-button', host: 'pve2' })
    expect(await outcome('pve1', 10)).toBe('shut-down')
    await act({ kind: 'press-power-button', host: 'pve1' }, 4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('cycled')
  })

  test('is held if it was shut down unseen, and the other node is started before the watchdog', async () => {
    const { site, act, shutDown, outcome } = await watch(UNMETERED)
    await shutDown('pve2', 2)
    site.kill(5 * MINUTE_MS)
    await act({ kind: 'shutdown', host: 'pve1' }, 2)
    await act({ kind: 'press-power-button', host: 'pve2' })
    expect(await outcome('pve1', 10)).toBe('shut-down')
  })

  test('is held if the whole site was shut down unseen, and only the other node is started later', async () => {
    const { site, act, outcome } = await watch(UNMETERED)
    site.kill(4 * MINUTE_MS)
    await act({ kind: 'shutdown', host: 'pve2' }, 1)
    await act({ kind: 'shutdown', host: 'pve1' }, 10)
    await act({ kind: 'press-power-button', host: 'pve2' })
    expect(await outcome('pve1', 10)).toBe('shut-down')
  })

  deepTest(
    'is cycled as the test of a storm if a meter shows that the other node is off for no known reason',
    async () => {
      const { act, outcome } = await watch(TWO, {
        configure: (configuration) => Object.assign(configuration, { recovery: { stormCanaryAfter: '6m' } }),
      })
      await act({ kind: 'hold-power-button', host: 'pve2' }, 4)
      await act(hang('pve1'))
      expect([await outcome('pve1', 4), await outcome('pve1')]).toEqual(['storm', 'cycled'])
    },
  )

  test.each<[string, SiteSpec, string]>([
    ['is cycled if a meter shows that the plan has not got the other node to start', TWO, 'cycled'],
    ['is held if the plan has tried to start the other node, which has no meter', UNMETERED, 'peers-unknown'],
  ])('%s', async (_, spec, expected) => {
    const { site, wait, act, outcome } = await watch({
      ...spec,
      upses: 'one',
      timing: 'clock',
      firmware: 'stays off',
      wakeOnLan: 'forgotten',
    })
    for (const host of site.world.hosts) host.isWakeOnLanArmed = false
    await act({ kind: 'mains-off' }, 9)
    expect(site.cluster.nodes[1]?.host.state).toBe('standby')
    await act({ kind: 'mains-on' })
    await wait(25)
    expect(site.cluster.nodes[1]?.host.state).toBe('standby')
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe(expected)
  })

  test('is held if a spare without a meter is merely silent', async () => {
    const { act, outcome } = await watch(UNMETERED, withSpare)
    await act({ kind: 'hold-power-button', host: 'pve2' }, 4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('peers-unknown')
  })

  test('is held if a node without a meter was only seen to leave, which may have been a reboot', async () => {
    const { site, act, outcome } = await watch(UNMETERED)
    await awaitJournalRead(site, 'pve2')
    await act({ kind: 'shutdown', host: 'pve2' }, 5)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('peers-unknown')
  })

  test('is held if only one of two other nodes is known to be off', async () => {
    const { act, shutDown, outcome } = await watch({ outlets: 'unmetered' }, withSpare)
    await shutDown('pve3', 2)
    await act({ kind: 'hold-power-button', host: 'pve2' }, 4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('peers-unknown')
  })

  test('is held if the other node is not a configured host', async () => {
    const { act, shutDown, outcome } = await watch(TWO, { configure: ({ hosts }) => hosts.pop() })
    await shutDown('pve2', 4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('peers-unknown')
  })

  test.each<[string, SiteSpec]>([
    ['its meter', TWO],
    ['a reply to ping', UNMETERED],
  ])('is held if %s shows that the other node has been started since its shutdown', async (_, spec) => {
    const { site, wait, act, shutDown, outcome } = await watch(spec)
    await shutDown('pve2', 4)
    Object.assign(site.cluster.nodes[1]?.host as object, { bootMs: 3 * MINUTE_MS, kernelBootMs: 10_000 })
    await act({ kind: 'press-power-button', host: 'pve2' }, 1.5)
    await act(hang('pve2'))
    await wait(4)
    await act(hang('pve1'))
    expect(await outcome('pve1')).toBe('storm,peers-unknown')
  })

  test('is held if it has no meter and went silent with the other node, because both may have been shut down', async () => {
    const { act, shutDown, outcome } = await watch(UNMETERED)
    await shutDown('pve2', 0.5)
    await act({ kind: 'hold-power-button', host: 'pve1' })
    expect(await outcome('pve1', 8)).toBe('peers-unknown')
  })

  test('is given time to boot if it may have fenced itself when the other node left', async () => {
    const { act, shutDown, outcome } = await watch({ nodes: '2' })
    await shutDown('pve2', 1.5)
    await act(hang('pve1'))
    expect([await outcome('pve1', 3), await outcome('pve1')]).toEqual(['boot-grace', 'cycled'])
  })
})

describe('a storage problem', () => {
  const guests: GuestSpec[] = [
    { vmid: 100, name: 'webshop', node: 'pve1', storage: 'shared', ha: 'started' },
    { vmid: 102, name: 'wiki', node: 'pve2', onboot: true },
    { vmid: 114, name: 'truenas', node: 'pve3', addresses: ['192.0.2.20'], agent: true },
  ]

  async function withoutNas() {
    const night = await watch({ storage: 'nas guest' }, { guests })
    await night.act({ kind: 'guest-stop', guest: 'truenas' }, 3)
    return night
  }

  deepTest('does not hold a node whose guests are on other storages', async () => {
    const { act, outcome } = await withoutNas()
    await act(hang('pve2'))
    expect(await outcome('pve2')).toBe('cycled')
  })

  test('holds a node whose guest uses the storage, also after HA has taken the guest away', async () => {
    const { site, act, outcome } = await withoutNas()
    await act(hang('pve1'))
    expect(await outcome('pve1', 8)).toBe('storage-hold')
    expect(site.cluster.guests[0]?.node).not.toBe('pve1')
  })

  test('holds a node that was running a backup', async () => {
    const { act, outcome } = await withoutNas()
    await act({ kind: 'backup-start', guest: 'wiki', forMs: 60 * MINUTE_MS }, 1)
    await act(hang('pve2'))
    expect(await outcome('pve2')).toBe('storage-hold')
  })

  test('holds a node whose guests are not known after a restart of the watchdog', async () => {
    const { site, act, outcome } = await withoutNas()
    site.kill(MINUTE_MS)
    await act(hang('pve2'))
    expect(await outcome('pve2')).toBe('storage-hold')
  })

  test('of Ceph holds a node that runs Ceph, although its guests are on other storages', async () => {
    const { act, outcome } = await watch({ storage: 'ceph 3/2' }, { guests })
    await act({ kind: 'ceph-error' }, 2)
    await act(hang('pve2'))
    expect(await outcome('pve2')).toBe('storage-hold')
  })
})

describe('HA maintenance', () => {
  async function drained() {
    const night = await watch({ storage: 'nas', ha: 'yes' })
    await night.ask((daemon) => daemon.updates()?.startDrain({ host: 'pve3', reason: 'new disk' }, BY))
    await night.wait(2)
    return night
  }
  const endMaintenance = (daemon: RunningDaemon) => daemon.order({ order: 'maintenance-end', host: 'pve3', by: BY })
  const forceAbort = (daemon: RunningDaemon) => daemon.updates()?.order({ order: 'abort', force: true, by: BY })

  test('of a drain holds a hung node only until the owner ends the maintenance', async () => {
    const { act, ask, outcome } = await drained()
    await act(hang('pve3'))
    expect(await outcome('pve3')).toBe('maintenance')
    await ask(endMaintenance)
    expect(await outcome('pve3')).toBe('cycled')
  })

  deepTest('that a forced abort has left behind does not hold a hung node', async () => {
    const { site, wait, act, ask, outcome } = await drained()
    await ask(forceAbort)
    await ask(endMaintenance)
    await wait(2)
    expect(site.cluster.nodes[2]?.maintenance).toBe(true)
    await act(hang('pve3'))
    expect(await outcome('pve3')).toBe('cycled')
  })

  test('holds a hung node if the owner has undone the leftover, and has later set it again', async () => {
    const { act, ask, outcome } = await drained()
    await ask(forceAbort)
    await ask(endMaintenance)
    await act({ kind: 'node-maintenance-end', host: 'pve3' }, 3)
    await act({ kind: 'node-maintenance', host: 'pve3' }, 1)
    await act(hang('pve3'))
    expect(await outcome('pve3')).toBe('maintenance')
  })
})

describe('a UPS', () => {
  // pve1 is on `ups`, and pve2 and pve3 are on `second`.
  const TWO_UPSES: SiteSpec = { upses: 'two', timing: 'clock' }

  test.each([
    ['does not hold a host whose own UPS reports mains power', 'pve1', 'cycled'],
    ['holds its own hosts', 'pve2', 'ups-unknown'],
  ])('whose state is unknown %s', async (_, host, expected) => {
    const { act, outcome } = await watch(TWO_UPSES)
    await act({ kind: 'ups-says', ups: 'second', variables: { 'ups.status': 'ALARM' } })
    await act(hang(host))
    expect(await outcome(host)).toBe(expected)
  })

  test('that is on battery holds the hosts of other UPSes too', async () => {
    const { act, outcome } = await watch(TWO_UPSES)
    await act({ kind: 'ups-mains-off', ups: 'ups' }, 1.5)
    await act(hang('pve2'))
    expect(await outcome('pve2', 3)).toBe('ups-on-battery')
  })
})

deepTest('two nodes are not said to survive a failure if one of them runs their QDevice', async () => {
  const { site, wait } = await watch({ nodes: '2', qdevice: 'node' })
  await wait(3)
  const daemon = site.watchdog.daemon as RunningDaemon
  const [view] = currentClusters(daemon).map(({ model }) => toClusterView(model))
  expect(view?.quorum).toMatchObject({ qdevice: 'connected', survivesFailures: 0 })
  expect(view?.nodes.filter(({ losingCostsQuorum }) => losingCostsQuorum)).toHaveLength(1)
  expect(Object.keys(daemon.state().alerts)).not.toContain('PveMarginZero/main')
})
