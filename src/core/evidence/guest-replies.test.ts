import { expect, test } from 'vitest'
import { NOW } from '../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { Draft } from '../state/draft.ts'
import { EMPTY_SNAPSHOT, initialState } from '../state/initial.ts'
import { isWedgedBehindGuests } from './guest-replies.ts'
import { initialLiveHostState } from './observe.ts'

test('a node whose guests reply is not called wedged while the fault may lie in the watchdog’s own network', () => {
  const draft = new Draft(initialState(EMPTY_SNAPSHOT, POLICY, NOW), NOW)
  const isWedged = () => isWedgedBehindGuests(draft.state, POLICY.hosts[0], initialLiveHostState('pve1', NOW), NOW)
  expect(isWedged()).toBe(true)
  draft.updateProbeRound({ isolatedSince: NOW })
  expect(isWedged()).toBe(false)
})
