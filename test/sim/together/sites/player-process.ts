import './edited-source.ts'
import type { Job } from './player.ts'

// This is the process of a `Player`.
process.on('disconnect', () => process.exit())
process.on('message', async (job: Job) => {
  if (job.kind === 'press') {
    const { playPresses } = await import('./presses/night.ts')
    return process.send?.(await playPresses(job.seed))
  }
  const { playStory } = await import('./night.ts')
  const { compareNight } = await import('../ordinary/measure.ts')
  process.send?.(await (job.kind === 'play' ? playStory(job.story) : compareNight(job.night)))
})
