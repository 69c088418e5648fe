import { expect, test } from 'vitest'
import { DEFAULT_POLICY } from '../../../test/support/config/defaults.ts'
import { applyChanges } from '../../../test/support/core/apply-changes.ts'
import { isDurable, toDurableSnapshot } from './apply.ts'
import { EMPTY_SNAPSHOT, initialState } from './initial.ts'
import type { Change, OutletRecord } from './types.ts'

const now = { wallMs: 0, bootId: 'boot', monoMs: 0 }
const before = initialState(EMPTY_SNAPSHOT, DEFAULT_POLICY, now)

const put = (key: string, value?: OutletRecord): Change => ({ collection: 'outlets', key, value })

test('applying a change returns a new state and does not modify the given one', () => {
  const frozen = JSON.stringify(before)
  const after = applyChanges(before, [put('a', { key: 'a' }), put('b', { key: 'b' }), put('a')])
  expect(after.outlets).toEqual({ b: { key: 'b' } })
  expect(JSON.stringify(before)).toBe(frozen)
  expect(before.outlets).toEqual({})
})

test('applying a change keeps the identity of unchanged collections', () => {
  const after = applyChanges(before, [put('a', { key: 'a' })])
  expect(after.hosts).toBe(before.hosts)
  expect(after.liveRound).toBe(before.liveRound)
  expect(applyChanges(before, [])).toBe(before)
})

test('observations are not part of the durable state', () => {
  expect(isDurable(put('a'))).toBe(true)
  expect(isDurable({ collection: 'liveHosts', key: 'a', value: undefined })).toBe(false)
  expect(Object.keys(toDurableSnapshot(before)).sort()).toEqual(Object.keys(EMPTY_SNAPSHOT).sort())
})
