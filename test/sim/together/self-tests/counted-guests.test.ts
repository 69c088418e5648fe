import { expect, test } from 'vitest'
import { listCountedGuests } from '../sites/wording.ts'

const DOWN = [
  ...['shop', 'wiki', 'mail'].map((name) => ({ name, node: 'pve1' })),
  ...['films', 'photos'].map((name) => ({ name, node: 'pve2' })),
]

test.each([
  ['shop (100) and 4 more are down', ['wiki', 'mail', 'films', 'photos']],
  ['shop (100) and 2 more are down', ['wiki', 'mail']],
  ['shop (100) and 2 more are down\nfilms (103) and 1 more are stuck', ['wiki', 'mail', 'photos']],
  ['shop (100) is down (likewise 2 more guests)', ['wiki', 'mail']],
  ['shop (100) and 1 more are down', []],
  ['shop (100) and 1 more are down\n• shop (100) and 1 more are down', []],
  ['shop (100) and 4 more run again', []],
  ['shop (100) is down, and the cluster can lose 4 more nodes', []],
  ['pve1 and 4 more are down', []],
])('the judge takes %j to count %j', (text, names) => {
  expect(listCountedGuests(text, DOWN).map(({ name }) => name)).toEqual(names)
})
