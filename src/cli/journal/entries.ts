import { parseJsonObject } from '../../core/json.ts'
import { decoded } from './raw-lines.ts'

type Fields = Map<string, string>

/** Of everything that a journal keeps of an entry. */
const WANTED: ReadonlySet<string> = new Set([
  '__REALTIME_TIMESTAMP',
  '_BOOT_ID',
  '_HOSTNAME',
  'SYSLOG_IDENTIFIER',
  '_COMM',
  '_PID',
  'SYSLOG_PID',
  'MESSAGE',
])
const MAX_VALUE = 8_192

/** `    MESSAGE=words` (verbose), `MESSAGE=words` (export). */
const FIELD = /^( {4})?([A-Z0-9_]+)=(.*)$/s
/** `Fri 2026-11-20 19:19:22.498656 UTC [s=6c...;i=1;b=...]`, before the fields of a verbose entry. */
const VERBOSE = /^(\S+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d\S* \S+) \[s=[0-9a-f]+;/

/**
 * Makes lines as journalctl writes them by itself out of entries in the forms for machines: json, json-pretty, json-sse,
 * json-seq, export and verbose (systemd 257, src/shared/logs-show.c). Other lines pass. Bytes go in, text comes out.
 */
export class Entries {
  #fields: Fields | undefined
  #stamp: string | undefined
  #object: string[] | undefined
  #binary: { readonly name: string; text: string } | undefined
  #bootId: string | undefined

  take(line: string): readonly string[] {
    if (this.#binary !== undefined) return this.#takeBinary(line, this.#binary)
    const text = line.endsWith('\r') ? line.slice(0, -1) : line
    if (this.#object !== undefined) return this.#takeObject(text, this.#object)
    const first = text.charCodeAt(0)
    // `{`, the mark of json-seq, and `data: ` of json-sse.
    if (first === 0x7b || first === 0x1e || text.startsWith('data: {')) {
      const json = text.slice(text.indexOf('{'))
      if (json !== '{') return this.#fromJson(json)
      this.#object = [json]
      return []
    }
    if (text.startsWith('__CURSOR=')) {
      this.#fields = new Map()
      return []
    }
    if (this.#fields !== undefined) return this.#takeField(text, this.#fields)
    return this.#begins(text) ? [] : [decoded(text)]
  }

  /** The last entry has nothing behind it that would end it. */
  end(): readonly string[] {
    const fields = this.#fields
    this.#fields = undefined
    return fields === undefined ? [] : this.#lines(fields)
  }

  #begins(text: string): boolean {
    this.#stamp = text.includes('[s=') ? VERBOSE.exec(text.replace(/\p{Cc}\[[\d;]*m/gu, ''))?.[1] : undefined
    if (this.#stamp !== undefined) this.#fields = new Map()
    return this.#stamp !== undefined
  }

  #takeField(text: string, fields: Fields): readonly string[] {
    if (this.#stamp !== undefined) {
      const plain = text.replace(/\p{Cc}\[[\d;]*m/gu, '')
      if (plain.startsWith('    ')) {
        const [, indent, name = '', value = ''] = FIELD.exec(plain) ?? []
        if (indent !== undefined) put(fields, name, value)
        return []
      }
      const ended = this.end()
      return [...ended, ...(this.#begins(text) || plain === '' ? [] : [decoded(text)])]
    }
    if (text === '') return this.end()
    const [, indent, name = '', value = ''] = FIELD.exec(text) ?? []
    if (indent === undefined && name !== '') put(fields, name, value)
    else if (/^[A-Z0-9_]+$/.test(text)) this.#binary = { name: text, text: '' }
    return []
  }

  /** A value with control characters in it: its length in eight bytes, the lowest first, then itself. */
  #takeBinary(line: string, binary: { readonly name: string; text: string }): readonly string[] {
    binary.text = binary.text === '' ? `${line}\n` : `${binary.text}${line}\n`
    if (binary.text.length < 8) return []
    let length = 0
    for (let index = 7; index >= 0; index -= 1) length = length * 256 + binary.text.charCodeAt(index)
    // A line end follows it.
    if (binary.text.length <= 8 + length) {
      // Of a core dump only the end has to be found: what was read counts as a shorter value.
      const over = binary.text.length - 8 - MAX_VALUE
      if (over > 0) binary.text = `${lengthBytes(length - over)}${binary.text.slice(8, 8 + MAX_VALUE)}`
      return []
    }
    if (this.#fields !== undefined) put(this.#fields, binary.name, binary.text.slice(8, 8 + length))
    this.#binary = undefined
    return []
  }

  #takeObject(text: string, object: string[]): readonly string[] {
    if (object.length < 1_000) object.push(text)
    if (text !== '}') return []
    this.#object = undefined
    return this.#fromJson(object.join('\n'))
  }

  #fromJson(json: string): readonly string[] {
    const entry = parseJsonObject(decoded(json))
    if (entry === undefined) return [decoded(json)]
    const fields: Fields = new Map()
    for (const name of WANTED) {
      const value = entry[name]
      const first = Array.isArray(value) && typeof value[0] !== 'number' ? value[0] : value
      // Bytes where the value is not UTF-8 or holds control characters.
      if (Array.isArray(first)) fields.set(name, decoded(Buffer.from(first as number[]).toString('latin1')))
      else if (typeof first === 'string' || typeof first === 'number') fields.set(name, `${first}`)
    }
    return this.#lines(fields)
  }

  #lines(fields: Fields): readonly string[] {
    const of = (name: string) => fields.get(name)
    const at = Number(of('__REALTIME_TIMESTAMP')) / 1000
    const stamp = this.#stamp ?? (at > 0 && at < 8e15 ? new Date(at).toISOString() : undefined)
    // journalctl sets the further lines of a message apart, too.
    const message = of('MESSAGE')?.split('\n', 1)[0]
    if (stamp === undefined || message === undefined) return []
    const pid = of('_PID') ?? of('SYSLOG_PID')
    const speaker = of('SYSLOG_IDENTIFIER') ?? of('_COMM')
    // With --output-fields=MESSAGE the source is unknown: this is not a journal line.
    if (speaker === undefined) return [message]
    const by = `${speaker}${pid === undefined ? '' : `[${pid}]`}`
    const line = `${stamp} ${of('_HOSTNAME') ?? 'localhost'} ${by}: ${message}`
    const bootId = of('_BOOT_ID')
    const isNext = this.#bootId !== undefined && bootId !== undefined && bootId !== this.#bootId
    this.#bootId = bootId ?? this.#bootId
    return isNext ? [`-- Boot ${bootId} --`, line] : [line]
  }
}

/** The first value counts: what a message holds behind a line end is no field. */
function put(fields: Fields, name: string, value: string): void {
  if (WANTED.has(name) && !fields.has(name)) fields.set(name, decoded(value.slice(0, MAX_VALUE)))
}

function lengthBytes(length: number): string {
  let text = ''
  for (let rest = length, index = 0; index < 8; index += 1, rest = Math.floor(rest / 256)) {
    text += String.fromCharCode(rest % 256)
  }
  return text
}
