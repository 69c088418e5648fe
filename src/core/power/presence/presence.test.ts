import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { decide } from '../../decide.ts'
import { listPowerCutHolds } from '../../guards/evaluate.ts'
import { Draft } from '../../state/draft.ts'
import type { HostStop } from '../../state/features/evidence.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { HostRecord, LiveHostState, State } from '../../state/types.ts'
import { addMs } from '../../time.ts'
import { findPowerRestoration } from './power-restorations.ts'
import { findCondition, getPresence } from './presence.ts'
import { SIGNS } from './signs.ts'
import { TRANSITIONS } from './transitions.ts'

const ago = (minutes: number) => addMs(NOON, -minutes * 60_000)

type Situation = {
  readonly silentMinutes?: number
  readonly watts?: number
  readonly usualWatts?: number
  readonly isToldToReboot?: boolean
  readonly meteredMinutes?: number
  readonly record?: Partial<HostRecord>
  readonly live?: Partial<LiveHostState>
  readonly policy?: Partial<HostPolicy>
}

/** Returns a site on which pve2 has stopped responding. */
function build({
  silentMinutes = 20,
  watts,
  usualWatts,
  isToldToReboot,
  meteredMinutes = 600,
  record,
  live,
  policy,
}: Situation) {
  const site = healthySiteState()
  const host = { ...site.policy.hosts.find(({ name }) => name === 'pve2')!, ...policy }
  const { device, outlet } = host.levels[0]![0]!
  const readings = { [outlet]: { state: 'on', watts, at: NOON } } as const
  const silence = { verdict: 'down', verdictSince: ago(silentMinutes - 1), lastLifeAt: ago(silentMinutes) } as const
  const pve2 = { ...site.liveHosts.pve2!, ...silence, failures: 3, healthySince: undefined, ...live }
  const draw = usualWatts && { mappingHash: host.mappingHash, running: { watts: usualWatts, at: ago(60) } }
  const run = { ended: { at: ago(1) }, hosts: [{ host: 'pve2', reboot: { cycles: 0 } }] }
  const state: State = {
    ...site,
    policy: {
      ...site.policy,
      standbyWatts: 5,
      hosts: site.policy.hosts.map((each) => (each.name === 'pve2' ? host : each)),
    },
    feeds: {},
    updateRuns: isToldToReboot ? { run } : {},
    hosts: { pve2: { host: 'pve2', cycleTimes: [], draw, ...record } },
    liveHosts: { ...site.liveHosts, pve2: { ...pve2, lastUserlandLifeAt: pve2.lastLifeAt } },
    liveDevices: { [device]: { ...site.liveDevices[device]!, since: ago(meteredMinutes), readings } },
  }
  return { state, host }
}

const shutdown: HostStop = { kind: 'shut-down', by: 'owner', at: ago(20) }
const guess: HostStop = { ...shutdown, isGuess: true }
const inUpdate: HostStop = { ...guess, by: 'update' }
const spare = { mayBeOff: true }

