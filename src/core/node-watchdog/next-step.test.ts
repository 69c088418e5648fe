import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  disarmObservationFixture,
  disarmRowFixture,
  maskedMuxUnit,
  NOW,
  nodeFactsFixture,
} from '../../../test/support/core/node-watchdog/observations.ts'
import type { DisarmRow } from '../state/features/disarm.ts'
import { addMs } from '../time.ts'
import { nextNodeWatchdogStep, rearmIfExpired } from './next-step.ts'
import { checkDisarm } from './preconditions.ts'
import { adjustDisarmAfterReboot } from './restart.ts'
import type { DisarmObservation, DisarmStep } from './types.ts'

const looked = (facts = nodeFactsFixture(), agoMs = 1_000) => ({
  inside: { ok: true as const, at: addMs(NOW, -agoMs), facts },
})
const released = { armedState: 'disarmed', nodesHoldingWatchdog: [] } as const
const PVE2 = { id: 'disarm/pve2', reason: 'work on pve2', needsSetting: true, mustRevertSetting: true }
const closed = { holders: [], units: maskedMuxUnit(0), devices: [], modules: [], deviceNode: false }
const softdogLeft = { holders: [], units: maskedMuxUnit(0), devices: [{ name: 'watchdog0', state: 'inactive' }] }
const good = (more: Partial<DisarmRow> = {}) => disarmRowFixture({ permanent: true, ...more })
const after = (ms: number) => ({ now: addMs(NOW, ms) })

