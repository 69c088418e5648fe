import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runScript } from '../../../src/clients/ssh/run-script.ts'
import type { SshSettings } from '../../../src/clients/ssh/settings.ts'
import { until } from '../../e2e/site/until.ts'
import { makeKey } from '../debian-host.ts'
import { debianKernel, KERNEL_OPTIONS, type Machine, makeInitramfs, rootOf, startQemu } from '../qemu.ts'
import { NEW, OLD, STAND_INS } from './proxmox-host.ts'

/**
 * The boot layouts that Proxmox installs. The first two are used with ZFS, on a partition that proxmox-boot-tool fills.
 * The last is the default.
 */
export type Layout = 'systemd-boot' | 'grub-on-esp' | 'grub-on-lvm'

const BOOTS_WITHIN_MS = 900_000
const SSHD_LISTENS = /Server listening/
const MODULES = [
  ...['virtio', 'virtio_ring', 'virtio_pci_modern_dev', 'virtio_pci_legacy_dev', 'virtio_pci', 'virtio_blk'],
  ...['failover', 'net_failover', 'virtio_net', 'dm-mod', 'efivarfs'],
  ...['crc16', 'crc32c_generic', 'mbcache', 'jbd2', 'ext4', 'fat', 'vfat', 'nls_cp437', 'nls_ascii'],
]

const MAKE_DISKS = `
cp -a "$DEBIAN/." root
tar -C "$LOADERS" -c usr sbin lib etc/grub.d/{00_header,10_linux} | tar -C root -x --keep-directory-symlink
cp "$(find "$BUSYBOX" -path '*bin/busybox')" root/usr/bin
cp "$STAND_INS"/{uname,proxmox-boot-tool} root/usr/local/sbin
cp key key.pub root/etc/ssh
mkdir -p root/etc/{default/grub.d,kernel/postinst.d}
echo "$LAYOUT" >root/etc/layout
echo "root=/dev/vdb $KERNEL_OPTIONS" >root/etc/kernel/cmdline
printf 'GRUB_%s\\n' TIMEOUT=0 TERMINAL=console DISABLE_RECOVERY=true "CMDLINE_LINUX='$KERNEL_OPTIONS'" >root/etc/default/grub
if [ -n "$KERNEL_HELPER" ]; then
  install "$KERNEL_HELPER"/src/bin/proxmox-boot-tool root/usr/local/sbin
  install "$KERNEL_HELPER"/src/proxmox-boot/{zz-proxmox-boot,proxmox-auto-removal} root/etc/kernel/postinst.d
  install -Dt root/usr/share/proxmox-kernel-helper/scripts "$KERNEL_HELPER"/src/proxmox-boot/functions
  ls root/boot | sed -n 's/^vmlinuz-//p' >root/etc/kernel/proxmox-boot-manual-kernels
fi
mke2fs -q -t ext4 -d root root.img 1G
truncate -s 200M boot.img
cp "$LOADERS"/usr/share/OVMF/OVMF_{CODE,VARS}_4M.fd .
rm -r root
`

/** A Debian in QEMU with real firmware and a real boot loader. Debian's kernel is installed as both `OLD` and `NEW`. */
export class VirtualHost {
  readonly #folder = mkdtempSync(join(tmpdir(), 'watchdog-loader-'))
  readonly #layout: Layout
  readonly ssh: SshSettings
  #machine: Machine | undefined

  constructor(layout: Layout, port: number) {
    this.#layout = layout
    const files = { keyFile: makeKey(this.#path('key')), knownHostsFile: this.#path('known_hosts') }
    this.ssh = { user: 'root', port, addresses: { pve1: '127.0.0.1' }, ...files }
  }

  /** Installs the system and boots `OLD` directly, bypassing the boot loader. */
  async install(): Promise<void> {
    mkdirSync(this.#path('root/boot'), { recursive: true })
    const [initramfs = ''] = [OLD, NEW].map((release) => this.#installKernel(release))
    writeFileSync(this.#path('root/init'), readFileSync(join(import.meta.dirname, 'virtual-host.sh')), { mode: 0o755 })
    const roots = { DEBIAN: rootOf('apt-get'), LOADERS: rootOf('grub-editenv'), BUSYBOX: rootOf('busybox') }
    const env = { ...process.env, ...roots, STAND_INS, KERNEL_OPTIONS, LAYOUT: this.#layout }
    execFileSync('bash', ['-ec', MAKE_DISKS], { cwd: this.#folder, env })
    await this.#start(['-kernel', debianKernel(), '-initrd', initramfs, '-append', KERNEL_OPTIONS], SSHD_LISTENS)
  }

  /** Power-cycles the machine and returns the kernel that booted. With `hangs`, the kernel never mounts a disk. */
  async cycle(kernel: 'starts' | 'hangs' = 'starts'): Promise<string | undefined> {
    const booted = /booted (\S+)\s/
    const args = ['-smbios', `type=1,product=${kernel}`]
    return booted.exec(await this.#start(args, kernel === 'hangs' ? booted : SSHD_LISTENS))?.[1]
  }

  async stop(): Promise<void> {
    await this.#machine?.stop()
    rmSync(this.#folder, { recursive: true })
  }

  #installKernel(release: string): string {
    const init = `echo booted ${release}
      grep -q hangs /sys/class/dmi/id/product_name && sleep 1d
      for module in ${MODULES.join(' ')}; do modprobe $module; done
      mkdir /disk; mount -t ext4 /dev/vdb /disk
      echo ${release} >/disk/etc/booted-kernel
      exec switch_root /disk /init`
    const initramfs = makeInitramfs(this.#path(release), { init, modules: MODULES })
    copyFileSync(initramfs, this.#path(`root/boot/initrd.img-${release}`))
    copyFileSync(debianKernel(), this.#path(`root/boot/vmlinuz-${release}`))
    return initramfs
  }

  async #start(args: readonly string[], ready: RegExp): Promise<string> {
    await this.#machine?.stop()
    const flash = (part: string) => ['-drive', `if=pflash,format=raw,file=${this.#path(`OVMF_${part}_4M.fd`)}`]
    const firmware = this.#layout === 'systemd-boot' ? ['CODE', 'VARS'].flatMap(flash) : []
    const disks = ['boot', 'root'].flatMap((name) => [
      '-drive',
      `if=virtio,format=raw,cache=unsafe,file=${this.#path(name)}.img`,
    ])
    const network = `user,id=net,restrict=on,hostfwd=tcp:127.0.0.1:${this.ssh.port}-:22`
    const machine = startQemu([
      ...args,
      ...firmware,
      ...disks,
      '-m',
      '512',
      '-netdev',
      network,
      '-device',
      'virtio-net,netdev=net,romfile=',
    ])
    this.#machine = machine
    await until(
      () => ready.test(machine.output()) || /Kernel panic|Shell> |rescue> |^qemu-system/m.test(machine.output()),
      BOOTS_WITHIN_MS,
    )
    if (!ready.test(machine.output())) throw new Error(`The machine did not boot:\n${machine.output()}`)
    // On a busy machine, QEMU has reset a first connection although sshd was listening.
    if (SSHD_LISTENS.test(machine.output()))
      await until(async () => (await runScript(this.ssh, 'pve1', 'true', { timeoutMs: BOOTS_WITHIN_MS })).ok)
    return machine.output()
  }

  #path(name: string): string {
    return join(this.#folder, name)
  }
}
