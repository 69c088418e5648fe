import { existsSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Reports whether the program exists in any directory of `path`. The error from spawning it is not enough to determine
 * this: if any directory in PATH is inaccessible, for example after `su` from root, a missing program causes EACCES
 * instead of ENOENT.
 */
export function isProgramInPath(program: string, path: string): boolean {
  return path.split(':').some((directory) => existsSync(join(directory === '' ? '.' : directory, program)))
}