const TABLE: readonly [string, DisarmRow, DisarmObservation, DisarmStep['do'] | string][] = [
  ['HA is asked to let go', disarmRowFixture(), disarmObservationFixture(), 'disarm-ha'],
  ['what a person has disarmed is not taken over', disarmRowFixture(), disarmObservationFixture(released), 'settle'],
  [
    'the LRMs are awaited after a person’s request, too',
    disarmRowFixture(),
    disarmObservationFixture({ armedState: 'disarming' }),
    'wait',
  ],
  [
    'what another feature has disarmed is joined',
    disarmRowFixture(),
    disarmObservationFixture({ ...released, owners: [PVE2] }),
    'disarm-ha',
  ],
  [
    'it is waited for',
    disarmRowFixture({ mustRearmHa: true, askedAt: NOW }),
    disarmObservationFixture({ armedState: 'disarming' }),
    'wait',
  ],
  [
    'each LRM has to let go',
    disarmRowFixture({ mustRearmHa: true }),
    disarmObservationFixture({ armedState: 'disarmed', nodesHoldingWatchdog: ['pve2'] }),
    'wait',
  ],
  [
    'a view without quorum proves nothing',
    disarmRowFixture({ mustRearmHa: true }),
    disarmObservationFixture({ ...released, trusted: false }),
    'wait',
  ],
  [
    'a request that was lost is made again',
    disarmRowFixture({ mustRearmHa: true, askedAt: NOW }),
    disarmObservationFixture(after(31_000)),
    'disarm-ha',
  ],
  ['it is disarmed', disarmRowFixture({ mustRearmHa: true }), disarmObservationFixture(released), 'settle'],
  [
    'HA never lets go',
    disarmRowFixture({ mustRearmHa: true }),
    disarmObservationFixture({ armedState: 'disarming', ...after(901_000) }),
    'turn-back',
  ],
  [
    'it stays as it is',
    disarmRowFixture({ mustRearmHa: true, settledAt: NOW }),
    disarmObservationFixture(released),
    'wait',
  ],
  [
    'nothing is begun without quorum',
    disarmRowFixture(),
    disarmObservationFixture({ trusted: false }),
    'turn-back not-trusted',
  ],
  [
    'nothing while HA moves',
    disarmRowFixture(),
    disarmObservationFixture({ haActivity: 'HA is busy.' }),
    'turn-back ha-transition',
  ],
  ['an old HA', disarmRowFixture(), disarmObservationFixture({ armedState: 'unknown' }), 'turn-back too-old'],
  [
    'nothing to disarm',
    disarmRowFixture(),
    disarmObservationFixture({ armedState: 'standby', services: [], nodesHoldingWatchdog: [] }),
    'turn-back nothing-to-disarm',
  ],
  [
    'without services an LRM still holds',
    disarmRowFixture(),
    disarmObservationFixture({ armedState: 'standby', services: [] }),
    'disarm-ha',
  ],
  [
    'an old HA that still holds',
    disarmRowFixture(),
    disarmObservationFixture({ armedState: 'unknown', services: [] }),
    'turn-back not-released',
  ],

  ['for good: HA first', good(), disarmObservationFixture(looked()), 'disarm-ha'],
  ['for good: a look before anything', good({ mustRearmHa: true }), disarmObservationFixture(released), 'look'],
  [
    'for good: an old look is none',
    good({ mustRearmHa: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture(), 16_000) }),
    'look',
  ],
  [
    'for good: clients',
    good({ mustRearmHa: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture({ marker: true })) }),
    'wait',
  ],
  [
    'for good: masked first',
    good({ mustRearmHa: true }),
    disarmObservationFixture({ ...released, ...looked() }),
    'act mask-mux',
  ],
  [
    'for good: then stopped',
    good({ mustRearmHa: true, muxModified: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture({ units: maskedMuxUnit(77) })) }),
    'act stop-mux',
  ],
  [
    'for good: then softdog goes',
    good({ mustRearmHa: true, muxModified: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture(softdogLeft)) }),
    'act unload-softdog',
  ],
  [
    'for good: closed and removed',
    good({ mustRearmHa: true, muxModified: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture(closed)) }),
    'settle',
  ],
  [
    'for good without HA in use',
    good(),
    disarmObservationFixture({ armedState: 'standby', services: [], ...looked() }),
    'act mask-mux',
  ],
  [
    'for good before 9.2 without HA in use',
    good(),
    disarmObservationFixture({ armedState: 'unknown', services: [], ...looked() }),
    'act mask-mux',
  ],
  ['for good: not reached', good(), disarmObservationFixture({ isReachable: false }), 'turn-back no-inside'],
  ['for good: quorum', good(), disarmObservationFixture({ costsQuorum: true, ...looked() }), 'turn-back quorum-cost'],
  [
    'for good: quorum is accepted',
    good({ acceptsQuorumLoss: true }),
    disarmObservationFixture({ costsQuorum: true }),
    'disarm-ha',
  ],
  [
    'for good: a device that cannot be stopped',
    good(),
    disarmObservationFixture(
      looked(nodeFactsFixture({ devices: [{ name: 'watchdog0', state: 'active', nowayout: true }] })),
    ),
    'turn-back nowayout',
  ],
  [
    'for good: a device that is not reported',
    good(),
    disarmObservationFixture(looked(nodeFactsFixture({ devices: [] }))),
    'turn-back nowayout',
  ],
  [
    'for good: held by another',
    good(),
    disarmObservationFixture(
      looked(nodeFactsFixture({ holders: [{ device: '/dev/watchdog0', pid: 1, command: 'systemd' }] })),
    ),
    'turn-back device-held',
  ],
  [
    'for good: not root',
    good(),
    disarmObservationFixture(looked(nodeFactsFixture({ root: false }))),
    'turn-back not-root',
  ],

  [
    'armed again: HA is asked',
    disarmRowFixture({ goal: 'armed', mustRearmHa: true }),
    disarmObservationFixture(released),
    'arm-ha',
  ],
  [
    'armed again: asked blindly, too',
    disarmRowFixture({ goal: 'armed', mustRearmHa: true }),
    disarmObservationFixture({ trusted: false }),
    'arm-ha',
  ],
  [
    'armed again: not at once again',
    disarmRowFixture({ goal: 'armed', mustRearmHa: true, askedAt: NOW }),
    disarmObservationFixture(released),
    'wait',
  ],
  [
    'armed again: it is',
    disarmRowFixture({ goal: 'armed', mustRearmHa: true, askedAt: NOW }),
    disarmObservationFixture(),
    'forget',
  ],
  [
    'armed again: others want it so',
    disarmRowFixture({ goal: 'armed', mustRearmHa: true }),
    disarmObservationFixture({ ...released, owners: [PVE2] }),
    'forget',
  ],
  ['armed again: nothing was done', disarmRowFixture({ goal: 'armed' }), disarmObservationFixture(), 'forget'],
  [
    'armed again: first the mux',
    good({ goal: 'armed', mustRearmHa: true, muxModified: true }),
    disarmObservationFixture(released),
    'look',
  ],
  [
    'armed again: unmasked',
    good({ goal: 'armed', mustRearmHa: true, muxModified: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture(closed)) }),
    'act unmask-mux',
  ],
  [
    'armed again: started',
    good({ goal: 'armed', mustRearmHa: true, muxModified: true }),
    disarmObservationFixture({ ...released, ...looked(nodeFactsFixture({ ...closed, units: {} })) }),
    'act start-mux',
  ],
]

const shown = (step: DisarmStep) =>
  step.do === 'act' ? `act ${step.muxAction}` : step.do === 'turn-back' ? `turn-back ${step.code}` : step.do

