import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildProgram } from '../scripts/test/built-program.ts'

const root = fileURLToPath(new URL('..', import.meta.url))

export type Program = { readonly name: 'built' | 'from source'; readonly path: string }

let made: readonly Program[] | undefined

/** The program as packages carry it, and as it runs from a clone. */
export function programs(): readonly Program[] {
  made ??= [
    { name: 'built', path: join(buildProgram(), 'bin/proxmox-watchdog') },
    { name: 'from source', path: join(root, 'bin/proxmox-watchdog') },
  ]
  return made
}
