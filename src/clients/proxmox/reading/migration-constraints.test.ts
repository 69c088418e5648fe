import { expect, test } from 'vitest'
import { readMigrationConstraints } from './migration-constraints.ts'

test('a local CD, a host disk and a mapped device prevent a VM from migrating, but cloud-init and a migratable device do not', () => {
  const mobility = readMigrationConstraints(
    { scsi0: 'nas:100/vm-100-disk-0.raw', unused0: 'tank:vm-100-disk-1' },
    {
      local_disks: [
        { volid: 'local:iso/debian.iso', cdrom: 1 },
        { volid: 'local-lvm:vm-100-cloudinit', cdrom: 1 },
        { volid: '/dev/sdb', cdrom: 0 },
      ],
      'mapped-resources': ['hostpci0', 'usb0'],
      'mapped-resource-info': { hostpci0: { 'live-migration': 1 }, usb0: {} },
      not_allowed_nodes: {
        pve2: {},
        pve3: { unavailable_storages: ['tank'] },
        pve4: { 'blocking-ha-resources': [{ sid: 'vm:101', cause: 'resource-affinity' }] },
        pve5: { 'blocking-ha-resources': [{ sid: 'vm:100', cause: 'node-affinity' }] },
      },
    },
  )
  expect(mobility).toEqual({
    localResources: ['local device usb0', 'local CD local:iso/debian.iso', 'host disk /dev/sdb'],
    storages: ['nas', 'local', 'local-lvm', 'tank'],
    exclusionReasons: { pve3: 'lacks storage tank', pve4: 'runs vm:101, which an HA rule keeps on a separate node' },
  })
})

test('devices and bind mounts prevent a container from migrating, unless every node has them', () => {
  const lxc = [['lxc.mount.entry', '/dev/dri dev/dri none bind']]
  const config = { dev0: '/dev/ttyUSB0', dev1: 'path=/dev/net/tun', mp0: '/a,mp=/a', mp1: '/b,mp=/b,shared=1', lxc }
  expect(readMigrationConstraints(config, {})?.localResources).toEqual([
    'local device dev0',
    'bind mount mp0',
    'a mount from its host (lxc.mount.entry)',
  ])
})

test.each([{ 'mapped-resources': ['usb0'] }, { 'mapped-resource-info': { usb0: {} } }])(
  'a mapped device prevents a migration if only the old or only the new field lists it: %o',
  (precheck) => {
    expect(readMigrationConstraints({}, precheck)).toMatchObject({ localResources: ['local device usb0'] })
  },
)
