import { accessSync, closeSync, constants, existsSync, fsyncSync, mkdirSync, openSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { failure } from '../core/result.ts'
import { failureOf, type StoreResult } from './failure.ts'

export const stateFile = (directory: string): string => join(directory, 'state.sqlite')

/** Makes renames, new names and removals in `directory` survive a power cut. */
export function syncDirectory(directory: string): void {
  const fd = openSync(directory, 'r')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}

/** Creates `directory` (mode 0750) where it is missing; throws the system's error. */
export function ensureDirectory(directory: string): void {
  try {
    const created = mkdirSync(directory, { recursive: true, mode: 0o750 })
    if (created !== undefined) syncDirectory(dirname(created))
  } catch (error) {
    // Of a read-only file system Node says here that there is no such directory; one at a time it tells the truth.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') mkdirSync(firstMissing(directory), { mode: 0o750 })
    throw error
  }
}

function firstMissing(directory: string): string {
  const parent = dirname(directory)
  return parent === directory || existsSync(parent) ? directory : firstMissing(parent)
}

/** Creates the state directory where it is missing, and makes sure that we may write in it. */
export function prepareDirectory(directory: string): StoreResult {
  const what = `The state directory ${directory} cannot be used`
  try {
    ensureDirectory(directory)
    if (!statSync(directory).isDirectory()) return failure('not-a-directory', `${what}: it is not a directory.`)
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK)
    return { ok: true }
  } catch (error) {
    return failureOf(error, what)
  }
}
