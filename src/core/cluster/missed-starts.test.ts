import { describe, expect, it } from 'vitest'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  haStatus,
  lrm,
  NOW,
  NOW_S,
  nodeStatus,
  storage,
  type TestClusterSpec,
  task,
  timedReading,
} from '../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { decide } from '../decide.ts'
import { isClusterKnown, observeGuest } from '../guests/start/lost-guests.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import { addMs } from '../time.ts'
import { type BootsByNode, updateBootRecords } from './boots.ts'
import { updateGuestRuns } from './guest-runs.ts'
import { confirmMissedStart, listMissedGuestIds, type PreStartReading } from './missed-starts.ts'
import { buildClusterModel } from './model.ts'
import type { Task, TaskLog } from './types.ts'

const stopped = (vmid: number, more = {}) => guest(vmid, 'pve1', { status: 'stopped', ...more })
const booted = (uptimeS: number) => ({ pve1: { view: { own: timedReading(nodeStatus({ uptimeS })) } } })
const missed: TestClusterSpec = {
  guests: [stopped(101), stopped(102), stopped(103)],
  configs: {
    'qemu/101': buildGuestConfig({ order: 2 }),
    'qemu/102': buildGuestConfig({ order: 1, upS: 30 }),
    'qemu/103': buildGuestConfig(),
  },
  storages: [storage('pve1', 'local')],
  specs: booted(400),
}

const FIRST = {
  core: initialState(EMPTY_SNAPSHOT, { ...POLICY, guests: { startMissed: true, restart: false } }, NOW),
  runs: {},
}

/** Passes a poll to the core after the end of `startall`, and answers the start that it sends, if any, with `outcome`. */
function step(spec: TestClusterSpec, state = FIRST, before: BootsByNode = {}, now = NOW, outcome = 'done') {
  const model = buildClusterModel(buildClusterViews({ ...spec, now }), now)
  const boots = updateBootRecords(before, model)
  const missedGuestIds = listMissedGuestIds(boots, model)
  const evidence = { state: state.core, model, boots, tasks: model.tasks, missedGuestIds, oomKills: [] }
  const runs = updateGuestRuns(state.runs, evidence)
  const nodeRuns = { pve1: { boots: [{ state: 'ended', atS: now.wallMs / 1000 }] } }
  const guests = (isClusterKnown(model) ? model.guests : []).map((each) => ({
    ...observeGuest(each, { ...evidence, runs, nodeRuns }, { config: spec.configs?.[each.id], tasks: model.tasks }),
    isConfirmed: true,
  }))
  const decision = decide(state.core, { kind: 'guests-lost', lost: { cluster: 'home', guests, oomKills: [] } }, now)
  const action = decision.effects.find(({ kind }) => kind === 'repair-action')?.action
  const answer = { kind: 'action-result', action: action?.id ?? '', result: { outcome, code: outcome, sentence: '' } }
  return { guest: action?.request.guest, state: { core: decide(decision.state, answer, now).state, runs }, boots }
}

const started = (...parameters: Parameters<typeof step>) => step(...parameters).guest

