import { checkTable } from './check-table.ts'
import { drawGuestStory, FIRST_GUEST_SEED } from './stories.ts'

const stories = Array.from({ length: 300 }, (_, index) => {
  const seed = FIRST_GUEST_SEED + index
  const story = drawGuestStory(seed)
  return { ...story, name: `${seed} ${story.name}` }
})

checkTable({ file: new URL('longer.txt', import.meta.url), testPath: 'pairs/longer', stories, part: stories })
