import { expect, test } from 'vitest'
import { readGuestConfig } from './guest-config.ts'

test.each([
  [{ mp0: '/mnt/pve/nas/media,mp=/media' }, '/mnt/pve/nas/media'],
  [{ mp0: 'mp=/media,volume=/mnt/pve/nas/media,shared=1' }, '/mnt/pve/nas/media'],
  [{ scsi1: 'file=/mnt/pve/nas/disk.raw' }, '/mnt/pve/nas/disk.raw'],
  [{ virtiofs0: 'media' }, 'virtiofs0'],
  [{ lxc: [['lxc.mount.entry', '/mnt/pve/nas media none bind,create=dir']] }, '/mnt/pve/nas'],
])('a guest with %j uses %s on its node', (config, path) => {
  expect(readGuestConfig(config)?.hostPaths).toEqual([path])
})

test.each([
  [{ net0: 'name=eth0,bridge=vmbr0,ip=192.0.2.7/24' }, ['192.0.2.7 vmbr0.1']],
  [{ net1: 'virtio=BC:24:11:00:00:01,bridge=vmbr1,tag=20', ipconfig1: 'ip=192.0.2.7/16' }, ['192.0.2.7 vmbr1.20']],
  [{ net0: 'name=eth0,bridge=vmbr0,ip=dhcp,ip6=auto' }, undefined],
  [{ net0: 'name=eth0,bridge=vmbr0,ip=192.0.2.7/24,link_down=1' }, undefined],
])('the fixed addresses of a guest with %j are %j', (config, addresses) => {
  expect(readGuestConfig(config)?.fixedAddresses).toEqual(addresses)
})

test('volumes and devices of a guest are not paths that could be on another storage', () => {
  const config = {
    mp0: 'local:subvol-100-disk-1,mp=/media',
    scsi1: '/dev/disk/by-id/ata-1',
    ide2: 'none,media=cdrom',
    lxc: [['lxc.mount.entry', '/dev/net/tun dev/net/tun none bind']],
  }
  expect(readGuestConfig(config)?.hostPaths).toBeUndefined()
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
