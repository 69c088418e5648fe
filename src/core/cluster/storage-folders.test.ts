import { expect, test } from 'vitest'
import { listMountSources, parseStorageFolders } from './storage-folders.ts'

const FOLDERS = parseStorageFolders([
  { storage: 'local', type: 'dir', path: '/var/lib/vz', is_mountpoint: 'no' },
  { storage: 'thin', type: 'lvmthin' },
  { storage: 'tank', type: 'zfspool', pool: 'tank' },
  { storage: 'media', type: 'nfs', content: 'iso,backup' },
  { storage: 'photos', type: 'cifs', path: '/srv/photos/' },
  { storage: 'ceph', type: 'cephfs' },
  { storage: 'usb', type: 'dir', path: '/mnt/usb/pve', is_mountpoint: '/mnt/usb' },
  { storage: 'disk', type: 'dir', path: '/tank/shares/disk', is_mountpoint: '1' },
  { storage: 'dumps', type: 'nfs', content: 'backup' },
  { storage: 'asleep', type: 'nfs' },
  { storage: 'elsewhere', type: 'nfs', nodes: 'pve2,pve3' },
])

test.each([
  ['/mnt/pve/media', ['media']],
  ['/srv//photos/2026', ['photos']],
  ['/mnt/usb/films', ['usb']],
  ['/mnt/pve/dumps', ['dumps']],
  ['/mnt/pve/asleep', ['asleep']],
  ['/tank/shares', ['tank', 'disk']],
  ['/tank/data', ['tank']],
  ['/var/lib/vz/shared', ['local']],
  ['/sys/class/drm', []],
  ['/mnt/pve/media2', ['media', 'photos', 'ceph', 'usb', 'disk']],
])('a bind mount of %s waits for %j', (path, storages) => {
  const sources = listMountSources([path], 'pve1', FOLDERS, (storage) => storage !== 'asleep')
  expect(sources.map(({ storage }) => storage)).toEqual(storages)
})
