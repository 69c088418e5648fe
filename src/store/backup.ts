import { randomBytes } from 'node:crypto'
import { closeSync, existsSync, fsyncSync, linkSync, openSync, renameSync, rmSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { backup, DatabaseSync } from 'node:sqlite'
import { failure } from '../core/result.ts'
import { type StoreFailure, type StoreResult, toStoreFailure } from './failure.ts'
import { runEdits } from './migration/edit.ts'
import { planSecretRemoval } from './migration/secrets.ts'
import { syncDirectory } from './state-directory.ts'

const SQLITE_OK = 0
const MAX_COPY_ATTEMPTS = 100

export type BackupOutcome = StoreResult<{ file: string }>

/**
 * Writes a consistent copy of the database to `file` (mode 0640), using SQLite's backup API. Commits can continue
 * during the backup. The copy is moved to `file` only after it has been verified and synced, so `file` is never
 * incomplete. Fails with `exists` if `file` already exists. The promise never rejects.
 */
export async function backUpDatabase(
  database: DatabaseSync,
  file: string,
  copyTo = (rawFile: string): Promise<void> | void => copyDatabase(database, rawFile),
): Promise<BackupOutcome> {
  const target = resolve(file)
  const tempFile = `${target}.partial-${randomBytes(4).toString('hex')}`
  const rawFile = `${tempFile}-raw`
  if (existsSync(target)) return alreadyExistsFailure(target)
  try {
    for (const name of [rawFile, tempFile]) closeSync(openSync(name, 'wx', 0o640))
    await copyTo(rawFile)
    const corruption = findIntegrityError(rawFile)
    if (corruption !== undefined)
      return failure('corrupt', `The backup ${target} failed its integrity check: ${corruption}.`)
    rebuild(rawFile, tempFile)
    return moveIntoPlace(tempFile, target)
  } catch (error) {
    return toStoreFailure(error, `Could not write the backup ${target}`)
  } finally {
    removeTemporaryFiles(rawFile)
    removeTemporaryFiles(tempFile)
  }
}

/**
 * Writes only the current rows of `rawFile` to `tempFile`. The backup API also copies the remains of deleted rows, and
 * the database may not have been migrated yet. Both may hold a secret.
 */
function rebuild(rawFile: string, tempFile: string): void {
  const copy = new DatabaseSync(rawFile)
  try {
    copy.exec('pragma locking_mode = exclusive; pragma synchronous = off')
    runEdits(copy, planSecretRemoval(copy))
    copy.prepare('vacuum into ?').run(tempFile)
  } finally {
    copy.close()
  }
}

/**
 * Copies the database, with retries to work around a bug in Node (`BackupJob` in node_sqlite.cc).
 *
 * Node runs the backup on another thread and normally waits for concurrent commits. But if a commit blocks the first
 * backup step, SQLite reports zero remaining pages. Node then assumes that the backup is complete and rejects with the
 * message "not an error".
 */
async function copyDatabase(database: DatabaseSync, tempFile: string): Promise<void> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      await backup(database, tempFile)
      return
    } catch (error) {
      if ((error as { errcode?: number }).errcode !== SQLITE_OK || attempt === MAX_COPY_ATTEMPTS) throw error
    }
  }
}

function removeTemporaryFiles(tempFile: string): void {
  try {
    for (const suffix of ['', '-wal', '-shm', '-journal']) rmSync(tempFile + suffix, { force: true })
  } catch {
    // Ignore the error. A leftover temporary file is harmless, because its name shows that it is incomplete.
  }
}

function alreadyExistsFailure(target: string): StoreFailure {
  return failure('exists', `The backup ${target} already exists and was not overwritten.`)
}

function findIntegrityError(tempFile: string): string | undefined {
  const copy = new DatabaseSync(tempFile)
  try {
    // Exclusive mode avoids leaving a shared-memory file or journal files next to the copy.
    copy.exec('pragma locking_mode = exclusive')
    const found = copy.prepare('pragma quick_check(1)').get()?.quick_check
    return found === 'ok' ? undefined : String(found)
  } finally {
    copy.close()
  }
}

function moveIntoPlace(tempFile: string, target: string): BackupOutcome {
  const fd = openSync(tempFile, 'r+')
  try {
    fsyncSync(fd)
  } finally {
    closeSync(fd)
  }
  try {
    // Use a hard link, because a rename would overwrite `target` if another process has just created it.
    linkSync(tempFile, target)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EEXIST') return alreadyExistsFailure(target)
    // These errors mean that the file system does not support hard links, which is common on USB sticks.
    if (code !== 'EPERM' && code !== 'ENOTSUP' && code !== 'ENOSYS' && code !== 'EMLINK') throw error
    if (existsSync(target)) return alreadyExistsFailure(target)
    renameSync(tempFile, target)
  }
  syncDirectory(dirname(target))
  return { ok: true, file: target }
}
