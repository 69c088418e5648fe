import { expect, test } from 'vitest'
import { seededRandom } from '../../../../test/e2e/site/seeded-random.ts'
import { evaluateLoadSamples } from './load.ts'

const FOLLOWS = [20, 55, 21, 54, 20, 56, 22]
const FLAT = [60, 61, 60, 60, 62, 61, 60]

/** Judges the given watts of each outlet, which alternate between idle and load. */
function verdict(watts: Record<string, readonly number[]>, tested = ['s/0'], fallbacks: string[] = []) {
  const samples = FLAT.map((_, at) => Object.fromEntries(Object.entries(watts).map(([key, all]) => [key, all[at]!])))
  return evaluateLoadSamples('pve1', samples, tested, [...tested, ...fallbacks]).outcome
}

test.for([
  ['only the configured outlet follows', { 's/0': FOLLOWS, 's/1': FLAT }, 'confirms'],
  ['another outlet follows instead', { 's/0': FLAT, 's/1': FOLLOWS }, 'contradicts'],
  ['another outlet follows too, as behind a chained strip', { 's/0': FOLLOWS, 't/0': FOLLOWS }, 'contradicts'],
  ['no outlet follows', { 's/0': FLAT }, 'unclear'],
  ['the outlet follows only twice', { 's/0': [20, 55, 21, 21, 20, 56, 22] }, 'unclear'],
  ['the outlet rises by less than 3 W', { 's/0': [20, 22, 20, 22, 20, 22, 20] }, 'unclear'],
  ['the outlet rises once and stays high', { 's/0': [20, 55, 55, 55, 55, 55, 55] }, 'unclear'],
  ['the idle readings vary by more than the rise', { 's/0': [20, 50, 40, 50, 25, 50, 30] }, 'unclear'],
  ['a reading of the outlet is missing', { 's/0': FOLLOWS.slice(0, 6) }, 'unclear'],
] as const)('the verdict of a load test if %s', ([, watts, expected]) => {
  expect(verdict(watts)).toBe(expected)
})

test('both power supplies must follow the load, and the host’s own BMC may', () => {
  expect(verdict({ 's/0': FOLLOWS, 't/0': FLAT }, ['s/0', 't/0'])).toBe('unclear')
  expect(verdict({ 's/0': FOLLOWS, 't/0': FOLLOWS, 'bmc/': FOLLOWS }, ['s/0', 't/0'], ['bmc/'])).toBe('confirms')
})

test('a busy neighbour whose watts vary at random is taken for the host less than once in 200 tests', () => {
  const random = seededRandom(1)
  const tries = Array.from({ length: 4_000 }, () => verdict({ 's/0': FLAT.map(() => 60 + 100 * random()) }))
  expect(tries.filter((says) => says === 'confirms').length).toBeLessThan(20)
})
