import { convertRecord } from '../../../src/core/migration/records.ts'
import { type ProblemRecord, parseProblemRecord } from '../../../src/core/problems/grouping/record.ts'

/** Reads the record of a problem as an older release has stored it. */
export function convertProblem(stored: object): ProblemRecord | undefined {
  return parseProblemRecord(convertRecord('problem', '1', stored, () => undefined))
}
