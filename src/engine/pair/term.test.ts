import { expect, test, vi } from 'vitest'
import { ManualClock } from '../../../test/support/engine/manual-clock.ts'
import { HEAD_KEY, LEADER_KEY } from '../../core/pair/records.ts'
import { MAX_BATCH_ROWS } from '../../core/pair/rows.ts'
import type { SharedStore, SharedStoreWrite } from '../../ports/pair.ts'
import type { PairDeps } from './deps.ts'
import { LeadershipTerm } from './term.ts'

/** Returns a term whose transactions wait until the test completes them. */
function openTerm() {
  const clock = new ManualClock()
  const writes: SharedStoreWrite[] = []
  const waiting: ((outcome: Awaited<ReturnType<SharedStore['write']>>) => void)[] = []
  const write: SharedStore['write'] = (asked) => {
    writes.push(asked)
    return new Promise((resolve) => waiting.push(resolve))
  }
  const parts = {
    clock,
    store: { write },
    settings: { name: 'a' },
    replicatedSilences: { ownsPath: () => false, read: () => {} },
  }
  const onLeadershipLost = vi.fn()
  const term = new LeadershipTerm(parts as unknown as PairDeps, {
    entries: new Map([[LEADER_KEY, 'a']]),
    conversion: { writes: new Map(), obsoleteKeys: [] },
    anchor: { pairMs: 0, at: clock.now(), isGuess: false },
    count: 0,
    isFullyReplicated: true,
    onLeadershipLost,
    onWriteStatusChange: () => {},
  })
  const answer = (found?: Map<string, string>) => {
    waiting.shift()?.({ ok: true, isWritten: found === undefined, found: found ?? new Map() })
    return clock.settle()
  }
  return { term, writes, answer, onLeadershipLost }
}

test('a permit waits until the last batch of rows is in etcd', async () => {
  const { term, answer } = openTerm()
  for (let row = 0; row <= MAX_BATCH_ROWS; row += 1) term.put(`state/${row}`, row)
  const permitted = vi.fn()
  void term.permit().then(permitted)
  await answer()
  expect(permitted).not.toHaveBeenCalled()
  await answer()
  expect(permitted).toHaveBeenCalledWith({ ok: true })
})

test('a row that changes while it is being copied is copied again', async () => {
  const { term, writes, answer } = openTerm()
  term.put('state/1', 1)
  void term.permit()
  term.put('state/1', 2)
  void term.permit()
  await answer()
  expect(writes.map(({ put }) => new Map(put).get('state/1'))).toEqual(['1', '2'])
})

test('a term ends once a successor has written, and sends no more requests to etcd', async () => {
  const { term, writes, answer, onLeadershipLost } = openTerm()
  const permit = term.permit()
  const head = new Map(writes[0]?.put).get(HEAD_KEY) ?? ''
  await answer(new Map(Object.entries({ [LEADER_KEY]: 'b', [HEAD_KEY]: head })))
  expect(onLeadershipLost).toHaveBeenCalledWith('Its etcd lease has expired.')
  const again = term.permit()
  expect(writes).toHaveLength(1)
  expect([(await permit).ok, (await again).ok]).toEqual([false, false])
})
