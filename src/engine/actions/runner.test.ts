import { describe, expect, test, vi } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthyViews } from '../../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../../test/faces/fake-cluster.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { createTestRunner } from '../../../test/support/engine/runner.ts'
import type { ClusterViews, HaStatus } from '../../core/cluster/types.ts'
import { decide } from '../../core/decide.ts'
import { OLD_CEPH_FLAGS } from '../../core/migration/rows/power-outages.ts'
import type { ActionResult, ClusterAction, PowerPlanClusterAction } from '../../core/state/features/cluster-actions.ts'
import type { State } from '../../core/state/types.ts'
import type { Action } from '../../ports/actions.ts'
import type { ApiOutcome, TaskOutcome } from '../../ports/cluster.ts'
import type { NodeCommand, NodeShell, ShellFailure } from '../../ports/node-shell.ts'
import { type LeaderGate, NO_LONGER_LEADER } from '../../ports/pair.ts'
import type { WritableCluster } from '../../ports/write-access.ts'

const DONE = { ok: true, value: undefined } as const
const ENDED: ApiOutcome<TaskOutcome> = { ok: true, value: { ok: true, exitStatus: 'OK' } as TaskOutcome }
const refused = (code: string) => ({ ok: false, code, sentence: `It says ${code}.` }) as ApiOutcome<never>

/** A fake cluster that responds as the test specifies and updates its views after each action. */
class Bench extends FakeCluster {
  readonly acts: ClusterAction[] = []
  answer: (action: ClusterAction) => ApiOutcome<TaskOutcome | undefined> = () => DONE
  /** The views that the next poll returns. */
  next: ClusterViews | undefined

  constructor() {
    super(healthyViews())
  }

  override async refresh(): Promise<void> {
    if (this.next !== undefined) this.known = this.next
  }

  override runAction = (async (action: ClusterAction) => {
    this.acts.push(action)
    return this.answer(action)
  }) as unknown as FakeCluster['runAction']
}

class Shell implements NodeShell {
  readonly cluster = 'home'
  readonly acts: string[] = []
  outcome: { ok: true } | ShellFailure = { ok: true }

  hasAccess(node: string): boolean {
    return node !== 'pve3'
  }

  inspect(): ReturnType<NodeShell['inspect']> {
    throw new Error('nobody looks')
  }

  async runCommand(node: string, act: NodeCommand) {
    this.acts.push(`${act} ${node}`)
    return this.outcome
  }
}

function bench() {
  const clock = new ManualClock()
  const cluster = new Bench()
  const shell = new Shell()
  const watches = () => [cluster as unknown as WritableCluster]
  const runner = createTestRunner({ clock, watches, shells: () => [shell] })
  const run = (work: PowerPlanClusterAction, limitMs = 60_000) => runner.run({ id: 'action-1', limitMs, ...work })
  return { clock, cluster, shell, run }
}

/** Returns the views of a healthy cluster, with the given guest or HA state changed. */
function viewsWith(part: { stopped?: string; running?: string; ha?: Partial<HaStatus> }): ClusterViews {
  const healthy = healthyViews()
  const views = Object.entries(healthy.views).map(([name, view]) => {
    const { resources, ha } = view
    const guests = resources?.value.guests.map((guest) => {
      if (guest.id === part.stopped) return { ...guest, status: 'stopped' as const }
      return guest.id === part.running ? { ...guest, status: 'running' as const } : guest
    })
    return [
      name,
      {
        ...view,
        ...(resources && guests ? { resources: { ...resources, value: { ...resources.value, guests } } } : {}),
        ...(ha ? { ha: { ...ha, value: { ...ha.value, ...part.ha } } } : {}),
      },
    ] as const
  })
  return { ...healthy, views: Object.fromEntries(views) }
}

const stop: PowerPlanClusterAction = {
  do: 'stop-guest',
  cluster: 'home',
  node: 'pve1',
  guest: 'qemu/100',
  timeoutMs: 90_000,
}
const services = [{ sid: 'vm:100', request: 'started' }] as const

