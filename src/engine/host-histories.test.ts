import { expect, test } from 'vitest'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { healthySiteState, POLICY, powerCyclingState, stripNow } from '../../test/faces/situation.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { State } from '../core/state/types.ts'
import { HostHistories, MAX_HISTORY_ROUNDS, MAX_HISTORY_SAMPLES } from './host-histories.ts'

function after(...states: State[]): HostHistories {
  const histories = new HostHistories()
  for (const state of states) histories.record(state, new FakeDaemon(state).probeStats())
  return histories
}
const withHosts = (hosts: readonly HostPolicy[]) => healthySiteState({ policy: { ...POLICY, hosts } })

test('a round without a reply has no response time, and an unreachable device has no watts', () => {
  const histories = after(
    healthySiteState(),
    powerCyclingState(),
    healthySiteState({ liveHosts: {}, liveDevices: { strip: stripNow({ reachable: false }) } }),
  )
  expect(histories.replies('pve2', 30)).toEqual(['all', 'none', 'unknown'])
  expect(histories.replies('pve2', 1)).toEqual(['unknown'])
  expect(histories.samples('pve2').map(({ responseTimeMs, watts }) => [responseTimeMs, watts])).toEqual([
    [0.4, 61],
    [undefined, 0],
    [undefined, undefined],
  ])
})

test('a reload that adds, removes and reorders hosts does not mix up their histories', () => {
  const histories = after(withHosts(POLICY.hosts.slice(0, 2)), withHosts(POLICY.hosts.slice(1, 3)))
  const watts = (host: string) => histories.samples(host).map((sample) => sample.watts)
  expect(['pve1', 'pve2', 'pve3'].map(watts)).toEqual([[], [61, 61], [70.5]])
})

test.each([
  [3, MAX_HISTORY_ROUNDS],
  [1_000, MAX_HISTORY_SAMPLES / 1_000],
])('%i hosts keep their last %i rounds', (length, rounds) => {
  const state = withHosts(
    Array.from({ length }, (_, index) => ({ ...(POLICY.hosts[0] as HostPolicy), name: `h${index}` })),
  )
  expect(after(...Array(rounds + 5).fill(state)).samples('h2')).toHaveLength(rounds)
})
