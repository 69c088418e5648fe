import { expect, test } from 'vitest'
import type { PowerRequest } from '../state/features/power.ts'
import { describeRequest } from './requests.ts'

test('a lease of the power failure plan is described as that plan', () => {
  const lease = { target: 'pve1', purpose: 'ups', goal: 'hands-off', by: 'ups', reason: 'a power failure' }
  expect(describeRequest(lease as PowerRequest)).toBe('The power failure plan for pve1')
})
