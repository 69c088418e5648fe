import type { Evidence } from '../../../src/core/state/features/evidence.ts'
import type { LiveHostState, State } from '../../../src/core/state/types.ts'
import { ago, HOUR, MINUTE, NOON, SECOND } from '../../faces/clock.ts'
import { healthySiteState, hostNow, POLICY, powerCyclingState, stripNow } from '../../faces/situation.ts'

type Round = NonNullable<State['liveRound']['now']>

function round(over: Partial<Round>, state = healthySiteState()): State {
  return { ...state, liveRound: { now: { ...(state.liveRound.now as Round), ...over } } }
}

/** Returns a state in which pve2 has missed three rounds and everything else is healthy. */
function dead(over: Partial<State> = {}, host: Partial<LiveHostState> = {}): State {
  const state = healthySiteState()
  const pve2 = { ...hostNow('pve2', 'down', 3), ...host }
  return { ...state, liveHosts: { ...state.liveHosts, pve2 }, ...over }
}

function unresponsive(names: readonly string[]): State {
  const state = healthySiteState()
  const liveHosts = { ...state.liveHosts }
  for (const name of names) liveHosts[name] = hostNow(name, 'down', 3)
  return { ...state, liveHosts }
}

function request(part: Partial<State['requests'][string]>): State['requests'] {
  const id = 'claim-1'
  return {
    [id]: {
      id,
      revision: 1,
      target: '*',
      purpose: 'operator',
      by: 'cli:root',
      reason: 'moving the rack',
      goal: 'hands-off',
      blocks: ['recovery', 'update'],
      until: { at: ago(-2 * HOUR) },
      madeAt: ago(HOUR),
      ...part,
    },
  }
}

const broken = (evidence: Evidence): Evidence => ({
  ...evidence,
  says: 'probe-broken',
  proves: 'none',
  detail: 'fping is not installed',
})

function wedged(): State {
  const state = healthySiteState()
  const seen = hostNow('pve2', 'wedged')
  const https = seen.latest['https:8006'] as Evidence
  const latest = { ...seen.latest, 'https:8006': { ...https, proves: 'kernel' as const, detail: 'connection refused' } }
  return {
    ...state,
    liveHosts: { ...state.liveHosts, pve2: { ...seen, latest, wedgedRounds: 4, lastLifeAt: ago(12 * SECOND) } },
  }
}

function fpingMissing(): State {
  const { latest } = hostNow('pve2', 'down', 3)
  return dead({}, { latest: { ...latest, icmp: broken(latest.icmp as Evidence) } })
}

const outage = { id: 'outage-1', startedAt: ago(3 * HOUR), verdict: 'down' as const, cycles: 5, wouldCycles: 0 }

/** The test situations by name. Each is exported and read as by `plan FILE`, and its plan is a text file in this folder. */
export const SITUATIONS: Record<string, State> = {
  'all-well': healthySiteState(),
  'dead-host': dead(),
  'dead-host-dry-run': dead({ policy: { ...POLICY, mode: 'dry-run' } }),
  'dead-host-in-hold': powerCyclingState(),
  'self-isolated': round(
    { referencesAnswer: false, isolatedSince: ago(MINUTE) },
    unresponsive(['pve1', 'pve2', 'pve3', 'pve4', 'nas']),
  ),
  'storm-of-two': round({ storms: { home: ago(5 * MINUTE) } }, unresponsive(['pve2', 'pve3'])),
  'storm-canary': round({ storms: { home: ago(31 * MINUTE) } }, unresponsive(['pve2', 'pve3'])),
  'just-started': round({ startedAt: ago(20 * SECOND), graceFrom: ago(20 * SECOND) }, dead()),
  'still-booting': dead({
    hosts: { pve2: { host: 'pve2', cycleTimes: [ago(4 * MINUTE)], bootGraceUntil: ago(-6 * MINUTE) } },
  }),
  wedged: wedged(),
  'probe-broken': fpingMissing(),
  'cycle-limit': dead({ hosts: { pve2: { host: 'pve2', cycleTimes: [], outage } } }),
  'person-switched-off': dead({
    outlets: { 'strip/1': { key: 'strip/1', manuallyOffSince: ago(HOUR), lastState: 'off' } },
  }),
  paused: dead({ requests: request({}) }),
  maintenance: dead({ requests: request({ target: 'pve2', purpose: 'maintenance', reason: 'new memory' }) }),
  'strip-unreachable': dead({
    liveDevices: {
      strip: stripNow({
        reachable: false,
        failures: 3,
        lastError: { code: 'unreachable', sentence: '192.168.1.205 does not answer.' },
      }),
    },
  }),
  'another-strip': dead({ liveDevices: { strip: stripNow({ identityOk: false }) } }),
  'mapping-in-doubt': dead({
    hosts: {
      pve2: {
        host: 'pve2',
        cycleTimes: [],
        mappingSuspect: { at: ago(HOUR), sentence: 'pve4 fell silent when outlet strip/1 of pve2 was turned off.' },
      },
    },
  }),
  'outlets-counted-from-1': dead({
    pins: {
      strip: {
        device: 'strip',
        deviceId: '8006AF01',
        model: 'HS300(US)',
        at: ago(MINUTE),
        aliases: { '0': 'pve2', '1': 'pve3', '2': 'pve4', '3': 'unused' },
        outlets: ['0', '1', '2', '3'],
      },
    },
  }),
  'shut-down': dead({
    policy: { ...POLICY, standbyWatts: 5 },
    liveDevices: {
      strip: stripNow({ readings: { ...stripNow().readings, '1': { state: 'on', watts: 3.1, at: ago(20 * SECOND) } } }),
    },
  }),
  'peers-see-it': dead({
    feeds: {
      feeds: {
        key: 'feeds',
        peersConfigured: ['home'],
        peers: {
          home: {
            at: ago(5 * SECOND),
            quorate: true,
            nodes: ['pve1', 'pve2', 'pve3', 'pve4'],
            members: ['pve1', 'pve2', 'pve3', 'pve4'],
            fencedNodes: [],
            costsQuorum: [],
            tasks: {},
            cleanStops: {},
            inMaintenance: [],
            watchdogHosts: [],
          },
        },
      },
    },
  }),
  'store-full': round({ storeOk: false }, dead()),
}

export { NOON }
