import { expect, it } from 'vitest'
import { checkAlertLabels } from '../catalog.ts'
import { guestTitleFromDescription } from './labels.ts'

it.each([
  ['PveNodeOffline', 'home/pve1', { cluster: 'home', node: 'pve1' }],
  ['PveQuorumLost', 'home', { cluster: 'home' }],
  ['PveGuestDown', 'home/qemu/100', { cluster: 'home', guest: 'qemu/100' }],
  ['PveBackupFailed', 'home/lxc/101', { cluster: 'home', guest: 'lxc/101' }],
  ['PveBackupFailed', 'home/pve1', { cluster: 'home', node: 'pve1' }],
  ['PveStorageFull', 'home/pve1/local', { cluster: 'home', node: 'pve1', storage: 'local' }],
  ['PveStorageFull', 'home/nfs', { cluster: 'home', storage: 'nfs' }],
  ['PveReplicationFailed', 'home/100-0', { cluster: 'home', job: '100-0' }],
  ['PveApiUnreadable', 'home/https://10.0.0.1:8006', { cluster: 'home', node: 'https://10.0.0.1:8006' }],
  ['PveGuestNotBackedUp', 'home', { cluster: 'home' }],
] as const)('%s gets the right labels for the subject %s', (name, subject, labels) => {
  expect(checkAlertLabels(name, subject)).toEqual(labels)
})

it.each([
  ['The last backup of web1 (100) failed.', 'qemu/100', 'web1 (100)'],
  ['An older version stored web1 (qemu/100) with its type.', 'qemu/100', 'web1 (100)'],
  ['db (1000) is stopped.', 'lxc/100', 'lxc/100'],
  ['The task on pve1 (100) failed.', 'pve1/100', 'pve1/100'],
])('the description "%s" names %s as %s', (description, id, title) => {
  expect(guestTitleFromDescription(description, id)).toBe(title)
})
