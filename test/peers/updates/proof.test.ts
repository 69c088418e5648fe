import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cannotBootProxmox } from './proxmox-host.ts'
import { UpdatedHost } from './updated-host.ts'

if (cannotBootProxmox) console.warn(`skipped: a recovery test on a real Debian: ${cannotBootProxmox}`)

describe.skipIf(cannotBootProxmox)('a real Debian whose recovery is tested', () => {
  let pve: UpdatedHost
  beforeAll(async () => {
    pve = new UpdatedHost()
    await pve.boot()
  })
  afterAll(() => pve.stop())

  const sh = (commands: string) => pve.host.must(commands)

  test('a load runs on every CPU at the lowest priority, replaces an earlier one, and ends by itself', async () => {
    const burners = `for p in /proc/[0-9]*; do [ "$(cat $p/comm 2>/dev/null)" != sha256sum ] || cut -d' ' -f19 $p/stat; done`
    const niceness = async () => (await sh(burners)).trim().split('\n').filter(Boolean)
    const all = Array(Number(await sh('nproc'))).fill('19')
    expect(await pve.act({ do: 'load', seconds: 600, pulse: 1 })).toBe('done')
    await expect.poll(niceness).toEqual(all)
    expect(await sh('systemctl show -P Slice proxmox-watchdog-load')).toMatch(/^-\.slice/)
    expect(await pve.act({ do: 'load', seconds: 1, pulse: 2 })).toBe('done')
    await expect.poll(niceness).toEqual([])
    await expect.poll(() => sh('systemctl list-units --all --no-legend "proxmox-watchdog-load*"')).toBe('')
  })

  test('the file systems are synced', async () => {
    expect(await pve.act({ do: 'sync' })).toBe('done')
  })

  test('a storage whose server is the host itself is found by address, name and portal', async () => {
    // This Debian has only a loopback interface, so a stand-in for `ip` gives it an address.
    const address = '192.0.2.1'
    await sh(`printf '#!/bin/sh\\necho "4: vmbr0    inet ${address}/24 scope global vmbr0"\\n' >/usr/local/sbin/ip
      chmod +x /usr/local/sbin/ip`)
    expect((await pve.facts()).servedStorages).toBeUndefined()
    await sh(`mkdir -p /etc/pve; echo '${address} own-nas' >>/etc/hosts
      printf '%s\\n\\t%s\\n\\n' 'dir: local' 'path /var/lib/vz' 'nfs: by-address' 'server ${address}' \\
        'cifs: by-name' 'server own-nas' 'iscsi: by-portal' 'portal ${address}:3260' 'nfs: other' 'server 192.0.2.9' \\
        'nfs: each-its-own' 'server 127.0.0.1' >/etc/pve/storage.cfg
      printf 'nfs: off\\n\\tserver ${address}\\n\\tdisable\\n' >>/etc/pve/storage.cfg`)
    expect(await pve.facts()).toMatchObject({
      servedStorages: ['by-address', 'by-portal', 'by-name'],
      storageServers: { other: ['192.0.2.9'] },
    })
  })
})
