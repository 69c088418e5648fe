import { type TestContext, test } from 'vitest'
import { SUITE_VARIABLE } from '../../scripts/test/suites.ts'

// Only a whole run of `test:system` leaves tests out. A file that uses this module belongs in `DEEP_TEST_FILES`.
const IS_SAMPLED = process.env[SUITE_VARIABLE] === 'system'

/** Returns all rows of a table. In `test:system` it returns only those that are kept, by default every fourth. */
export function sample<Row>(
  rows: readonly Row[],
  isKept = (_row: Row, index: number) => index % 4 === 0,
): readonly Row[] {
  return IS_SAMPLED ? rows.filter(isKept) : rows
}

/** Declares a test that `test:system` leaves to `test:deep`. Its `describe` needs another test, or fails as empty. */
export function deepTest(title: string, run: (context: TestContext) => unknown): void {
  if (!IS_SAMPLED) test(title, run)
}
