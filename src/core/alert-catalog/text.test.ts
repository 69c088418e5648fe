import { expect, test } from 'vitest'
import { formatAlertText, withPresent } from './text.ts'

test('a text that is read twice on its way says once what is true now', () => {
  const text = { finding: 'It is frozen.', remarks: 'It has flapped.', advice: 'Check it.' }
  const readTwice = withPresent(withPresent(text, { remarks: 'It is locked.' }), { remarks: 'It is locked.' })
  expect(formatAlertText(readTwice)).toBe('It is frozen. It is locked. It has flapped. Check it.')
})
