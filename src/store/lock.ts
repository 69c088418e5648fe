import { spawnSync } from 'node:child_process'
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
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
const FLOCK_TIMEOUT_MS = 10_000
/** An exit status that flock(1) does not use for its own errors. */
const FLOCK_CONFLICT_STATUS = 100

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

/**
 * Locks the state on a read-only file system, where SQLite can take only a shared lock. That lock conflicts with
 * `acquireLock`, and flock(2) on the directory keeps other read-only instances out.
 *
 * Fails only with `in-use`. A lock that cannot be taken for another reason is skipped, because the caller must still run
 * the power failure plan. The pid is not reported, because `lock.pid` may be left over from an earlier boot.
 */
export function acquireReadOnlyLock(directory: string): LockOutcome {
  const attempts = [lockAgainstWriters(directory), lockAgainstReaders(directory)]
  const locks = attempts.filter((attempt) => typeof attempt !== 'string')
  const release = () => {
    for (const lock of locks.splice(0)) lock.release()
  }
  if (!attempts.includes('in-use')) return { ok: true, lock: { release } }
  release()
  return inUseFailure(directory)
}

type LockAttempt = StateLock | 'in-use' | 'unavailable'

function lockAgainstWriters(directory: string): LockAttempt {
  let database: DatabaseSync | undefined
  try {
    database = new DatabaseSync(join(directory, 'lock.sqlite'), { readOnly: true, timeout: LOCK_TIMEOUT_MS })
    database.exec('begin; select count(*) from sqlite_schema')
  } catch (error) {
    if (database?.isOpen) database.close()
    return toStoreFailure(error, directory).code === 'in-use' ? 'in-use' : 'unavailable'
  }
  heldLocks.add(database)
  return createStateLock(database, join(directory, 'lock.pid'))
}

/** flock(1) locks a descriptor that it shares with this process, so the lock lasts until this process closes it. */
function lockAgainstReaders(directory: string): LockAttempt {
  let descriptor: number
  try {
    descriptor = openSync(directory, 'r')
  } catch {
    return 'unavailable'
  }
  const { status } = spawnSync('flock', ['--nonblock', `--conflict-exit-code=${FLOCK_CONFLICT_STATUS}`, '0'], {
    stdio: [descriptor, 'ignore', 'ignore'],
    env: { PATH: process.env.PATH },
    timeout: FLOCK_TIMEOUT_MS,
  })
  if (status === 0) return { release: () => closeSync(descriptor) }
  closeSync(descriptor)
  return status === FLOCK_CONFLICT_STATUS ? 'in-use' : 'unavailable'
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
  return cause.code === 'in-use' ? inUseFailure(directory, readPid(pidFile)) : cause
}

function inUseFailure(directory: string, pid?: number): LockOutcome {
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
