import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const BUNDLED_NODE_FILES_DIR = join(import.meta.dirname, 'node')

/**
 * The directory of the node package's files. It is `deploy/node/` in a clone, and the build copies it next to the code.
 */
export const NODE_FILES_DIR = existsSync(BUNDLED_NODE_FILES_DIR)
  ? BUNDLED_NODE_FILES_DIR
  : join(import.meta.dirname, '../../../deploy/node')

/** Reads a file of the node package, given its path in `deploy/node/`. */
export function readNodeFile(path: string): string {
  return readFileSync(join(NODE_FILES_DIR, path), 'utf8')
}
