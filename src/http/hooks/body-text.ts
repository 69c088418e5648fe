import { isUtf8 } from 'node:buffer'
import { unzipSync } from 'node:zlib'

/** What the headers say of a body. */
export type BodyForm = { readonly type?: string | undefined; readonly encoding?: string | undefined }

const MAX_UNPACKED_BYTES = 16 * 1024 * 1024

/**
 * The text of a body, without a byte order mark. Scripts on Windows write UTF-16, old ones Latin-1, and few say so: what
 * is declared counts only where the bytes bear it out, and what is no UTF-8 is read as Windows-1252, in which every byte
 * is a character.
 */
export function textOfBody(packed: Buffer, { type = '', encoding = '' }: BodyForm): string {
  const bytes = /gzip|deflate/i.test(encoding) ? unpacked(packed) : packed
  const declared = /charset\s*=\s*"?([\w:.-]+)/i.exec(type)?.[1]
  const charset = markedAs(bytes) ?? (declared === undefined || /^utf-?8$/i.test(declared) ? undefined : declared)
  const read = charset === undefined ? undefined : decoded(bytes, charset)
  if (read !== undefined) return read
  return isUtf8(bytes) ? bytes.toString('utf8').replace(/^\uFEFF/, '') : (decoded(bytes, 'windows-1252') ?? '')
}

/** UTF-16 by its mark, or by the zeros that it has beside every character of ASCII. */
function markedAs(bytes: Buffer): string | undefined {
  const [first, second] = bytes
  if (bytes.length < 2 || first === undefined || second === undefined) return undefined
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'utf-16be' : undefined
}

/** Undefined where the charset is not known, or is another one than that of the bytes. */
function decoded(bytes: Buffer, charset: string): string | undefined {
  try {
    return new TextDecoder(charset, { fatal: true }).decode(bytes)
  } catch {
    return undefined
  }
}

function unpacked(bytes: Buffer): Buffer {
  try {
    return unzipSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES })
  } catch {
    return bytes
  }
}