describe('a guest', () => {
  test('stopping a guest succeeds once it is seen stopped, whatever the API responded', async () => {
    const { cluster, run } = bench()
    cluster.answer = () => refused('timeout')
    cluster.next = viewsWith({ stopped: 'qemu/100' })
    expect((await run(stop)).outcome).toBe('done')
    expect(cluster.acts).toMatchObject([stop])
  })

  test.each([
    ['timeout', 'unclear'],
    ['unreachable', 'unclear'],
    ['forbidden', 'failed'],
  ])('stopping a guest that keeps running after %s is reported as %s', async (code, outcome) => {
    const { cluster, run } = bench()
    cluster.next = viewsWith({ running: 'qemu/100' })
    cluster.answer = () => refused(code)
    expect(await run(stop)).toMatchObject({ outcome, code, sentence: `It says ${code}.` })
  })

  test('stopping a guest fails if its task failed', async () => {
    const { cluster, run } = bench()
    cluster.next = viewsWith({ running: 'qemu/100' })
    cluster.answer = () => ({ ok: true, value: { ok: false, exitStatus: 'VM is locked' } as TaskOutcome })
    expect(await run(stop)).toEqual({
      outcome: 'failed',
      code: 'not-stopped',
      sentence: 'The task finished with status: VM is locked.',
    })
  })

  test('starting a guest succeeds once it is seen running', async () => {
    const { cluster, run } = bench()
    const start: PowerPlanClusterAction = { do: 'start-guest', cluster: 'home', node: 'pve1', guest: 'qemu/100' }
    cluster.answer = () => refused('timeout')
    cluster.next = viewsWith({ running: 'qemu/100' })
    expect((await run(start)).outcome).toBe('done')
    cluster.next = viewsWith({ stopped: 'qemu/100' })
    expect((await run(start)).outcome).toBe('unclear')
  })
})

test('the runner waits for the guest to stop if the task only asked HA to stop it', async () => {
  const { clock, cluster, run } = bench()
  let result: ActionResult | undefined
  cluster.next = viewsWith({ running: 'qemu/100' })
  cluster.answer = () => ENDED
  const running = run(stop).then((ended) => {
    result = ended
  })
  await clock.advance(10_000)
  expect(result).toBeUndefined()
  cluster.next = viewsWith({ stopped: 'qemu/100' })
  await clock.advance(2_000)
  await running
  expect(result?.outcome).toBe('done')
})

describe('HA', () => {
  const quiet: PowerPlanClusterAction = { do: 'quiet-ha', cluster: 'home', method: 'disarm' }

  test('disarming HA succeeds only once it is seen disarmed and every LRM has released its watchdog', async () => {
    const { clock, cluster, run } = bench()
    let result: ActionResult | undefined
    const running = run(quiet).then((ended) => {
      result = ended
    })
    await clock.advance(10_000)
    expect([cluster.acts, result]).toMatchObject([[quiet], undefined])
    cluster.next = viewsWith({ ha: { armed: 'disarmed' } })
    await clock.advance(10_000)
    expect(result).toBeUndefined()
    cluster.next = viewsWith({ ha: { armed: 'disarmed', lrms: [] } })
    await clock.advance(2_000)
    await running
    expect(result?.outcome).toBe('done')
  })

  test('the outcome is unclear if HA does not apply the change in time', async () => {
    const { clock, run } = bench()
    const running = run(quiet)
    await clock.advance(60_000)
    expect((await running).outcome).toBe('unclear')
  })

  test('on older versions, HA is paused once every service is ignored and armed once every requested state is restored', async () => {
    const { clock, cluster, run } = bench()
    const service = { sid: 'vm:100', node: 'pve1', state: 'ignored', requestState: 'ignored' }
    const kept = { ...service, state: 'started' }
    cluster.next = viewsWith({ ha: { services: [kept] as unknown as HaStatus['services'] } })
    // The manager still restarts stopped guests at this point.
    const ignoring = run({ ...quiet, method: 'ignore', services })
    await clock.advance(4_000)
    cluster.next = viewsWith({ ha: { services: [service] as unknown as HaStatus['services'] } })
    await clock.advance(2_000)
    expect((await ignoring).outcome).toBe('done')
    const running = run({ do: 'arm-ha', cluster: 'home', method: 'ignore', services })
    await clock.advance(4_000)
    const started = { ...service, state: 'started', requestState: 'started' }
    cluster.next = viewsWith({ ha: { services: [started] as unknown as HaStatus['services'] } })
    await clock.advance(2_000)
    expect((await running).outcome).toBe('done')
    expect(cluster.acts).toMatchObject([
      { do: 'quiet-ha', method: 'ignore', services },
      { do: 'arm-ha', method: 'ignore', services },
    ])
  })

  test('changing HA services stops at the first one that is refused', async () => {
    const { cluster, run } = bench()
    cluster.answer = () => refused('forbidden')
    const two = [...services, { sid: 'vm:101', request: 'started' }]
    const work: PowerPlanClusterAction = { do: 'quiet-ha', cluster: 'home', method: 'ignore', services: two }
    expect((await run(work)).outcome).toBe('failed')
    expect(cluster.acts).toHaveLength(1)
  })
})

