import { device, fullSite, HOUR, MINUTE, SECOND, threeHosts } from '../setup.ts'
import { demand, demandCut, operationOf, type Scenario, site, untilCut, wait, withPolicy } from './scenario.ts'

/** Scenarios in which commands to the outlets go wrong, and the outlets must still end up on. */
export const powerScenarios: readonly Scenario[] = [
  {
    name: 'a timed-out OFF that lands late is not a failure, and the outlet ends up on',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'late', op: 'off', ms: 14_000 })
      untilCut(sim)
      demand(sim, sim.world.relayChanges.length === 1, 'it is not sent twice')
      wait(sim, 12 * MINUTE, 'it is on', () => sim.has('cycle-done', 'pve1'))
      sim.runFor(5 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && sim.hostState('pve1') === 'up', 'and stays on')
    },
  },
  {
    name: 'an OFF that lands after the operation was rolled back is noticed while the outlet settles',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'late', op: 'off', ms: 14_900 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the OFF is out', () => operationOf(sim, 'pve1')?.outlets[0]?.offCommittedAt !== undefined)
      sim.runFor(SECOND)
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      sim.order({ by: 'op', order: 'maintenance', host: 'pve1', forMs: HOUR, reason: 'hands off' })
      sim.order({ by: 'op', order: 'switch', target: 'pve1', goal: 'on', reason: 'stop it', protected: false })
      sim.runFor(3 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'it ends on')
      demand(sim, Object.keys(sim.state.operations).length === 0, 'and the operation is done')
    },
  },
  {
    name: 'a device that is slow to arm gets its OFF right after another probe of the host',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'slow', op: 'arm', ms: 12 * SECOND })
      untilCut(sim)
    },
  },
  {
    name: 'a host that comes back while its slow OFF runs keeps its power',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'slow', op: 'off', ms: 14 * SECOND })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the OFF is out', () => operationOf(sim, 'pve1')?.outlets[0]?.offCommittedAt !== undefined)
      sim.runFor(3 * SECOND)
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      wait(sim, 5 * MINUTE, 'the operation is over', () => operationOf(sim, 'pve1') === undefined)
      demand(sim, sim.world.relayChanges.length === 0, 'its outlet was on all the time')
      demand(sim, sim.has('cycle-cut-short', 'pve1'), 'and that is reported')
    },
  },
  {
    name: 'after the device refuses an OFF, the host is probed again before the retry',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'refused', op: 'off' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'nothing landed, and that is reported', () => sim.has('off-not-landed', 'pve1'))
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      wait(sim, MINUTE, 'the operation is over', () => operationOf(sim, 'pve1') === undefined)
      demand(sim, sim.world.relayChanges.length === 0, 'what came back is not cut')
    },
  },
  {
    name: 'the device’s timer does not run out during a short cut whose OFF had to be repeated',
    run: (under) => {
      const devices = [{ ...device('strip', 4), slowestCommandMs: 30 * SECOND }]
      const sim = site(under, withPolicy({ firstOffHoldMs: 30 * SECOND, devices }))
      sim.fault({ kind: 'lost', op: 'off', times: 2 })
      untilCut(sim)
      sim.fault({ kind: 'lost', op: 'on', times: 99 })
      const offMs = wait(sim, 2 * MINUTE, 'the timer turns the outlet on', () => sim.isOn('strip', 0))
      demand(sim, offMs > 30 * SECOND, 'the timer does not end the cut early')
    },
  },
  {
    name: 'a duplicated OFF that lands later does not leave the outlet off',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'doubled', op: 'off', ms: 14_500 })
      untilCut(sim)
      sim.order({ by: 'op', order: 'switch', target: 'pve1', goal: 'on', reason: 'stop it', protected: false })
      sim.runFor(2 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'it ends on')
      sim.runFor(5 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && !sim.has('person-switched-off'), 'and is not taken for a person’s doing')
    },
  },
  {
    name: 'an acknowledged ON that did nothing is noticed and repeated',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.fault({ kind: 'not-applied', op: 'on' })
      wait(sim, 13 * MINUTE, 'the operation is done', () => sim.has('cycle-done', 'pve1'))
      demand(sim, sim.isOn('strip', 0), 'it is on')
    },
  },
  {
    name: 'an acknowledged OFF without a reading counts only after the outlet is read',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'unread', op: 'off' })
      sim.fault({ kind: 'unread', op: 'read' })
      untilCut(sim)
      wait(sim, 12 * MINUTE, 'the operation is done', () => sim.has('cycle-done', 'pve1'))
    },
  },
  {
    name: 'an OFF that always fails is given up, and the outlet is verified on',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'refused', op: 'off', times: 3 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 5 * MINUTE, 'it is reported', () => sim.has('cycle-failed', 'pve1'))
      demand(sim, sim.isOn('strip', 0) && sim.crumbs.length === 0, 'nothing is left off')
    },
  },
  {
    name: 'a strip that vanishes between OFF and ON raises the most urgent alert, and is retried indefinitely',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      sim.world.strips[0]?.outlets.forEach((outlet) => {
        delete outlet.timer
      })
      wait(sim, 15 * MINUTE, 'it is reported', () => sim.has('on-failed', 'pve1'))
      wait(sim, 20 * MINUTE, 'and reported again', () => sim.has('on-overdue', 'pve1'))
      sim.runFor(3 * HOUR)
      sim.applyAction({ kind: 'strip-online', strip: 'strip' })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operation is done', () => operationOf(sim, 'pve1') === undefined)
    },
  },
  {
    name: 'a power operation stuck at its ON does not keep hosts on other devices waiting',
    run: (under) => {
      const sim = site(under, fullSite({}, {}, false))
      untilCut(sim, 'pve1', 0)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      wait(sim, HOUR, 'it is stuck', () => operationOf(sim, 'pve1')?.phase === 'stuck')
      sim.applyAction({ kind: 'hang', host: 'fall' })
      wait(sim, 5 * MINUTE, 'another device’s host is cycled', () => !sim.isOn('rack', 1))
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 1), 'the same device’s host waits')
    },
  },
  {
    name: 'a timer that cannot be disarmed under an OFF does not keep hosts on other devices waiting',
    run: (under) => {
      const sim = site(under, fullSite())
      untilCut(sim, 'pve1', 0)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.order({
        by: 'op',
        order: 'switch',
        target: 'pve1',
        goal: 'off',
        reason: 'x',
        protected: false,
        untilMs: 5 * HOUR,
      })
      sim.runFor(MINUTE)
      demand(sim, operationOf(sim, 'pve1')?.kind === 'off', 'the disarming is owed')
      sim.applyAction({ kind: 'hang', host: 'fall' })
      wait(sim, 5 * MINUTE, 'another device’s host is cycled', () => !sim.isOn('rack', 1))
    },
  },
  {
    name: 'identity-mismatch: a strip that is another device is switched neither off nor on',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-OTHER' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && sim.has('identity-mismatch'), 'no OFF')
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-STRIP' })
      demandCut(sim, 0, 'with the right one it is cycled')
      sim.runFor(9 * MINUTE)
      sim.world.strips[0]?.outlets.forEach((outlet) => {
        delete outlet.timer
      })
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-OTHER' })
      sim.runFor(20 * MINUTE)
      demand(sim, !sim.isOn('strip', 0) && sim.has('on-failed'), 'no ON on a stranger, and it is reported')
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-STRIP' })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
    },
  },
  {
    name: 'a different device that responds just before the OFF is noticed',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'other-identity', op: 'identify' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'the operation is given up', () => sim.has('cycle-abandoned', 'pve1'))
      demand(sim, sim.isOn('strip', 0), 'nothing was cut')
    },
  },
  {
    name: 'two supplies are both verified off before the hold, and both turned on after it',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.fault({ kind: 'lost', op: 'off', device: 'rack' })
      sim.applyAction({ kind: 'hang', host: 'duo' })
      wait(sim, 4 * MINUTE, 'the first is off', () => !sim.isOn('strip', 2))
      demand(sim, operationOf(sim, 'duo')?.phase === 'all-off', 'the hold waits for the second')
      wait(sim, MINUTE, 'the second is off', () => !sim.isOn('rack', 0))
      const offMs = sim.nowMs
      demand(sim, sim.hostState('duo') === 'off', 'only now the host is without power')
      wait(sim, 12 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'duo'))
      demand(sim, sim.isOn('strip', 2) && sim.isOn('rack', 0), 'both are on')
      demand(sim, sim.nowMs - offMs > 9.5 * MINUTE, 'the hold counts from the last OFF')
    },
  },
  {
    name: 'if one of two supplies cannot be turned off, both end up on',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.fault({ kind: 'refused', op: 'off', device: 'rack', times: 3 })
      sim.applyAction({ kind: 'hang', host: 'duo' })
      wait(sim, 6 * MINUTE, 'it is reported', () => sim.has('cycle-failed', 'duo'))
      demand(sim, sim.isOn('strip', 2) && sim.isOn('rack', 0), 'both are on')
    },
  },
  {
    name: 'the next level takes over if the first is unreachable or cannot switch',
    run: (under) => {
      const offline = site(under, fullSite())
      offline.applyAction({ kind: 'strip-offline', strip: 'rack' })
      offline.runFor(3 * MINUTE)
      offline.applyAction({ kind: 'hang', host: 'fall' })
      wait(offline, 5 * MINUTE, 'the BMC turns it off', () => offline.hostState('fall') === 'standby')
      wait(offline, 14 * MINUTE, 'and on', () => offline.hostState('fall') === 'up')
      const failing = site(under, fullSite())
      failing.fault({ kind: 'refused', op: 'off', device: 'rack', times: 3 })
      failing.applyAction({ kind: 'hang', host: 'fall' })
      wait(failing, 6 * MINUTE, 'the BMC turns it off', () => failing.hostState('fall') === 'standby')
      demand(failing, failing.has('cycle-fallback', 'fall') && failing.isOn('rack', 1), 'the first level is on again')
      wait(failing, 14 * MINUTE, 'and on', () => failing.hostState('fall') === 'up')
    },
  },
  {
    name: 'a device that stops answering during the check hands over to the next level',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.fault({ kind: 'lost', op: 'identify', device: 'rack', times: 3 })
      sim.applyAction({ kind: 'hang', host: 'fall' })
      wait(sim, 6 * MINUTE, 'the BMC turns it off', () => sim.hostState('fall') === 'standby')
      demand(sim, sim.isOn('rack', 1), 'the strip is untouched')
    },
  },
  {
    name: 'a timer inside the device is armed before the OFF and disarmed after the ON',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      const outlet = sim.world.strips[0]?.outlets[0]
      const dueInMs = (outlet?.timer?.dueMs ?? 0) - sim.nowMs
      demand(sim, dueInMs > 10.5 * MINUTE && dueInMs < 12 * MINUTE, 'it fires later than the hold')
      wait(sim, 12 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'pve1'))
      demand(sim, outlet?.timer === undefined, 'and is gone')
    },
  },
  {
    name: 'a device without timers is still cycled',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'set-timers', strip: 'strip', supported: false })
      untilCut(sim)
      wait(sim, 12 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'pve1'))
    },
  },
  {
    name: 'a timer that could not be disarmed is disarmed before a lasting OFF',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.fault({ kind: 'lost', op: 'disarm', times: 2 })
      wait(sim, 12 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'pve1'))
      demand(sim, sim.world.strips[0]?.outlets[0]?.timer !== undefined, 'the timer still runs')
      sim.order({
        by: 'op',
        order: 'switch',
        target: 'pve1',
        goal: 'off',
        reason: 'x',
        protected: false,
        untilMs: HOUR,
      })
      wait(sim, MINUTE, 'it is off', () => sim.state.outlets['strip/0']?.offOnPurpose !== undefined)
      sim.runFor(30 * MINUTE)
      demand(sim, !sim.isOn('strip', 0), 'and stays off')
    },
  },
  {
    name: 'the outlet is turned on when the request behind its cycle ends',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      const request = operationOf(sim, 'pve1')?.request.id ?? ''
      sim.rewrite({ collection: 'requests', key: request, value: undefined })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operation is done', () => operationOf(sim, 'pve1') === undefined)
    },
  },
  {
    name: 'a recovery’s request does not expire while its cycle is in progress',
    run: (under) => {
      const sim = site(under, withPolicy({}, { bootGraceMs: SECOND, offHoldMs: 20 * MINUTE }))
      untilCut(sim)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.runFor(HOUR)
      demand(sim, operationOf(sim, 'pve1') !== undefined, 'the ON is still owed')
      sim.applyAction({ kind: 'strip-online', strip: 'strip' })
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      const setup = threeHosts()
      const long = site(under, {
        ...setup,
        policy: { ...setup.policy, hosts: setup.policy.hosts.map((host) => ({ ...host, bootGraceMs: 0 })) },
      })
      // The OFF takes longer than the request was meant to last.
      long.fault({ kind: 'lost', op: 'off', times: 2 })
      untilCut(long)
      const from = long.nowMs
      wait(long, 11 * MINUTE, 'it is on', () => long.isOn('strip', 0))
      demand(long, long.nowMs - from > 9.5 * MINUTE, 'the hold was kept')
    },
  },
]
