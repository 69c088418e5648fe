import { registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'
import { applyEdits } from '../../mutant.ts'
import type { Job } from './player.ts'

// The process of a `Player`. The edits exist only in its memory, so the product needs no switch for them.
const edited = applyEdits({ name: 'of this process', edits: JSON.parse(process.argv[2] ?? '[]') })
registerHooks({
  load(url, context, nextLoad) {
    const source = url.startsWith('file:') ? edited.get(fileURLToPath(url)) : undefined
    return source === undefined ? nextLoad(url, context) : { format: 'module-typescript', source, shortCircuit: true }
  },
})

process.on('disconnect', () => process.exit())
process.on('message', async (job: Job) => {
  const { playStory } = await import('./night.ts')
  const { compareNight } = await import('../ordinary/measure.ts')
  process.send?.(await (job.kind === 'play' ? playStory(job.story) : compareNight(job.night)))
})