describe('the state of a silent host', () => {
  // The last column says whether the guard `shut-down` holds the host.
  test.each<[string, Situation, string, boolean]>([
    ['nothing is known', {}, 'failed no-reply', false],
    ['it has shut down', { record: { stop: shutdown } }, 'off shutdown', true],
    ['it is in standby', { watts: 2, record: { standbySince: ago(19) } }, 'off standby', true],
    ['its shutdown has hung', { watts: 90, record: { stop: shutdown } }, 'failed shutdown-overdue', true],
    [
      'it has just left its cluster',
      { silentMinutes: 2, watts: 90, record: { stop: { ...guess, at: ago(2) } } },
      'stopping shutdown-begun',
      true,
    ],
    ['it left its cluster and never went off', { watts: 90, record: { stop: guess } }, 'failed shutdown-overdue', true],
    [
      'it left during an update that had ordered no reboot',
      { watts: 90, record: { stop: inUpdate } },
      'failed shutdown-overdue',
      true,
    ],
    [
      'an update told it to reboot',
      { watts: 90, isToldToReboot: true, record: { stop: inUpdate } },
      'failed reboot-overdue',
      false,
    ],
    [
      'nobody saw it fall silent',
      { watts: 90, record: { isSilenceWatched: false } },
      'unknown silence-unwatched',
      true,
    ],
    [
      'its kernel has replied again since its shutdown',
      { live: { verdict: 'wedged', kernelBackAt: ago(15) }, record: { stop: shutdown } },
      'failed wedged',
      false,
    ],
    [
      'its kernel has kept replying since its shutdown',
      { live: { verdict: 'wedged' }, record: { stop: shutdown } },
      'failed wedged',
      true,
    ],
    [
      'it is a spare that draws as little as in a sleep',
      { policy: spare, usualWatts: 9, watts: 9 },
      'off may-be-off',
      true,
    ],
    [
      'it is a small spare whose announced reboot has hung',
      { policy: spare, usualWatts: 9, watts: 9, record: { stop: { ...shutdown, kind: 'rebooting' } } },
      'failed spare-failed',
      false,
    ],
    [
      'it is a small spare that draws more than usual',
      { policy: spare, usualWatts: 6, watts: 9 },
      'failed spare-failed',
      false,
    ],
    ['it left its cluster and has no meter', { record: { stop: guess } }, 'off shutdown', true],
    [
      'it was told to reboot while its meter was not read',
      { watts: 90, meteredMinutes: 15, isToldToReboot: true, record: { stop: inUpdate } },
      'failed shutdown-overdue',
      true,
    ],
    [
      'it left its cluster before the watchdog started',
      { watts: 90, live: { lastLifeAt: undefined }, record: { stop: guess } },
      'failed shutdown-overdue',
      true,
    ],
    [
      'its owner has just started it',
      { watts: 90, record: { stop: guess, startingSince: ago(1), bootGraceUntil: ago(-9) } },
      'starting power-on',
      true,
    ],
    [
      'its owner started it long ago',
      { watts: 90, record: { stop: guess, startingSince: ago(15), bootGraceUntil: ago(5) } },
      'failed start-overdue',
      true,
    ],
    ['it is rebooting', { record: { stop: { ...shutdown, kind: 'rebooting', at: ago(2) } } }, 'starting reboot', false],
    ['its reboot has hung', { record: { stop: { ...shutdown, kind: 'rebooting' } } }, 'failed no-reply', false],
    ['it is a spare', { policy: spare }, 'off may-be-off', true],
    ['it is a spare that draws power', { policy: spare, watts: 90 }, 'failed spare-failed', false],
    ['its peers see it', { live: { contradictedSince: ago(5) } }, 'running seen-by-peers', false],
    ['the watchdog runs on it', { policy: { runsHere: true } }, 'running runs-watchdog', false],
    ['its probes are broken', { live: { verdict: 'unknown', unknownRounds: 3 } }, 'unknown probes-broken', false],
  ])('follows from the evidence if %s', (_title, situation, expected, isHeld) => {
    const { state, host } = build(situation)
    const presence = getPresence(state, host, NOON)
    expect(`${presence.state} ${presence.evidence}`).toBe(expected)
    expect(listPowerCutHolds(state, host, 'recovery', NOON).some(({ code }) => code === 'shut-down')).toBe(isHeld)
  })

  test('is not called down in messages if the watchdog runs on that host', () => {
    expect(findCondition(build({ policy: { runsHere: true } }).state, 'pve2')).toBe('not responding')
    expect(findCondition(build({}).state, 'pve2')).toBe('down')
  })
})

