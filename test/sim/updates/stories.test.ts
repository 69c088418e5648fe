import { test } from 'vitest'
import { realCore } from '../core.ts'
import { STORIES } from './stories.ts'
import { UpdateNight } from './update-night.ts'

for (const [name, story] of Object.entries(STORIES)) {
  test(name, () => story((options) => new UpdateNight(realCore, options)), 120_000)
}
