import type { OperatorRequest } from '../../../src/core/state/types.ts'
import { fullSite, HOUR, MINUTE, SECOND } from '../setup.ts'
import { demand, demandCut, operationOf, type Scenario, site, untilCut, wait, withPolicy } from './scenario.ts'

const by = 'op'

function switchOrder(
  target: string,
  goal: 'on' | 'off' | 'cycle',
  over: Partial<Extract<OperatorRequest, { order: 'switch' }>> = {},
) {
  return { by, order: 'switch', target, goal, reason: 'maintenance work', protected: false, ...over } as const
}

/** Scenarios about operators' requests and about people who switch outlets by hand. */
export const peopleScenarios: readonly Scenario[] = [
  {
    name: 'the watchdog never turns on an outlet that a person turned off',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      sim.runFor(2 * HOUR)
      demand(sim, !sim.isOn('strip', 0) && sim.has('person-switched-off'), 'it is left alone, and reported')
      demand(sim, sim.world.relayChanges.length === 1, 'nothing else was switched')
      demand(sim, sim.has('recovery-held', 'pve1'), 'the hold is reported')
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
      wait(sim, 5 * MINUTE, 'it is seen on again', () => sim.has('person-switched-on'))
    },
  },
  {
    name: 'boot-grace: a host that a person switched on is left to boot',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 8 * MINUTE })
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      sim.runFor(30 * MINUTE)
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
      sim.runFor(HOUR)
      demand(sim, sim.world.relayChanges.length === 2, 'nothing was cut')
    },
  },
  {
    name: 'switched-off-by-operator: a manual OFF between two polls is noticed before the cycle begins',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is nearly down', () => sim.state.liveHosts.pve1?.failures === 2)
      sim.runFor(25 * SECOND)
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: false })
      sim.runFor(30 * MINUTE)
      demand(sim, !sim.isOn('strip', 0), 'it stays as the person left it')
      demand(sim, sim.world.relayChanges.length === 1, 'nothing was sent')
      demand(sim, sim.count('cycle-planned') <= 2, 'and no storm of operations')
    },
  },
  {
    name: 'the off hold ends when a person turns the outlet on',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
      wait(sim, 3 * MINUTE, 'the operation is done', () => operationOf(sim, 'pve1') === undefined)
      demand(sim, sim.state.hosts.pve1?.mappingSuspect === undefined, 'the mapping is not doubted for it')
      sim.runFor(5 * MINUTE)
      demand(sim, sim.hostState('pve1') === 'up', 'and the host is back')
    },
  },
  {
    name: 'an outlet turned off with --for is turned on again automatically',
    run: (under) => {
      const sim = site(under)
      const answer = sim.order(switchOrder('pve1', 'off', { untilMs: HOUR }))
      demand(sim, answer?.ok === true, 'the order is taken')
      wait(sim, MINUTE, 'it is off', () => !sim.isOn('strip', 0))
      sim.runFor(59 * MINUTE)
      demand(sim, !sim.isOn('strip', 0), 'it stays off.')
      wait(sim, 2 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      sim.runFor(10 * MINUTE)
      demand(sim, sim.count('cycle-planned') === 0, 'and no outage was made of it')
      demand(
        sim,
        Object.keys(sim.state.requests).length === 0 && sim.state.outlets['strip/0']?.offOnPurpose === undefined,
        'nothing is left',
      )
    },
  },
  {
    name: 'an OFF without an end time is refused, and until-released lasts until an ON is requested',
    run: (under) => {
      const sim = site(under)
      demand(sim, sim.order(switchOrder('pve1', 'off'))?.code === 'end-missing', 'an end must be named')
      sim.order(switchOrder('pve1', 'off', { untilMs: 'release' }))
      sim.runFor(26 * HOUR)
      demand(sim, !sim.isOn('strip', 0), 'it lasts')
      sim.crash({ downMs: SECOND })
      sim.runFor(HOUR)
      demand(sim, !sim.isOn('strip', 0), 'over restarts')
      sim.order(switchOrder('pve1', 'on'))
      wait(sim, MINUTE, 'it is on', () => sim.isOn('strip', 0))
    },
  },
  {
    name: 'a manual ON ends an operator’s request to keep the outlet off',
    run: (under) => {
      const sim = site(under)
      sim.order(switchOrder('pve1', 'off', { untilMs: 'release' }))
      wait(sim, MINUTE, 'it is off', () => sim.state.outlets['strip/0']?.offOnPurpose !== undefined)
      sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'we do not fight with the person')
      demand(sim, Object.keys(sim.state.requests).length === 0, 'the order is over')
    },
  },
  {
    name: 'an operator’s OFF during a cycle takes the cycle over and disarms the timer',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.order(switchOrder('pve1', 'off', { untilMs: 2 * HOUR }))
      wait(sim, MINUTE, 'it is kept off', () => sim.state.outlets['strip/0']?.offOnPurpose !== undefined)
      demand(
        sim,
        sim.world.strips[0]?.outlets[0]?.timer === undefined && sim.crumbs.length === 0,
        'no timer, no breadcrumb',
      )
      sim.runFor(HOUR)
      demand(sim, !sim.isOn('strip', 0), 'it stays off past the hold')
      sim.order(switchOrder('pve1', 'on'))
      wait(sim, 5 * MINUTE, 'it comes back', () => sim.hostState('pve1') === 'up')
      sim.runFor(10 * MINUTE)
      demand(sim, sim.count('cycle-begun') === 1, 'the old request to cycle does not come back')
    },
  },
  {
    name: 'a cycle does not resume after a short operator’s OFF that took it over',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.order(switchOrder('pve1', 'off', { untilMs: 2 * HOUR }))
      sim.runFor(2 * MINUTE)
      sim.order(switchOrder('pve1', 'on'))
      sim.runFor(15 * MINUTE)
      demand(sim, sim.hostState('pve1') === 'up', 'it is back')
      demand(sim, sim.count('cycle-planned') === 1, 'and no other cycle was thought of')
    },
  },
  {
    name: 'an operator’s OFF while a cycle is still being checked is carried out although the host answers',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'lost', op: 'identify' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'a cycle is planned', () => sim.has('cycle-planned', 'pve1'))
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      sim.order(switchOrder('pve1', 'off', { untilMs: HOUR }))
      wait(sim, MINUTE, 'it is off', () => sim.state.outlets['strip/0']?.offOnPurpose !== undefined)
    },
  },
  {
    name: 'an operator’s ON during a cycle ends it early',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.order(switchOrder('pve1', 'on'))
      wait(sim, MINUTE, 'it is on', () => sim.isOn('strip', 0))
      wait(sim, MINUTE, 'the operations are done', () => Object.keys(sim.state.operations).length === 0)
    },
  },
  {
    name: 'a pause lets a cycle that has begun end, and begins none',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.order({ by, order: 'pause', target: '*', reason: 'x' })
      wait(sim, 11 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
      sim.runFor(10 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      sim.runFor(HOUR)
      demand(
        sim,
        sim.isOn('strip', 1) && sim.has('recovery-held', 'pve2'),
        'nothing new is begun, and the hold is reported',
      )
      sim.order({ by, order: 'resume', target: '*' })
      demandCut(sim, 1, 'resumed it is')
    },
  },
  {
    name: 'a pause that comes after the decision and before the OFF stops it',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'lost', op: 'identify' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'a cycle is planned', () => sim.has('cycle-planned', 'pve1'))
      sim.order({ by, order: 'pause', target: 'pve1', forMs: HOUR, reason: 'x' })
      sim.runFor(30 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'nothing is cut')
    },
  },
  {
    name: 'a protected outlet is switched only with --protected, and an unknown or unmapped one never is',
    run: (under) => {
      const sim = site(under, fullSite())
      demand(sim, sim.order(switchOrder('nas', 'cycle'))?.code === 'protected-outlet', 'refused')
      demand(
        sim,
        sim.order(switchOrder('strip/4', 'off', { untilMs: HOUR }))?.code === 'protected-outlet',
        'by its number too',
      )
      demand(sim, sim.order(switchOrder('watched', 'on'))?.code === 'unmapped', 'a watched host has no outlet')
      demand(sim, sim.order(switchOrder('strip/77', 'on'))?.code === 'unknown-outlet', 'there is no such outlet')
      demand(sim, sim.order(switchOrder('shelf/0', 'on'))?.code === 'unknown-device', 'nor such a device')
      demand(sim, sim.order(switchOrder('pve9', 'on'))?.code === 'unknown-host', 'nor such a host')
      demand(sim, sim.isOn('strip', 4), 'the NAS runs')
      sim.order(switchOrder('nas', 'cycle', { protected: true }))
      demandCut(sim, 4, 'with --protected it is cycled')
      wait(sim, 12 * MINUTE, 'and on again', () => sim.isOn('strip', 4))
    },
  },
  {
    name: 'an operator’s cycle with a short hold is given its boot grace',
    run: (under) => {
      const sim = site(under)
      sim.order(switchOrder('pve1', 'cycle', { holdMs: 3 * SECOND }))
      wait(sim, MINUTE, 'it is done', () => sim.has('cycle-done', 'pve1'))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(9 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && sim.count('cycle-begun') === 1, 'no recovery of a host that boots')
    },
  },
  {
    name: 'two supplies: a person turns one off before the watchdog has switched either',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.fault({ kind: 'lost', op: 'arm', device: 'rack' })
      sim.applyAction({ kind: 'hang', host: 'duo' })
      wait(sim, 4 * MINUTE, 'the cycle begins', () => sim.has('cycle-begun', 'duo'))
      sim.applyAction({ kind: 'person-switches', strip: 'rack', outlet: 0, on: false })
      sim.order({ by, order: 'maintenance', host: 'duo', forMs: HOUR, reason: 'I am here' })
      sim.runFor(7 * MINUTE)
      demand(sim, sim.isOn('strip', 2), 'ours was never cut')
      demand(sim, !sim.isOn('rack', 0), 'the person’s stays off')
    },
  },
  {
    name: 'two supplies: nothing is turned on if a different device responds for the untouched outlet',
    run: (under) => {
      const sim = site(under, fullSite())
      // The process crashes before the first OFF, and then both devices report a different identity.
      sim.crashes.plan({ point: 'before-commit', nth: 1, fate: { downMs: 500 } })
      sim.fault({ kind: 'other-identity', op: 'identify', skip: 2, times: 2 })
      sim.applyAction({ kind: 'hang', host: 'duo' })
      wait(sim, 5 * MINUTE, 'it turns back', () => sim.has('cycle-cut-short', 'duo'))
      sim.runFor(MINUTE)
      demand(sim, sim.world.relayChanges.length === 0, 'nothing was off, and nothing is turned on')
    },
  },
  {
    name: 'order-stale: a request to cut power that waited too long for its device is not carried out',
    run: (under) => {
      const sim = site(under)
      sim.fault({ kind: 'slow', op: 'arm', ms: 3 * MINUTE })
      sim.order(switchOrder('pve1', 'cycle'))
      sim.runFor(10 * MINUTE)
      demand(sim, sim.world.relayChanges.length === 0, 'nothing is switched')
      demand(sim, sim.has('cycle-abandoned', 'pve1'), 'and that is reported')
      sim.order(switchOrder('pve1', 'cycle'))
      demandCut(sim, 0, 'ordered again, it is carried out')
    },
  },
  {
    name: 'a dead host keeps its power if it comes back before the requested cycle cuts it',
    run: (under) => {
      const sim = site(under, withPolicy({ mode: 'dry-run' }))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is down', () => sim.state.liveHosts.pve1?.verdict === 'down')
      sim.fault({ kind: 'slow', op: 'arm', ms: 10 * SECOND })
      sim.order(switchOrder('pve1', 'cycle'))
      wait(sim, MINUTE, 'the cycle begins', () => sim.has('cycle-begun', 'pve1'))
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      wait(sim, MINUTE, 'it is given up', () => sim.has('cycle-abandoned', 'pve1'))
      demand(sim, sim.world.relayChanges.length === 0, 'nothing is switched')
      sim.order(switchOrder('pve1', 'cycle'))
      demandCut(sim, 0, 'ordered again, the living host is cycled')
    },
  },
  {
    name: 'an outlet without a host can be turned off and is turned on again',
    run: (under) => {
      const sim = site(under)
      sim.order(switchOrder('strip/3', 'off', { untilMs: 10 * MINUTE }))
      wait(sim, MINUTE, 'it is off', () => !sim.isOn('strip', 3))
      wait(sim, 11 * MINUTE, 'it is on', () => sim.isOn('strip', 3))
    },
  },
  {
    name: 'a new end time replaces the old one, even if the request names the outlet instead of the host',
    run: (under) => {
      const sim = site(under)
      sim.order(switchOrder('pve1', 'off', { untilMs: 5 * HOUR }))
      sim.runFor(MINUTE)
      sim.order(switchOrder('strip/0', 'off', { untilMs: 10 * MINUTE }))
      wait(sim, 12 * MINUTE, 'the last word counts', () => sim.isOn('strip', 0))
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'and lasts')
    },
  },
  {
    name: 'both outlets of a host with two supplies are turned on when its OFF expires, even after a reload',
    run: (under) => {
      const setup = fullSite()
      const sim = site(under, setup)
      sim.order(switchOrder('duo', 'off', { untilMs: HOUR }))
      wait(sim, MINUTE, 'both are off', () => sim.hostState('duo') === 'off')
      sim.runFor(MINUTE)
      sim.reload({ ...setup.policy, hosts: setup.policy.hosts.filter(({ name }) => name !== 'duo') })
      wait(sim, HOUR, 'both are on', () => sim.isOn('strip', 2) && sim.isOn('rack', 0))
      sim.runFor(2 * MINUTE)
      demand(
        sim,
        Object.keys(sim.state.operations).length === 0 && Object.keys(sim.state.requests).length === 0,
        'nothing is left',
      )
    },
  },
]