describe('guests that did not start at boot', () => {
  it('missed guests are started once each, in start order and after their delays', () => {
    const first = step(missed)
    expect(first.guest).toBe('qemu/102')
    expect(started(missed, first.state, first.boots, addMs(NOW, 29_000))).toBeUndefined()
    const then = addMs(NOW, 30_000)
    const second = step(missed, first.state, first.boots, then)
    expect(second.guest).toBe('qemu/101')
    const third = step(missed, second.state, second.boots, then)
    expect(third.guest).toBe('qemu/103')
    expect(started(missed, third.state, third.boots, then)).toBeUndefined()
  })

  it('a missed guest is started again after another boot, which the uptime shows', () => {
    const then = addMs(NOW, 2_000_000)
    const own = (uptimeS: number, now = NOW): TestClusterSpec => {
      const status = nodeStatus({ uptimeS, bootId: undefined, clockS: undefined })
      return { ...missed, specs: { pve1: { view: { own: timedReading(status, 5, now) } } } }
    }
    const first = step(own(400))
    expect(started(own(2400, then), first.state, first.boots, then)).toBe('qemu/101')
    expect(started(own(301, then), first.state, first.boots, then)).toBe('qemu/102')
  })

  it.each<[string, TestClusterSpec]>([
    [
      'without quorum',
      {
        specs: {
          ...booted(400),
          pve2: { sees: ['pve2'] },
          pve3: { sees: ['pve3'] },
          pve1: { ...booted(400).pve1, sees: ['pve1'] },
        },
      },
    ],
    [
      'while two parts both have quorum',
      {
        specs: {
          ...booted(400),
          pve2: { sees: ['pve2', 'pve3'] },
          pve1: { ...booted(400).pve1, sees: ['pve1'], quorate: true },
        },
      },
    ],
    ['while the node still starts its guests', { tasks: [task('startall', 'pve1')] }],
    ['while the node stops its guests', { tasks: [task('stopall', 'pve1')] }],
    ['before the node has had the time', { specs: booted(100) }],
    ['after a boot that was not watched', { specs: booted(9000) }],
    ['while the node shuts down', { ha: { lrms: [{ ...lrm('pve1'), mode: 'shutdown' }] } }],
    ['in maintenance', { ha: { lrms: [lrm('pve1', 'maintenance mode')] } }],
    ['with a storage that is not active', { storages: [storage('pve1', 'local', { status: 'inactive' })] }],
    ['with a storage that nobody reports', { storages: [] }],
    ['with old words on HA', { view: { ha: timedReading(haStatus(['pve1']), 300) } }],
    ['with old words on tasks', { view: { tasks: timedReading([], 900) } }],
  ])('a missed guest is not started %s', (_, spec) => {
    expect(started({ ...missed, ...spec })).toBeUndefined()
  })

  const alone = (more: object, spec: TestClusterSpec = {}): TestClusterSpec => ({
    ...missed,
    guests: [stopped(103, more)],
    ...spec,
  })
  it.each<[string, TestClusterSpec]>([
    ['that is locked', alone({ lock: 'backup' })],
    ['that is being started', alone({}, { tasks: [task('qmstart', 'pve1', '103')] })],
    ['that runs', alone({ status: 'running' })],
    ['whose state is not known', alone({ status: 'unknown' })],
    ['that is silenced', alone({ tags: ['no-alert'] })],
    ['that is in maintenance', alone({ tags: ['maintenance', 'web'] })],
    ['that is a template', alone({ template: true })],
    [
      'that HA manages',
      alone({}, { ha: { services: [{ sid: 'vm:103', node: 'pve1', state: 'stopped', requestState: 'stopped' }] } }),
    ],
    ['that HA’s row reports', alone({ haState: 'stopped' })],
    ['that need not start with its node', alone({}, { configs: { 'qemu/103': buildGuestConfig({ onboot: false }) } })],
    ['of which that is not known', alone({}, { configs: {} })],
    [
      'that somebody stopped since',
      alone({}, { tasks: [task('qmshutdown', 'pve1', '103', { endS: NOW_S, status: 'OK' })] }),
    ],
    [
      'that somebody has started since',
      alone({}, { tasks: [task('qmstart', 'pve1', '103', { endS: NOW_S, status: 'OK', by: 'anna@pve' })] }),
    ],
    [
      'whose own storage is not active',
      alone({}, { configs: { 'qemu/103': buildGuestConfig({ storages: ['nfs'] }) } }),
    ],
  ])('the watchdog does not start a guest %s', (_, spec) => {
    expect(started(spec)).toBeUndefined()
  })

  it.each<[string, TestClusterSpec]>([
    [
      'whose start failed when the node booted',
      alone({}, { tasks: [task('qmstart', 'pve1', '103', { endS: NOW_S, status: 'no such volume' })] }),
    ],
    [
      'that was stopped before the boot',
      alone(
        {},
        { tasks: [task('qmshutdown', 'pve1', '103', { startS: NOW_S - 9000, endS: NOW_S - 8990, status: 'OK' })] },
      ),
    ],
    [
      'that was shut down half a minute before the boot',
      alone(
        {},
        { tasks: [task('qmshutdown', 'pve1', '103', { startS: NOW_S - 440, endS: NOW_S - 430, status: 'OK' })] },
      ),
    ],
    [
      'that HA ignores',
      alone({}, { ha: { services: [{ sid: 'vm:103', node: 'pve1', state: 'ignored', requestState: 'ignored' }] } }),
    ],
    [
      'that needs only what is active',
      alone(
        {},
        {
          configs: { 'qemu/103': buildGuestConfig({ storages: ['local'] }) },
          storages: [storage('pve1', 'local'), storage('pve1', 'nfs', { status: 'inactive' })],
        },
      ),
    ],
  ])('the watchdog starts a guest %s', (_, spec) => {
    expect(started(spec)).toBe('qemu/103')
  })

  it('a guest that ran after the boot and was then stopped is not started', () => {
    const ran = step({ ...missed, guests: [guest(103, 'pve1')] })
    expect(started({ ...missed, guests: [stopped(103)] }, ran.state, ran.boots, addMs(NOW, 60_000))).toBeUndefined()
  })
})

