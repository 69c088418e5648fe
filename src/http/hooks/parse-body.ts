import { isUtf8 } from 'node:buffer'
import { unzipSync } from 'node:zlib'
import { parseJson } from '../../core/json.ts'
import type { Failure, Result } from '../../core/result.ts'

/** The nesting limit is deeper than any real payload, and shallow enough for recursive code to handle. */
export const MAX_NESTING = 32

/**
 * The result of parsing a body. `notes` lists the defects that were repaired, and `text` is the decoded body for
 * display.
 */
export type ParsedBody = Result<{ value: unknown; notes: readonly string[]; text: string }, Failure<{ text: string }>>

const ESCAPES_REPAIRED_NOTE =
  'the body is not JSON: its strings contain raw line breaks or lone backslashes, which were repaired'

const SYNTAX_REPAIRED_NOTE =
  'the body is not JSON: it contains non-standard quotes, a trailing comma or unquoted words, which were repaired'

/**
 * Parses a body as JSON, regardless of its content type, or as form fields. It repairs JSON into which a template
 * inserted unescaped text. Nesting is checked before parsing, because a few megabytes of brackets would become millions
 * of arrays. Error messages never quote the body.
 */
export function parseBody(bytes: Buffer, form: BodyEncoding = {}): ParsedBody {
  const text = decodeBodyText(bytes, form)
  const parseFailure = (sentence: string) => ({ ok: false, sentence, text }) as const
  if (text.trim() === '') {
    return parseFailure('The body is empty. A redirect can drop the body of a POST, so send it to the final URL.')
  }
  if (nestsTooDeep(text)) return parseFailure(`The body nests deeper than ${MAX_NESTING} levels.`)
  try {
    return { ok: true, value: JSON.parse(text), notes: [], text }
  } catch (error) {
    const repaired = parseJson(repairEscapes(text))
    if (repaired !== undefined) return { ok: true, value: repaired, notes: [ESCAPES_REPAIRED_NOTE], text }
    const loose = text.length <= MAX_LENIENT_LENGTH && /^\s*[[{]/.test(text) ? parseJson(toStrictJson(text)) : undefined
    if (loose !== undefined) return { ok: true, value: loose, notes: [SYNTAX_REPAIRED_NOTE], text }
    const fields = parseMultipart(text, form.type) ?? parseUrlEncoded(text)
    if (fields !== undefined) return { ok: true, value: fields, notes: [], text }
    const place = /at position (\d+)/.exec((error as Error).message)?.[1]
    return parseFailure(`The body is not JSON${place === undefined ? '' : ` (at character ${Number(place) + 1})`}.`)
  }
}

function nestsTooDeep(text: string): boolean {
  let depth = 0
  let quoted = false
  for (let index = 0; index < text.length; index += 1) {
    const character = text.charCodeAt(index)
    if (quoted) {
      if (character === 0x5c) index += 1
      else if (character === 0x22) quoted = false
    } else if (character === 0x22) quoted = true
    // Setting this bit turns a square bracket into the matching curly one.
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
  let copied = 0
  let quoted = false
  const put = (at: number, piece: string) => {
    pieces.push(text.slice(copied, at), piece)
    copied = at + 1
  }
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at] as string
    if (character === '"') quoted = !quoted
    else if (!quoted) continue
    else if (character < ' ') put(at, JSON.stringify(character).slice(1, -1))
    else if (character === '\\') {
      if (/^(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/.test(text.slice(at + 1, at + 6))) at += 1
      else put(at, '\\\\')
    }
  }
  return [...pieces, text.slice(copied)].join('')
}

/** Longer bodies are not parsed leniently, because they come from programs and are not written by hand. */
const MAX_LENIENT_LENGTH = 256 * 1024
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
  return text.replace(LENIENT_TOKENS, (part, single?: string, curly?: string) => {
    const inner = single ?? curly
    if (inner !== undefined) return `"${inner.replaceAll("\\'", "'").replaceAll(/(?<!\\)"/g, '\\"')}"`
    if (part === ',') return ''
    return part.startsWith('"') ? part : (JSON_KEYWORDS[part] ?? `"${part}"`)
  })
}

/** Parses the fields of `multipart/form-data`, as `curl --form` sends them. */
function parseMultipart(text: string, type = ''): Readonly<Record<string, unknown>> | undefined {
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
 * Parses a URL-encoded form, such as `title=Disk+full&labels[host]=nas`, or one whose only field is a JSON `payload`.
 */
function parseUrlEncoded(text: string): Readonly<Record<string, unknown>> | undefined {
  const parts = text.trim().split('&')
  if (!parts.every((part) => FORM_FIELD_PATTERN.test(part.replace(/%5B/i, '[').replace(/%5D/i, ']')))) return undefined
  return nestFormFields(new URLSearchParams(text.trim()))
}

/** Builds an object from form fields, so that `labels[host]` becomes the `host` property of `labels`. */
function nestFormFields(given: Iterable<readonly [string, string]>): Readonly<Record<string, unknown>> {
  const fields = new Map<string, string | Map<string, string>>()
  for (const [name, value] of given) {
    const [, outer = name, inner] = FORM_FIELD_PATTERN.exec(`${name}=`) ?? []
    const within = fields.get(outer)
    if (inner === undefined) fields.set(outer, value)
    else if (within instanceof Map) within.set(inner, value)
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

const MAX_UNPACKED_BYTES = 16 * 1024 * 1024

/**
 * Decodes a body and removes its byte order mark. Windows scripts write UTF-16 and old ones Latin-1, usually without
 * declaring it. A declared charset is therefore used only if the bytes are valid in it. Invalid UTF-8 is read as
 * Windows-1252, in which every byte is a character.
 */
function decodeBodyText(packed: Buffer, { type = '', encoding = '' }: BodyEncoding): string {
  const bytes = /gzip|deflate/i.test(encoding) ? decompress(packed) : packed
  const declared = /charset\s*=\s*"?([\w:.-]+)/i.exec(type)?.[1]
  const charset = detectUtf16(bytes) ?? (declared === undefined || /^utf-?8$/i.test(declared) ? undefined : declared)
  const read = charset === undefined ? undefined : tryDecode(bytes, charset)
  if (read !== undefined) return read
  return isUtf8(bytes) ? bytes.toString('utf8').replace(/^\uFEFF/, '') : (tryDecode(bytes, 'windows-1252') ?? '')
}

/** Detects UTF-16 by its byte order mark, or by the zero byte next to each ASCII character. */
function detectUtf16(bytes: Buffer): string | undefined {
  const [first, second] = bytes
  if (bytes.length < 2 || first === undefined || second === undefined) return undefined
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le'
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'utf-16be' : undefined
}

/** Decodes the bytes. Returns undefined if the charset is unknown or the bytes are invalid in it. */
function tryDecode(bytes: Buffer, charset: string): string | undefined {
  try {
    return new TextDecoder(charset, { fatal: true }).decode(bytes)
  } catch {
    return undefined
  }
}

function decompress(bytes: Buffer): Buffer {
  try {
    return unzipSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES })
  } catch {
    return bytes
  }
}
