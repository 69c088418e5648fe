import { expect, test } from 'vitest'
import { findName } from './find-name.ts'

test.each([
  ['pve1', 'pve1'],
  ['PVE1', 'pve1'],
  ['Rack', 'Rack'],
  ['rack', 'rack'],
  ['RACK', undefined],
  ['pve', undefined],
])('findName resolves %s to %s', (given, meant) => {
  expect(findName(['pve1', 'Rack', 'rack', 'pve1'], given)).toBe(meant)
})
