import { join } from 'node:path'
import { buildProgram } from '../scripts/test/built-program.ts'

let cachedProgramPath: string | undefined

/** Returns the path of the bundled program, and builds it on the first call. */
export function getBuiltProgramPath(): string {
  cachedProgramPath ??= join(buildProgram(), 'bin/proxmox-watchdog')
  return cachedProgramPath
}
