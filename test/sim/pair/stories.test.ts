import { test } from 'vitest'
import { POWER_STORIES } from './power-stories.ts'
import * as program from './program.ts'
import { tell } from './site.ts'
import { STATE_STORIES } from './state-stories.ts'
import { UPGRADE_STORIES } from './upgrade-stories.ts'

test.each(Object.entries({ ...POWER_STORIES, ...STATE_STORIES, ...UPGRADE_STORIES }))('%s', (_name, story) =>
  tell(story, program),
)
