import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const BUNDLED_NODE_FILES_DIR = join(import.meta.dirname, 'node')

/**
 * The directory that contains the files of the node package. In a source checkout this is `deploy/node/`. In a build it
 * is a copy of that directory next to the bundled code.
 */
export const NODE_FILES_DIR = existsSync(BUNDLED_NODE_FILES_DIR)
  ? BUNDLED_NODE_FILES_DIR
  : join(import.meta.dirname, '../../../deploy/node')

/** Reads a file of the node package, given its path in `deploy/node/`. */
export function readNodeFile(path: string): string {
  return readFileSync(join(NODE_FILES_DIR, path), 'utf8')
}
