import { expect, test } from 'vitest'
import type { AlertFacts } from './built-in-types.ts'
import { describeFreeSpace, findGravityChange, isWorse } from './worsening.ts'

/** Returns the findings that make a firing alert worse. */
function listWorsenings<T>([first, ...later]: readonly T[], toFacts: (value: T) => AlertFacts): T[] {
  let stored = toFacts(first as T)
  return later.filter((value) => {
    const before = stored
    stored = { ...stored, ...findGravityChange(stored, toFacts(value)) }
    return isWorse(before, stored)
  })
}

test.each([
  { used: [92, 94, 95.9, 96, 97, 98, 99, 99.5, 100], worse: [96, 98, 99] },
  { used: [91, 100, 100], worse: [100] },
  { used: [92, 96, 92, 96, 97], worse: [96] },
  { used: [99, 99.9], worse: [] },
  { used: [98.5, 99.8, 98.5, 99.8], worse: [99.8] },
  { used: [92, 99.2, 91, 96, 100], worse: [99.2, 96, 100] },
])('a disk that is $used % full is reported again at $worse', ({ used, worse }) => {
  expect(listWorsenings(used, (percent) => describeFreeSpace(percent / 100))).toEqual(worse)
})

test.each([
  { failed: [1, 1, 2, 2, 1, 2], worse: [2, 2] },
  { failed: [1, undefined, 1, undefined, 2], worse: [2] },
  { failed: [undefined, 1], worse: [] },
])('a pool with $failed failed members is reported again at $worse', ({ failed, worse }) => {
  expect(listWorsenings(failed, (failedMembers) => ({ failedMembers }))).toEqual(worse)
})

test('an alert of an earlier release takes its first figure without getting worse', () => {
  const change = findGravityChange(undefined, { freeRatio: 0.02 })
  expect([change?.freeRatio, isWorse(undefined, change)]).toEqual([0.02, false])
})

test('a firing alert follows whether it is disruptive, such as a storage that a guest has come to need', () => {
  expect(findGravityChange({ isDisruptive: false }, { isDisruptive: true })).toEqual({ isDisruptive: true })
  expect(findGravityChange({ isDisruptive: true }, {})).toBeUndefined()
})

test.each([
  { extents: [8, 15, 16, 31, 4, 2400], worse: [16, 2400] },
  { extents: [0, 0, 1], worse: [1] },
  { extents: [undefined, 8, 9], worse: [] },
  { extents: [['a'], ['a', 'b'], ['a'], ['b', 'a'], ['c']], worse: [['a', 'b'], ['c']] },
])('an alert with the extents $extents is reported again at $worse', ({ extents, worse }) => {
  expect(listWorsenings<unknown>(extents, (extent) => ({ extent }))).toEqual(worse)
})
