import { writeFileSync } from 'node:fs'
import type { Failure, Result } from '../core/result.ts'
import type { ExitStatus } from './exit-codes.ts'

/** Writes a new file. It fails if the file exists, so that it never overwrites the user's data. */
export function writeNewFile(file: string, text: string, mode = 0o640): Result<unknown, Failure<{ exit: ExitStatus }>> {
  try {
    writeFileSync(file, text, { flag: 'wx', mode })
    return { ok: true }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const reason =
      code === 'EEXIST'
        ? 'it already exists and will not be overwritten'
        : code === 'ENOENT'
          ? 'the directory does not exist'
          : code === 'EACCES' || code === 'EPERM' || code === 'EROFS'
            ? 'you do not have permission to write there'
            : `${code ?? error}`
    return { ok: false, exit: 'cannotCreate', sentence: `Could not write ${file}: ${reason}.` }
  }
}
