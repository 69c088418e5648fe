import * as fc from 'fast-check'
import { afterEach, describe, expect, test } from 'vitest'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { FakeHaCluster } from '../../../test/support/engine/node-watchdog/ha-cluster.ts'
import { FakeWatchdogMuxShell } from '../../../test/support/engine/node-watchdog/mux-shell.ts'
import { createTestRunner } from '../../../test/support/engine/runner.ts'
import { MemoryServiceJournal } from '../../../test/support/engine/service-journal.ts'
import type { DisarmRow } from '../../core/state/features/disarm.ts'
import type { DisarmRequest } from '../../ports/node-watchdog.ts'
import { createDisarmStore, DisarmService } from './disarm-service.ts'

const HOUR = 3_600_000
const TWO_HOURS: DisarmRequest = {
  node: 'pve1',
  by: 'cli:anna',
  forMs: 2 * HOUR,
  mode: 'freeze',
  acceptsQuorumLoss: false,
}
const FOR_GOOD: DisarmRequest = { node: 'pve1', by: 'cli:anna', mode: 'ignore', acceptsQuorumLoss: false }

const ON_BATTERY = { one: { phase: 'on-battery', hosts: { pve1: { cluster: 'home' } }, clusters: {} } }

const services: DisarmService[] = []
afterEach(async () => {
  for (const each of services.splice(0)) await each.stop()
})

function site() {
  const clock = new ManualClock()
  const ha = new FakeHaCluster(clock)
  const kept = new MemoryServiceJournal()
  const store = createDisarmStore(kept)
  const shell = new FakeWatchdogMuxShell()
  const reported: string[] = []
  const late = new Map<string, string | undefined>()
  const power = { hasFailed: false }
  const open = () => {
    const service = new DisarmService({
      clock,
      store,
      actions: createTestRunner({ clock, watches: () => [ha], shells: () => [shell] }),
      watches: () => [ha],
      state: () => ({ ...kept.state(), powerOutages: power.hasFailed ? ON_BATTERY : {} }),
      shells: () => [shell],
      report: (_, sentence, kind) => reported.push(`${kind}: ${sentence}`),
      reportRearmOverdue: (row, sentence) => late.set(row.node, sentence),
    })
    services.push(service)
    service.start()
    return service
  }
  return { clock, ha, kept, store, shell, reported, late, open, power }
}

const pass = async (clock: ManualClock, ms: number, stepMs = 2_000) => {
  for (let passed = 0; passed < ms; passed += stepMs) await clock.advance(stepMs)
}

