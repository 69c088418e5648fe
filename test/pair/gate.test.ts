import { expect, onTestFinished, test, vi } from 'vitest'
import { ImageService } from '../../src/app/images/image-service.ts'
import { getDependencies } from '../../src/core/dependencies/queries.ts'
import { listPowerCutHolds } from '../../src/core/guards/evaluate.ts'
import { decideWithMultipleInstances } from '../../src/core/pair/decide.ts'
import { decodeRow, encodeRow } from '../../src/core/pair/shared-clock.ts'
import { activeUpdateRun } from '../../src/core/queries/active-update.ts'
import type { SharedVerdicts } from '../../src/core/state/features/pair.ts'
import type { UpdateRun } from '../../src/core/state/features/updates.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../src/core/state/initial.ts'
import type { Effect } from '../../src/core/state/types.ts'
import { stepUpdates } from '../../src/core/updates/step.ts'
import { upgradeUnitName } from '../../src/core/updates/steps/upgrade.ts'
import { DeviceQueues } from '../../src/engine/device-queues.ts'
import { Engine } from '../../src/engine/engine.ts'
import { UpdateLoop } from '../../src/engine/updates/update-loop.ts'
import { type LeadershipCheckResult, NO_LONGER_LEADER } from '../../src/ports/pair.ts'
import { UpdatingDaemon } from '../faces/updating-daemon.ts'
import { AlertHarness } from '../support/engine/alert-harness.ts'
import { alertUpdate } from '../support/engine/alert-samples.ts'
import { MemoryAlertStore } from '../support/engine/alert-store.ts'
import { FakeBreadcrumbs, FakeJournal, FakeProber, POLICY } from '../support/engine/fakes.ts'
import { ManualClock } from '../support/engine/manual-clock.ts'
import { createTestRunner } from '../support/engine/runner.ts'

// This file covers every way to act except through a power device, which test/sim/pair covers.

const FOLLOWER = { getRefusalReason: () => NO_LONGER_LEADER.sentence, permit: async () => NO_LONGER_LEADER }
const updating = () => new UpdatingDaemon().night.order('run').sim.state

test.each([
  { kind: 'action', action: { id: 'a', do: 'shutdown-node' } },
  { kind: 'update-action', action: { id: 'a', work: { do: 'reboot' } } },
  { kind: 'wake-on-lan', host: 'pve1' },
])('the effect $kind waits for etcd’s confirmation, and is dropped if etcd refuses', async (effect) => {
  const clock = new ManualClock()
  const run = vi.fn()
  const asking: ((permit: LeadershipCheckResult) => void)[] = []
  const engine = new Engine({
    clock,
    journal: new FakeJournal([]),
    breadcrumbs: new FakeBreadcrumbs([]),
    prober: new FakeProber(clock),
    queues: new DeviceQueues([], clock),
    state: initialState(EMPTY_SNAPSHOT, POLICY, clock.now()),
    onEvent: () => {},
    actions: { run },
    updates: () => ({ step: () => {} }),
    wakeOnLan: run,
    leadership: {
      term: {},
      decide: (state, { kind }) => ({
        state,
        changes: [],
        events: [],
        incoming: [],
        effects: kind === 'wake' ? [effect as Effect] : [],
      }),
      getRefusalReason: () => undefined,
      permit: () => new Promise((resolve) => asking.push(resolve)),
      authorizeCommand: vi.fn(),
      stop: vi.fn(),
    },
  })
  for (const permit of [NO_LONGER_LEADER, { ok: true } as const]) {
    engine.dispatch({ kind: 'wake' })
    await clock.settle()
    expect(run).not.toHaveBeenCalled()
    asking.shift()?.(permit)
    await clock.settle()
  }
  expect(run).toHaveBeenCalledOnce()
})

test('a follower asks neither Proxmox nor a node to act', async () => {
  const client = { cluster: 'main', hasAccess: () => true, runAction: vi.fn(), runCommand: vi.fn() }
  const clients = () => [client as never]
  const runner = createTestRunner({ clock: new ManualClock(), gate: FOLLOWER, watches: clients, shells: clients })
  const refused = { outcome: 'failed', code: 'not-leader', sentence: NO_LONGER_LEADER.sentence }
  const start = { do: 'start-guest', guest: 'qemu/100', node: 'pve1' } as const
  expect(await runner.perform({ purpose: 'missed-start', cluster: 'main', request: start })).toEqual(refused)
  const stop = { do: 'on-node', node: 'pve1', act: 'stop-mux' } as const
  expect(await runner.perform({ purpose: 'disarm', cluster: 'main', request: stop })).toEqual(refused)
  expect(client.runAction).not.toHaveBeenCalled()
  expect(client.runCommand).not.toHaveBeenCalled()
})

