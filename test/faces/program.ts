import { join } from 'node:path'

const root = join(import.meta.dirname, '../..')
/** `npm test` builds the program once, because the build is what users install and it starts in half the time. */
const built = process.env.BUILT_PROGRAM

export const PROGRAM_FROM_SOURCE = join(root, 'bin/proxmox-watchdog')
export const PROGRAM = built ? join(built, 'bin/proxmox-watchdog') : PROGRAM_FROM_SOURCE
export const MAIN = built ? join(built, 'dist/main.js') : join(root, 'src/main.ts')
