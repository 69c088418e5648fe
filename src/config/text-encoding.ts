import { getBOMEncoding, legacyHookDecode } from '@exodus/bytes/encoding-lite.js'
import type { Result } from '../core/result.ts'

export type DecodedText = Result<{ text: string }>

const SAVE_AS_UTF8 = 'save the file again as UTF-8 (Notepad: Save as, Encoding: UTF-8)'

/**
 * Decodes a file as UTF-8, or as UTF-16 if it has the byte order mark that Notepad and PowerShell write. The mark is
 * dropped, and invalid bytes become U+FFFD.
 */
export function decodeText(bytes: Uint8Array): string {
  return legacyHookDecode(bytes)
}

/**
 * Decodes a file like `decodeText`, but fails if a character would be lost. The error gives the position and never the
 * content. `removeComments` returns the part of the text to check, with its lines and columns unchanged.
 */
export function decodeTextStrictly(bytes: Uint8Array, removeComments = (text: string) => text): DecodedText {
  const text = decodeText(bytes)
  // A valid file may contain U+FFFD itself, and then it encodes to the same bytes again.
  const hasInvalidBytes = text.includes('\uFFFD') && !encodeLike(bytes, text).equals(bytes)
  if (!hasInvalidBytes && !text.includes('\0')) return { ok: true, text }
  const lines = removeComments(text.replaceAll(/\r\n?/g, '\n')).split('\n')
  const sentence = describeNulBytes(lines) ?? (hasInvalidBytes ? describeInvalidBytes(lines) : undefined)
  return sentence === undefined ? { ok: true, text } : { ok: false, sentence }
}

/** Returns an error message if a line has a NUL byte. UTF-16 has one next to every ASCII character. */
export function describeNulBytes(lines: readonly string[]): string | undefined {
  const index = lines.findIndex((line) => line.includes('\0'))
  if (index < 0) return undefined
  return `it seems to be UTF-16 without a byte order mark, because line ${index + 1} has a NUL byte; ${SAVE_AS_UTF8}`
}

function describeInvalidBytes(lines: readonly string[]): string | undefined {
  const index = lines.findIndex((line) => line.includes('\uFFFD'))
  const line = lines[index]
  if (line === undefined) return undefined
  const position = `line ${index + 1}, column ${line.indexOf('\uFFFD') + 1}`
  return `it is not valid UTF-8: ${position} has a character from a Windows or other legacy code page; ${SAVE_AS_UTF8}`
}

/** Encodes a text with the encoding and the byte order mark of `original`. */
export function encodeLike(original: Uint8Array, text: string): Buffer {
  const encoding = getBOMEncoding(original)
  if (encoding === null) return Buffer.from(text)
  const bytes = Buffer.from(`\uFEFF${text}`, encoding === 'utf-8' ? 'utf8' : 'utf16le')
  return encoding === 'utf-16be' ? bytes.swap16() : bytes
}
