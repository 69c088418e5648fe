import { unzipSync } from 'node:zlib'
import { legacyHookDecode, normalizeEncoding } from '@exodus/bytes/encoding.js'
import { parseJson } from '../../core/json.ts'
import type { Failure, Result } from '../../core/result.ts'

/**
 * The maximum nesting depth of a JSON body. It is higher than any real payload needs, but low enough that recursive
 * code cannot overflow the stack.
 */
export const MAX_NESTING = 32

/**
 * The result of parsing a body. `notes` lists the defects that were repaired, and `text` is the decoded body for
 * display.
 */
export type ParsedBody = Result<{ value: unknown; notes: readonly string[]; text: string }, Failure<{ text: string }>>

const ESCAPES_REPAIRED_NOTE =
  'the body was not valid JSON and was repaired: its strings contained raw line breaks or unescaped backslashes'

const SYNTAX_REPAIRED_NOTE =
  'the body was not valid JSON and was repaired: it contained non-standard quotes, a trailing comma or unquoted words'

const NUL_BYTES_NOTE =
  'the body had NUL bytes, which were left out; UTF-16 needs a byte order mark or a charset in Content-Type'

/**
 * Parses a body as JSON, regardless of its content type, and falls back to form fields. Invalid JSON is repaired if
 * possible, for example when a template has inserted unescaped text. Error messages never quote the body.
 *
 * The nesting depth is checked first, because parsing a few megabytes of brackets would allocate millions of arrays.
 */
export function parseBody(rawBytes: Buffer, { type = '', encoding = '' }: BodyEncoding = {}): ParsedBody {
  const bytes = /gzip|deflate/i.test(encoding) ? decompress(rawBytes) : rawBytes
  const charset = selectCharset(type, bytes)
  const text = legacyHookDecode(bytes, charset)
  const parsed = parseText(text, type, charset)
  if (parsed.ok || !text.includes('\0')) return parsed
  // NUL bytes between the letters would lose the alert, and hide the secrets in its text from redaction.
  const repaired = parseText(text.replaceAll('\0', ''), type, charset)
  return repaired.ok ? { ...repaired, notes: [NUL_BYTES_NOTE, ...repaired.notes] } : repaired
}

function parseText(text: string, type: string, charset: string): ParsedBody {
  const parseFailure = (sentence: string) => ({ ok: false, sentence, text }) as const
  if (text.trim() === '') {
    return parseFailure('The body is empty. A redirect can drop the body of a POST, so send it to the final URL.')
  }
  if (exceedsMaxNesting(text)) return parseFailure(`The body is nested more than ${MAX_NESTING} levels deep.`)
  try {
    return { ok: true, value: JSON.parse(text), notes: [], text }
  } catch (error) {
    const repaired = parseJson(repairEscapes(text))
    if (repaired !== undefined) return { ok: true, value: repaired, notes: [ESCAPES_REPAIRED_NOTE], text }
    const lenientValue =
      text.length <= MAX_LENIENT_PARSE_LENGTH && /^\s*[[{]/.test(text) ? parseJson(toStrictJson(text)) : undefined
    if (lenientValue !== undefined) return { ok: true, value: lenientValue, notes: [SYNTAX_REPAIRED_NOTE], text }
    const fields = parseMultipart(text, type) ?? parseUrlEncoded(text, charset)
    if (fields !== undefined) return { ok: true, value: fields, notes: [], text }
    const position = /at position (\d+)/.exec((error as Error).message)?.[1]
    return parseFailure(
      `The body is not JSON${position === undefined ? '' : ` (at character ${Number(position) + 1})`}.`,
    )
  }
}

function exceedsMaxNesting(text: string): boolean {
  let depth = 0
  let isInString = false
  for (let index = 0; index < text.length; index += 1) {
    const character = text.charCodeAt(index)
    if (isInString) {
      if (character === 0x5c) index += 1
      else if (character === 0x22) isInString = false
    } else if (character === 0x22) isInString = true
    // Setting bit 0x20 maps `[` to `{` and `]` to `}`, so one comparison matches both kinds of bracket.
    else if ((character | 0x20) === 0x7b) {
      depth += 1
      if (depth > MAX_NESTING) return true
    } else if ((character | 0x20) === 0x7d) depth -= 1
  }
  return false
}

/** Escapes the control characters and stray backslashes inside the strings of a JSON text. */
function repairEscapes(text: string): string {
  const pieces: string[] = []
  let copiedUpTo = 0
  let isInString = false
  const replaceAt = (at: number, piece: string) => {
    pieces.push(text.slice(copiedUpTo, at), piece)
    copiedUpTo = at + 1
  }
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at] as string
    if (character === '"') isInString = !isInString
    else if (!isInString) continue
    else if (character < ' ') replaceAt(at, JSON.stringify(character).slice(1, -1))
    else if (character === '\\') {
      if (/^(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/.test(text.slice(at + 1, at + 6))) at += 1
      else replaceAt(at, '\\\\')
    }
  }
  return [...pieces, text.slice(copiedUpTo)].join('')
}

/**
 * Non-standard JSON syntax, such as single quotes or trailing commas, is repaired in bodies up to this length. Longer
 * bodies are assumed to be generated by programs rather than written by hand.
 */
const MAX_LENIENT_PARSE_LENGTH = 256 * 1024
const STRING_LITERAL = /"(?:[^"\\]|\\.)*"|'((?:[^'\\]|\\.)*)'|[“”„]([^“”„"]*)[“”]/
const LENIENT_TOKENS = new RegExp(
  `${STRING_LITERAL.source}|,(?=\\s*[}\\]])|(?<=[{,]\\s*)[A-Za-z_]\\w*(?=\\s*:)|(?<=[:,[]\\s*)[A-Za-z][\\w-]*(?=\\s*[,}\\]])`,
  'g',
)
const JSON_KEYWORDS: Readonly<Record<string, string>> = {
  True: 'true',
  False: 'false',
  None: 'null',
  true: 'true',
  false: 'false',
  null: 'null',
}

