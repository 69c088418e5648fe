import { expect, test } from 'vitest'
import { action, words } from '../words.ts'
import { HIDDEN, writeAllowed } from './field-rules.ts'
import { INPUT_FIELDS, STATE_FIELDS } from './state-fields.ts'

const NAMING = { guestTitle: 'private (100)', partTitle: 'private wiki' }
const ADVICE = action({ order: 'start', target: 'private', text: 'private', lead: 'private', onPage: 'private' })
const TEXT = words`${[{ guestTitle: NAMING.guestTitle }]} is private. ${ADVICE}`
const FOUND = {
  holds: true,
  sentence: TEXT,
  facts: { ...NAMING, sharedSentence: TEXT, firstStep: TEXT, details: TEXT },
  present: { remarks: TEXT, firstStep: TEXT },
}

test.each([
  ['an observation', { kind: 'observed', ...FOUND }, INPUT_FIELDS.observed],
  ['the state', { alerts: { key: { raised: FOUND, fired: { naming: NAMING } } } }, STATE_FIELDS],
])('no part of an alert’s text in %s escapes the filter', (_, value, rule) => {
  const written = [...writeAllowed(value, rule, () => HIDDEN)].join('')
  expect(written).toContain(`"sentence":[{"guestTitle":"${HIDDEN}"}`)
  expect(written).not.toContain('private')
})
