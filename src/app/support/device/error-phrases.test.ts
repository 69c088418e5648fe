import { expect, test } from 'vitest'
import { KNOWN_ERRORS } from '../../../drivers/power/fence/ipmi/ipmitool.ts'
import { ERROR_BY_MESSAGE } from '../../../drivers/power/fence/output.ts'
import { keepErrorPhrases } from './error-phrases.ts'

const PATTERNS = [...ERROR_BY_MESSAGE.map(({ pattern }) => pattern), ...KNOWN_ERRORS.map(([pattern]) => pattern)]
/** These are for the patterns with wildcards. An alternative that is plain text serves as its own example. */
const EXAMPLES = [
  'Returned 1: green: Timeout',
  'Reason: (noSuchName)',
  'Cannot run command /opt/green/snmpwalk',
  'in eaton_set_device green KeyError',
  'usage: green',
  'Unable to connect/login',
  'invalid integrity algorithm',
  'Set Session Privilege Level to OPERATOR failed:',
  'Unable to send RAW command (green rsp=0xc1)',
]

test.each(PATTERNS)('a driver still recognizes %s in a recording without the other words', (pattern) => {
  const messages = [...EXAMPLES, ...pattern.source.split('|')].filter((message) => pattern.test(message))
  expect(messages).not.toEqual([])
  for (const message of messages) {
    const kept = keepErrorPhrases(`${message} green 4711`)
    expect(kept).toMatch(pattern)
    expect(kept).not.toMatch(/green|4711/)
  }
})