describe('a gap in the readings of a UPS', () => {
  function findSign(neighbour: Partial<LiveHostState>, neighbourUnits = ['rack']) {
    const { state, host } = build({ silentMinutes: 4 })
    const hosts = [
      { host: 'pve2', units: ['rack'] },
      { host: 'pve1', units: neighbourUnits },
    ]
    const gap = { since: ago(4), until: ago(3) }
    const site = {
      ...state,
      policy: { ...state.policy, ups: { hosts, units: [] } },
      upsUnits: { rack: { unit: 'rack', supply: 'mains', gap } },
      liveHosts: { ...state.liveHosts, pve1: { ...state.liveHosts.pve1, ...neighbour } },
    } as unknown as State
    return findPowerRestoration(site, host, ago(4), NOON)?.description
  }
  const steady = { healthySince: ago(60), lastLifeAt: NOON }

  test('is not taken for a blackout if another host on that UPS ran through it', () => {
    expect(findSign(steady)).toBeUndefined()
  })

  test('may have been a blackout if the other host was away, has not replied since, or has a second supply', () => {
    expect(findSign({ ...steady, healthySince: ago(1) })).toBe('UPS rack came back')
    expect(findSign({ ...steady, lastLifeAt: ago(3.5) })).toBe('UPS rack came back')
    expect(findSign(steady, ['rack', 'other'])).toBe('UPS rack came back')
  })
})

describe('the cache of presence', () => {
  test('lets a round derive the presence of each host once during a mass failure', () => {
    let state = healthySiteState({ feeds: {} })
    const { hosts, intervalMs } = state.policy
    const playSilentRound = (round: number) => {
      const now = addMs(NOON, round * intervalMs)
      const silence = { vantage: 'here', round, says: 'silence', proves: 'none', sentAt: now, receivedAt: now } as const
      const evidence = hosts.flatMap(({ name, channels }) =>
        channels.map((channel) => ({ ...silence, host: name, channel: channel.name, detail: 'no reply' })),
      )
      state = decide(state, { kind: 'round', round, evidence }, now).state
    }
    for (let round = 1; round <= 6; round += 1) playSilentRound(round)
    expect(Object.values(state.alerts)).toContainEqual(expect.objectContaining({ name: 'ProxmoxStorm' }))

    // Every derivation begins with the first row of the table.
    const firstSign = vi.spyOn(SIGNS[TRANSITIONS[0]!.on], 'find')
    onTestFinished(() => firstSign.mockRestore())
    playSilentRound(7)
    expect(firstSign.mock.calls.map(([{ host }]) => host.name).sort()).toEqual(hosts.map(({ name }) => name).sort())
  })

  test('does not hide a shutdown from the guards if the same decision records it', () => {
    const { state, host } = build({})
    const draft = new Draft(state, NOON)
    // As in a round, every guard asks about the same time.
    draft.updateProbeRound({ lastTickAt: NOON })
    // From the first change on, a draft edits the same objects in place.
    draft.updateHostRecord('pve2', {})
    for (const each of [draft.state, { ...draft.state }]) {
      const listHolds = () => listPowerCutHolds(each, host, 'recovery', NOON).map(({ code }) => code)
      draft.updateHostRecord('pve2', { stop: undefined })
      expect(listHolds()).not.toContain('shut-down')
      draft.updateHostRecord('pve2', { stop: shutdown })
      expect(listHolds()).toContain('shut-down')
    }
  })

  test('does not answer for another time or another state', () => {
    const { state, host } = build({ record: { stop: { ...shutdown, kind: 'rebooting', at: ago(2) } } })
    expect(getPresence(state, host, NOON).state).toBe('starting')
    expect(getPresence({ ...state, hosts: {} }, host, NOON).state).toBe('failed')
    expect(getPresence(state, host, NOON).state).toBe('starting')
    expect(getPresence(state, host, addMs(NOON, host.bootGraceMs)).state).toBe('failed')
  })
})

test('the table of transitions uses every sign', () => {
  expect(new Set(TRANSITIONS.map(({ on }) => on))).toEqual(new Set(Object.keys(SIGNS)))
})
