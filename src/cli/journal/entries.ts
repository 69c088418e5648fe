import { decodeText } from '../../config/text-encoding.ts'
import { parseJsonObject } from '../../core/json.ts'
import { decodeLine } from './raw-lines.ts'

type Fields = Map<string, string>

/** The journal fields that are needed to rebuild a log line. */
const NEEDED_FIELDS: ReadonlySet<string> = new Set([
  '__REALTIME_TIMESTAMP',
  '_BOOT_ID',
  '_HOSTNAME',
  'SYSLOG_IDENTIFIER',
  '_COMM',
  '_PID',
  'SYSLOG_PID',
  'MESSAGE',
])
const MAX_VALUE_LENGTH = 8_192

/**
 * Matches a field such as `MESSAGE=text`. The verbose format indents it by four spaces, and the export format does not.
 */
const FIELD_PATTERN = /^( {4})?([A-Z0-9_]+)=(.*)$/s
/** Matches the header of a verbose entry, such as `Fri 2026-11-20 19:19:22.498656 UTC [s=6c...;i=1;b=...]`. */
const VERBOSE_HEADER_PATTERN = /^(\S+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\S* \S+) \[s=[0-9a-f]+;/

/**
 * Converts journalctl's structured formats to ordinary log lines. It handles json, json-pretty, json-sse, json-seq,
 * export and verbose (systemd 257, src/shared/logs-show.c), and passes other lines through. The input is raw bytes and
 * the output is decoded text.
 */
export class JournalEntryDecoder {
  #fields: Fields | undefined
  #verboseTimestamp: string | undefined
  #pendingJsonLines: string[] | undefined
  #pendingBinaryField: { readonly name: string; text: string } | undefined
  #bootId: string | undefined

  decodeLine(line: string): readonly string[] {
    if (this.#pendingBinaryField !== undefined) return this.#readBinaryField(line, this.#pendingBinaryField)
    const text = line.endsWith('\r') ? line.slice(0, -1) : line
    if (this.#pendingJsonLines !== undefined) return this.#readJsonLine(text, this.#pendingJsonLines)
    const first = text.charCodeAt(0)
    // A JSON entry starts with `{`, the record separator of json-seq, or the `data: ` of json-sse.
    if (first === 0x7b || first === 0x1e || text.startsWith('data: {')) {
      const json = text.slice(text.indexOf('{'))
      if (json !== '{') return this.#fromJson(json)
      this.#pendingJsonLines = [json]
      return []
    }
    if (text.startsWith('__CURSOR=')) {
      this.#fields = new Map()
      return []
    }
    if (this.#fields !== undefined) return this.#readFieldLine(text, this.#fields)
    return this.#startsVerboseEntry(text) ? [] : [decodeLine(text)]
  }

  /** Flushes the last entry, which has no terminator. */
  end(): readonly string[] {
    const fields = this.#fields
    this.#fields = undefined
    return fields === undefined ? [] : this.#toLogLines(fields)
  }

  #startsVerboseEntry(text: string): boolean {
    this.#verboseTimestamp = text.includes('[s=')
      ? VERBOSE_HEADER_PATTERN.exec(text.replace(/\p{Cc}\[[\d;]*m/gu, ''))?.[1]
      : undefined
    if (this.#verboseTimestamp !== undefined) this.#fields = new Map()
    return this.#verboseTimestamp !== undefined
  }

  #readFieldLine(text: string, fields: Fields): readonly string[] {
    if (this.#verboseTimestamp !== undefined) {
      const uncoloredText = text.replace(/\p{Cc}\[[\d;]*m/gu, '')
      if (uncoloredText.startsWith('    ')) {
        const [, indent, name = '', value = ''] = FIELD_PATTERN.exec(uncoloredText) ?? []
        if (indent !== undefined) setField(fields, name, value)
        return []
      }
      const flushedLines = this.end()
      return [...flushedLines, ...(this.#startsVerboseEntry(text) || uncoloredText === '' ? [] : [decodeLine(text)])]
    }
    if (text === '') return this.end()
    const [, indent, name = '', value = ''] = FIELD_PATTERN.exec(text) ?? []
    if (indent === undefined && name !== '') setField(fields, name, value)
    else if (/^[A-Z0-9_]+$/.test(text)) this.#pendingBinaryField = { name: text, text: '' }
    return []
  }

  /** Reads a binary field, which is a 64-bit little-endian length followed by the value. */
  #readBinaryField(line: string, binary: { readonly name: string; text: string }): readonly string[] {
    binary.text = binary.text === '' ? `${line}\n` : `${binary.text}${line}\n`
    if (binary.text.length < 8) return []
    let length = 0
    for (let index = 7; index >= 0; index -= 1) length = length * 256 + binary.text.charCodeAt(index)
    // The field is incomplete until the 8-byte length, the value and the trailing newline have all been read.
    if (binary.text.length <= 8 + length) {
      // Truncate a huge value, such as a core dump, and subtract the dropped bytes from its length prefix.
      const excessBytes = binary.text.length - 8 - MAX_VALUE_LENGTH
      if (excessBytes > 0)
        binary.text = `${encodeLengthPrefix(length - excessBytes)}${binary.text.slice(8, 8 + MAX_VALUE_LENGTH)}`
      return []
    }
    if (this.#fields !== undefined) setField(this.#fields, binary.name, binary.text.slice(8, 8 + length))
    this.#pendingBinaryField = undefined
    return []
  }

  #readJsonLine(text: string, jsonLines: string[]): readonly string[] {
    if (jsonLines.length < 1_000) jsonLines.push(text)
    if (text !== '}') return []
    this.#pendingJsonLines = undefined
    return this.#fromJson(jsonLines.join('\n'))
  }

  #fromJson(json: string): readonly string[] {
    const entry = parseJsonObject(decodeLine(json))
    if (entry === undefined) return [decodeLine(json)]
    const fields: Fields = new Map()
    for (const name of NEEDED_FIELDS) {
      const value = entry[name]
      const first = Array.isArray(value) && typeof value[0] !== 'number' ? value[0] : value
      // journalctl writes an array of bytes if the value is not UTF-8 or contains control characters.
      if (Array.isArray(first)) fields.set(name, decodeText(Buffer.from(first as number[])))
      else if (typeof first === 'string' || typeof first === 'number') fields.set(name, `${first}`)
    }
    return this.#toLogLines(fields)
  }

  #toLogLines(fields: Fields): readonly string[] {
    const getField = (name: string) => fields.get(name)
    const at = Number(getField('__REALTIME_TIMESTAMP')) / 1000
    const timestamp = this.#verboseTimestamp ?? (at > 0 && at < 8e15 ? new Date(at).toISOString() : undefined)
    // Keep only the first line of a multi-line message. This matches journalctl's text formats, which print the rest of
    // the message as separate lines.
    const message = getField('MESSAGE')?.split('\n', 1)[0]
    if (timestamp === undefined || message === undefined) return []
    const pid = getField('_PID') ?? getField('SYSLOG_PID')
    const identifier = getField('SYSLOG_IDENTIFIER') ?? getField('_COMM')
    // With --output-fields=MESSAGE the entry has no program name, so only the bare message can be returned.
    if (identifier === undefined) return [message]
    const syslogTag = `${identifier}${pid === undefined ? '' : `[${pid}]`}`
    const line = `${timestamp} ${getField('_HOSTNAME') ?? 'localhost'} ${syslogTag}: ${message}`
    const bootId = getField('_BOOT_ID')
    const isNewBoot = this.#bootId !== undefined && bootId !== undefined && bootId !== this.#bootId
    this.#bootId = bootId ?? this.#bootId
    return isNewBoot ? [`-- Boot ${bootId} --`, line] : [line]
  }
}

/**
 * Stores a field unless it is already set, so that later lines of a multi-line message cannot overwrite real fields.
 */
function setField(fields: Fields, name: string, value: string): void {
  if (NEEDED_FIELDS.has(name) && !fields.has(name)) fields.set(name, decodeLine(value.slice(0, MAX_VALUE_LENGTH)))
}

function encodeLengthPrefix(length: number): string {
  let text = ''
  for (let rest = length, index = 0; index < 8; index += 1, rest = Math.floor(rest / 256)) {
    text += String.fromCharCode(rest % 256)
  }
  return text
}
