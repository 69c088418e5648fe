import { expect, test } from 'vitest'
import type { GuestForUpdate, NodeForUpdate, StorageForUpdate, Volume } from '../state/features/update-observation.ts'
import { findVolumeMigrationBlocker } from './volumes.ts'

type Case = Partial<Volume> & { readonly on?: Partial<StorageForUpdate>; readonly guest?: Partial<GuestForUpdate> }

function refusal({ on, guest, ...volume }: Case): string | undefined {
  const storages = [{ storage: 'a', shared: false, type: 'dir', content: 'images,rootdir', ...on }]
  return findVolumeMigrationBlocker(
    { guest: 'qemu/100', replicatedTo: [], ...guest } as GuestForUpdate,
    {
      id: 'a:100/vm-100-disk-0.qcow2',
      storage: 'a',
      content: 'images',
      hasSnapshot: false,
      replicates: true,
      ...volume,
    },
    { storages } as unknown as NodeForUpdate,
  )
}

const REPLICATED = { hasSnapshot: true, on: { type: 'zfspool' }, guest: { replicatedTo: ['pve2'] } }
const CONTAINER = { hasSnapshot: true, guest: { guest: 'lxc/100' } }

test.each<[string, Case, RegExp]>([
  ['a snapshot of a VM', { hasSnapshot: true }, /not replicated/],
  ['a snapshot on ZFS without replication', { ...REPLICATED, guest: {} }, /not replicated/],
  ['a snapshot of a disk with replicate=0', { ...REPLICATED, replicates: false }, /not replicated/],
  ['a snapshot on a storage that does not replicate', { ...REPLICATED, on: { type: 'lvmthin' } }, /not replicated/],
  ['a snapshot of a container on LVM', { ...CONTAINER, on: { type: 'lvmthin' } }, /only on ZFS or Btrfs/],
  ['a linked clone in a directory', { id: 'a:900/base-900-disk-0.qcow2/100/vm-100-disk-0.qcow2' }, /linked clone/],
  ['a linked clone on ZFS', { id: 'a:basevol-900-disk-0/subvol-100-disk-0' }, /linked clone/],
  ['a disk of another guest', { id: 'a:vm-101-disk-0' }, /belongs to guest 101/],
  ['a storage type that cannot be copied', { on: { type: 'iscsi' } }, /type iscsi/],
  ['a shared storage without the content type', { on: { shared: true, content: 'backup' } }, /content type images/],
])('Proxmox refuses to migrate %s', (_, given, why) => {
  expect(refusal(given)).toMatch(why)
})

test.each<[string, Case]>([
  ['a plain local disk', {}],
  ['a replicated snapshot', REPLICATED],
  ['a snapshot of a container on ZFS', { ...CONTAINER, on: { type: 'zfspool' } }],
  [
    'a linked clone with a snapshot on shared storage',
    { id: 'a:base-900-disk-0/vm-100-disk-0', hasSnapshot: true, on: { shared: true, type: 'rbd' } },
  ],
])('Proxmox migrates %s', (_, given) => {
  expect(refusal(given)).toBeUndefined()
})
