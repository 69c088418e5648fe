import { HOUR, MINUTE, SECOND, WALL_START } from '../setup.ts'
import { demand, demandCut, operationOf, type Scenario, site, untilCut, wait, withPolicy } from './scenario.ts'

const IN_1970 = -WALL_START + 10_000

/** Scenarios with crashes, reboots, clock changes, full disks and lost state. */
export const restartScenarios: readonly Scenario[] = [
  {
    name: 'a restart during the off hold resumes with the same hold and the same count',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      const offMs = sim.nowMs
      sim.runFor(5 * MINUTE)
      sim.crash({ downMs: 30 * SECOND })
      wait(sim, 12 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      demand(sim, Math.abs(sim.nowMs - offMs - 10 * MINUTE) < 5 * SECOND, 'the hold is ten minutes in all')
      demand(sim, sim.state.hosts.pve1?.outage?.cycles === 1, 'one cycle is counted')
      wait(sim, 5 * MINUTE, 'it is back', () => sim.has('host-recovered', 'pve1'))
    },
  },
  {
    name: 'an outlet whose ON is overdue at a restart is turned on immediately',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.world.strips[0]?.outlets.forEach((outlet) => {
        delete outlet.timer
      })
      sim.crash()
      sim.runFor(HOUR)
      sim.start()
      wait(sim, SECOND, 'it is on', () => sim.isOn('strip', 0))
    },
  },
  {
    name: 'after a reboot into 1970 the outlet stays off for at most one full hold',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'set-timers', strip: 'strip', supported: false })
      untilCut(sim)
      sim.crash({ downMs: MINUTE, reboots: true, wallClockOffsetMs: IN_1970 })
      wait(sim, 12 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, 5 * MINUTE, 'it is back', () => sim.hostState('pve1') === 'up')
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandCut(sim, 0, 'and the next outage is seen to', 15 * MINUTE)
    },
  },
  {
    name: 'a wall clock that jumps back in the hold changes nothing',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.clock.wallOffsetMs = 0
      const ms = wait(sim, 11 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      demand(sim, ms > 9.5 * MINUTE, 'and not early either')
    },
  },
  {
    name: 'a wall clock that jumps ahead in the hold changes nothing',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.clock.wallOffsetMs += 40 * SECOND
      sim.runFor(MINUTE)
      sim.clock.wallOffsetMs += 40 * SECOND
      const ms = wait(sim, 11 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      demand(sim, ms > 8.5 * MINUTE, 'the hold is kept')
    },
  },
  {
    name: 'an operator’s OFF for two hours lasts no longer if the clock was set back',
    run: (under) => {
      const sim = site(under)
      sim.order({
        by: 'op',
        order: 'switch',
        target: 'pve1',
        goal: 'off',
        reason: 'x',
        protected: false,
        untilMs: 2 * HOUR,
      })
      wait(sim, MINUTE, 'it is off', () => !sim.isOn('strip', 0))
      sim.runFor(MINUTE)
      sim.crash({ downMs: MINUTE, reboots: true, wallClockOffsetMs: IN_1970 })
      sim.runFor(HOUR)
      demand(sim, !sim.isOn('strip', 0), 'it stays off.')
      wait(sim, 65 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
    },
  },
  {
    name: 'budgets survive restarts',
    run: (under) => {
      const sim = site(under, withPolicy({ maxCyclesPerOutage: 2 }))
      sim.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 9 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      for (let hour = 0; hour < 4; hour += 1) {
        sim.runFor(25 * MINUTE)
        sim.crash({ downMs: 10 * SECOND, reboots: hour === 2 })
      }
      sim.runFor(HOUR)
      const cuts = sim.world.relayChanges.filter(({ on, outlet }) => !on && outlet === 0).length
      demand(sim, cuts === 2, 'two cycles in all')
    },
  },
  {
    name: 'after a crash between an OFF and its reply, the outlet is read instead of switched blindly, and ends up on',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'late', op: 'off', ms: 14_000 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the OFF is out', () => operationOf(sim, 'pve1')?.outlets[0]?.offCommittedAt !== undefined)
      sim.runFor(SECOND)
      sim.crash({ downMs: SECOND })
      wait(sim, MINUTE, 'what landed late is seen', () => operationOf(sim, 'pve1')?.phase === 'holding')
      wait(sim, 11 * MINUTE, 'and undone', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operation is done', () => sim.has('cycle-done', 'pve1'))
      demand(sim, sim.world.relayChanges.length === 2, 'it was sent once')
      demand(sim, sim.crumbs.length === 0 && operationOf(sim, 'pve1') === undefined, 'and nothing is left open')
      demand(sim, !sim.has('person-switched-off'), 'nor taken for a person’s doing')
    },
  },
  {
    name: 'a crash during the check drops the operation, and the decision is made again after the grace',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'a cycle is planned', () => sim.has('cycle-planned', 'pve1'))
      sim.crash({ downMs: SECOND })
      const ms = wait(sim, 5 * MINUTE, 'it is cut', () => !sim.isOn('strip', 0))
      demand(sim, ms >= 90 * SECOND, 'not within the start-up grace')
    },
  },
  {
    name: 'an order to cycle that had not begun is not carried out after a restart',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'lost', op: 'identify' })
      sim.order({ by: 'op', order: 'switch', target: 'pve1', goal: 'cycle', reason: 'x', protected: false })
      sim.runFor(SECOND)
      sim.crash({ downMs: 30 * MINUTE })
      sim.runFor(HOUR)
      demand(sim, sim.world.relayChanges.length === 0, 'nothing was switched')
    },
  },
  {
    name: 'an operator’s cycle that restarts before its OFF checks the device’s identity again and continues',
    run: (under) => {
      const sim = site(under)
      sim.crashes.plan({ point: 'after-commit', nth: 1, fate: { downMs: SECOND } })
      const order = { by: 'op', order: 'switch', target: 'pve1', goal: 'cycle', reason: 'x', protected: false } as const
      sim.order({ ...order, holdMs: MINUTE })
      wait(sim, 2 * MINUTE, 'it is cut', () => !sim.isOn('strip', 0))
      wait(sim, 2 * MINUTE, 'and on again', () => sim.has('cycle-done', 'pve1'))
    },
  },
  {
    name: 'the outlet ends up on after a restart with an OFF in flight and the operation rolled back',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'late', op: 'off', ms: 14_900 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the OFF is out', () => operationOf(sim, 'pve1')?.outlets[0]?.offCommittedAt !== undefined)
      sim.runFor(SECOND)
      sim.order({ by: 'op', order: 'switch', target: 'pve1', goal: 'on', reason: 'stop it', protected: false })
      demand(sim, operationOf(sim, 'pve1')?.phase === 'all-on', 'the operation has turned back')
      sim.crash({ downMs: 500 })
      sim.runFor(MINUTE)
      demand(sim, sim.isOn('strip', 0) && operationOf(sim, 'pve1') === undefined, 'it is on, and the operation is done')
      sim.runFor(5 * MINUTE)
      demand(sim, !sim.has('person-switched-off'), 'nobody else is blamed')
    },
  },
  {
    name: 'the result of a command from before the restart changes nothing',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'lost', op: 'off' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the OFF is out', () => operationOf(sim, 'pve1')?.outlets[0]?.offCommittedAt !== undefined)
      const old = Object.values(sim.state.commands).find(({ op }) => op === 'off')
      demand(sim, old !== undefined, 'it is under way')
      sim.crash({ downMs: 500 })
      sim.runFor(600)
      const reading = { state: 'off', at: sim.now() } as const
      sim.deliver({ kind: 'command-result', command: old?.id ?? '', result: { outcome: 'ok', reading } })
      demand(sim, operationOf(sim, 'pve1')?.outlets[0]?.step === 'turning-off', 'nothing is believed')
      sim.runFor(2 * MINUTE)
      demand(sim, !sim.has('outlets-off'), 'no hold begins')
    },
  },
  {
    name: 'an operator’s cycle that restarts before its OFF does not switch a different device',
    run: (under) => {
      const sim = site(under)
      sim.crashes.plan({ point: 'after-commit', nth: 1, fate: { downMs: SECOND } })
      sim.order({ by: 'op', order: 'switch', target: 'pve1', goal: 'cycle', reason: 'x', protected: false })
      sim.runFor(500)
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-OTHER' })
      sim.runFor(2 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'a stranger is not switched')
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-STRIP' })
      wait(sim, 5 * MINUTE, 'the operation ends', () => operationOf(sim, 'pve1') === undefined)
    },
  },
  {
    name: 'after the database is lost the breadcrumb is honoured, and no cycle starts until an operator has checked',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.crash({ downMs: MINUTE, stateLossReason: true })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operation is done', () => sim.crumbs.length === 0)
      demand(sim, sim.has('breadcrumb-honoured') && sim.has('store-corrupt'), 'it is reported')
      demand(sim, sim.world.strips[0]?.outlets[0]?.timer === undefined, 'its timer is disarmed')
      sim.runFor(10 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 1), 'nothing is begun')
      sim.order({ by: 'op', order: 'resume', target: '*' })
      demandCut(sim, 1, 'after the operator’s word it is')
    },
  },
  {
    name: 'a breadcrumb is not honoured on a device with a different identity',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.world.strips[0]?.outlets.forEach((outlet) => {
        delete outlet.timer
      })
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-OTHER' })
      sim.crash({ downMs: MINUTE, stateLossReason: true })
      sim.runFor(20 * MINUTE)
      demand(sim, !sim.isOn('strip', 0) && sim.has('on-failed'), 'a stranger is not switched, and it is reported')
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-STRIP' })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
    },
  },
  {
    name: 'a breadcrumb whose outlet a person has turned off since is forgotten',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      const crumbs = sim.crumbs
      wait(sim, 12 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'pve1'))
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      sim.runFor(2 * MINUTE)
      // The removal of the breadcrumb did not reach the disk.
      sim.crumbs = crumbs
      sim.crash({ downMs: SECOND })
      sim.runFor(5 * MINUTE)
      demand(sim, !sim.isOn('strip', 0) && sim.crumbs.length === 0, 'the person’s OFF stands')
    },
  },
  {
    name: 'on a full disk no cycle starts, and outlets that are off are turned on',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.diskFull = true
      wait(sim, 11 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operation is done', () => sim.crumbs.length === 0)
      sim.runFor(5 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 1) && sim.has('store-unavailable'), 'nothing is begun')
      demand(sim, sim.has('recovery-held', 'pve2'), 'and that is reported')
      sim.diskFull = false
      demandCut(sim, 1, 'with room again it is')
    },
  },
  {
    name: 'no OFF is sent if the disk is full when it is due',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'a cycle is planned', () => sim.has('cycle-planned', 'pve1'))
      sim.diskFull = true
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && sim.crumbs.length === 0, 'it keeps its power')
      demand(sim, operationOf(sim, 'pve1') === undefined, 'and no operation is left over')
    },
  },
  {
    name: 'a suspended process discards its observations, so that the suspension does not count as a failure',
    run: (under) => {
      for (const counted of [true, false]) {
        const sim = site(under)
        sim.applyAction({ kind: 'cut-net', host: 'pve1' })
        sim.runFor(65 * SECOND)
        demand(sim, sim.state.liveHosts.pve1?.failures === 2, 'two rounds had no reply')
        sim.pause(10 * MINUTE, counted)
        sim.runFor(10 * MINUTE)
        sim.runFor(45 * SECOND)
        demand(sim, sim.has('watchdog-suspended') === counted, 'only a gap in the monotonic clock is a stall')
        demand(sim, sim.has('clock-jumped') !== counted, 'a jump of the wall clock is logged')
        demand(sim, sim.isOn('strip', 0), 'the grace begins again')
        demandCut(sim, 0, 'and then it counts from the start')
      }
    },
  },
  {
    name: 'a probe round that began before the process was suspended is ignored',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.roundDelayMs = 25 * SECOND
      sim.runFor(80 * SECOND)
      sim.pause(5 * MINUTE, true)
      sim.runFor(5 * MINUTE + SECOND)
      demand(sim, (sim.state.liveHosts.pve1?.failures ?? 0) === 0, 'an old answer is no answer')
    },
  },
]