/** Converts a Python or JavaScript literal, such as `{'title': 'x', ok: True,}`, to JSON. */
function toStrictJson(text: string): string {
  return text.replace(LENIENT_TOKENS, (token, single?: string, curly?: string) => {
    const inner = single ?? curly
    if (inner !== undefined) return `"${inner.replaceAll("\\'", "'").replaceAll(/(?<!\\)"/g, '\\"')}"`
    if (token === ',') return ''
    return token.startsWith('"') ? token : (JSON_KEYWORDS[token] ?? `"${token}"`)
  })
}

/** Parses the fields of `multipart/form-data`, as `curl --form` sends them. */
function parseMultipart(text: string, type: string): Readonly<Record<string, unknown>> | undefined {
  const boundary = /^multipart\/form-data\b.*\bboundary="?([^";]+)/i.exec(type)?.[1]
  if (boundary === undefined) return undefined
  const fields = text.split(`--${boundary}`).flatMap((part) => {
    const [head = '', ...lines] = part.split(/\r?\n\r?\n/)
    const name = /\bname="([^"]+)"/i.exec(head)?.[1]
    return name === undefined ? [] : [[name, lines.join('\n\n').replace(/\r?\n$/, '')] as const]
  })
  return fields.length === 0 ? undefined : nestFormFields(fields)
}

const FORM_FIELD_PATTERN = /^([\w.-]{1,60})(?:\[([\w.-]{1,60})\])?=/

/**
 * Parses a URL-encoded form, such as `title=Disk+full&labels[host]=nas`. The form may also consist of a single
 * `payload` field that contains JSON.
 */
function parseUrlEncoded(text: string, charset: string): Readonly<Record<string, unknown>> | undefined {
  const parts = text.trim().split('&')
  if (!parts.every((part) => FORM_FIELD_PATTERN.test(part.replace(/%5B/i, '[').replace(/%5D/i, ']')))) return undefined
  return nestFormFields(
    parts.map((part) => {
      const [name = '', ...value] = part.split('=')
      return [decodeFormText(name, charset), decodeFormText(value.join('='), charset)] as const
    }),
  )
}

/**
 * Decodes the escapes of a form field, which `URLSearchParams` would always read as UTF-8. The ASCII text next to an
 * escape is decoded with it, because it may be the second byte of a character. Forms never escape UTF-16 (URL Standard).
 */
function decodeFormText(text: string, charset: string): string {
  const escapeCharset = charset.startsWith('utf-16') ? 'utf-8' : charset
  return text.replaceAll('+', ' ').replaceAll(/%[ -~]+/g, (escaped) => {
    const bytes = escaped.replaceAll(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
    return legacyHookDecode(Buffer.from(bytes, 'latin1'), escapeCharset)
  })
}

/** Builds an object from form fields, so that `labels[host]` becomes the `host` property of `labels`. */
function nestFormFields(formEntries: Iterable<readonly [string, string]>): Readonly<Record<string, unknown>> {
  const fields = new Map<string, string | Map<string, string>>()
  for (const [name, value] of formEntries) {
    const [, outer = name, inner] = FORM_FIELD_PATTERN.exec(`${name}=`) ?? []
    const existing = fields.get(outer)
    if (inner === undefined) fields.set(outer, value)
    else if (existing instanceof Map) existing.set(inner, value)
    else fields.set(outer, new Map([[inner, value]]))
  }
  const payload = fields.get('payload')
  const inner = fields.size === 1 && typeof payload === 'string' ? parseJson(payload) : undefined
  if (typeof inner === 'object' && inner !== null) return { ...inner }
  const entries = [...fields].map(([name, value]) => {
    return [name, value instanceof Map ? Object.fromEntries(value) : value] as const
  })
  return Object.fromEntries(entries)
}

/** The content type and encoding that the headers declare for a body. */
export type BodyEncoding = { readonly type?: string | undefined; readonly encoding?: string | undefined }

const MAX_DECOMPRESSED_BYTES = 16 * 1024 * 1024

/**
 * Returns the declared charset, or UTF-8 if there is none or it would destroy the whole body. That is so for an unknown
 * label, for those that the Encoding Standard maps to `replacement`, and for UTF-16 on a body without any zero byte.
 */
function selectCharset(type: string, bytes: Buffer): string {
  const charset = normalizeEncoding(/charset\s*=\s*"?([\w:.-]+)/i.exec(type)?.[1] ?? 'utf-8')
  if (charset === null || charset === 'replacement') return 'utf-8'
  return charset.startsWith('utf-16') && !bytes.includes(0) ? 'utf-8' : charset
}

function decompress(bytes: Buffer): Buffer {
  try {
    return unzipSync(bytes, { maxOutputLength: MAX_DECOMPRESSED_BYTES })
  } catch {
    return bytes
  }
}
