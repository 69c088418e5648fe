import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { missingPeers, peer } from './find-peer.ts'

const QEMU = 'qemu-system-x86_64'

/** The reason why no virtual machine can be booted here, for `describe.skipIf`. */
export const missingQemu =
  missingPeers(QEMU, 'busybox') ?? (kernels().length > 0 ? undefined : 'no kernel was unpacked')

/** Returns the folder into which the packages of a peer are unpacked. */
export function rootOf(name: string): string {
  const found = peer(name)
  if ('missing' in found) throw new Error(found.missing)
  return join(dirname(found.path), '../root')
}

function kernels(): string[] {
  return globSync(join(rootOf('busybox'), 'boot/vmlinuz-*'))
}

/** The path of Debian's kernel. */
export function debianKernel(): string {
  return kernels()[0] ?? ''
}

export type Initramfs = {
  /** Shell lines that run as process 1, with busybox's commands, /proc, /sys and /dev in place. */
  readonly init: string
  /** Kernel modules for `modprobe`, by file name without `.ko`. Name their dependencies, too. */
  readonly modules?: readonly string[]
  /** More files by their absolute path. All are executable. */
  readonly files?: Readonly<Record<string, string | Buffer>>
}

const PREAMBLE = `#!/bin/busybox sh
/bin/busybox mkdir -p /proc /sys /dev /tmp /run /sbin /usr/bin /usr/sbin
/bin/busybox mount -t proc proc /proc
/bin/busybox --install -s
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
[ ! -d /lib/modules ] || depmod
`

/** Writes an initramfs for Debian's kernel into `folder`, and returns its path. */
export function makeInitramfs(folder: string, { init, modules = [], files = {} }: Initramfs): string {
  const root = rootOf('busybox')
  const tree = join(folder, 'initramfs')
  const put = (path: string, content: string | Buffer) => {
    mkdirSync(dirname(join(tree, path)), { recursive: true })
    writeFileSync(join(tree, path), content, { mode: 0o755 })
  }
  const [busybox = ''] = globSync(join(root, '{usr/,}bin/busybox'))
  put('bin/busybox', readFileSync(busybox))
  put('init', `${PREAMBLE}${init}\n`)
  const available = modules.length === 0 ? [] : globSync('{usr/,}lib/modules/**/*.ko*', { cwd: root })
  for (const name of modules) {
    // A module that has no file is built into the kernel.
    const path = available.find((each) => basename(each).startsWith(`${name}.ko`))
    if (path !== undefined) put(path.replace(/^usr\//, ''), readFileSync(join(root, path)))
  }
  for (const [path, content] of Object.entries(files)) put(path, content)
  const input = globSync('**', { cwd: tree }).sort().join('\n')
  execFileSync(busybox, ['cpio', '-o', '-H', 'newc', '-R', '0:0', '-F', `${tree}.cpio`], { cwd: tree, input })
  return `${tree}.cpio`
}

export type Machine = {
  /** Everything that the serial console has shown, and QEMU's own errors. */
  readonly output: () => string
  /** Types on the serial console. */
  readonly type: (text: string) => void
  readonly exited: Promise<unknown>
  readonly stop: () => Promise<void>
}

/** Starts a PC with a serial console and no network. It is emulated, so it needs neither KVM nor root. */
export function startQemu(args: readonly string[]): Machine {
  const root = rootOf(QEMU)
  const firmware = ['qemu', 'seabios'].flatMap((name) => ['-L', join(root, 'usr/share', name)])
  const machine = ['-accel', 'tcg', '-m', '256', '-nodefaults', '-display', 'none', '-serial', 'stdio']
  const env = { ...process.env, QEMU_MODULE_DIR: globSync(join(root, 'usr/lib/*/qemu'))[0] }
  const child = spawn(join(root, '../run', QEMU), [...firmware, ...machine, ...args], { env })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      output += chunk
    })
  }
  const kill = () => child.kill('SIGKILL')
  process.once('exit', kill)
  const exited = once(child, 'close').finally(() => process.off('exit', kill))
  return {
    output: () => output,
    type: (text) => child.stdin.write(text),
    exited,
    stop: async () => {
      kill()
      await exited
    },
  }
}

/** These options skip steps that are slow in an emulator, and the timer check that fails on a busy machine. */
export const KERNEL_OPTIONS = 'console=ttyS0 quiet no_timer_check cryptomgr.notests mitigations=off lpj=4000000'

/**
 * Decompresses the kernel beforehand, because in an emulator that takes longer than the rest of the boot. The offsets
 * come from the x86 boot protocol.
 */
function uncompressedKernel(folder: string): string {
  const image = readFileSync(debianKernel())
  const start = (image.readUInt8(0x1f1) + 1) * 512 + image.readUInt32LE(0x248)
  const input = image.subarray(start, start + image.readUInt32LE(0x24c) - 4)
  if (input.toString('latin1', 1, 5) !== '7zXZ' || missingPeers('xz')) return debianKernel()
  const path = join(folder, 'vmlinux')
  writeFileSync(path, execFileSync('xz', ['-d'], { input, maxBuffer: 2 ** 28 }))
  return path
}

/** Boots Debian's kernel into an initramfs, without a boot loader. */
export function bootLinux(initramfs: string, args: readonly string[] = []): Machine {
  const kernel = uncompressedKernel(dirname(initramfs))
  return startQemu(['-kernel', kernel, '-initrd', initramfs, '-append', KERNEL_OPTIONS, ...args])
}
