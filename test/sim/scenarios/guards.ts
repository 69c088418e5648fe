import type { PowerRequest } from '../../../src/core/state/features/power.ts'
import type { UpsReading } from '../../../src/core/state/features/ups-observation.ts'
import { EMPTY_CLUSTER_FEEDS } from '../../../src/core/state/initial.ts'
import type { HostPolicy } from '../../../src/core/state/policy.ts'
import type { ClusterPeerStatus } from '../../../src/core/state/types.ts'
import type { UpsPolicy } from '../../../src/core/state/ups-policy.ts'
import { UPS } from '../../faces/ups-situation.ts'
import { fullSite, HOUR, MINUTE, SECOND, type Setup, threeHosts } from '../setup.ts'
import type { Simulation } from '../simulation.ts'
import { demand, demandCut, demandHeld, guardsOf, type Scenario, site, untilCut, wait, withPolicy } from './scenario.ts'

/** Keeps feeding a view of the cluster, as the component that polls the nodes does. */
function feeding(sim: Simulation, view: () => Partial<ClusterPeerStatus> | undefined): void {
  const feed = () => {
    const part = view()
    const clusters = [...new Set(sim.policy.hosts.map(({ cluster }) => cluster))]
    const peers: ClusterPeerStatus | undefined = part && {
      at: sim.now(),
      quorate: true,
      nodes: sim.policy.hosts.map(({ name }) => name),
      members: [],
      fencedNodes: [],
      costsQuorum: [],
      tasks: {},
      cleanStops: {},
      inMaintenance: [],
      watchdogHosts: [],
      ...part,
    }
    sim.deliver({
      kind: 'fed',
      feeds: { ...EMPTY_CLUSTER_FEEDS, peersConfigured: clusters, peers: peersOf(clusters, peers) },
    })
    sim.at(sim.nowMs + 20 * SECOND, feed)
  }
  feed()
}

function peersOf(clusters: readonly string[], view: ClusterPeerStatus | undefined): Record<string, ClusterPeerStatus> {
  return view === undefined ? {} : Object.fromEntries(clusters.map((cluster) => [cluster, view]))
}

/** Returns a scenario in which the guard holds with this view, and the host is cycled with a clean view. */
function byView(name: string, guard: string, view: (sim: Simulation) => Partial<ClusterPeerStatus>): Scenario {
  return {
    name,
    run: (under) => {
      const sim = site(under)
      let clean = false
      feeding(sim, () => (clean ? {} : view(sim)))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, guard)
      clean = true
      demandCut(sim, 0, `without ${guard} it is cycled`)
    },
  }
}

/** The cluster reports a stop of pve1 for a minute, and then the watchdog restarts. The meter does not show standby. */
function afterForgottenStop(under: Parameters<Scenario['run']>[0], kind: 'rebooting' | 'shut-down'): Simulation {
  const sim = site(under)
  let cleanStops: ClusterPeerStatus['cleanStops'] = { pve1: { kind, at: sim.now() } }
  feeding(sim, () => ({ cleanStops }))
  sim.applyAction({ kind: 'hang', host: 'pve1' })
  sim.runFor(MINUTE)
  cleanStops = {}
  sim.crash()
  sim.start()
  return sim
}

function changed(over: Partial<HostPolicy>): Setup {
  const setup = threeHosts()
  const [first, ...rest] = setup.policy.hosts
  return { ...setup, policy: { ...setup.policy, hosts: [{ ...first, ...over } as HostPolicy, ...rest] } }
}

