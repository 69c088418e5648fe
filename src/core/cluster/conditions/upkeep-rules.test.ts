import { expect, it } from 'vitest'
import { NOW } from '../testing/lab.ts'
import { activeAlertKeys, findingsIn } from '../testing/scene.ts'

it('a response that was too large raises PveApiUnreadable', () => {
  const errors = { tasks: { at: NOW, code: 'too-large', sentence: 'Too large.' } } as const
  expect(activeAlertKeys(findingsIn({ view: { errors } }))).toContain('PveApiUnreadable home/pve1')
})
