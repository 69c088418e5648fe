import { expect, test } from 'vitest'
import { decideBreadcrumbAction } from '../../src/core/pair/breadcrumbs.ts'
import { decideWithMultipleInstances } from '../../src/core/pair/decide.ts'
import { buildSharedVerdicts, findHealthierMember } from '../../src/core/pair/members.ts'
import type { HeadRecord, Member } from '../../src/core/pair/records.ts'
import { toLocalInstant, updateClockMapping } from '../../src/core/pair/shared-clock.ts'
import { Draft } from '../../src/core/state/draft.ts'
import { outletKey, type PowerOperation } from '../../src/core/state/features/power.ts'
import { getRoundState } from '../../src/core/state/initial.ts'
import type { MultiInstanceInput, State } from '../../src/core/state/types.ts'
import { addMs } from '../../src/core/time.ts'
import { NOON } from '../faces/clock.ts'
import { healthySiteState, hostNow, powerCyclingState } from '../faces/situation.ts'

const CYCLE = Object.values(powerCyclingState().operations)[0]!
const OUTLET = CYCLE.outlets[0]!.ref
const HOUR_MS = 3_600_000

function judged(state: State, hasLeaderState = true) {
  const debt = {
    ...OUTLET,
    operation: CYCLE.id,
    target: 'pve2',
    reason: '',
    offAt: addMs(NOON, -HOUR_MS),
    holdMs: 1000,
  }
  return decideBreadcrumbAction(state, debt, { hasLeaderState, offMayBeInFlight: false }, NOON)
}

const during = (changes: Partial<PowerOperation>) => ({
  ...powerCyclingState(),
  operations: { [CYCLE.id]: { ...CYCLE, mustBeOnBy: addMs(NOON, -1), ...changes } },
})

test('a former leader leaves the ON to a known leader until it is overdue', () => {
  const inTime = during({ mustBeOnBy: addMs(NOON, 1000) })
  expect([judged(inTime), judged(during({})), judged(inTime, false)]).toEqual(['wait', 'pay', 'pay'])
})

test('a former leader does not turn on an outlet that another operation holds off', () => {
  expect([judged(during({ id: 'another' })), judged(during({ kind: 'off' }))]).toEqual(['forget', 'forget'])
})

test('a former leader does not turn on an outlet that a person turned off, unless the leader may have lost rows', () => {
  const state = structuredClone(healthySiteState())
  Object.assign(state.outlets, { [outletKey(OUTLET)]: { manuallyOffSince: NOON } })
  expect(judged(state)).toBe('forget')
  const draft = new Draft(state, NOON)
  draft.updateMeta({ forcedDryRun: 'etcd was restored.' })
  expect(judged(draft.state)).toBe('pay')
})

const FOLLOWER = { role: 'follower', policy: { witnesses: 1, aloneForMs: 0, whenAlone: 'hold' }, vantages: {} } as const
const TAKEOVER = {
  pair: { ...FOLLOWER, role: 'leader' },
  takeover: { name: 'b', from: 'a', leaseMs: 15_000, breadcrumbs: [] },
} as const

const decided = (state: State, input: Partial<MultiInstanceInput>, now = NOON) =>
  decideWithMultipleInstances(state, { kind: 'pair', pair: FOLLOWER, ...input }, now).state

test('an instance that was suspended drops its verdicts, whether etcd or its own clock reveals the gap', () => {
  const isDown = (state: State) => state.liveHosts.pve2?.verdict === 'down'
  const state = healthySiteState({ liveHosts: { pve2: hostNow('pve2', 'down', 8) } })
  const fresh = [decided(state, {}), decided(state, TAKEOVER)]
  const stale = [decided(state, { wasStalled: true }), decided(state, TAKEOVER, addMs(NOON, HOUR_MS))]
  expect([...fresh, ...stale].map(isDown)).toEqual([true, true, false, false])
})

test('a successor does not trust its own reading of an outlet that the former leader was switching', () => {
  const { readings } = decided({ ...powerCyclingState(), liveDevices: healthySiteState().liveDevices }, TAKEOVER)
    .liveDevices[OUTLET.device]!
  expect(
    Object.keys(healthySiteState().liveDevices[OUTLET.device]!.readings).filter((outlet) => !(outlet in readings)),
  ).toEqual([OUTLET.outlet])
})

test('a follower writes none of the rows that a single instance writes at its start', () => {
  const state = decided(healthySiteState(), {})
  const breadcrumbs = [{ ...OUTLET, operation: 'lost', target: 'pve2', reason: '', offAt: NOON, holdMs: 1000 }]
  expect(decideWithMultipleInstances(state, { kind: 'marks-found', breadcrumbs }, NOON).state.operations).toEqual({})
})

test('a witness reports nothing from an old round, and reports a host alive after one reply from its kernel', () => {
  const state = healthySiteState({ liveHosts: { pve2: { ...hostNow('pve2', 'down', 8), wedgedRounds: 1 } } })
  const after = (ms: number) => buildSharedVerdicts(state, addMs(getRoundState(state).at, ms), () => ({ loss: 0 }))
  expect(after(2 * state.policy.intervalMs)).toEqual({ pve2: { verdict: 'wedged', loss: 0 } })
  expect(after(2 * state.policy.intervalMs + 1)).toEqual({})
})

test('leadership is not handed to an observer, nor to an instance with a problem of its own', () => {
  const member = (problems: string[], observer = false) => ({ problems, observer }) as unknown as Member
  const others = [member([], true), member(['cannot write its state']), member(['cannot reach a'])]
  expect(findHealthierMember(member(['cannot reach a', 'cannot reach b']), others)).toBe(others[2])
})

const NOW = { bootId: 'this', monoMs: 60_000, wallMs: 9 * HOUR_MS }
const HEAD = { pairMs: HOUR_MS, wallMs: NOW.wallMs } as HeadRecord

test('an instant counts as from an earlier boot if it precedes this boot or is an estimate', () => {
  const bootOf = (agoMs: number, isGuess: boolean) =>
    toLocalInstant(HOUR_MS - agoMs, { pairMs: HOUR_MS, at: NOW, isGuess }, NOW).bootId
  expect([bootOf(1000, false), bootOf(1000, true), bootOf(61_000, false)]).toEqual([
    'this',
    'before-this-boot',
    'before-this-boot',
  ])
})

test('pair time that has run ahead of the leader is set back, so that no hold is cut short', () => {
  const ahead = { pairMs: HOUR_MS + 30_000, at: NOW, isGuess: false }
  expect([
    updateClockMapping(ahead, HEAD, NOW, 30_000).pairMs,
    updateClockMapping(ahead, HEAD, NOW, 29_000).pairMs,
  ]).toEqual([ahead.pairMs, HOUR_MS])
})

test('pair time from an earlier boot is an estimate until a leader has been seen', () => {
  const known = { pairMs: HOUR_MS, at: { ...NOW, bootId: 'earlier' }, isGuess: false }
  expect([
    updateClockMapping(known, HEAD, NOW, undefined).isGuess,
    updateClockMapping(known, HEAD, NOW, 0).isGuess,
  ]).toEqual([true, false])
})