describe('a node', () => {
  const down = (by: 'api' | 'ssh', node = 'pve2'): PowerPlanClusterAction => {
    return { do: 'shutdown-node', cluster: 'home', node, host: node, by }
  }

  test('a node is shut down through the API or SSH, as requested', async () => {
    const { cluster, shell, run } = bench()
    expect((await run(down('api'))).outcome).toBe('done')
    expect((await run(down('ssh'))).outcome).toBe('done')
    expect(cluster.acts).toMatchObject([down('api')])
    expect(shell.acts).toEqual(['shut-down pve2'])
  })

  test('an SSH action fails for a node without SSH, and is unclear if the command may have arrived', async () => {
    const { shell, run } = bench()
    expect(await run(down('ssh', 'pve3'))).toMatchObject({ outcome: 'failed', code: 'not-configured' })
    expect(shell.acts).toEqual([])
    const lost = { ok: false, code: 'timeout', sentence: 'No answer.', mayHaveRun: true } as const
    shell.outcome = lost
    expect(await run(down('ssh'))).toEqual({ outcome: 'unclear', code: 'timeout', sentence: 'No answer.' })
    shell.outcome = { ...lost, mayHaveRun: false }
    expect((await run(down('ssh'))).outcome).toBe('failed')
  })

  test('waking a node succeeds if its cluster sends the packet', async () => {
    const { cluster, run } = bench()
    const wake: PowerPlanClusterAction = { do: 'wake', cluster: 'home', node: 'pve2', host: 'pve2' }
    cluster.answer = () => refused('unreachable')
    expect((await run(wake)).outcome).toBe('unclear')
    cluster.answer = () => DONE
    expect((await run(wake)).outcome).toBe('done')
  })
})

describe('Ceph', () => {
  test('Ceph flags are set or cleared in order, and the action fails at a refusal', async () => {
    const { cluster, run } = bench()
    await run({ do: 'ceph-flags', cluster: 'home', set: true, flags: ['noout'] })
    await run({ do: 'ceph-flags', cluster: 'home', set: false, flags: OLD_CEPH_FLAGS })
    expect(cluster.acts).toMatchObject([
      { do: 'ceph-flags', flags: ['noout'], set: true },
      { do: 'ceph-flags', flags: OLD_CEPH_FLAGS, set: false },
    ])
    expect(OLD_CEPH_FLAGS[0]).toBe('pause')
    cluster.answer = () => refused('forbidden')
    expect((await run({ do: 'ceph-flags', cluster: 'home', set: false, flags: OLD_CEPH_FLAGS })).outcome).toBe('failed')
    expect(cluster.acts).toHaveLength(3)
  })
})

describe('any action', () => {
  test('an action on an unconfigured cluster fails with a message', async () => {
    const { run } = bench()
    const actions: PowerPlanClusterAction[] = [
      { ...stop, cluster: 'gone' } as PowerPlanClusterAction,
      { do: 'ceph-flags', cluster: 'gone', set: true, flags: ['noout'] },
      { do: 'shutdown-node', cluster: 'gone', node: 'pve1', host: 'pve1', by: 'api' },
      { do: 'replicate', cluster: 'gone', node: 'pve1', job: '100-0' },
    ]
    for (const action of actions) {
      expect(await run(action)).toMatchObject({ outcome: 'failed', sentence: expect.stringContaining('gone') })
    }
  })

  test('an action without a response is unclear after its timeout', async () => {
    const { clock, cluster, run } = bench()
    cluster.answer = () => new Promise(() => {}) as never
    const running = run(stop, 30_000)
    await clock.advance(30_000)
    expect(await running).toEqual({ outcome: 'unclear', code: 'timeout', sentence: 'The action timed out.' })
  })

  test('an action that hits an internal error fails and reports the error', async () => {
    const { cluster, run } = bench()
    cluster.answer = () => {
      throw new Error('no such shape')
    }
    expect(await run(stop)).toEqual({ outcome: 'failed', code: 'mistake', sentence: 'no such shape' })
  })
})