describe('the next step', () => {
  it.each(TABLE)('%s', (_, given, seen, expected) => {
    const step = shown(nextNodeWatchdogStep(given, seen))
    expect(expected.includes(' ') ? step : step.split(' ')[0]).toBe(expected)
  })

  it('the refusal lists the manual commands if HA cannot be disarmed through the API', () => {
    const no = checkDisarm(
      disarmRowFixture(),
      disarmObservationFixture({ armedState: 'unknown', services: ['vm:100', 'ct:101'] }),
    )
    expect(no?.sentence).toContain('ha-manager set vm:100 --state ignored; ha-manager set ct:101 --state ignored')
    expect(no?.sentence).toContain('back to started, or to stopped if the guest should stay off.')
  })
})

const at = fc.integer({ min: -100_000, max: 4_000_000 }).map((ms) => addMs(NOW, ms))
const facts = fc.record({
  root: fc.boolean(),
  marker: fc.boolean(),
  deviceNode: fc.boolean(),
  holders: fc.array(
    fc.record({
      device: fc.constant('/dev/watchdog'),
      pid: fc.nat(9),
      command: fc.constantFrom('watchdog-mux', 'systemd'),
    }),
    { maxLength: 2 },
  ),
  devices: fc.array(
    fc.record(
      { name: fc.constant('watchdog0'), state: fc.constantFrom('active', 'inactive'), nowayout: fc.boolean() },
      { requiredKeys: ['name'] },
    ),
    { maxLength: 2 },
  ),
  modules: fc.constantFrom([], [{ name: 'softdog', parameters: {} }]),
  units: fc.record({
    'watchdog-mux': fc.record({
      enabled: fc.constantFrom('masked', 'enabled'),
      activeState: fc.constant('active'),
      pid: fc.constantFrom(0, 77),
    }),
  }),
})
const anyObservation = fc.record(
  {
    now: at,
    trusted: fc.boolean(),
    armedState: fc.constantFrom('armed', 'standby', 'disarming', 'disarmed', 'unknown'),
    haActivity: fc.constant('HA is busy.'),
    services: fc.constantFrom([], ['vm:100']),
    nodesHoldingWatchdog: fc.constantFrom([], ['pve2']),
    isClusterMember: fc.boolean(),
    online: fc.boolean(),
    costsQuorum: fc.boolean(),
    isReachable: fc.boolean(),
    inside: fc.oneof(
      fc.record({ ok: fc.constant(true as const), at, facts }),
      fc.record({ ok: fc.constant(false as const), at, sentence: fc.constant('no') }),
    ),
    owners: fc.constantFrom([], [PVE2]),
  },
  {
    requiredKeys: [
      'now',
      'trusted',
      'armedState',
      'services',
      'nodesHoldingWatchdog',
      'isClusterMember',
      'online',
      'isReachable',
      'owners',
    ],
  },
) as fc.Arbitrary<DisarmObservation>
const anyRow = fc
  .record({
    goal: fc.constantFrom('disarmed', 'armed'),
    permanent: fc.boolean(),
    acceptsQuorumLoss: fc.boolean(),
    mustRearmHa: fc.boolean(),
    muxModified: fc.boolean(),
    since: at,
    askedAt: fc.option(at, { nil: undefined }),
    settledAt: fc.option(fc.constant(NOW), { nil: undefined }),
  })
  .map((more) => disarmRowFixture(more as Partial<DisarmRow>))

/** The state in which watchdog-mux is about to be stopped. Each case changes a few fields. */
const READY = {
  row: good({ mustRearmHa: true, muxModified: true }),
  observation: disarmObservationFixture({ ...released, ...looked(nodeFactsFixture({ units: maskedMuxUnit(77) })) }),
}
const nearly = fc
  .tuple(anyRow, anyObservation, fc.array(fc.nat(23), { maxLength: 3 }), facts)
  .map(([otherRow, otherObservation, picks, otherFacts]) => {
    const one = <T extends object>(base: T, other: T, first: number): T => {
      const entries = Object.keys(base).map((key, index) => {
        const name = key as keyof T
        return [key, picks.includes(first + index) ? other[name] : base[name]]
      })
      return Object.fromEntries(entries) as T
    }
    const { goal, permanent, acceptsQuorumLoss, mustRearmHa } = READY.row
    const some = { goal, permanent, acceptsQuorumLoss, mustRearmHa }
    const changed = one<Partial<DisarmRow>>(some, otherRow, 0)
    const within = one(
      nodeFactsFixture({ units: maskedMuxUnit(77) }),
      otherFacts as ReturnType<typeof nodeFactsFixture>,
      16,
    )
    const seen = one(
      { ...READY.observation, ...looked(within) },
      { haActivity: undefined, ...otherObservation } as DisarmObservation,
      4,
    )
    return [{ ...READY.row, ...changed }, picks.includes(15) ? { ...seen, haActivity: 'HA is busy.' } : seen] as const
  })