const viewScenarios: readonly Scenario[] = [
  byView('peers-see-it: the other nodes still see it as a member', 'peers-see-it', () => ({ members: ['pve1'] })),
  byView('peers-unknown: a view without quorum is believed in nothing', 'peers-unknown', () => ({ quorate: false })),
  byView('peers-unknown: a view that is an hour old is none', 'peers-unknown', (sim) => {
    const now = sim.now()
    return { at: { ...now, wallMs: now.wallMs - HOUR, monoMs: now.monoMs - HOUR } }
  }),
  byView('split-brain-risk: the views disagree', 'split-brain-risk', () => ({
    viewsDisagree: 'pve2 and pve3 disagree.',
  })),
  byView('ha-transition: a service is in recovery', 'ha-transition', () => ({ haBusy: 'vm:100 is in recovery.' })),
  byView('quorum-cost: it may still vote', 'quorum-cost', () => ({ costsQuorum: ['pve1'] })),
  byView('storage-hold: a storage is down', 'storage-hold', () => ({ storageTrouble: 'Ceph is not clean.' })),
  byView('task-running: a task must not be cut', 'task-running', () => ({ tasks: { pve1: 'A backup runs.' } })),
  {
    name: 'rebooting: a clean reboot holds recovery for an hour, even if the cluster no longer reports it',
    run: (under) => {
      const sim = afterForgottenStop(under, 'rebooting')
      demandHeld(sim, 'pve1', 0, 'rebooting', 55 * MINUTE)
      demandCut(sim, 0, 'the reboot has had its time', 6 * MINUTE)
    },
  },
  {
    name: 'shut-down: a clean shutdown holds recovery, even if the cluster no longer reports it',
    run: (under) => demandHeld(afterForgottenStop(under, 'shut-down'), 'pve1', 0, 'shut-down', 30 * MINUTE),
  },
  byView('maintenance: Proxmox has it in maintenance', 'maintenance', () => ({ inMaintenance: ['pve1'] })),
  {
    name: 'peers-unknown: a host is held, and the hold is reported, while the configured cluster has not been read',
    run: (under) => {
      const sim = site(under)
      feeding(sim, () => undefined)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'peers-unknown', 20 * MINUTE)
      demand(sim, sim.has('recovery-held', 'pve1'), 'the hold is reported')
    },
  },
  {
    name: 'ha-transition: the fenced node itself may be cycled',
    run: (under) => {
      const sim = site(under)
      feeding(sim, () => ({ haBusy: 'vm:100 is in fence.', fencedNodes: ['pve1'] }))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandCut(sim, 0, 'its fencing is the expected answer')
    },
  },
  {
    name: 'ha-transition: no outlet is off while the watchdog’s node is about to fence itself',
    run: (under) => {
      const sim = site(under)
      const providers = [{ host: 'pve3', knownBy: 'name' }] as const
      const watchdog = { kind: 'watchdog', name: '', addresses: [], providers, unknownHosts: [] } as const
      const value = { key: 'site', services: [watchdog], subnets: [], hostAddresses: {} } as const
      sim.deliver({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
      let selfFencing = ['pve3']
      feeding(sim, () => ({ selfFencing }))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'ha-transition')
      selfFencing = []
      untilCut(sim)
      selfFencing = ['pve3']
      wait(sim, MINUTE, 'the cut ends early', () => sim.has('cycle-cut-short', 'pve1') && sim.isOn('strip', 0))
    },
  },
  {
    name: 'the guards are checked again if a cluster view arrives between the decision and the OFF',
    run: (under) => {
      const sim = site(under)
      let members: string[] = []
      feeding(sim, () => ({ members }))
      sim.fault({ kind: 'lost', op: 'identify', times: 2 })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'a cycle is planned', () => sim.has('cycle-planned', 'pve1'))
      members = ['pve1']
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'nothing was cut')
    },
  },
]

const RACK: UpsPolicy = { ...UPS, hosts: [], stages: [], returnChargePercent: 30, bootPatienceMs: 10 * MINUTE }

const upsScenarios: readonly Scenario[] = (['battery', 'waiting', 'battery, then unresponsive', 'silent'] as const).map(
  (state) => ({
    name: `${state.startsWith('battery') ? 'ups-on-battery' : 'ups-unknown'}: ${state}`,
    run: (under) => {
      const sim = site(under)
      sim.reload({ ...sim.policy, ups: RACK })
      let good = false
      const hearing = state === 'waiting' ? 'waiting' : state === 'silent' ? 'unreachable' : 'heard'
      const unresponsiveAt = sim.nowMs + 3 * MINUTE
      const read = () => {
        const gone = state === 'battery, then unresponsive' && sim.nowMs > unresponsiveAt
        const status = good ? ['OL'] : hearing === 'heard' && !gone ? ['OB', 'DISCHRG'] : []
        const seen = good ? 'heard' : gone ? 'unreachable' : hearing
        sim.deliver({
          kind: 'ups-read',
          readings: [{ ups: 'rack', at: sim.now(), hearing: seen, connection: 1, status }],
        })
        sim.at(sim.nowMs + 5 * SECOND, read)
      }
      read()
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, state.startsWith('battery') ? 'ups-on-battery' : 'ups-unknown')
      good = true
      demandCut(sim, 0, 'on mains it is cycled')
    },
  }),
)

