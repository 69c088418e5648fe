import { expect, onTestFinished, test, vi } from 'vitest'
import { disarmRowFixture } from '../../../test/support/core/node-watchdog/observations.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import type { Input, State } from '../../core/state/types.ts'
import type { PairDeps } from './deps.ts'
import { Election } from './election.ts'
import { LeadershipCoordinator } from './pair.ts'

test('an operation counts as possibly late until etcd confirms the term after the last of its OFFs', async () => {
  const clock = new ManualClock()
  const off = { op: 'off', operation: 'cycle' }
  const withOut = (commands: object) => ({ ...initialState(EMPTY_SNAPSHOT, POLICY, clock.now()), commands }) as State
  let state = withOut({ first: off, second: off })
  const pair = new LeadershipCoordinator({
    clock,
    settings: { name: 'a' },
    state: () => state,
    position: { load: () => {} },
  } as unknown as PairDeps)
  const asked = vi.spyOn(Election.prototype, 'getRefusalReason')
  onTestFinished(() => asked.mockRestore())
  pair.getRefusalReason()
  const election = asked.mock.contexts[0] as Election
  Object.assign(election, { term: { permit: async () => ({ ok: true }), put: () => {} } })
  election.pendingPowerOns.recordPowerOffPermitted('cycle')
  const isLateAfter = async (command: string, stillOut: object) => {
    pair.decide(state, { kind: 'command-result', command, result: { ok: true } } as unknown as Input, clock.now())
    state = withOut(stillOut)
    await clock.settle()
    return election.pendingPowerOns.offMayBeInFlight.has('cycle')
  }
  expect(await isLateAfter('first', { second: off })).toBe(true)
  expect(await isLateAfter('second', {})).toBe(false)
})

test('a leader replicates its changes under the names that the code uses', () => {
  const clock = new ManualClock()
  const state = initialState(EMPTY_SNAPSHOT, POLICY, clock.now())
  const pair = new LeadershipCoordinator({
    clock,
    settings: { name: 'a' },
    state: () => state,
    position: { load: () => {} },
  } as unknown as PairDeps)
  const put = vi.fn()
  vi.spyOn(pair, 'term', 'get').mockReturnValue({ put } as unknown as LeadershipCoordinator['term'])
  const changes = [{ collection: 'disarms', key: 'home/pve1', value: disarmRowFixture() }] as const
  const policy = { witnesses: 0, aloneForMs: 0, whenAlone: 'act' } as const
  const leading = pair.decide(
    state,
    { kind: 'pair', pair: { role: 'leader', policy, vantages: {} } },
    clock.now(),
  ).state
  pair.decide(leading, { kind: 'service-changes', changes }, clock.now())
  expect(put).toHaveBeenCalledWith(
    'state/disarms/home/pve1',
    expect.objectContaining({ permanent: false, mustRearmHa: false, muxModified: false }),
  )
})
