import { spawnSync } from 'node:child_process'
import { closeSync, openSync, truncateSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import type { DaemonProcess } from './daemon-process.ts'

/** Returns a wrapper command that mounts a small disk on the folder, in a private mount namespace. */
export function onSmallDisk(folder: string, sizeMib = 6): string[] {
  const user = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']
  const script = `folder=$1; shift; mount -t tmpfs -o size=${sizeMib}m none "$folder" && exec "$@"`
  return ['unshare', ...user, '--mount', 'sh', '-c', script, 'sh', folder]
}

/** Returns a wrapper command that makes the folder read-only, in a private mount namespace. */
export function withReadOnly(folder: string): string[] {
  const user = process.getuid?.() === 0 ? [] : ['--user', '--map-root-user']
  const script = 'folder=$1; shift; mount --bind "$folder" "$folder" && mount -o remount,ro,bind "$folder" && exec "$@"'
  return ['unshare', ...user, '--mount', 'sh', '-c', script, 'sh', folder]
}

/** Returns the reason to skip a test that needs a small disk, or undefined if one can be mounted. */
export function missingSmallDisk(): string | undefined {
  const [program = '', ...line] = onSmallDisk('/mnt')
  if (spawnSync(program, [...line, 'true']).status === 0) return undefined
  return 'a small disk cannot be mounted in a namespace here'
}

const ballast = (daemon: DaemonProcess) => join(daemon.stateDirectory, 'ballast')

export function fill(daemon: DaemonProcess): void {
  const file = openSync(ballast(daemon), 'a')
  for (const size of [65_536, 4_096, 64, 1]) {
    try {
      for (;;) writeSync(file, Buffer.alloc(size))
    } catch {
      // The disk has no room for another write of this size.
    }
  }
  closeSync(file)
}

/** Empties the file that fills the disk, except for `keptBytes`. */
export const free = (daemon: DaemonProcess, keptBytes = 0) => truncateSync(ballast(daemon), keptBytes)