/** upsd runs on the host that has died, so the power source of the UPS stays unknown. */
const deafScenarios: readonly Scenario[] = [true, false].map((wasHeard) => ({
  name: `ups-unknown: ${wasHeard ? 'last heard on battery' : 'never heard'}, with its upsd on the dead host`,
  run: (under) => {
    const sim = site(under)
    sim.reload({ ...sim.policy, ups: RACK })
    const hear = (isHeard: boolean) => {
      const seen = isHeard ? { hearing: 'heard', status: ['OB', 'DISCHRG'] } : { hearing: 'unreachable', status: [] }
      const reading = { ups: 'rack', at: sim.now(), connection: 1, ...seen } as UpsReading
      sim.deliver({ kind: 'ups-read', readings: [reading] })
    }
    hear(wasHeard)
    const listen = () => {
      hear(false)
      sim.at(sim.nowMs + MINUTE, listen)
    }
    sim.at(sim.nowMs + MINUTE, listen)
    sim.applyAction({ kind: 'hang', host: 'pve1' })
    demandHeld(sim, 'pve1', 0, 'ups-unknown', 145 * MINUTE)
    demandCut(sim, 0, 'no battery lasts for ever', 15 * MINUTE)
    demand(sim, sim.has('ups-not-awaited'), 'it is reported')
  },
}))

