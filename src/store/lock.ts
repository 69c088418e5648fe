import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { failure, type Result } from '../core/result.ts'
import { type StoreFailure, toStoreFailure } from './failure.ts'
import { prepareDirectory } from './state-directory.ts'

export type StateLock = {
  /** Releases the lock. It is also released when the process ends for any reason. */
  release(): void
}

/** `pid` identifies the process that holds the lock, if that is known. */
export type LockOutcome = Result<{ lock: StateLock }, StoreFailure & { readonly pid?: number }>

/**
 * How long to wait for the lock. If two instances start at the same moment, both back off once and then one succeeds.
 */
const LOCK_TIMEOUT_MS = 500

/**
 * The database connections that hold a lock. This set keeps them from being garbage collected, which would release
 * their locks.
 */
const heldLocks = new Set<DatabaseSync>()

/**
 * Locks the state in `directory` for this process. If another process holds the lock, fails with `in-use` and reports
 * its pid. The pid comes from `lock.pid`, which is used only for this error.
 *
 * Node has no flock(2), so the lock is an exclusive SQLite transaction on an empty database. SQLite uses a kernel file
 * lock, which is released when the process exits, even on SIGKILL. Pid reuse does not affect the lock. Locking writes
 * no data, so it works on a full disk.
 *
 * Never open `lock.sqlite` in any other way, because closing a second descriptor would drop the POSIX lock.
 */
export function acquireLock(directory: string): LockOutcome {
  const prepared = prepareDirectory(directory)
  if (!prepared.ok) return prepared
  const pidFile = join(directory, 'lock.pid')
  const lockFile = join(directory, 'lock.sqlite')
  let database: DatabaseSync | undefined
  try {
    database = new DatabaseSync(lockFile, { timeout: LOCK_TIMEOUT_MS })
    // The journal is kept in memory, because the transaction would otherwise create a file on disk.
    database.exec('pragma journal_mode = memory; begin exclusive')
  } catch (error) {
    if (database?.isOpen) database.close()
    return explainLockFailure(
      toStoreFailure(error, `Could not acquire the lock ${lockFile}`),
      directory,
      lockFile,
      pidFile,
    )
  }
  heldLocks.add(database)
  writePidFile(pidFile)
  return { ok: true, lock: createStateLock(database, pidFile) }
}

function createStateLock(database: DatabaseSync, pidFile: string): StateLock {
  return {
    release() {
      if (!heldLocks.delete(database)) return
      removePidFile(pidFile)
      database.close()
    },
  }
}

function explainLockFailure(cause: StoreFailure, directory: string, lockFile: string, pidFile: string): LockOutcome {
  if (cause.code === 'corrupt') {
    return failure(
      'corrupt',
      `The lock file ${lockFile} should be empty but is not. Remove it if no watchdog is running.`,
    )
  }
  if (cause.code !== 'in-use') return cause
  const pid = readPid(pidFile)
  const owner = pid === undefined ? 'Another watchdog' : `Another watchdog (pid ${pid})`
  const sentence = `${owner} is already using the state directory ${directory}. Two instances must not control the same outlets. Stop the other instance first, or use a separate state directory.`
  return { ...failure('in-use', sentence), pid }
}

function removePidFile(pidFile: string): void {
  try {
    rmSync(pidFile, { force: true })
  } catch {
    // The error is ignored, because the lock does not depend on the pid file.
  }
}

/**
 * Writes the pid file. The old file is removed first, so that a stale pid is not left behind if the write fails on a
 * full disk.
 */
function writePidFile(pidFile: string): void {
  removePidFile(pidFile)
  try {
    writeFileSync(pidFile, `${process.pid}\n`, { mode: 0o640 })
  } catch {
    // The error is ignored, because the lock does not depend on the pid file.
  }
}

function readPid(pidFile: string): number | undefined {
  try {
    const text = readFileSync(pidFile, 'utf8').trim()
    return /^\d{1,10}$/.test(text) ? Number(text) : undefined
  } catch {
    return undefined
  }
}
