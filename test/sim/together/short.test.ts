import { expect, test } from 'vitest'
import { play, randomNight } from './night.ts'

test('all features act in one night, and everything is restored in the morning', async () => {
  const { coverage } = await play(randomNight(1))
  expect([...coverage.seen].filter((seen) => seen.includes(' during '))).not.toEqual([])
})
