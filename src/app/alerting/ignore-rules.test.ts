import { expect, test } from 'vitest'
import type { Event } from '../../core/state/types.ts'
import { findReplacement } from './ignore-rules.ts'

test.each([
  [{ code: 'identity-accepted', device: 'strip' }, { device: 'strip' }],
  [{ code: 'ups-replaced', facts: { ups: 'rack' } }, { ups: 'rack' }],
  [{ code: 'identity-pinned', device: 'strip' }, undefined],
])('ignore rules end when a power device or a UPS is replaced: %o', (event, labels) => {
  expect(findReplacement(event as Event)?.from).toEqual(labels)
})
