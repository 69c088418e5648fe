import { expect, test } from 'vitest'
import { NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { addMs } from '../../time.ts'
import { hasGoneOff } from './seen-off.ts'

/** Reports whether pve2 counts as off to a process that started `agoMs` ago and has never had a reply from it. */
function countsAsOff(agoMs: number, watts?: number): boolean {
  const state = healthySiteState()
  const { channels, levels } = state.policy.hosts.find(({ name }) => name === 'pve2')!
  const { device, outlet } = levels[0]![0]!
  const latest = Object.fromEntries(channels.map(({ name }) => [name, { says: 'silence', sentAt: NOON }]))
  const readings = { [outlet]: { state: 'on', watts, at: NOON } }
  const restarted = {
    ...state,
    policy: { ...state.policy, standbyWatts: 5 },
    liveRound: { now: { ...state.liveRound.now, startedAt: addMs(NOON, -agoMs) } },
    liveHosts: { pve2: { ...state.liveHosts.pve2, lastLifeAt: undefined, latest } },
    liveDevices: watts === undefined ? {} : { [device]: { reachable: true, readings } },
  }
  return hasGoneOff(restarted, getPolicyIndex(restarted.policy).host('pve2')!, NOON)
}

test('right after a restart, a host that does not respond is not verified off until its meter has been read', () => {
  expect(countsAsOff(2_000)).toBe(false)
  expect(countsAsOff(2_000, 60)).toBe(false)
  expect(countsAsOff(2_000, 0)).toBe(true)
})

test('a meter that is never read delays the verification for at most 90 s', () => {
  expect(countsAsOff(90_000)).toBe(true)
})
