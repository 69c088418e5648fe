import { describe, test } from 'vitest'
import { realCore } from './core.ts'
import { SCENARIOS } from './scenarios/scenarios.ts'

describe('scenarios with a known outcome', () => {
  test.each(SCENARIOS)('$name', ({ run }) => run({ core: realCore }))
})
