import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { cannotBootHost, DebianHost, type HostOptions } from '../debian-host.ts'
import { missingPeers } from '../find-peer.ts'
import type { TestPackage } from '../package-repository.ts'
import { rootOf } from '../qemu.ts'

export const OLD = '6.8.12-9-pve'
export const NEW = '6.8.12-10-pve'
export const STAND_INS = join(import.meta.dirname, 'stand-ins')

export const cannotBootProxmox = cannotBootHost() ?? missingPeers('grub-editenv')

const HA_MANAGER = `#!/bin/sh
# Stands in for crm-command node-maintenance of pve-ha-manager 5.2.0: it checks the node and queues a command.
case "$#:$1 $2 $3" in
  '4:crm-command node-maintenance enable' | '4:crm-command node-maintenance disable') ;;
  *) echo "ERROR: unknown command 'ha-manager $*'" >&2; exit 255 ;;
esac
[ -d "/etc/pve/nodes/$4" ] || { echo "no such cluster node '$4'" >&2; exit 255; }
echo "$3-node-maintenance $4" >>/etc/pve/ha/crm_commands
`

const SET_UP = `
cd /opt/boot
cp -rsn $PWD/usr/{bin,sbin} /usr
cp -rsn $PWD/usr/lib/*-linux-gnu /usr/lib
ln -s $PWD/usr/share/grub /usr/share
ln -sf /usr/local/sbin/grub-probe /usr/sbin
mkdir -p /etc/grub.d /etc/default/grub.d /boot/grub /etc/pve/ha /etc/pve/nodes/pve{1,2,3}
cp etc/grub.d/{00_header,10_linux} /etc/grub.d
update-grub
`

/** A Debian host with GRUB's real tools and dkms, stand-ins for the commands of Proxmox, and kernel `OLD` running. */
export async function bootProxmoxHost(options: HostOptions): Promise<DebianHost> {
  const standIns = readdirSync(STAND_INS).map((name) => [
    `/usr/local/sbin/${name}`,
    readFileSync(join(STAND_INS, name), 'utf8'),
  ])
  const files = {
    ...Object.fromEntries(standIns),
    ...kernelPackage(OLD).files,
    '/usr/local/sbin/ha-manager': HA_MANAGER,
    '/etc/booted-kernel': `${OLD}\n`,
    '/etc/default/grub':
      'GRUB_TIMEOUT=0\nGRUB_TERMINAL=serial\nGRUB_SERIAL_COMMAND=serial\nGRUB_DISABLE_RECOVERY=true\n',
    '/etc/systemd/system/multi-user.target.d/kernel.conf': '[Unit]\nWants=choose-kernel.service\n',
    '/etc/systemd/system/choose-kernel.service':
      '[Unit]\nConditionPathExists=/boot/grub\n[Service]\nType=oneshot\nExecStart=/usr/local/sbin/choose-kernel\n',
    ...options.files,
  }
  const host = await DebianHost.boot({ ...options, files, folders: { '/opt/boot': rootOf('grub-editenv') } })
  try {
    await host.must(SET_UP)
    return host
  } catch (error) {
    await host.stop()
    throw error
  }
}

export function kernelPackage(release: string, does: 'boots' | 'hangs' = 'boots'): TestPackage {
  const files = { [`/boot/vmlinuz-${release}`]: does, [`/boot/initrd.img-${release}`]: 'initramfs' }
  return { name: `proxmox-kernel-${release}-signed`, version: '1', files, postinst: 'update-grub' }
}

/** A kernel as Proxmox ships it: a new package, on which a new version of the metapackage depends. */
export function kernelUpdate(release: string, does?: 'boots' | 'hangs'): TestPackage[] {
  const image = kernelPackage(release, does)
  return [image, { name: 'proxmox-default-kernel', version: release, fields: { Depends: image.name } }]
}