const seenScenarios: readonly Scenario[] = [
  {
    name: 'self-isolated: no host is cut while no reference responds',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'gateway-down' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'self-isolated')
      demand(sim, sim.has('self-isolated'), 'it is reported')
      sim.applyAction({ kind: 'gateway-up' })
      demandCut(sim, 0, 'with the gateway back it is cycled')
    },
  },
  {
    name: 'self-isolated: the default gateway is the reference if all other hosts are off, but not if two are unresponsive',
    run: (under) => {
      const gateway = { name: 'default gateway', address: '192.0.2.254', channels: ['icmp'], standsIn: true } as const
      const sim = site(under, withPolicy({ references: [gateway] }))
      const off = { by: 'op', order: 'switch', goal: 'off', reason: 'not needed', protected: false } as const
      sim.order({ ...off, target: 'pve3', untilMs: 'release' })
      wait(sim, 5 * MINUTE, 'pve3 is off', () => !sim.isOn('strip', 2))
      sim.runFor(5 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      demandHeld(sim, 'pve1', 0, 'self-isolated', HOUR)
      sim.order({ ...off, target: 'pve2', untilMs: 'release' })
      demandCut(sim, 0, 'with pve2 off on request, too, the gateway shows that only pve1 is dead', 15 * MINUTE)
    },
  },
  {
    name: 'evidence-missing: a broken probe is not evidence that a host is dead',
    run: (under) => {
      const sim = site(under)
      sim.lies.push({ host: 'pve1', channel: 'https:8006', says: 'probe-broken' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      sim.runFor(10 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'it is not cycled')
      demand(sim, sim.has('probe-broken') && sim.has('host-unknown', 'pve1'), 'and that is reported')
      sim.lies.length = 0
      demandCut(sim, 0, 'with the probe repaired it is cycled')
    },
  },
  {
    name: 'evidence-missing: probe failures that are too old are not evidence',
    run: (under) => {
      const sim = site(under)
      sim.order({ by: 'op', order: 'pause', target: '*', reason: 'x' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is down', () => sim.has('host-down', 'pve1'))
      sim.roundDelayMs = 10 * MINUTE
      sim.runFor(3 * MINUTE)
      sim.order({ by: 'op', order: 'resume', target: '*' })
      demandHeld(sim, 'pve1', 0, 'evidence-missing', 5 * MINUTE)
    },
  },
  {
    name: 'updating: a host is held during its update, and is recovered once the update’s lease expires',
    run: (under) => {
      const sim = site(under)
      const request = {
        id: 'update-1',
        revision: 1,
        target: 'pve1',
        purpose: 'update',
        by: 'update',
        reason: 'kernel',
      } as const
      const until = { renewedAt: sim.now(), ttlMs: 15 * MINUTE }
      const value: PowerRequest = { ...request, goal: 'hands-off', blocks: ['recovery'], until, madeAt: sim.now() }
      sim.rewrite({ collection: 'requests', key: value.id, value })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'updating', 14 * MINUTE)
      demandCut(sim, 0, 'a dead update cannot mute recovery for ever')
    },
  },
  {
    name: 'a probe that breaks during the final check stops the operation',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is nearly down', () => sim.state.liveHosts.pve1?.failures === 2)
      // The probe breaks after the third round has started and before its result arrives.
      sim.runFor(29.8 * SECOND)
      sim.lies.push({ host: 'pve1', channel: 'icmp', says: 'probe-broken' })
      sim.runFor(5 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'nothing was cut')
    },
  },
  {
    name: 'host-alive: a host counts as alive while one probe still gets a reply',
    run: (under) => {
      const sim = site(under)
      sim.lies.push({ host: 'pve1', channel: 'https:8006', says: 'silence' })
      sim.runFor(20 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'a kernel that answers is not cut')
      demand(sim, guardsOf(sim, 'pve1').includes('host-alive'), 'by this guard')
    },
  },
  {
    name: 'startup-grace: a host that was dead before the watchdog started is not cut until the grace ends',
    run: (under) => {
      const setup = withPolicy({ startupGraceMs: 10 * MINUTE })
      const hosts = setup.world.hosts.map((each) => ({
        ...each,
        initialState: each.name === 'pve1' ? ('hung' as const) : ('up' as const),
      }))
      const sim = site(under, { ...setup, world: { ...setup.world, hosts } })
      demand(sim, guardsOf(sim, 'pve1').includes('startup-grace'), 'it holds')
      sim.runFor(4.9 * MINUTE)
      demand(sim, sim.isOn('strip', 0), 'to its end')
      demandCut(sim, 0, 'then it is cycled')
    },
  },
  {
    name: 'network-rescue: a node is given a fixed time to restore its address, then cycled',
    run: (under) => {
      const sim = site(under, withPolicy({}, { rescueWaitMs: 5 * MINUTE }))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is down', () => sim.has('host-down', 'pve1'))
      demandHeld(sim, 'pve1', 0, 'network-rescue', 4.8 * MINUTE)
      demandCut(sim, 0, 'then it is cycled', MINUTE)
    },
  },
  {
    name: 'self-reset: a node with a hardware timer is given time to reset itself and boot, then cycled',
    run: (under) => {
      const sim = site(under, withPolicy({}, { bootGraceMs: 5 * MINUTE }))
      const value = { host: 'pve1', cycleTimes: [], timer: { state: 'active' } }
      sim.deliver({ kind: 'service-changes', changes: [{ collection: 'hosts', key: 'pve1', value } as never] })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      wait(sim, 3 * MINUTE, 'it is down', () => sim.has('host-down', 'pve1'))
      demandHeld(sim, 'pve1', 0, 'self-reset', 5.8 * MINUTE)
      demandCut(sim, 0, 'then it is cycled', MINUTE)
    },
  },
  {
    name: 'a node whose network comes back during the wait for its rescue is not cycled',
    run: (under) => {
      const sim = site(under, withPolicy({}, { rescueWaitMs: 3 * MINUTE }))
      sim.applyAction({ kind: 'cut-net', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'network-rescue', 3 * MINUTE)
      sim.applyAction({ kind: 'heal', host: 'pve1' })
      sim.runFor(10 * MINUTE)
      demand(sim, sim.count('cycle-begun') === 0, 'its power stays on')
    },
  },
  {
    name: 'boot-grace: a slow boot is not cycled again',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'set-boot-time', host: 'pve1', bootMs: 9 * MINUTE })
      untilCut(sim)
      wait(sim, 22 * MINUTE, 'it is back', () => sim.has('host-recovered', 'pve1'))
      demand(sim, sim.count('cycle-begun') === 1, 'after one cycle')
    },
  },
  {
    name: 'cycle-in-flight: the watchdog waits between two cycles',
    run: (under) => {
      const sim = site(under, withPolicy({ cycleSpacingMs: 5 * MINUTE }))
      untilCut(sim)
      wait(sim, 12 * MINUTE, 'the first is done', () => sim.has('cycle-done', 'pve1'))
      const doneMs = sim.nowMs
      wait(sim, 5 * MINUTE, 'its host is back', () => sim.hostState('pve1') === 'up')
      sim.applyAction({ kind: 'hang', host: 'pve2' })
      wait(sim, 15 * MINUTE, 'the second is cut', () => !sim.isOn('strip', 1))
      demand(sim, sim.nowMs - doneMs >= 5 * MINUTE, 'after the pause')
    },
  },
  {
    name: 'power-device-unreachable: a strip that does not respond is not used',
    run: (under) => {
      const sim = site(under)
      sim.applyAction({ kind: 'strip-offline', strip: 'strip' })
      sim.runFor(3 * MINUTE)
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'power-device-unreachable', 20 * MINUTE)
      demand(sim, sim.has('power-device-unreachable') && sim.has('recovery-held', 'pve1'), 'it is reported')
      sim.applyAction({ kind: 'strip-online', strip: 'strip' })
      demandCut(sim, 0, 'back again it is cycled')
    },
  },
  {
    name: 'shut-down: a host that draws only standby power counts as shut down',
    run: (under) => {
      const sim = site(under, withPolicy({ standbyWatts: 8 }))
      sim.applyAction({ kind: 'shutdown', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'shut-down', 20 * MINUTE)
      demand(sim, sim.has('recovery-held', 'pve1'), 'it is reported')
      sim.applyAction({ kind: 'press-power-button', host: 'pve1' })
      sim.runFor(5 * MINUTE)
      untilCut(sim, 'pve2', 1)
    },
  },
  {
    name: 'runs-here: the watchdog’s own host is never cut, not even on request',
    run: (under) => {
      const sim = site(under, changed({ runsHere: true }))
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'runs-here')
      const order = { by: 'op', order: 'switch', target: 'pve1', goal: 'cycle', reason: 'x', protected: false } as const
      demand(sim, sim.order(order)?.code === 'runs-here', 'nor by hand')
    },
  },
  {
    name: 'may-run-here: a host that may run the watchdog’s guest is not cut until it has been ruled out',
    run: (under) => {
      const sim = site(under)
      const suspect = (unknownHosts: readonly string[]) => {
        const watchdog = { kind: 'watchdog', name: '', addresses: [], providers: [], unknownHosts } as const
        const value = { key: 'site', services: [watchdog], subnets: [], hostAddresses: {} } as const
        sim.deliver({ kind: 'service-changes', changes: [{ collection: 'dependencies', key: 'site', value }] })
      }
      suspect(['pve1'])
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'may-run-here')
      suspect([])
      untilCut(sim)
    },
  },
  {
    name: 'unmapped and protected hosts are only watched',
    run: (under) => {
      const sim = site(under, fullSite())
      sim.applyAction({ kind: 'hang', host: 'watched' })
      sim.applyAction({ kind: 'hang', host: 'nas' })
      sim.runFor(HOUR)
      demand(
        sim,
        guardsOf(sim, 'watched').join() === 'unmapped' && !sim.has('recovery-held', 'watched'),
        'one is watched',
      )
      demand(
        sim,
        guardsOf(sim, 'nas').includes('protected-outlet') && sim.has('recovery-held', 'nas'),
        'one is held, and reported',
      )
      demand(sim, sim.world.relayChanges.length === 0, 'neither is switched')
    },
  },
  {
    name: 'maintenance and a pause of one host hold that host until they end',
    run: (under) => {
      const sim = site(under)
      sim.order({ by: 'op', order: 'maintenance', host: 'pve1', forMs: 20 * MINUTE, reason: 'x' })
      sim.applyAction({ kind: 'hang', host: 'pve1' })
      demandHeld(sim, 'pve1', 0, 'maintenance')
      sim.order({ by: 'op', order: 'pause', target: 'pve1', forMs: 20 * MINUTE, reason: 'x' })
      demandHeld(sim, 'pve1', 0, 'paused', 19 * MINUTE)
      demandCut(sim, 0, 'when both have run out it is cycled', 5 * MINUTE)
    },
  },
]

/** Scenarios showing that each guard refuses, and that the host is cycled once the reason is gone. */
export const guardScenarios: readonly Scenario[] = [
  ...viewScenarios,
  ...upsScenarios,
  ...deafScenarios,
  ...seenScenarios,
]
