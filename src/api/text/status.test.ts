import { expect, test } from 'vitest'
import { getShownSeverity } from './status.ts'

test.for([
  [{ severity: 'warning', hasRingReason: true }, 'critical'],
  [{ severity: 'critical', hasRingReason: false }, 'warning'],
  [{ severity: 'warning', hasRingReason: true, silenced: true }, 'warning'],
  [{ severity: 'critical', hasRingReason: false, silenced: true }, 'critical'],
  [{ severity: 'critical', hasRingReason: false, silenced: true, status: 'handled' }, 'warning'],
] as const)('the problem %j has the colour of %s', ([problem, severity]) => {
  expect(getShownSeverity({ status: 'needs-you', silenced: false, ...problem })).toBe(severity)
})
