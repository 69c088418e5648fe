import { expect, test } from 'vitest'
import type { ClusterViews, GuestConfig, GuestResource, NodeView, Task } from '../../src/core/cluster/types.ts'
import type { GuestOrder } from '../../src/core/guests/orders.ts'
import type { Input } from '../../src/core/state/types.ts'
import { addMs } from '../../src/core/time.ts'
import { GuestOrderService } from '../../src/engine/guests/orders.ts'
import { buildGuestList, listGuestEvents, loadGuestDetails } from '../../src/http/page/guests.ts'
import { buildPreview } from '../../src/http/page/preview.ts'
import type { WritableCluster } from '../../src/ports/write-access.ts'
import { NOON } from '../faces/clock.ts'
import { healthyViews } from '../faces/cluster-situation.ts'
import { FakeCluster } from '../faces/fake-cluster.ts'
import { FakeDaemon } from '../faces/fake-daemon.ts'
import { healthySiteState } from '../faces/situation.ts'
import { onBattery } from '../faces/ups-situation.ts'
import { ManualClock } from '../support/engine/manual-clock.ts'
import { createTestRunner } from '../support/engine/runner.ts'

const APP = { cluster: 'home', guest: 'qemu/102', by: 'anna' }

type Situation = {
  readonly row?: Partial<GuestResource>
  readonly config?: Partial<GuestConfig>
  readonly storage?: object
  readonly tasks?: readonly Task[]
  readonly quorate?: boolean
}

/** Returns the recorded cluster with app3 (102) on pve1 in the given situation. */
function viewsWith({ row, config, storage, tasks = [], quorate = true }: Situation): ClusterViews {
  const edit = (view: NodeView): NodeView => {
    const { resources, status, guests, storage: own } = view
    const rows = resources!.value.guests.map((each) => (each.id === APP.guest ? { ...each, ...row } : each))
    const app = { onboot: true, agent: false, addresses: [], storages: ['local'], ...config }
    return {
      ...view,
      status: { ...status!, value: { ...status!.value, quorate } },
      resources: { ...resources!, value: { ...resources!.value, guests: rows } },
      guests: { ...guests!, value: { ...guests!.value, [APP.guest]: app } },
      storage: { ...own!, value: own!.value.map((each) => ({ ...each, ...storage })) },
      tasks: { at: NOON, value: tasks },
    }
  }
  const all = healthyViews()
  return { ...all, views: Object.fromEntries(Object.entries(all.views).map(([node, view]) => [node, edit(view)])) }
}

function siteWith(situation: Situation, state = healthySiteState()) {
  const clock = Object.assign(new ManualClock(), { now: () => NOON })
  const log: string[] = []
  const vm = { state: 'running' }
  const send = async (what: string) => {
    log.push(what)
    return { ok: true, value: { upid: 'UPID:1', exitStatus: 'OK', ok: true } }
  }
  const watch = Object.assign(new FakeCluster(viewsWith(situation)), {
    runAction: (action: { do: string }) => send(action.do),
    vms: () => ({ resume: () => send('resume'), sample: async () => ({ ok: true, value: vm }) }),
  })
  const watches = () => [watch as unknown as WritableCluster]
  const runner = createTestRunner({ clock, watches, state: () => state })
  const orders = new GuestOrderService({
    clock,
    watches,
    state: () => state,
    dispatch: (input: Input) => input.kind === 'noted' && log.push(input.sentence),
    perform: (action) => runner.perform(action),
    getReadiness: () => undefined,
    getMonitor: () => undefined,
    toHoldTarget: ({ node }) => ({ node, host: node }),
  })
  const daemon = Object.assign(new FakeDaemon(state), { watched: [watch], guestOrderService: () => orders })
  return { orders, log, vm, watch, daemon }
}

const STOPPED = { row: { status: 'stopped' } }
const FROZEN = { row: { status: 'io-error' } }
const MIGRATION = {
  upid: 'UPID:9',
  node: 'pve1',
  type: 'qmigrate',
  id: '102',
  user: 'root@pam',
  startS: NOON.wallMs / 1000,
}

test.each<[GuestOrder, Situation, string]>([
  ['start', STOPPED, 'start-guest'],
  ['resume', FROZEN, 'resume'],
])('an order to %s a guest is recorded before it is sent, also in dry-run', async (order, situation, sent) => {
  const state = healthySiteState()
  const { orders, log } = siteWith(situation, { ...state, policy: { ...state.policy, mode: 'dry-run' } })
  expect(await orders.run(order, APP)).toMatchObject({ ok: true })
  expect(log).toEqual([expect.stringMatching(new RegExp(`^anna asked to ${order} app3 .* on pve1`)), sent])
})

test('the backup of other guests does not refuse an order to start a guest', async () => {
  const { orders } = siteWith({ ...STOPPED, tasks: [{ ...MIGRATION, type: 'vzdump', id: '' }] })
  expect(await orders.run('start', APP)).toMatchObject({ ok: true })
})