test.each([
  ['a follower skips', FOLLOWER, false],
  ['a single instance performs', undefined, true],
])('%s the inspection of a host that is being updated', async (_, gate, looks) => {
  const clock = new ManualClock()
  const [state, dispatch, none] = [updating(), vi.fn(), () => []]
  const unused = {
    order: vi.fn(),
    findHostName: vi.fn(),
    minuteOfWeek: () => 0,
    blockingAlerts: none,
    perform: vi.fn(),
    dependencies: () => getDependencies(state),
  }
  const loop = new UpdateLoop({
    ...unused,
    isPatching: () => false,
    clock,
    gate,
    dispatch,
    state: () => state,
    watches: none,
    updaters: none,
  })
  loop.start()
  await clock.advance(10_000)
  await loop.close()
  expect(dispatch.mock.calls.some(([{ kind }]) => kind === 'update-observation')).toBe(looks)
})

test('a follower refuses an order about updates, and changes nothing', () => {
  const state = updating()
  const order = { order: 'abort', by: 'anna' } as const
  const decision = decideWithMultipleInstances(
    state,
    { kind: 'update-order', order },
    new ManualClock().now(),
    stepUpdates,
  )
  expect(decision.effects).toMatchObject([{ kind: 'answer', ok: false, code: 'not-leader' }])
  expect(decision.state.updateRuns).toBe(state.updateRuns)
})

test('a successor with another clock follows the upgrade that runs, under the same name', () => {
  const run = activeUpdateRun(updating()) as UpdateRun
  const there = new ManualClock().now()
  const text = encodeRow(run, { pairMs: 0, at: run.startedAt, isGuess: false }, run.startedAt)
  const inherited = decodeRow(text, { pairMs: 0, at: there, isGuess: false }, there) as UpdateRun
  expect(inherited.startedAt).toEqual(there)
  expect(upgradeUnitName(inherited, 1)).toBe(upgradeUnitName(run, 1))
})

test('a follower checks no images', async () => {
  const clock = new ManualClock()
  const sleep = vi.spyOn(clock, 'sleep')
  const service = new ImageService({ clock, store: new MemoryAlertStore(), dispatch: vi.fn(), gate: FOLLOWER })
  onTestFinished(() => service.configure(undefined))
  await service.configure({ paths: [], repositories: [], registries: [], ignore: [], everyMs: 86_400_000 })
  await expect.poll(() => sleep).toHaveBeenCalled()
  expect(service.lastCheck).toBeUndefined()
})

test('a former leader sends no reminders until it leads again', async () => {
  let leads = false
  const bench = await new AlertHarness({ shouldRemind: () => leads, policy: { remindEveryMs: 3_600_000 } }).start()
  await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
  await bench.advance(5_400_000)
  leads = true
  await bench.advance(3_600_000)
  expect(bench.channel('chat').received).toEqual(['firing HostDown', 'reminder HostDown'])
  await bench.stop()
})

test.each([
  ['update', { verdict: 'up' }, ['seen-elsewhere']],
  ['update', { verdict: 'wedged' }, []],
  ['update', undefined, ['alone']],
  ['recovery', { verdict: 'wedged' }, ['seen-elsewhere']],
  ['ups', { verdict: 'up', answerMs: 1 }, ['seen-elsewhere']],
  ['ups', undefined, []],
  ['operator', { verdict: 'up' }, []],
] as const)(
  'a power cut for %s of a host that the other instance sees as %o is held by %o',
  (purpose, seen, guards) => {
    const now = new ManualClock().now()
    const wd2: SharedVerdicts = seen === undefined ? {} : { pve1: { ...seen, loss: 0 } }
    const pair = {
      role: 'leader',
      policy: { witnesses: 1, aloneForMs: 1, whenAlone: 'act' },
      vantages: { wd2 },
    } as const
    const { state } = decideWithMultipleInstances(
      initialState(EMPTY_SNAPSHOT, POLICY, now),
      { kind: 'pair', pair },
      now,
    )
    const codes = POLICY.hosts.flatMap((host) => listPowerCutHolds(state, host, purpose, now)).map(({ code }) => code)
    expect(codes.filter((code) => code === 'alone' || code === 'seen-elsewhere')).toEqual(guards)
  },
)