describe('a temporary disarm', () => {
  test('a temporary disarm waits for every LRM and arms HA again at the deadline', async () => {
    const { clock, ha, reported, open, store } = site()
    const service = open()
    let atAsking: readonly DisarmRow[] = []
    ha.onRequest = (what) => {
      if (what !== 'arm') atAsking = store.load()
    }
    expect(await service.disarm(TWO_HOURS)).toMatchObject({ ok: true, code: 'disarming' })
    expect(service.getProgress({ node: 'pve1' })?.isInProgress).toBe(true)
    await pass(clock, 20_000)
    expect(atAsking).toMatchObject([{ goal: 'disarmed', mustRearmHa: true, rearmAt: { bootId: 'boot' } }])
    expect(ha).toMatchObject({ armedState: 'disarmed', receivedRequests: ['disarm freeze'] })
    expect(service.getProgress({ node: 'pve1' })).toMatchObject({ isInProgress: false, row: { settledAt: {} } })
    await pass(clock, 2 * HOUR, 600_000)
    expect(ha).toMatchObject({ armedState: 'armed', receivedRequests: ['disarm freeze', 'arm'] })
    expect(store.load()).toEqual([])
    expect(reported.map((each) => each.split(':')[0])).toEqual(['begun', 'disarmed', 'armed'])
  })

  test.each(['its deadline', 'an order'])(
    'during a power failure, %s arms HA only after the failure has ended',
    async (cause) => {
      const { clock, ha, open, store, power } = site()
      const service = open()
      await service.disarm(TWO_HOURS)
      await pass(clock, 20_000)
      power.hasFailed = true
      if (cause === 'an order') {
        expect((await service.arm({ node: 'pve1', by: 'cli:anna' })).sentence).toContain(
          'will stay disarmed for the power failure',
        )
      } else await clock.advance(2 * HOUR)
      await pass(clock, 120_000)
      expect(ha).toMatchObject({ armedState: 'disarmed', receivedRequests: ['disarm freeze'] })
      power.hasFailed = false
      await pass(clock, 60_000)
      expect(ha).toMatchObject({ armedState: 'armed', receivedRequests: ['disarm freeze', 'arm'] })
      expect(store.load()).toEqual([])
    },
  )

  test('a watchdog can be armed before its deadline, even while it is still being disarmed', async () => {
    const { clock, ha, open, store } = site()
    const service = open()
    await service.disarm(TWO_HOURS)
    await service.arm({ node: 'pve1', by: 'cli:ben' })
    await pass(clock, 60_000)
    expect(ha.armedState).toBe('armed')
    expect(store.load()).toEqual([])
  })

  test('a new request does not show the steps of an earlier one, which say that work may begin', async () => {
    const { clock, ha, open } = site()
    const service = open()
    const shown = () =>
      service
        .getProgress({ node: 'pve1' })
        ?.steps.map(({ sentence }) => sentence)
        .join('\n')
    await service.disarm(TWO_HOURS)
    await pass(clock, 20_000)
    expect(shown()).toContain('is disarmed for work on pve1')
    await pass(clock, 2 * HOUR, 600_000)
    ha.stuck = true
    await service.disarm(TWO_HOURS)
    await pass(clock, 20_000)
    expect(shown()).toContain('Asking HA to release the watchdogs.')
    expect(shown()).not.toContain('is disarmed for work on pve1')
  })

  test('a disarm request is repeated if its response is lost, and rolled back if it is refused', async () => {
    const { clock, ha, open, store, reported } = site()
    const service = open()
    ha.queuedFailures = [{ ok: false, code: 'timeout', sentence: 'pve1 gave no whole answer.' }]
    await service.disarm(TWO_HOURS)
    await pass(clock, 50_000)
    expect(ha).toMatchObject({ armedState: 'disarmed', receivedRequests: ['disarm freeze', 'disarm freeze'] })
    await service.arm({ node: 'pve1', by: 'x' })
    await pass(clock, 10_000)
    ha.queuedFailures = [{ ok: false, code: 'forbidden', sentence: 'It needs Sys.Console on /.' }]
    await service.disarm(TWO_HOURS)
    await pass(clock, 4_000)
    expect(store.load()).toEqual([])
    expect(reported).toContain('trouble: It needs Sys.Console on /.')
    expect(ha.armedState).toBe('armed')
  })

  test('a disarm that expires before every LRM has released its watchdog is reported', async () => {
    const { clock, ha, reported, open } = site()
    ha.stuck = true
    await open().disarm({ ...TWO_HOURS, forMs: 300_000 })
    await pass(clock, 320_000)
    expect(reported.map((each) => each.split(':')[0])).toEqual(['begun', 'trouble', 'armed'])
    expect(reported[1]).toMatch(/before HA had released/)
    expect(ha.armedState).toBe('armed')
  })

  test('an LRM that holds its watchdog without a service is waited for, or reported if waiting cannot help', async () => {
    const { clock, ha, reported, open } = site()
    ha.services = []
    ha.armedState = 'standby'
    const service = open()
    expect(await service.disarm(TWO_HOURS)).toMatchObject({ ok: true, code: 'disarming' })
    await pass(clock, 20_000)
    expect(reported.map((each) => each.split(':')[0])).toEqual(['begun', 'disarmed'])
    const old = site()
    Object.assign(old.ha, { services: [], armedState: 'unknown' })
    expect(await old.open().disarm(TWO_HOURS)).toMatchObject({
      ok: false,
      code: 'not-released',
      sentence: expect.stringMatching(/pve1 and pve2 still hold their watchdog/),
    })
  })

  test('a second disarmed node keeps HA disarmed past the deadline of the first', async () => {
    const { clock, ha, open } = site()
    const service = open()
    await service.disarm(TWO_HOURS)
    await service.disarm({ ...TWO_HOURS, node: 'pve2', forMs: 4 * HOUR })
    await pass(clock, 20_000)
    await pass(clock, 3 * HOUR, 600_000)
    expect(ha.armedState).toBe('disarmed')
    expect(service.rows().map(({ node }) => node)).toEqual(['pve2'])
    await pass(clock, HOUR, 600_000)
    expect(ha.armedState).toBe('armed')
  })

  test('HA that was disarmed by hand stays disarmed past the deadline, until an operator arms it', async () => {
    const { clock, ha, open, store, reported } = site()
    Object.assign(ha, { armedState: 'disarmed', nodesHoldingWatchdog: [] })
    const service = open()
    await service.disarm(TWO_HOURS)
    await pass(clock, 3 * HOUR, 600_000)
    expect([ha.receivedRequests, store.load()]).toEqual([[], []])
    expect(reported[1]).toContain('will not be re-armed automatically')
    await service.disarm(TWO_HOURS)
    await pass(clock, 20_000)
    await service.arm({ node: 'pve1', by: 'cli:anna' })
    await pass(clock, 20_000)
    expect(ha.receivedRequests).toEqual(['arm'])
  })

  test('a new disarm is refused while the request to arm HA may still take effect', async () => {
    const { clock, ha, open } = site()
    const service = open()
    await service.disarm({ ...TWO_HOURS, forMs: 60_000 })
    await pass(clock, 20_000)
    ha.queuedFailures = [{ ok: false, code: 'timeout', sentence: 'pve1 gave no whole answer.' }]
    await pass(clock, 50_000)
    expect(await service.disarm({ ...TWO_HOURS, node: 'pve2' })).toMatchObject({ ok: false, code: 'ha-transition' })
  })

  test('failed arming is retried indefinitely and reported as late', async () => {
    const { clock, ha, late, open } = site()
    const service = open()
    await service.disarm({ ...TWO_HOURS, forMs: 60_000 })
    await pass(clock, 20_000)
    ha.queuedFailures = Array(20).fill({ ok: false, code: 'no-quorum', sentence: 'pve1 has no quorum.' })
    await pass(clock, 400_000)
    expect(late.get('pve1')).toContain('Re-arming the watchdog on pve1 is taking longer than expected')
    await pass(clock, 600_000)
    expect(ha.armedState).toBe('armed')
    expect(late.get('pve1')).toBeUndefined()
  })
})

