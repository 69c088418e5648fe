import { join } from 'node:path'
import { buildProgram } from '../scripts/test/built-program.ts'

let path: string | undefined

/** Returns the path of the bundled program, and builds it on the first call. */
export function builtProgram(): string {
  path ??= join(buildProgram(), 'bin/proxmox-watchdog')
  return path
}
