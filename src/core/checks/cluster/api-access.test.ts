import { expect, it } from 'vitest'
import { NOW } from '../../cluster/testing/lab.ts'
import { activeAlertKeys, evaluateClusterFindings } from '../../cluster/testing/run-checks.ts'

it('a response that was too large raises PveApiUnreadable', () => {
  const errors = { tasks: { at: NOW, code: 'too-large', sentence: 'Too large.' } } as const
  expect(activeAlertKeys(evaluateClusterFindings({ view: { errors } }))).toContain('PveApiUnreadable home/pve1')
})
