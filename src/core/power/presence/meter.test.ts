import { expect, test } from 'vitest'
import { ago, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow, POLICY, stripNow } from '../../../../test/faces/situation.ts'
import { Draft } from '../../state/draft.ts'
import type { HostPolicy } from '../../state/policy.ts'
import type { HostRecord, State } from '../../state/types.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../time.ts'
import { learnPowerDraw } from './learn-draw.ts'
import { readDraw, readMeter } from './meter.ts'

const HOST = POLICY.hosts.find(({ name }) => name === 'pve2') as HostPolicy

type Known = {
  running?: number
  off?: number
  earlierWatts?: number
  standbyWatts?: number
  ageMs?: number
  record?: Partial<HostRecord>
}

function stateWith(watts: number, { running, off, earlierWatts, standbyWatts, ageMs = HOUR_MS, record }: Known): State {
  const at = ago(ageMs)
  const learnedOff = off === undefined ? undefined : { watts: off, at, earlierWatts }
  const draw =
    running === undefined
      ? undefined
      : { mappingHash: HOST.mappingHash, running: { watts: running, at }, off: learnedOff }
  return healthySiteState({
    policy: { ...POLICY, standbyWatts },
    hosts: { pve2: { host: 'pve2', cycleTimes: [], draw, ...record } },
    liveDevices: { strip: stripNow({ readings: { 1: { state: 'on', watts, at: NOON } } }) },
  })
}

test.for([
  [4, {}, 'off'],
  [8, {}, 'unknown'],
  [60, {}, 'running'],
  [7, { running: 7 }, 'running'],
  [25, { running: 140 }, 'unknown'],
  [25, { running: 140, off: 24 }, 'off'],
  [3, { running: 60, off: 0.5 }, 'off'],
  [4, { running: 4 }, 'unknown'],
  [4, { running: 4, off: 0.5 }, 'running'],
  [25, { running: 30, off: 18, earlierWatts: 18 }, 'unknown'],
  [32, {}, 'unknown'],
  [14, { running: 40, off: 14 }, 'off'],
  // One shutdown may have stalled, but two that agree have not.
  [11, { running: 20, off: 11 }, 'unknown'],
  [11, { running: 20, off: 11, earlierWatts: 11 }, 'off'],
  [18, { running: 60, off: 18, earlierWatts: 0.6 }, 'unknown'],
  [7, { running: 7, standbyWatts: 10 }, 'off'],
  [25, { running: 140, off: 25, standbyWatts: 5 }, 'running'],
  [0, { standbyWatts: 0 }, 'unknown'],
] as const)('a reading of %d W, given %j, shows %s', ([watts, known, shows]) => {
  expect(readMeter(stateWith(watts, known), HOST).shows).toBe(shows)
})

test('an unclear reading still refuses the cuts that the fixed limit refuses', () => {
  expect(readMeter(stateWith(4, { running: 4 }), HOST)).toMatchObject({ suggests: 'off' })
  expect(readMeter(stateWith(8, { running: 60 }), HOST)).toMatchObject({ suggests: 'running' })
  expect(readMeter(stateWith(8, { running: 60 }), { ...HOST, mayBeOff: true }).suggests).toBe('off')
})

test('what was learned does not apply to other outlets', () => {
  expect(readMeter(stateWith(8, { running: 60, off: 8 }), { ...HOST, mappingHash: 'other' }).shows).toBe('unknown')
})

function learn(state: State, liveHost: State['liveHosts'][string]) {
  const draft = new Draft({ ...state, liveHosts: { pve2: liveHost } }, NOON)
  learnPowerDraw(draft, HOST, readDraw(draft.state, HOST))
  const { running, off } = draft.state.hosts.pve2?.draw ?? {}
  return [running?.watts, off?.watts]
}

test('the usual draw follows a lower reading at once, and a higher one after a day', () => {
  const up = { ...hostNow('pve2', 'up'), verdictSince: ago(HOUR_MS), healthySince: ago(HOUR_MS), lastLifeAt: NOON }
  expect(learn(stateWith(40, { running: 60 }), up)).toEqual([40, undefined])
  expect(learn(stateWith(90, { running: 60 }), up)).toEqual([60, undefined])
  expect(learn(stateWith(90, { running: 60, ageMs: DAY_MS }), up)).toEqual([90, undefined])
  const justBooted = { running: 60, record: { backAt: ago(MINUTE_MS) } }
  expect(learn(stateWith(8, justBooted), up)).toEqual([60, undefined])
})

test('a draw that varies between idle and full load is stored at most six times a day', () => {
  const up = { ...hostNow('pve2', 'up'), verdictSince: ago(HOUR_MS), healthySince: ago(HOUR_MS), lastLifeAt: NOON }
  // The worst day begins at full load, and the draw then falls slowly.
  const stored = new Set([150])
  for (let watts = 150; watts >= 45; watts -= 1) {
    stored.add(learn(stateWith(watts, { running: Math.min(...stored) }), up)[0] ?? 0)
  }
  expect(stored.size).toBeLessThanOrEqual(6)
})

test('standby power is learned only after an announced shutdown, and not from a shutdown that hangs', () => {
  const down = { ...hostNow('pve2', 'down', 3), healthySince: undefined, lastLifeAt: ago(2 * MINUTE_MS) }
  const stop = { kind: 'shut-down', by: 'owner', at: ago(3 * MINUTE_MS) } as const
  expect(learn(stateWith(8, { running: 60, record: { stop } }), down)).toEqual([60, 8])
  expect(learn(stateWith(8, { running: 60 }), down)).toEqual([60, undefined])
  expect(learn(stateWith(8, { running: 60, record: { stop: { ...stop, isGuess: true } } }), down)).toEqual([
    60,
    undefined,
  ])
  expect(learn(stateWith(7, { running: 8, record: { stop } }), down)).toEqual([8, undefined])
  expect(learn(stateWith(60, { running: 200, record: { stop } }), down)).toEqual([200, undefined])
})

test.for([
  ['a slow shutdown ends', 0.6, { running: 60, off: 18 }, 0.6],
  ['a slow shutdown ends below the range of the meter', 0, { running: 36, off: 11 }, 0],
  ['a server in standby is unplugged', 0, { running: 90, off: 14, ageMs: 6 * MINUTE_MS }, 14],
  ['a large server goes into standby', 32, { running: 140 }, 32],
] as const)('the right standby power is stored if %s', ([, watts, known, expected]) => {
  const down = { ...hostNow('pve2', 'down', 3), healthySince: undefined, lastLifeAt: ago(2 * MINUTE_MS) }
  const stop = { kind: 'shut-down', by: 'owner', at: ago(8 * MINUTE_MS) } as const
  expect(learn(stateWith(watts, { ageMs: MINUTE_MS, ...known, record: { stop } }), down)[1]).toBe(expected)
})
