import { withCluster } from '../cluster/cluster-site.ts'
import { Safety } from '../safety.ts'
import { fullSite, HOUR, host, MINUTE, ref, SECOND, type Setup, threeHosts } from '../setup.ts'
import { Simulation } from '../simulation.ts'
import {
  demand,
  demandCut,
  demandHeld,
  operationOf,
  type Scenario,
  site,
  type Under,
  untilCut,
  wait,
  withPolicy,
} from './scenario.ts'

const verify = {
  by: 'op',
  order: 'switch',
  target: 'pve1',
  goal: 'cycle',
  reason: 'x',
  protected: false,
  verify: true,
} as const

const NAMES = ['pve1', 'pve2', 'pve3']

/** Returns a site whose outlets have these names, and whose hosts are mapped to consecutive outlets from `first`. */
function named(aliases: readonly string[], first = 0): Setup {
  const { world, policy, ...rest } = threeHosts()
  const strips = world.strips.map((strip) => ({ ...strip, outletCount: aliases.length, aliases }))
  const hosts = NAMES.map((name, index) => host(name, [[ref('strip', index + first)]]))
  return { ...rest, world: { ...world, strips }, policy: { ...policy, hosts } }
}

/** Scenarios about what the devices report about the configured outlets. */
const namingScenarios: readonly Scenario[] = [
  {
    name: 'outlet-name-mismatch: no healthy host is cut if outlets were mistakenly numbered from 1',
    run: (under) => {
      const sim = site(under, named([...NAMES, 'lamp'], 1))
      demand(sim, sim.inbox.fires('OutletNameMismatch', 'pve1'), 'an alert says so before anything is down')
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 1, 'outlet-name-mismatch', 20 * MINUTE)
      demand(sim, sim.world.relayChanges.length === 0, 'nothing is switched')
      const { hosts } = named(NAMES).policy
      sim.reload({ ...sim.policy, hosts })
      demand(
        sim,
        sim.inbox.story('OutletNameMismatch', 'pve1') === 'firing resolved',
        'it ends when the configuration is corrected',
      )
      demandCut(sim, 0, 'the right outlet is cut')
    },
  },
  {
    name: 'outlet-missing: an outlet that the strip does not have is reported at the start',
    run: (under) => {
      const sim = site(under, named(NAMES, 1))
      demand(sim, sim.inbox.fires('OutletMissing', 'pve3') && sim.has('outlet-missing', 'pve3'), 'it is reported')
      sim.applyAction({ kind: 'hang', host: 'pve3' })
      demandHeld(sim, 'pve3', 2, 'outlet-missing')
      demand(sim, !sim.has('power-device-unreachable'), 'the strip serves the others')
      demand(sim, sim.order({ ...verify, target: 'pve3' })?.code === 'outlet-missing', 'nor can a person switch it')
      const on = { by: 'op', order: 'switch', target: 'pve3', goal: 'on', reason: 'x', protected: false } as const
      demand(sim, sim.order(on)?.code === 'outlet-missing', 'and nobody tries for ever to turn it on')
    },
  },
  {
    name: 'the outlet names of a strip that was offline at the start are checked once it responds',
    run: (under) => {
      const sim = new Simulation({ setup: named([...NAMES, 'lamp'], 1), ...under, watch: (each) => new Safety(each) })
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.start()
      sim.runFor(5 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(5 * MINUTE)
      sim.applyAction({ kind: 'strip-online', strip: 'strip' })
      demandHeld(sim, 'pve1', 1, 'outlet-name-mismatch')
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.crash({ downMs: SECOND })
      demand(sim, sim.inbox.story('OutletNameMismatch', 'pve1') === 'firing', 'a restart without it forgets nothing')
    },
  },
  {
    name: 'a verified outlet is cut whatever the strip calls it, also after a restart',
    run: (under) => {
      const sim = site(under, named(['pve2', 'pve1', 'pve3']))
      demand(sim, sim.order(verify)?.ok === true, 'a person may switch it')
      wait(sim, 5 * MINUTE, 'it is proven', () => sim.has('mapping-verified', 'pve1'))
      demand(sim, sim.inbox.story('OutletNameMismatch', 'pve1') === 'firing resolved', 'the alert ends')
      sim.crash({ downMs: SECOND })
      sim.runFor(15 * MINUTE)
      untilCut(sim)
      sim.runFor(20 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      demandHeld(sim, 'pve2', 1, 'outlet-name-mismatch')
    },
  },
  {
    name: 'an outlet that has brought its host back is cut again whatever it is called',
    run: (under) => {
      const sim = site(under, named(['tower', 'attic', 'pve3']))
      untilCut(sim)
      wait(sim, 20 * MINUTE, 'it is back', () => sim.has('host-recovered', 'pve1'))
      sim.runFor(40 * MINUTE)
      // These hosts have the same names as the outlets of other hosts.
      const added = ['tower', 'attic'].map((name) => host(name, [], { cluster: 'office' }))
      sim.reload({ ...sim.policy, hosts: [...sim.policy.hosts, ...added] })
      untilCut(sim)
      sim.runFor(25 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      demandHeld(sim, 'pve2', 1, 'outlet-name-mismatch')
    },
  },
  {
    name: 'an outlet that is renamed after its host is not suspected of a wrong mapping',
    run: (under) => {
      const sim = site(under, named(['pve2', 'Plug 2', 'pve3']))
      sim.applyAction({ kind: 'rename-outlet', strip: 'strip', outlet: 0, alias: 'PVE1 server' })
      wait(sim, 2 * MINUTE, 'it ends', () => sim.inbox.story('OutletNameMismatch', 'pve1') === 'firing resolved')
      demand(sim, !sim.has('mapping-suspect'), 'and nothing else begins')
      untilCut(sim)
    },
  },
  {
    name: 'if the mapping of an outlet is in doubt, the host’s next power device is used',
    run: (under) => {
      const { world, ...rest } = fullSite()
      const aliases = ['duo', 'nas', 'free']
      const strips = world.strips.map((strip) => (strip.name === 'rack' ? { ...strip, aliases } : strip))
      const sim = site(under, { ...rest, world: { ...world, strips } })
      sim.applyAction({ kind: 'hang', host: 'fall' })
      wait(sim, 5 * MINUTE, 'it is cut', () => operationOf(sim, 'fall')?.phase === 'holding')
      demand(sim, operationOf(sim, 'fall')?.level === 1 && sim.isOn('rack', 1), 'by its BMC')
    },
  },
]

/** Returns a site in which pve1 has been off for `ms`, and boots faster than its strip is polled. */
function duringOffPeriod(under: Under, ms: number): Simulation {
  const sim = site(under, withPolicy({ deviceCheckMs: 2 * MINUTE }))
  sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 30 * SECOND })
  untilCut(sim)
  sim.runFor(ms)
  return sim
}

