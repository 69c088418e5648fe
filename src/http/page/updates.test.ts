import { expect, test } from 'vitest'
import { buildPendingUpdates } from './updates.ts'

test('a node of which only Proxmox’s own packages are known is not shown as up to date without saying so', () => {
  const nodes = [{ name: 'pve1', updates: { value: { pending: [], isPartial: true } } }]
  expect(buildPendingUpdates([{ cluster: 'home', nodes }] as never)).toEqual([
    { node: 'pve1', packages: 0, isPartial: true, needsReboot: false },
  ])
})
