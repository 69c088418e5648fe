import { expect, test } from 'vitest'
import { MINUTE_MS } from '../../time.ts'
import { EMPTY_CHANNEL_RECORD } from '../posting/notify.ts'
import { hasJustRung } from './disk-rings.ts'

test.each([
  ['critical', 29, true],
  ['critical', 31, false],
  ['warning', 1, false],
] as const)('a %s post about a disk from %i minutes ago covers its pool: %s', (severity, minutes, isCovered) => {
  expect(hasJustRung({ ...EMPTY_CHANNEL_RECORD, severity }, minutes * MINUTE_MS)).toBe(isCovered)
})
