import type { CodedFailure } from '../core/result.ts'
import { failure, type Result } from '../core/result.ts'

/**
 * The reasons why the state could not be opened, read or written:
 * - `full`: the disk has no space left.
 * - `io`: the disk or file system failed.
 * - `corrupt`: the file is damaged.
 * - `closed`: the store was used after `close`.
 * - `permission`, `read-only`: the process may not write the file.
 * - `not-a-directory`, `not-a-file`: the path has the wrong type.
 * - `in-use`: another process holds the lock.
 * - `newer-schema`, `older-schema`: another version wrote the file.
 * - `foreign`: the database belongs to another program.
 * - `migration`: the schema could not be updated.
 * - `invalid`: the data has the wrong shape.
 * - `exists`: an existing file would be overwritten.
 * - `missing`: the file does not exist.
 * - `busy`: too many writes are already pending.
 */
export type StoreFailureCode =
  | 'full'
  | 'io'
  | 'corrupt'
  | 'closed'
  | 'permission'
  | 'read-only'
  | 'not-a-directory'
  | 'not-a-file'
  | 'in-use'
  | 'newer-schema'
  | 'older-schema'
  | 'foreign'
  | 'migration'
  | 'invalid'
  | 'exists'
  | 'missing'
  | 'busy'

export type StoreFailure = CodedFailure<StoreFailureCode>

export type StoreResult<Value = unknown> = Result<Value, StoreFailure>

/**
 * Converts an SQLite or file system error to a failure. `context` is the prefix of the message, such as
 * `Could not save the state`. SQLite errors are classified by result code (https://www.sqlite.org/rescode.html).
 */
export function toStoreFailure(error: unknown, context: string): StoreFailure {
  const { errcode, code, message } = error as { errcode?: number; code?: string; message?: string }
  const [kind, reason] =
    typeof errcode === 'number'
      ? classifySqliteError(errcode, message ?? '')
      : classifySystemError(code ?? '', String(message ?? error))
  return failure(kind, `${context}: ${reason}.`)
}

/** The result codes for a short read, a checksum mismatch, and corruption reported by the file system. */
const CORRUPT_READ_CODES = [522, 8202, 8458]
/** The result code for a shared-memory file that could not be enlarged. */
const SQLITE_IOERR_SHMSIZE = 4874

function classifySqliteError(errcode: number, message: string): [StoreFailureCode, string] {
  if (errcode === SQLITE_IOERR_SHMSIZE) return ['full', 'the disk is full']
  if (CORRUPT_READ_CODES.includes(errcode)) return ['corrupt', `the file is damaged (${message}, SQLite ${errcode})`]
  switch (errcode & 0xff) {
    case 3:
    case 23:
      return ['permission', 'access is denied']
    case 5:
    case 6:
      return ['in-use', 'another process is using it']
    case 8:
      return ['read-only', 'the database is read-only']
    case 11:
    case 26:
      return ['corrupt', `the file is damaged (${message})`]
    case 13:
      return ['full', 'the disk is full']
    case 18:
    case 19:
    case 20:
      return ['invalid', message]
    default:
      return ['io', `${message} (SQLite ${errcode})`]
  }
}

function classifySystemError(code: string, message: string): [StoreFailureCode, string] {
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return ['full', 'the disk is full']
    case 'EACCES':
    case 'EPERM':
      return ['permission', 'access is denied']
    case 'EROFS':
      return ['read-only', 'the file system is read-only']
    case 'ENOTDIR':
    case 'EEXIST':
      return ['not-a-directory', 'part of the path is not a directory']
    case 'ENOENT':
      return ['missing', 'no such file or directory']
    default:
      return code.startsWith('ERR_') || code === '' ? ['invalid', message] : ['io', code]
  }
}
