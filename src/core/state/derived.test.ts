import { expect, test } from 'vitest'
import { ago } from '../../../test/faces/clock.ts'
import { calm } from '../../../test/faces/situation.ts'
import { sized } from './apply.ts'
import { derived } from './derived.ts'
import { Draft } from './draft.ts'
import type { State } from './types.ts'

function siteOf(hosts: number): State {
  const state = calm()
  return sized({ ...state, policy: { ...state.policy, hosts: Array(hosts).fill(state.policy.hosts[0]) } })
}

test.each([3, 500])(
  'with %i hosts a collection is gone through once, and again after a change in the same decision',
  (hosts) => {
    let works = 0
    const namesOf = derived((outlets: State['outlets']) => {
      works += 1
      return Object.keys(outlets)
    })
    const draft = new Draft(siteOf(hosts), ago(0))
    draft.put('outlets', 'strip/0', { key: 'strip/0' })
    expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
    expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
    draft.put('outlets', 'strip/1', { key: 'strip/1' })
    expect(namesOf(draft.state.outlets)).toEqual(['strip/0', 'strip/1'])
    expect(works).toBe(2)
  },
)

test.each([3, 500])('with %i hosts a change is seen although another state was asked about in between', (hosts) => {
  const namesOf = derived(Object.keys)
  const draft = new Draft(siteOf(hosts), ago(0))
  draft.put('outlets', 'strip/0', { key: 'strip/0' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0'])
  expect(namesOf(siteOf(hosts).outlets)).toEqual([])
  draft.put('outlets', 'strip/1', { key: 'strip/1' })
  expect(namesOf(draft.state.outlets)).toEqual(['strip/0', 'strip/1'])
})