describe('refusals', () => {
  test.each([
    [
      'ha-transition',
      (ha: FakeHaCluster) => {
        ha.serviceState = 'fence'
      },
    ],
    [
      'not-trusted',
      (ha: FakeHaCluster) => {
        ha.specs = { pve1: { sees: ['pve1'] }, pve2: { sees: ['pve2'] }, pve3: { sees: ['pve3'] } }
      },
    ],
    [
      'too-old',
      (ha: FakeHaCluster) => {
        ha.armedState = 'unknown'
      },
    ],
  ] as const)('a disarm is refused: %s', async (code, change) => {
    const { ha, open, store } = site()
    change(ha)
    expect(await open().disarm(TWO_HOURS)).toMatchObject({ ok: false, code })
    expect([ha.receivedRequests, store.load()]).toEqual([[], []])
  })

  test('a disarm is refused for an unknown or unreachable node, a risk to quorum, or an unwritable store', async () => {
    const { ha, open, kept, shell } = site()
    const service = open()
    expect(await service.disarm({ ...TWO_HOURS, node: 'pve9' })).toMatchObject({ code: 'no-such-node' })
    expect(await service.disarm({ ...FOR_GOOD, node: 'pve2' })).toMatchObject({ code: 'no-inside' })
    kept.writable = false
    expect(await service.disarm(TWO_HOURS)).toMatchObject({ ok: false, code: 'store-unavailable' })
    kept.writable = true
    ha.specs = { pve1: { sees: ['pve1', 'pve2'] }, pve2: { sees: ['pve1', 'pve2'] }, pve3: { noReply: true } }
    expect(await service.disarm(FOR_GOOD)).toMatchObject({ code: 'quorum-cost' })
    expect([ha.receivedRequests, shell.commandsRun]).toEqual([[], []])
  })

  test('a disarm succeeds without action if there is nothing to disarm', async () => {
    const { ha, open } = site()
    ha.armedState = 'standby'
    ha.services = []
    ha.nodesHoldingWatchdog = []
    expect(await open().disarm(TWO_HOURS)).toMatchObject({ ok: true, code: 'nothing-to-disarm' })
    expect(await open().arm({ node: 'pve1', by: 'x' })).toMatchObject({ ok: true, code: 'nothing-to-arm' })
  })
})

