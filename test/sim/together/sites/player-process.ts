import { registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { applyEdits } from '../../mutant.ts'
import type { Story } from './story.ts'

// The process of a `Player`. The edits exist only in its memory, so the product needs no switch for them.
const edited = applyEdits({ name: 'of this process', edits: JSON.parse(process.argv[2] ?? '[]') })
registerHooks({
  load(url, context, nextLoad) {
    const source = url.startsWith('file:') ? edited.get(fileURLToPath(url)) : undefined
    return source === undefined ? nextLoad(url, context) : { format: 'module-typescript', source, shortCircuit: true }
  },
})

process.on('disconnect', () => process.exit())
process.on('message', async (story: Story) => {
  const { playStory } = await import('./night.ts')
  process.send?.(await playStory(story))
})
