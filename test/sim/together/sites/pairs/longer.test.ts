import { checkTable } from './check-table.ts'
import { drawGuestStory, FIRST_GUEST_SEED, FIRST_HOUSEHOLD_SEED } from './stories.ts'

const listSeeds = (first: number, length: number) => Array.from({ length }, (_, index) => first + index)

const stories = [...listSeeds(FIRST_GUEST_SEED, 300), ...listSeeds(FIRST_HOUSEHOLD_SEED, 100)].map((seed) => {
  const story = drawGuestStory(seed)
  return { ...story, name: `${seed} ${story.name}` }
})

checkTable({ file: new URL('longer.txt', import.meta.url), testPath: 'pairs/longer', stories, part: stories })
