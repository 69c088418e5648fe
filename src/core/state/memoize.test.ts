import { expect, test } from 'vitest'
import { ago } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { Draft } from './draft.ts'
import { memoizeByCollection } from './memoize.ts'
import type { State } from './types.ts'

test('a derived value is computed once, and again after a change in the same decision', () => {
  let works = 0
  const namesOf = memoizeByCollection((outlets: State['outlets']) => {
    works += 1
    return Object.keys(outlets)
  })
  const draft = new Draft(healthySiteState(), ago(0))
  draft.put('outlets', 'strip/0', { key: 'strip/0' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
  draft.put('outlets', 'strip/1', { key: 'strip/1' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0', 'strip/1'])
  expect(works).toBe(2)
})

test('a derived value reflects a change even if another state was queried in between', () => {
  const namesOf = memoizeByCollection(Object.keys)
  const draft = new Draft(healthySiteState(), ago(0))
  draft.put('outlets', 'strip/0', { key: 'strip/0' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
  expect(namesOf(healthySiteState().outlets)).toEqual([])
  draft.put('outlets', 'strip/1', { key: 'strip/1' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0', 'strip/1'])
})

test('a decision copies a collection once, whether or not anything was derived from it', () => {
  const draft = new Draft(healthySiteState(), ago(0))
  draft.put('outlets', 'strip/0', { key: 'strip/0' })
  const copy = draft.state.outlets
  memoizeByCollection(Object.keys)(copy)
  draft.put('outlets', 'strip/1', { key: 'strip/1' })
  expect(draft.state.outlets).toBe(copy)
})
