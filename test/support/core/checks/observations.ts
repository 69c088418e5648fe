import { expect } from 'vitest'
import { type Observations, toAlertObservations } from '../../../../src/core/checks/frame/evaluate.ts'
import { formatWords } from '../../../../src/core/words.ts'

/** Returns the observations with their sentences as they are read. A sentence must mark the name of its own guest. */
export function printObservations(...inputs: Parameters<typeof toAlertObservations>): Observations {
  const { findings, occurrenceIds } = toAlertObservations(...inputs)
  for (const { sentence, facts } of findings) {
    const plain = [sentence].flat().filter((phrase) => typeof phrase === 'string')
    expect(plain.join()).not.toContain('[object Object]')
    if (facts?.guestTitle !== undefined) expect(plain.join()).not.toContain(facts.guestTitle)
  }
  return { occurrenceIds, findings: findings.map((each) => ({ ...each, sentence: formatWords(each.sentence) })) }
}
