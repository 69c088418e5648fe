import { expect, test } from 'vitest'
import { play, randomNight } from '../together/night.ts'
import { Audience, settingsWith } from './audience.ts'
import { checkNothingHiddenOrLate } from './night.ts'

const NIGHTS = Number(process.env.PROBLEM_NIGHTS ?? 0)
const SEEDS = NIGHTS > 0 ? Array.from({ length: NIGHTS }, (_, index) => index + 1) : [15, 16, 18, 26]

test.each(SEEDS)('in random night %i, grouping hides no alert and delays none', async (seed) => {
  // The summary that ends a problem waits up to 15 minutes for its guests.
  const night = { ...randomNight(seed), calmMinutes: 17 }
  const audience = new Audience()
  await play({ ...night, layout: { ...night.layout, settings: settingsWith() } }, (site) => audience.listen(site))
  const checked = checkNothingHiddenOrLate(audience)
  if (NIGHTS === 0) expect(checked).not.toEqual([])
})
