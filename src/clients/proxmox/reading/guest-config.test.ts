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
