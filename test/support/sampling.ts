import { test } from 'vitest'
import { SUITE_VARIABLE } from '../../scripts/test/suites.ts'

// Only a whole run of `test:system` leaves tests out. `test:deep` runs every file that imports this module.
export const IS_SAMPLED = process.env[SUITE_VARIABLE] === 'system'

/** Returns all rows of a table. In `test:system` it returns only those that are kept, by default every fourth. */
export function sample<Row>(
  rows: readonly Row[],
  isKept = (_row: Row, index: number) => index % 4 === 0,
): readonly Row[] {
  return IS_SAMPLED ? rows.filter(isKept) : rows
}

const ignore = () => {}
const LEFT_OUT = Object.assign(() => {}, { each: () => ignore, for: () => ignore })

/**
 * Declares a test that `test:system` leaves to `test:deep`. Its `describe` needs another test, or fails as empty. No
 * later test may rely on what it does to a shared site.
 */
export const deepTest = (IS_SAMPLED ? LEFT_OUT : test) as typeof test
