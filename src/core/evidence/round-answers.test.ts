import fc from 'fast-check'
import { expect, test } from 'vitest'
import { threeHosts } from '../../../test/sim/setup.ts'
import { sortAnswers } from './round-answers.ts'

const HOSTS = ['pve1', 'pve2', 'pve3']
const OTHERS = ['reference:gateway', 'removed']
const answer = fc.record({
  host: fc.constantFrom(...HOSTS, ...OTHERS),
  says: fc.constantFrom('life', 'silence', 'probe-broken'),
  detail: fc.string(),
})

test('each answer counts for its own host and no other, in any order and with any of them missing', () => {
  const { policy } = threeHosts()
  fc.assert(
    fc.property(fc.array(answer), (evidence) => {
      const expected = Map.groupBy(evidence, ({ host }) => host)
      const sorted = sortAnswers(policy, evidence)
      expect(sorted.ofHosts).toEqual(HOSTS.map((host) => expected.get(host)))
      expect([...sorted.ofOthers]).toEqual([...expected].filter(([name]) => OTHERS.includes(name)))
      expect(sorted.broken).toEqual(evidence.filter(({ says }) => says === 'probe-broken'))
      for (const name of [...HOSTS, ...OTHERS]) expect(sorted.get(name)).toEqual(expected.get(name))
    }),
  )
})
