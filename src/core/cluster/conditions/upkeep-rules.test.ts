import { expect, it } from 'vitest'
import { NOW } from '../testing/lab.ts'
import { findingsIn, held } from '../testing/scene.ts'

it('a response that was too large raises PveApiUnreadable', () => {
  const errors = { tasks: { at: NOW, code: 'too-large', sentence: 'Too large.' } } as const
  expect(held(findingsIn({ view: { errors } }))).toContain('PveApiUnreadable home/pve1')
})
