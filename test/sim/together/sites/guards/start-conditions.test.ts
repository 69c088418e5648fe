import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { applyEdits } from '../../../mutant.ts'
import { START_CONDITIONS } from './start-conditions.ts'

test.each(START_CONDITIONS)('the condition "$name" is still in the source, and its test exists', (condition) => {
  expect(() => applyEdits(condition)).not.toThrow()
  expect(readFileSync(condition.file, 'utf8')).toContain(condition.title)
})
