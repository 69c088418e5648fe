import { test } from 'vitest'
import { realCore } from '../core.ts'
import { ProofNight } from './proof-night.ts'
import { STORIES } from './stories.ts'

for (const [name, story] of Object.entries(STORIES)) {
  test(name, () => story((options) => new ProofNight(realCore, options)), 120_000)
}