const RUNS = { numRuns: 3_000 }

describe('for any observation', () => {
  it('watchdog-mux is never stopped while it has clients, HA holds the watchdog, or the device cannot be stopped', async () => {
    let stops = 0
    await fc.assert(
      fc.property(nearly, ([given, seen]) => {
        const step = nextNodeWatchdogStep(given, seen)
        if (step.do !== 'act' || step.muxAction !== 'stop-mux') return
        stops += 1
        const { inside: view, now } = seen
        expect(given).toMatchObject({ goal: 'disarmed', permanent: true })
        expect(view?.ok === true && now.monoMs - view.at.monoMs <= 15_000).toBe(true)
        const known = view?.ok === true ? view.facts : nodeFactsFixture()
        expect(known.marker).toBe(false)
        expect(known.holders.every(({ command }) => command === 'watchdog-mux')).toBe(true)
        expect(
          known.holders.length === 0 ||
            known.devices.every((each) => each.state === 'inactive' || each.nowayout === false),
        ).toBe(true)
        expect(seen).toMatchObject({ trusted: true, online: true })
        expect(seen.haActivity).toBeUndefined()
        expect(given.acceptsQuorumLoss || seen.costsQuorum === false).toBe(true)
        if (given.mustRearmHa || seen.armedState === 'disarmed')
          expect(seen).toMatchObject({ armedState: 'disarmed', nodesHoldingWatchdog: [] })
        else expect(seen.services).toEqual([])
      }),
      { numRuns: 20_000 },
    )
    expect(stops).toBeGreaterThan(1_000)
  })

  it('HA is disarmed only with quorum, while it is idle, and for a request that says how long', async () => {
    await fc.assert(
      fc.property(anyRow, anyObservation, (given, seen) => {
        if (nextNodeWatchdogStep(given, seen).do !== 'disarm-ha') return
        expect(seen.trusted).toBe(true)
        expect(seen.haActivity).toBeUndefined()
        expect(given.permanent || given.rearmAt !== undefined).toBe(true)
      }),
      RUNS,
    )
  })

  it('a temporary disarm never touches watchdog-mux, and is undone at its deadline', async () => {
    await fc.assert(
      fc.property(anyRow, anyObservation, (given, seen) => {
        if (given.permanent || given.muxModified) return
        expect(nextNodeWatchdogStep(given, seen).do).not.toBe('act')
        const late = { ...seen, now: addMs(NOW, 7_200_000) }
        const due = rearmIfExpired(given, late)
        expect(due.goal).toBe('armed')
        expect(['arm-ha', 'wait', 'forget']).toContain(nextNodeWatchdogStep(due, late).do)
      }),
      RUNS,
    )
  })

  it('arming never disarms anything, and its row is deleted only once the watchdog is armed', async () => {
    await fc.assert(
      fc.property(anyRow, anyObservation, (given, seen) => {
        if (given.goal !== 'armed') return
        const step = nextNodeWatchdogStep(given, seen)
        expect(['arm-ha', 'wait', 'look', 'forget', 'act']).toContain(step.do)
        if (step.do === 'act') expect(['unmask-mux', 'start-mux']).toContain(step.muxAction)
        if (step.do !== 'forget') return
        if (given.mustRearmHa && seen.owners.length === 0) {
          expect(seen.trusted && (seen.armedState === 'armed' || seen.armedState === 'standby')).toBe(true)
        }
      }),
      RUNS,
    )
  })
})

describe('a disarm request from an earlier boot', () => {
  const boot = (wallMs: number) => ({ wallMs, bootId: 'next', monoMs: 5 })
  it('a disarm request keeps its wall-clock deadline across a reboot', () => {
    const kept = adjustDisarmAfterReboot(disarmRowFixture(), boot(NOW.wallMs + 3_600_000))
    expect(kept.rearmAt).toEqual({ wallMs: NOW.wallMs + 7_200_000, bootId: 'next', monoMs: 3_600_005 })
    expect(rearmIfExpired(kept, { now: kept.rearmAt! }).goal).toBe('armed')
  })
  it('after a reboot, a disarm request ends at once if it is overdue, and within its duration if the clock starts in 1970', () => {
    expect(
      rearmIfExpired(adjustDisarmAfterReboot(disarmRowFixture(), boot(NOW.wallMs + 1e9)), {
        now: boot(NOW.wallMs + 1e9),
      }).goal,
    ).toBe('armed')
    expect(adjustDisarmAfterReboot(disarmRowFixture(), boot(0)).rearmAt?.monoMs).toBe(7_200_005)
  })
})
