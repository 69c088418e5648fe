import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const BUILT = join(import.meta.dirname, 'node')

/** `deploy/node/` in a clone. The build copies it beside the code. */
export const NODE_FILES = existsSync(BUILT) ? BUILT : join(import.meta.dirname, '../../deploy/node')

/** A file of the package for nodes, by its path in `deploy/node/`. */
export function nodeFile(path: string): string {
  return readFileSync(join(NODE_FILES, path), 'utf8')
}
