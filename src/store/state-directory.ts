import { accessSync, closeSync, constants, existsSync, fsyncSync, mkdirSync, openSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { failure } from '../core/result.ts'
import { type StoreResult, toStoreFailure } from './failure.ts'

export const stateFilePath = (directory: string): string => join(directory, 'state.sqlite')

/** Syncs `directory`, so that files that were created, renamed or removed in it survive a power cut. */
export function syncDirectory(directory: string): void {
  const fd = openSync(directory, 'r')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
}

/** Creates `directory` with mode 0750 if it does not exist. Throws the system error on failure. */
export function ensureDirectory(directory: string): void {
  try {
    const created = mkdirSync(directory, { recursive: true, mode: 0o750 })
    if (created !== undefined) syncDirectory(dirname(created))
  } catch (error) {
    // On a read-only file system, Node's recursive mkdir reports ENOENT. Creating a single level yields the real error.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') mkdirSync(firstMissingAncestor(directory), { mode: 0o750 })
    throw error
  }
}

function firstMissingAncestor(directory: string): string {
  const parent = dirname(directory)
  return parent === directory || existsSync(parent) ? directory : firstMissingAncestor(parent)
}

/** Creates the state directory if necessary, and checks that it is writable. */
export function prepareDirectory(directory: string): StoreResult {
  const context = `Cannot use the state directory ${directory}`
  try {
    ensureDirectory(directory)
    if (!statSync(directory).isDirectory()) return failure('not-a-directory', `${context}: it is not a directory.`)
    accessSync(directory, constants.R_OK | constants.W_OK | constants.X_OK)
    return { ok: true }
  } catch (error) {
    return toStoreFailure(error, context)
  }
}
