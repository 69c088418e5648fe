import { closeSync, fsyncSync, openSync, renameSync, rmSync, statfsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { failure } from '../../core/result.ts'
import { type StoreResult, toStoreFailure } from '../failure.ts'
import { syncDirectory } from '../state-directory.ts'
import { type Edit, runEdits } from './edit.ts'

/** The write-ahead log, the recordings and the history still have to grow, and a full disk would stop power cycles. */
const SPARE_BYTES = 64 * 1024 * 1024

export const toCopyPath = (stateFile: string, schema: number) =>
  join(dirname(stateFile), `state.schema-${schema}.sqlite`)

/** Saves the state for going back to the release that wrote it. `secretRemoval` is applied to the copy. */
export function copyOldState(database: DatabaseSync, file: string, secretRemoval: readonly Edit[]): StoreResult {
  const context = `Could not copy the state to ${file}`
  const partial = `${file}.partial`
  try {
    // A copy from an earlier upgrade would pass for that of this one.
    removeCopy(file)
    const { bavail, bsize } = statfsSync(dirname(file))
    if (bavail * bsize < measureBytes(database) + SPARE_BYTES)
      return failure('full', `${context}: the disk is too full.`)
    const fd = openSync(partial, 'wx', 0o640)
    try {
      database.prepare('vacuum into ?').run(partial)
      if (secretRemoval.length > 0) removeSecrets(partial, secretRemoval)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    renameSync(partial, file)
    syncDirectory(dirname(file))
    return { ok: true }
  } catch (error) {
    removeCopy(file)
    return toStoreFailure(error, context)
  }
}

export function removeCopy(file: string): void {
  try {
    for (const suffix of ['', '.partial', '.partial-journal']) rmSync(file + suffix, { force: true })
  } catch {
    // The next write reports what is wrong with the disk.
  }
}

function measureBytes(database: DatabaseSync): number {
  const sql = `select (page_count - freelist_count) * page_size as bytes
    from pragma_page_count, pragma_freelist_count, pragma_page_size`
  return Number(database.prepare(sql).get()?.bytes)
}

function removeSecrets(file: string, secretRemoval: readonly Edit[]): void {
  using copy = new DatabaseSync(file)
  copy.exec('pragma journal_mode = off; pragma synchronous = off; pragma temp_store = memory')
  runEdits(copy, secretRemoval)
  copy.exec('vacuum')
}