describe('a permanent disarm', () => {
  test('a permanent disarm releases HA, masks and stops watchdog-mux and removes its device, and arming restores all of it', async () => {
    const { clock, ha, shell, open } = site()
    shell.getExtraFacts = () => ({ marker: ha.nodesHoldingWatchdog.includes('pve1') })
    const service = open()
    expect(await service.disarm(FOR_GOOD)).toMatchObject({ ok: true })
    await pass(clock, 30_000)
    expect(ha).toMatchObject({ armedState: 'disarmed', receivedRequests: ['disarm ignore'] })
    expect(shell.commandsRun).toEqual(['mask-mux', 'stop-mux', 'unload-softdog'])
    expect(service.getProgress({ node: 'pve1' })?.steps.at(-1)?.sentence).toContain('closed and removed')
    await service.arm({ node: 'pve1', by: 'cli:anna' })
    await pass(clock, 10_000)
    expect(shell.commandsRun.slice(3)).toEqual(['unmask-mux', 'start-mux'])
    expect(ha.armedState).toBe('armed')
    expect(service.rows()).toEqual([])
  })

  test('a permanent disarm is rolled back if a client keeps watchdog-mux running', async () => {
    const { clock, ha, shell, open } = site()
    shell.getExtraFacts = () => ({ marker: true })
    const service = open()
    await service.disarm(FOR_GOOD)
    await pass(clock, 60_000)
    expect(shell.commandsRun).toEqual([])
    await pass(clock, 1_900_000, 20_000)
    expect(shell.commandsRun).toEqual([])
    expect(ha.armedState).toBe('armed')
    expect(service.rows()).toEqual([])
  })

  test('a command that the node refuses is retried later and never forced', async () => {
    const { clock, shell, open } = site()
    shell.failingCommand = 'stop-mux'
    const service = open()
    await service.disarm(FOR_GOOD)
    await pass(clock, 60_000)
    expect(new Set(shell.commandsRun)).toEqual(new Set(['mask-mux', 'stop-mux']))
    shell.failingCommand = undefined
    await pass(clock, 10_000)
    expect(shell.running).toBe(false)
  })
})

describe('a crash', () => {
  /**
   * Simulates a process that is killed after a given number of writes, so that nothing more reaches the disk or the
   * cluster.
   */
  function mortal({ clock, ha, kept, store, shell }: ReturnType<typeof site>, writes: number) {
    let left = writes
    const write = (does: () => boolean) => {
      left -= 1
      return left < 0 ? true : does()
    }
    const watch = ha.createProcessClient(() => left > 0)
    const service = new DisarmService({
      clock,
      store: {
        load: () => store.load(),
        put: (row) => write(() => store.put(row)),
        remove: (row) => write(() => store.remove(row)),
      },
      actions: createTestRunner({ clock, watches: () => [watch], shells: () => [shell] }),
      watches: () => [watch],
      state: () => kept.state(),
      shells: () => [shell],
      report: () => {},
      reportRearmOverdue: () => {},
    })
    service.start()
    return service
  }

  test('a crash after any write leaves nothing disarmed longer than requested', async () => {
    const runs = fc.tuple(fc.integer({ min: 1, max: 6 }), fc.integer({ min: 0, max: 3 * HOUR }))
    await fc.assert(
      fc.property(runs, async ([writes, awayMs]) => {
        const each = site()
        const { clock, ha, store, kept } = each
        await mortal(each, writes).disarm(TWO_HOURS)
        await pass(clock, 20_000)
        if (ha.armedState !== 'armed')
          expect(store.load()).toMatchObject([{ node: 'pve1', mustRearmHa: true, rearmAt: {} }])
        await clock.advance(awayMs)
        each.open()
        await pass(clock, 2 * HOUR + 60_000, 600_000)
        await pass(clock, 60_000)
        expect([ha.armedState, store.load(), Object.keys(kept.state().disarms)]).toEqual(['armed', [], []])
      }),
      { numRuns: 30 },
    )
  })
})

test('the status of a node reports its facts, its risk and the operation in progress', async () => {
  const { ha, open } = site()
  ha.lines = ["Nov 20 18:58:28 pve1 watchdog-mux[134]: Watchdog driver 'Software Watchdog', version 0"]
  const status = await open().status({ node: 'pve1' })
  expect(status).toMatchObject({
    cluster: 'home',
    armed: 'armed',
    facts: { node: 'pve1', online: true, journal: { driver: 'Software Watchdog' }, inside: { marker: false } },
    isInProgress: false,
  })
  expect(status?.findings.map(({ code }) => code)).toEqual(['time-bomb'])
  expect(await open().status({ node: 'pve9' })).toBeUndefined()
})
