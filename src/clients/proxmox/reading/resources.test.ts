import { expect, test } from 'vitest'
import { jobCoversGuest } from '../../../core/cluster/backup-results.ts'
import { readResources } from './resources.ts'

test.each([
  ['the pool is listed', [{ type: 'pool', id: '/pool/prod', pool: 'prod' }], false],
  ['only another pool is listed', [{ type: 'pool', id: '/pool/test', pool: 'test' }], true],
  ['no pool is listed', [], true],
])(
  'whether a guest without a pool may be in the backup job of a pool is judged correctly if %s',
  (_, pools, mayBeCovered) => {
    const guests = readResources([...pools, { type: 'lxc', vmid: 102, node: 'pve1' }])?.guests
    expect(guests?.map((row) => jobCoversGuest({ id: 'a', enabled: true, pool: 'prod' }, row))).toEqual([mayBeCovered])
  },
)

test('a row without counters is not read like that of a VM whose monitor has not responded', () => {
  const row = { type: 'qemu', node: 'pve1', status: 'running' }
  const guests = readResources([
    { ...row, vmid: 100 },
    { ...row, vmid: 101, diskwrite: 0 },
  ])?.guests
  expect(guests?.map(({ diskWriteBytes }) => diskWriteBytes)).toEqual([undefined, 0])
})
