import { expect, test } from 'vitest'
import { readGuestConfig } from './guest-config.ts'

test.each([
  { mp0: '/mnt/pve/nas/media,mp=/media' },
  { mp0: 'mp=/media,volume=/mnt/pve/nas/media,shared=1' },
  { scsi1: 'file=/mnt/pve/nas/disk.raw' },
  { virtiofs0: 'media' },
  { lxc: [['lxc.mount.entry', '/mnt/pve/nas media none bind']] },
])('a guest with %j uses a path of its node', (config) => {
  expect(readGuestConfig(config)?.usesHostPath).toBe(true)
})

test('volumes and devices of a guest are not paths that could be on another storage', () => {
  const config = {
    mp0: 'local:subvol-100-disk-1,mp=/media',
    scsi1: '/dev/disk/by-id/ata-1',
    ide2: 'none,media=cdrom',
    lxc: [['lxc.mount.entry', '/dev/net/tun dev/net/tun none bind']],
  }
  expect(readGuestConfig(config)?.usesHostPath).toBeUndefined()
})

test.each([
  [{ hostpci0: '0000:01:00,pcie=1' }, { hostpci1: 'host=01:00.1' }, true],
  [{ hostpci0: '01:00.1' }, { hostpci0: '01:00.2' }, false],
  [{ hostpci0: '01:00.0,mdev=nvidia-63' }, { hostpci0: '01:00.0,mdev=nvidia-63' }, false],
  [{ usb0: 'mapping=zigbee' }, { usb1: 'mapping=zigbee,usb3=1' }, true],
  [{ usb0: 'spice' }, { usb0: 'spice' }, false],
  [{ scsi1: '/dev/disk/by-id/ata-1,size=1T' }, { sata0: '/dev/disk/by-id/ata-1' }, true],
])('whether the VMs %j and %j compete for a device is %s', (first, second, isShared) => {
  const [a, b] = [first, second].map((config) => readGuestConfig(config)?.devices ?? [])
  expect(a.some((device) => b.includes(device))).toBe(isShared)
})
