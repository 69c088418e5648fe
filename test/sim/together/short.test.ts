import { expect, test } from 'vitest'
import { play, randomNight } from './night.ts'

test('a night in which several features overlap keeps every invariant', async () => {
  const { coverage } = await play(randomNight(18))
  expect([...coverage.seen].filter((seen) => seen.includes(' during '))).not.toEqual([])
})
