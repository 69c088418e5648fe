import { configurationText, type SavedText } from '../../config/saved-text.ts'
import { MAX_FILE_BYTES, tooLarge } from '../../config/yaml/document.ts'
import { spell } from '../../core/phrase.ts'
import { readWithin } from '../../process/read-within.ts'

/** The timeout for reading from a pipe, as in `--config <(sops -d ...)`. */
const PIPE_WAIT_MS = 30_000

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'this user may not read it (it contains no secrets, so you can run `sudo chmod a+r` on it)',
  EISDIR: 'it is a folder',
  ENOTDIR: 'a part of its path is not a folder',
  ELOOP: 'it is a symbolic link to itself',
  ETIMEDOUT: `it is a pipe, and reading from it timed out after ${spell(PIPE_WAIT_MS)}`,
}

/** Reads a configuration file, up to the maximum size. It never throws. */
export function readConfigurationFile(file: string): SavedText {
  try {
    return configurationText(readWithin(file, MAX_FILE_BYTES, PIPE_WAIT_MS))
  } catch (error) {
    const { code = '', bytes } = error as NodeJS.ErrnoException & { readonly bytes?: number }
    const sentence = code === 'EFBIG' ? tooLarge(bytes) : REASONS[code]
    return { ok: false, sentence: sentence ?? `reading it failed (${code || String(error)})` }
  }
}