/** Scenarios in which a host replies after its power was cut, and before the watchdog turns it on. */
const earlyReplyScenarios: readonly Scenario[] = [
  {
    name: 'a host that a person turns on during its power cycle keeps its mapping, even if it replies before the next poll',
    run: (under) => {
      for (let ms = 30 * SECOND; ms < 10 * MINUTE; ms += 40 * SECOND) {
        const sim = duringOffPeriod(under, ms)
        sim.applyAction({ kind: 'person-switches', strip: 'strip', outlet: 0, on: true })
        wait(sim, 4 * MINUTE, 'the operation is done', () => operationOf(sim, 'pve1') === undefined)
        demand(sim, !sim.has('mapping-suspect'), 'the mapping is not doubted')
      }
    },
  },
  {
    name: 'a host that replies late in its power cycle has a wrong mapping once its outlet is read as off',
    run: (under) => {
      for (let ms = 30 * SECOND; ms < 3 * MINUTE; ms += 40 * SECOND) {
        const sim = duringOffPeriod(under, ms)
        sim.lies.push({ host: 'pve1', says: 'life' })
        wait(sim, 3 * MINUTE, 'it is on', () => sim.isOn('strip', 0))
        demand(sim, sim.has('mapping-suspect', 'pve1'), 'it is reported')
      }
    },
  },
  {
    name: 'a host that replies during its power cycle while its outlet cannot be read neither proves nor loses its mapping',
    run: (under) => {
      const sim = duringOffPeriod(under, MINUTE)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.runFor(MINUTE)
      sim.lies.push({ host: 'pve1', says: 'life' })
      wait(sim, 9 * MINUTE, 'the off period ends', () => operationOf(sim, 'pve1')?.phase === 'all-on')
      sim.applyAction({ kind: 'strip-online', strip: 'strip' })
      sim.runFor(5 * MINUTE)
      demand(sim, sim.isOn('strip', 0) && !sim.has('mapping-suspect'), 'the mapping is not doubted')
      demand(sim, sim.state.hosts.pve1?.provenOutlets === undefined, 'and is not proven')
    },
  },
  {
    name: 'a reply from before a power cut does not count against the mapping after a takeover with a wrong clock',
    run: (under) => {
      const sim = duringOffPeriod(under, MINUTE)
      const operation = operationOf(sim, 'pve1')!
      const allOffAt = { bootId: 'other', monoMs: 0, wallMs: operation.allOffAt!.wallMs - 5 * MINUTE }
      const state = { ...sim.state, operations: { [operation.id]: { ...operation, allOffAt } } }
      const now = Object.values(sim.state.liveHosts.pve1!.latest)[0]!.sentAt
      const { events } = under.core.decide(state, { kind: 'probed', evidence: [] }, now)
      demand(sim, !events.some(({ code }) => code === 'mapping-suspect'), 'the mapping is not doubted')
    },
  },
]