/** Builds the node's `startall` task of 300 s ago, with the given log. */
function startall(guests: TaskLog['guests'] | 'unreadable', more: Partial<Task> = {}): Task {
  const log = guests === 'unreadable' ? { whole: false, guests: {} } : { whole: true, guests }
  return task('startall', 'pve1', '', { startS: NOW_S - 300, endS: NOW_S - 290, status: 'OK', log, ...more })
}
const ended = (type: string, id: string, more: Parameters<typeof task>[3] = {}) =>
  task(type, 'pve1', id, { startS: NOW_S - 100, endS: NOW_S - 90, status: 'OK', ...more })

describe('evidence from the startall task', () => {
  const failed = startall({ 103: { ok: false, why: 'timeout' } })
  const broken = startall({}, { status: 'no quorum' })
  const other = (count: number) => Array.from({ length: count }, (_, i) => ended('aptupdate', `${i}`))
  const spec = (tasks: readonly Task[], more: object = {}, row: object = {}): TestClusterSpec => ({
    ...missed,
    guests: [stopped(103, row)],
    configs: { 'qemu/103': buildGuestConfig(more) },
    tasks,
  })

  it.each<[string, TestClusterSpec]>([
    ['that it could not start', spec([failed])],
    [
      'that it could not start, by the task of that start alone',
      spec([
        startall('unreadable'),
        ended('qmstart', '103', { startS: NOW_S - 295, endS: NOW_S - 291, status: 'timeout' }),
      ]),
    ],
    ['to which it did not come, for lost quorum', spec([broken])],
    ['that somebody has failed to start since', spec([failed, ended('qmstart', '103', { status: 'timeout' })])],
    ['that was backed up since', spec([failed, ended('vzdump', '103')])],
    ['that was made before', spec([failed], { createdS: NOW_S - 90_000 })],
  ])('a guest counts as missed %s', (_, each) => {
    expect(started(each)).toBe('qemu/103')
  })

  it.each<[string, TestClusterSpec]>([
    ['that was not there then, or not to start', spec([startall({})])],
    ['that it did start', spec([startall({ 103: { ok: true } })])],
    ['that was restored since', spec([failed, ended('qmrestore', '103')])],
    ['that was cloned since', spec([broken, ended('qmclone', '103', { node: 'pve2' })])],
    ['that was made since, by its settings', spec([broken], { createdS: NOW_S - 200 })],
    ['that came from another node since', spec([broken, ended('qmigrate', '103', { node: 'pve2' })])],
    [
      'whose start somebody has cancelled',
      spec([failed, ended('qmstart', '103', { status: 'interrupted by signal' })]),
    ],
    [
      'that it did start, even if a later start by hand has failed',
      spec([startall({ 103: { ok: true } }), ended('qmstart', '103', { status: 'timeout' })]),
    ],
    [
      'that was not due, even if a start by hand has failed',
      spec([startall({}), ended('qmstart', '103', { status: 'timeout' })]),
    ],
    [
      'whose start at boot somebody has cancelled',
      spec([failed, ended('qmstart', '103', { startS: NOW_S - 295, status: 'received interrupt' })]),
    ],
    ['on a node where somebody stopped all guests since', spec([failed, ended('stopall', '')])],
    ['while that is still to be read', spec([startall({}, { log: 'unread' })])],
  ])('a guest does not count as missed %s', (_, each) => {
    expect(started(each)).toBeUndefined()
  })

  it('a guest that was set to onboot only after the boot does not count as missed', () => {
    const off = step(spec([broken], { onboot: false }))
    expect(started(spec([broken]), off.state, off.boots, addMs(NOW, 60_000))).toBeUndefined()
  })

  const last = (each: TestClusterSpec, look: Partial<PreStartReading> = {}) => {
    const model = buildClusterModel(buildClusterViews(each), NOW)
    return confirmMissedStart(model.guests[0], step(each).boots.pve1, { config: buildGuestConfig(), ...look }, model)
  }

  it('a missed guest is checked once more right before it is started', () => {
    expect(last(spec([failed]), { tasks: [failed] })).toEqual({ kind: 'missed' })
    expect(last(spec([failed]))).toEqual({ kind: 'missed' })
    expect(last(spec([failed]), { config: buildGuestConfig({ onboot: false }) })).toMatchObject({ kind: 'unwanted' })
    expect(last(spec([failed]), { tasks: [failed, ended('qmstop', '103')] })).toMatchObject({ kind: 'unwanted' })
  })

  it.each<[string, Task[], boolean]>([
    ['is retried after a pause', [], true],
    ['is not retried after a user has stopped the guest', [ended('qmstop', '103')], false],
    ['is retried after a user has failed too', [ended('qmstart', '103', { status: 'timeout' })], true],
    ['is not retried after a user has started the guest', [ended('qmstart', '103')], false],
  ])('a start that the watchdog failed at %s', (_, since, isRetried) => {
    const first = step(spec([failed]), FIRST, {}, NOW, 'failed')
    const { state } = first
    const tasks = [failed, ended('qmstart', '103', { status: 'no API', by: 'watchdog@pve!x' }), ...since]
    expect(started(spec(tasks), state, first.boots, addMs(NOW, 59_000))).toBeUndefined()
    const due = addMs(NOW, 60_000)
    expect(started(spec(tasks), state, first.boots, due)).toBe(isRetried ? 'qemu/103' : undefined)
    // The user's task may appear only in the list that is read right before the start.
    const { kind } = last(spec(tasks.slice(0, 2)), { tasks })
    expect(kind).toBe(isRetried ? 'missed' : 'unwanted')
  })

  it('a missed start is uncertain if the log is unreadable or the task list is truncated', () => {
    const why = (result: ReturnType<typeof last>) => (result?.kind === 'unsure' ? result.reason : result?.kind)
    expect(why(last(spec([startall('unreadable')])))).toMatch(/^the startall task log on pve1 could not be read$/)
    const cut = 'the task history on pve1 does not go back to the last boot'
    expect(why(last(spec(other(25))))).toBe(cut)
    expect(why(last(spec(other(25)), { tasks: other(25) }))).toBe('missed')
    expect(why(last(spec([{ ...failed, past: true }, ...other(25)])))).toBe(cut)
    expect(why(last(spec([{ ...failed, past: true }, ...other(25)]), { tasks: [failed, ...other(25)] }))).toBe('missed')
  })
})
