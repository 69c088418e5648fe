import { expect, test } from 'vitest'
import type { GuestModel } from '../cluster/model-types.ts'
import { inventoryOf } from './inventory.ts'

test.each([
  ['alpine', 'its system is alpine'],
  ['win11', 'its system is win11'],
  ['debian', undefined],
  ['unmanaged', undefined],
  [undefined, undefined],
])('a guest with the ostype %s is marked as unpatchable with %s', (ostype, reason) => {
  const guest: Partial<GuestModel> = {
    vmid: 100,
    type: 'lxc',
    name: 'a',
    node: 'pve1',
    tags: [],
    addresses: [],
    ostype,
  }
  const [host] = inventoryOf([{ cluster: 'main', guests: [guest as GuestModel] }], [])
  expect(host?.vars.proxmox_unpatchable).toBe(reason)
})