test.each<[GuestOrder, string, Situation, string]>([
  ['start', 'is running', { row: { status: 'running' } }, 'wrong-state'],
  ['start', 'does not start at boot', { ...STOPPED, config: { onboot: false } }, 'wrong-state'],
  ['start', 'belongs to HA', { row: { status: 'stopped', haState: 'started' } }, 'wrong-state'],
  ['start', 'is locked', { row: { status: 'stopped', lock: 'backup' } }, 'locked'],
  ['start', 'is in a cluster without quorum', { ...STOPPED, quorate: false }, 'cluster-unknown'],
  ['resume', 'is stopped', STOPPED, 'wrong-state'],
  ['resume', 'has crashed', { row: { status: 'internal-error' } }, 'wrong-state'],
  ['resume', 'is paused by a migration', { row: { status: 'paused' }, tasks: [MIGRATION] }, 'task'],
  ['resume', 'has an inactive storage', { ...FROZEN, storage: { active: false } }, 'storage'],
  ['resume', 'has a full storage', { ...FROZEN, storage: { usedBytes: 100, totalBytes: 100 } }, 'storage'],
])('an order to %s a guest that %s is refused, and nothing is sent', async (order, _, situation, code) => {
  const { orders, log } = siteWith(situation)
  expect([await orders.run(order, APP), log]).toMatchObject([{ ok: false, code }, []])
})

test('no guest is started on a host that an update or a recovery test has emptied', async () => {
  const state = healthySiteState()
  const lease = { id: 'claim-1', revision: 1, target: 'pve1', by: 'anna', reason: 'an update', madeAt: NOON }
  const claim = {
    ...lease,
    purpose: 'update',
    goal: 'hands-off',
    blocks: ['recovery'],
    until: { at: addMs(NOON, 60_000) },
  } as const
  const { orders, log } = siteWith(STOPPED, { ...state, requests: { [claim.id]: claim } })
  expect([await orders.run('start', APP), log]).toMatchObject([{ ok: false, code: 'updating' }, []])
})

test('no guest is started during a power failure', async () => {
  const { orders, log } = siteWith(STOPPED, onBattery(healthySiteState()))
  expect([await orders.run('start', APP), log]).toMatchObject([{ ok: false, code: 'power-failure' }, []])
})

test('an order is judged on a fresh poll, not on the state that the page showed', async () => {
  const { orders, watch } = siteWith(FROZEN)
  watch.refresh = async () => {
    watch.known = viewsWith({ row: { status: 'paused', lock: 'migrate' } })
  }
  expect(await orders.run('resume', APP)).toMatchObject({ code: 'locked' })
})

test('a token without VM.PowerMgmt is reported with the command to run instead', async () => {
  const { orders, watch } = siteWith(STOPPED)
  Object.assign(watch, { permissions: async () => ({ ok: true, value: { '/': ['VM.Audit'] } }) })
  expect((await orders.preview('start', APP)).hold?.sentence).toContain('run `qm start 102` on pve1')
})

test('two orders for one guest at the same time send one request', async () => {
  const { orders } = siteWith(STOPPED)
  const answers = await Promise.all([orders.run('start', APP), orders.run('start', APP)])
  expect(answers.map(({ code }) => code)).toEqual(['started', 'in-progress'])
})

test('a VM that freezes again after the task has succeeded is not reported as resumed', async () => {
  const { orders, vm, log } = siteWith(FROZEN)
  vm.state = 'io-error'
  expect(await orders.run('resume', APP)).toMatchObject({
    ok: false,
    sentence: expect.stringContaining('still io-error'),
  })
  expect(log.at(-1)).toContain('could not be resumed')
})

test('the page offers an action only where it fits, and its preview sends nothing', async () => {
  const { daemon, log } = siteWith(FROZEN)
  const offered = (await buildGuestList(daemon)).guests.filter(({ action }) => action !== undefined)
  expect(offered).toMatchObject([{ id: 'home/qemu/102', state: 'frozen', tone: 'critical' }])
  expect(await buildPreview(daemon, offered[0]!.action!)).toMatchObject({
    value: {
      refused: undefined,
      call: { path: '/api/v1/guests/resume', body: { cluster: 'home', guest: 'qemu/102' } },
    },
  })
  expect(log).toEqual([])
})

test('a guest’s screen lists its own events and tasks, and not those of a guest with a similar number', async () => {
  const { daemon } = siteWith({ tasks: [{ ...MIGRATION, endS: MIGRATION.startS, status: 'no tunnel' }] })
  for (const name of ['app3 (102)', 'other (1020)', 'qemu/1021']) daemon.report('guest-started', `Started ${name}.`)
  expect((await loadGuestDetails(daemon, 'home/qemu/102'))?.events.map(({ sentence }) => sentence).sort()).toEqual([
    'Migration on pve1 by root@pam failed: no tunnel.',
    'Started app3 (102).',
  ])
  expect(await loadGuestDetails(daemon, 'home/qemu/999')).toBeUndefined()
})

test('a guest’s events are found by their facts, whatever their text says', () => {
  const { daemon } = siteWith(FROZEN)
  const event = (guest: string, sentence: string) =>
    ({ id: 1, code: 'guest-order', severity: 'info', at: daemon.now(), sentence, facts: { guest } }) as const
  const events = [event('home/qemu/102', 'Started under its old name.'), event('attic/qemu/102', 'Started app3 (102).')]
  expect(listGuestEvents(daemon, 'home/qemu/102', events)).toMatchObject([{ sentence: 'Started under its old name.' }])
})