describe('the gate', () => {
  const VM = { node: 'pve2', vmid: 100 }
  const START = { do: 'start-guest', guest: 'qemu/100', node: 'pve2' } as const
  const SNAPSHOT = { do: 'remove-snapshot', snapshot: 'a', type: 'qemu', ...VM } as const
  const pause = { order: 'pause', target: 'pve2', by: 'anna', reason: 'a test' } as const
  const paused = () => decide(healthySiteState(), { kind: 'operator', order: pause }, NOON).state
  const dryRun = (): State => healthySiteState({ policy: { ...healthySiteState().policy, mode: 'dry-run' } })

  /** `write` stands in for every call that changes something. */
  function gated(state: () => State, gate?: LeaderGate) {
    const write = vi.fn(async () => ENDED)
    const client = {
      cluster: 'home',
      refresh: async () => {},
      views: healthyViews,
      hasAccess: () => true,
      runAction: write,
      runCommand: write,
      vms: () => ({ reset: write, setWatchdog: write }),
      getRestorePoints: () => ({ remove: write }),
    }
    const clients = () => [client as never]
    const clock = new ManualClock()
    const runner = createTestRunner({ clock, state, gate, watches: clients, shells: clients, updaters: clients })
    const perform = (purpose: Action['purpose'], request: Action['request']) =>
      runner.perform({ purpose, cluster: 'home', request })
    return { runner, write, perform }
  }

  test.each<[Action['purpose'], Action['request']]>([
    ['missed-start', START],
    ['guest-recovery', { do: 'reset-vm', ...VM }],
    ['patching', SNAPSHOT],
    ['update', START],
  ])('the runner sends nothing for %s in dry-run or on a paused host', async (purpose, work) => {
    for (const [state, code, writes] of [
      [dryRun, 'dry-run', 0],
      [paused, 'paused', 0],
      [healthySiteState, 'done', 1],
    ] as const) {
      const { perform, write } = gated(state)
      expect(await perform(purpose, work)).toMatchObject({ code })
      expect(write).toHaveBeenCalledTimes(writes)
    }
  })

  test.each<[Action['purpose'], Action['request']]>([
    ['disarm', { do: 'quiet-ha', method: 'disarm' }],
    ['arm-ha', { do: 'arm-ha', method: 'disarm' }],
    ['order', { do: 'on-node', node: 'pve2', act: 'start-mux' }],
    ['order', { do: 'set-watchdog', device: undefined, ...VM }],
  ])('the runner allows an operator’s %s in dry-run and on a paused host', async (purpose, work) => {
    const { perform, write } = gated(() => ({ ...paused(), policy: dryRun().policy }))
    expect(await perform(purpose, work)).toMatchObject({ outcome: 'done' })
    expect(write).toHaveBeenCalledOnce()
  })

  test('the runner notices a pause that begins while etcd confirms the leadership', async () => {
    let state = healthySiteState()
    const permit = async () => {
      state = paused()
      return { ok: true } as const
    }
    const { perform, write } = gated(() => state, { getRefusalReason: () => undefined, permit })
    expect(await perform('missed-start', START)).toMatchObject({ outcome: 'failed', code: 'paused' })
    expect(write).not.toHaveBeenCalled()
  })

  test('the runner on a follower still serves Ansible', async () => {
    const { perform } = gated(healthySiteState, {
      getRefusalReason: () => NO_LONGER_LEADER.sentence,
      permit: async () => NO_LONGER_LEADER,
    })
    expect(await perform('patching', SNAPSHOT)).toMatchObject({ outcome: 'done' })
  })

  test('a pause blocks an update, but not its abort or the power failure plan', async () => {
    const sent = { id: 'action-1', cluster: 'home', limitMs: 60_000 }
    const update = { ...sent, host: 'pve2', work: { do: 'end-trial' } } as const
    const aborted = () =>
      ({ ...paused(), updateRuns: { run: { kind: 'update', abortedBy: 'anna' } } }) as unknown as State
    expect(await gated(paused).runner.run(update)).toMatchObject({ code: 'paused' })
    expect(await gated(aborted).runner.run(update)).toMatchObject({ outcome: 'done' })
    expect(await gated(paused).runner.run({ ...sent, ...START })).toMatchObject({ outcome: 'done' })
  })
})
