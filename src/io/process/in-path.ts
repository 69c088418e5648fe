import { existsSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Reports whether the program exists in any directory of `path`. The system reports EACCES instead of ENOENT for a
 * missing program if any directory in PATH is inaccessible, for example after `su` from root.
 */
export function isProgramInPath(program: string, path: string): boolean {
  return path.split(':').some((directory) => existsSync(join(directory === '' ? '.' : directory, program)))
}