/** Scenarios in which the mapping of outlets to hosts is verified or doubted. */
export const mappingScenarios: readonly Scenario[] = [
  ...namingScenarios,
  ...earlyReplyScenarios,
  {
    name: 'a short cut lasts until late probes have shown that it hit another host',
    run: (under) => {
      const hosts = ['pve2', 'pve1', 'pve3'].map((name, outlet) => host(name, [[ref('strip', outlet)]]))
      const sim = site(under, withPolicy({ firstOffHoldMs: 30 * SECOND, hosts }))
      untilCut(sim, 'pve1', 1)
      sim.dropProbes = true
      wait(sim, 65 * SECOND, 'the outlet is on again', () => sim.isOn('strip', 1))
      demand(sim, sim.has('mapping-suspect', 'pve1'), 'the mapping is suspect')
    },
  },
  {
    name: 'if a host responds while its outlet is off, the mapping is locked and the outlet is turned on immediately',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 5 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is cut', () => operationOf(sim, 'pve1')?.phase === 'holding')
      sim.lies.push({ host: 'pve1', says: 'life' })
      wait(sim, 40 * SECOND, 'it is on', () => sim.isOn('strip', 0))
      demand(sim, sim.has('mapping-suspect', 'pve1'), 'it is reported')
      sim.lies.length = 0
      sim.runFor(HOUR)
      demand(sim, sim.count('cycle-begun') === 1, 'it is not cycled again')
      demand(sim, sim.has('recovery-held', 'pve1'), 'and the hold is reported')
    },
  },
  {
    name: 'if another host stops responding at the OFF, the mapping is locked and the outlet is turned on immediately',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [{ strip: 'strip', outlet: 1 }] })
      sim.applyAction({ kind: 'replug', host: 'pve2', supplies: [{ strip: 'strip', outlet: 0 }] })
      sim.runFor(10 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandCut(sim, 0, 'the configured outlet is cut')
      wait(sim, 40 * SECOND, 'it is on', () => sim.isOn('strip', 0))
      demand(sim, sim.has('mapping-suspect', 'pve1'), 'it is reported')
      sim.runFor(HOUR)
      demand(sim, sim.count('cycle-begun') === 1, 'it is not cycled again')
    },
  },
  {
    name: 'another host that misses one reply is probed again before that counts against the mapping',
    run: (under) => {
      const sim = site(under)
      untilCut(sim)
      sim.lies.push({ host: 'pve2', says: 'silence' })
      sim.runFor(10.1 * SECOND)
      sim.lies.length = 0
      wait(
        sim,
        SECOND,
        'it is seen unresponsive',
        () => (operationOf(sim, 'pve1')?.othersUnresponsive?.length ?? 0) > 0,
      )
      sim.runFor(2 * MINUTE)
      demand(sim, operationOf(sim, 'pve1')?.phase === 'holding', 'chance does not end the hold')
    },
  },
  {
    name: 'a supervised cycle proves the mapping',
    run: (under) => {
      const sim = site(under)
      demand(sim, sim.order(verify)?.ok === true, 'the order is taken')
      wait(sim, MINUTE, 'it is cut', () => !sim.isOn('strip', 0))
      wait(sim, MINUTE, 'for a short while only', () => sim.isOn('strip', 0))
      wait(sim, 5 * MINUTE, 'it is proven', () => sim.has('mapping-verified', 'pve1'))
      demand(sim, sim.state.hosts.pve1?.mappingVerifiedAt !== undefined, 'and remembered')
      sim.runFor(10 * MINUTE)
      demand(sim, sim.count('cycle-begun') === 1, 'no recovery follows')
    },
  },
  {
    name: 'a host that is back between two rounds proves the mapping by its uptime',
    run: (under) => {
      const sim = site(under, withCluster(withPolicy({ intervalMs: MINUTE, startupGraceMs: MINUTE })))
      sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 5 * SECOND })
      sim.runFor(5 * SECOND)
      sim.order(verify)
      wait(sim, 20 * SECOND, 'it is cut', () => !sim.isOn('strip', 0))
      wait(sim, 40 * SECOND, 'it is up again', () => sim.hostState('pve1') === 'up')
      wait(sim, 2 * MINUTE, 'it is proven', () => sim.has('mapping-verified', 'pve1'))
      demand(sim, !sim.has('host-silent', 'pve1'), 'although no round has seen it unresponsive')
    },
  },
  {
    name: 'a supervised cycle of a wrong mapping reports that it verified nothing',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [{ strip: 'strip', outlet: 3 }] })
      sim.runFor(5 * MINUTE)
      sim.order(verify)
      wait(sim, 3 * MINUTE, 'it is on again', () => sim.has('mapping-suspect', 'pve1') && sim.isOn('strip', 0))
      sim.runFor(15 * MINUTE)
      demand(sim, !sim.has('mapping-verified'), 'not proven')
    },
  },
  {
    name: 'a verified cycle clears the doubt about a mapping',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'rename-outlet', strip: 'strip', outlet: 0, alias: 'something else' })
      wait(sim, 2 * MINUTE, 'a renamed outlet is doubted', () => sim.has('mapping-suspect', 'pve1'))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'it is not cycled')
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      sim.runFor(2 * MINUTE)
      sim.order(verify)
      wait(sim, 5 * MINUTE, 'it is proven', () => sim.has('mapping-verified', 'pve1'))
      sim.runFor(15 * MINUTE)
      untilCut(sim)
    },
  },
  {
    name: 'the mapping is in doubt if a host responds between two readings that show no power',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'replug', host: 'pve1', supplies: [{ strip: 'strip', outlet: 3 }] })
      wait(sim, 10 * MINUTE, 'it is doubted', () => sim.has('mapping-suspect', 'pve1'))
    },
  },
  {
    name: 'a replaced device is accepted by hand, and its hosts are verified again',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'swap-identity', strip: 'strip', deviceId: 'ID-NEW' })
      wait(sim, 2 * MINUTE, 'it is reported', () => sim.has('identity-mismatch'))
      sim.order({ by: 'op', order: 'accept-device', device: 'strip' })
      sim.runFor(2 * MINUTE)
      demand(sim, sim.state.pins.strip?.deviceId === 'ID-NEW', 'the new one is pinned')
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'but not used before it is verified')
    },
  },
  {
    name: 'a poll that is older than the command’s own reading changes nothing',
    run: (under) => {
      const sim = site(under)
      sim.pollDelayMs = 20 * SECOND
      sim.crash({ downMs: SECOND })
      sim.runFor(5 * MINUTE)
      untilCut(sim)
      wait(sim, 11 * MINUTE, 'the cycle is done', () => sim.has('cycle-done', 'pve1'))
      sim.runFor(3 * MINUTE)
      demand(sim, !sim.has('person-switched-off') && !sim.has('cycle-cut-short'), 'no person was there')
    },
  },
  {
    name: 'an outlet that draws too much power for five minutes is reported once, and again when that ends',
    run: (under) => {
      const setup = threeHosts()
      const devices = setup.policy.devices.map((device) => ({
        ...device,
        outlets: device.outlets.map((outlet) => ({ ...outlet, maxWatts: 150 })),
      }))
      const sim = site(under, { ...setup, policy: { ...setup.policy, devices } })
      sim.applyAction({ kind: 'set-load', host: 'pve1', watts: 200 })
      sim.runFor(4 * MINUTE)
      demand(sim, !sim.has('high-power'), 'not at once')
      sim.runFor(20 * MINUTE)
      demand(sim, sim.count('high-power') === 1, 'once')
      sim.applyAction({ kind: 'set-load', host: 'pve1', watts: 0 })
      sim.runFor(2 * MINUTE)
      demand(sim, sim.count('high-power-over') === 1, 'and its end')
    },
  },
  {
    name: 'verifying a host with two power supplies turns both off',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.order({ ...verify, target: 'duo' })
      wait(sim, MINUTE, 'it is without power', () => sim.hostState('duo') === 'off')
      wait(sim, 6 * MINUTE, 'it is proven', () => sim.has('mapping-verified', 'duo'))
    },
  },
  {
    name: 'a verification reports that its host never came back',
    run: (under) => {
      const sim = site(under, withPolicy({}, { bootGraceMs: 5 * MINUTE }))
      sim.applyAction({ kind: 'break-boot', host: 'pve1', bootCount: 1 })
      sim.order(verify)
      wait(sim, 12 * MINUTE, 'it is reported', () => sim.has('mapping-unproven', 'pve1'))
    },
  },
]
