import { test } from 'vitest'
import { findPart, PART_VARIABLE } from '../../scripts/test/deep-parts.ts'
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

/** Returns the rows of the part of `test:deep` that is running, for a file that several parts share. */
export function selectPart<Row>(rows: readonly Row[]): readonly Row[] {
  const { index = 0, partCount = 1 } = findPart(process.env[PART_VARIABLE]) ?? {}
  return rows.filter((_, position) => position % partCount === index)
}

const ignore = () => {}
const LEFT_OUT = Object.assign(() => {}, { each: () => ignore, for: () => ignore })

/**
 * Declares a test that `test:system` leaves to `test:deep`. Its `describe` needs another test, or fails as empty. No
 * later test may rely on what it does to a shared site.
 */
export const deepTest = (IS_SAMPLED ? LEFT_OUT : test) as typeof test
