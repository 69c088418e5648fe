import { expect, test } from 'vitest'
import { buildRebootVerdict, pve3Dead } from '../../../test/support/core/cluster/fixtures.ts'
import {
  ago,
  buildClusterViews,
  buildGuestConfig,
  guest,
  NOW,
  NOW_S,
  nodeStatus,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { evaluateClusterFindings } from '../../../test/support/core/cluster/run-checks.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import { type GuestRuns, isSurelyRunning, updateGuestRuns, wasRunningOn } from './guest-runs.ts'
import { buildClusterModel } from './model.ts'

const modelAt = (secondsAgo: number, spec: TestClusterSpec) =>
  buildClusterModel(buildClusterViews({ ...spec, now: ago(secondsAgo) }), ago(secondsAgo))
const state = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
const update = (runs: GuestRuns, model) =>
  updateGuestRuns(runs, { state, model, tasks: model.tasks, missedGuestIds: new Set(), oomKills: [] })
const follow = (...steps: [secondsAgo: number, TestClusterSpec][]) =>
  steps.reduce((runs: GuestRuns, step) => update(runs, modelAt(...step)), {})
const stopped = (vmid: number) => guest(vmid, 'pve3', { status: 'stopped' })

const AFTER_CRASH = follow(
  [900, { guests: [guest(100, 'pve3'), guest(101, 'pve3'), stopped(102)] }],
  [600, { guests: [guest(100, 'pve3'), stopped(101), stopped(102)] }],
  [300, { guests: [100, 101, 102].map((vmid) => guest(vmid, 'pve3', { status: 'unknown' })), specs: pve3Dead }],
  [200, { guests: [] }],
  [60, { guests: [100, 101, 102].map(stopped) }],
)

test('a guest went down with its node only if it had not been seen stopped before', () => {
  const wasRunning = (id: string) => wasRunningOn(AFTER_CRASH[id], 'pve3', ago(400).wallMs)
  expect(['qemu/100', 'qemu/101', 'qemu/102'].map(wasRunning)).toEqual([true, false, false])
})

test('on a node that was already away, a guest may have run unless it is listed as stopped', () => {
  const guests = [guest(100, 'pve3'), guest(101, 'pve3', { status: 'unknown' }), stopped(102)]
  const runs = follow([300, { guests, specs: pve3Dead }], [60, { guests: [100, 101, 102].map(stopped) }])
  expect(guests.map(({ id }) => wasRunningOn(runs[id], 'pve3', ago(200).wallMs))).toEqual([true, true, false])
})

test('the record of running guests is not replaced while nothing changes', () => {
  expect(update(AFTER_CRASH, modelAt(0, { guests: [100, 101, 102].map(stopped) }))).toBe(AFTER_CRASH)
})

test('the status of a guest that has just been moved is not believed at once', () => {
  const moved = { guests: [guest(100, 'pve1')] }
  const runs = follow([900, { guests: [guest(100, 'pve3')] }], [30, moved])
  const isRunning = (secondsAgo: number) =>
    modelAt(secondsAgo, moved).guests.every((each) => isSurelyRunning(each, runs, ago(secondsAgo).wallMs))
  expect([isRunning(20), isRunning(0)]).toEqual([false, true])
})

test('the alert about an unexpected reboot names the guests that nothing will start again', () => {
  const ids = ['qemu/100', 'qemu/101', 'qemu/102']
  const stoppedBy = (id: string, cause: 'node-failure' | 'person') => ({ ...AFTER_CRASH[id], stop: { cause, atS: 0 } })
  const guestRuns = { 'qemu/100': stoppedBy('qemu/100', 'node-failure'), 'qemu/101': stoppedBy('qemu/101', 'person') }
  const findings = evaluateClusterFindings(
    {
      guests: [100, 101, 102].map(stopped),
      configs: Object.fromEntries(ids.map((id) => [id, buildGuestConfig({ onboot: false })])),
      view: { own: timedReading(nodeStatus({ uptimeS: 120 })) },
    },
    [],
    { guestRuns, reboots: { pve3: { at: NOW, verdict: buildRebootVerdict('panic') } } },
  )
  expect(findings.find(({ name }) => name === 'PveNodeRebooted')?.sentence).toContain(
    '. g100 (100) will stay down, because "Start at boot" is not set.',
  )
})

test('a stopped VM that Proxmox lists as running during its backup is not lost when its node crashes', () => {
  const causeAfter = (fields: object) => {
    const clock = (uptimeS: number) => ({ own: timedReading(nodeStatus({ uptimeS, clockS: undefined })) })
    const runs = follow(
      [900, { guests: [stopped(100)], view: clock(9_000) }],
      [600, { guests: [guest(100, 'pve3', fields)], view: clock(9_000) }],
      [0, { guests: [stopped(100)], view: clock(60) }],
    )
    return runs['qemu/100']?.stop?.cause
  }
  expect([{}, { lock: 'backup' }, { status: 'prelaunch' }].map(causeAfter)).toEqual([
    'node-failure',
    'unknown',
    'unknown',
  ])
})

test('a guest is lost with a node that boots with its clock behind, once that clock has been set', () => {
  const at = (secondsAgo: number, row, uptimeS: number, skewS = 0): [number, TestClusterSpec] => {
    const status = nodeStatus({ uptimeS, clockS: ago(secondsAgo).wallMs / 1000 + skewS })
    return [secondsAgo, { guests: [row], view: { own: timedReading(status, 5, ago(secondsAgo)) } }]
  }
  const runs = follow(at(900, guest(100, 'pve3'), 9_000), at(120, stopped(100), 60, -3_600), at(0, stopped(100), 180))
  expect(runs['qemu/100']?.stop?.cause).toBe('node-failure')
})

const findStop = (spec: TestClusterSpec) => follow([900, { guests: [guest(100, 'pve3')] }], [0, spec])['qemu/100']?.stop

test.each([
  ['no task', {}, 'unknown'],
  ['a backup job', { tasks: [task('vzdump', 'pve3')] }, undefined],
  ['an older list of tasks', { view: { tasks: timedReading([], 25) } }, undefined],
])('a backup lock hides a stop only if it may be in use, with %s', (_, spec, cause) => {
  expect(findStop({ guests: [{ ...stopped(100), lock: 'backup' }], ...spec })?.cause).toBe(cause)
})

test.each([
  ['qmstart', 'QEMU exited with code 1', 10, true],
  ['vzreboot', "startup for container '100' failed", 10, true],
  ['vzreboot', 'container did not stop', 10, false],
  ['qmstart', 'VM 100 already running', 600, false],
  ['qmstart', 'received interrupt', 10, false],
])('only a start that has failed since a stop is recorded: %s with "%s"', (type, status, agoS, isRecorded) => {
  const tasks = [task(type, 'pve3', '100', { startS: NOW_S - agoS, endS: NOW_S - agoS, status })]
  expect(findStop({ guests: [stopped(100)], tasks })?.failure?.error).toBe(isRecorded ? status : undefined)
})

test.each([
  [
    'has failed if somebody had to start it',
    [task('vzstart', 'pve3', '100', { startS: NOW_S - 70, endS: NOW_S - 65, status: 'OK' })],
    NOW_S - 30,
  ],
  ['has not failed if the backup has started it', [], undefined],
])('a container that was stopped during its backup %s', (_, starts, failedS) => {
  const container = (row = {}) => [guest(100, 'pve3', { id: 'lxc/100', type: 'lxc', ...row })]
  const view = { own: timedReading(nodeStatus({ clockS: undefined })) }
  const backup = task('vzdump', 'pve3', '100', { startS: NOW_S - 700 })
  const runs = follow(
    [900, { view, guests: container() }],
    [600, { view, guests: container({ status: 'stopped', lock: 'backup' }), tasks: [backup] }],
    [60, { view, guests: container(), tasks: [backup] }],
    [30, { view, guests: container(), tasks: [...starts, { ...backup, endS: NOW_S - 75, status: 'OK' }] }],
  )
  expect(runs['lxc/100'].failedS).toBe(failedS)
})

test.each([
  ['after a boot of its node', { seenS: NOW_S - 600_000 }, true],
  ['on another node', { node: 'pve2' }, true],
  ['after a power failure that its node has outlasted', { stop: { cause: 'power-failure', atS: NOW_S - 300 } }, true],
  ['after a kill', { stop: { cause: 'oom', atS: NOW_S - 300 } }, false],
])(
  'the record says whether a guest that runs again %s has returned with its node or the power',
  (_, history, hasReturned) => {
    const before = { 'qemu/100': { node: 'pve1', seenS: NOW_S - 900, stoppedMs: ago(300).wallMs, ...history } }
    const spec = { guests: [guest(100, 'pve1')] }
    const first = update(before, modelAt(0, spec))
    expect(first['qemu/100'].returnedS !== undefined).toBe(hasReturned)
    expect(update(first, modelAt(0, spec))).toBe(first)
  },
)
