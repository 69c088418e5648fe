import { isRecord, parseJson } from '../../../core/json.ts'
import { Pseudonyms } from '../../../core/support/pseudonyms.ts'
import { redactSecretEncodings } from '../../../io/process/last-output-line.ts'
import { keepErrorPhrases } from './error-phrases.ts'
import { type FieldKind, findFieldKind, type KnownFields } from './known-fields.ts'

const MAX_DEPTH = 12
const MAX_ITEMS = 256
const MAX_TEXT_LENGTH = 200
const MAX_OUTLINE_LENGTH = 2_000
/** Redacting a shorter secret in a model would give it away, as `apc` in `fence_***_snmp`. */
const MIN_SECRET_LENGTH_IN_TEXT = 6

const PLAIN_VALUE = /^(?:-?\d{1,9}(?:\.\d+)?|[01]{1,32}|on|off|true|false|unknown|unavailable|)$/i
/** A key with many digits or with other characters may be data, such as the address of a sensor. */
const FIELD_NAME = /^(?!.*(?:\d{4}|(?=[a-f]*\d)[\da-f]{6}|\d[.:-]\d+[.:-]\d))[a-z_@#][\w.:@#-]{0,63}$/i
const REDFISH_SEGMENT =
  /^(?:redfish|v1|Systems|Actions|ComputerSystem\.Reset|System\.Embedded\.\d|system|Self|(?:Node)?\d{0,2})$/i
/** Some NUT drivers add a unit to a number, or write it with a decimal comma. */
const QUANTITY =
  /^\s*[+-]?\d{1,9}(?:[.,]\d+)?\s*(?:%|percent|k?w|va?|hz|[smh]|(?:watt|volt|sec|second|min|minute|hour)s?)?\.?\s*$/i
/** These forms may be a position or the bytes of a key. */
const COORDINATE_OR_BYTES = /\d+\.\d{4,}|\b[\da-f]{2}(?:[ ,]+[\da-f]{2}\b){3,}/gi
const OUTLINE_TOKEN =
  /"((?:\\.|[^"\\])*)"(\s*:)?|<\/?(?:html|head|title|body|h1|script|form)\b|[{}[\],:]|[^{}[\],:"<]+|./gis

export const describeType = (value: unknown): string => `<${typeof value}>`

/** Reduces the values in a device's answers to what may be posted in public. */
export class FieldFilter {
  readonly #pseudonyms: Pseudonyms
  /** Owners name hosts and devices after their model, so only serial numbers are registered for a manufacturer's text. */
  readonly #serials = new Pseudonyms()
  readonly #secrets: readonly string[]
  readonly #withSentences: boolean
  readonly #ids = new Map<string, string>()

  constructor(pseudonyms: Pseudonyms, secrets: readonly string[], withSentences: boolean) {
    this.#pseudonyms = pseudonyms
    this.#secrets = secrets
    this.#withSentences = withSentences
  }

  /** Filters the body of a response. If it is not JSON, only its outline is kept. */
  body(text: string, fields: KnownFields): { json: unknown } | { text: string } {
    const json = parseJson(text)
    return json === undefined ? { text: this.#outline(text) } : { json: this.#json(json, fields, []) }
  }

  /** Returns the name of a field, or a pseudonym if it may be data. */
  key(key: string): string {
    const isSecret = this.#withoutLongSecrets(key) !== key
    return FIELD_NAME.test(key) && !isSecret ? key : this.#numbered('key', key)
  }

  field(kind: FieldKind, value: string): string {
    switch (kind) {
      case 'value':
        return PLAIN_VALUE.test(value) ? this.#withoutLongSecrets(value) : describeType(value)
      case 'quantity':
        return QUANTITY.test(value) || /^(?:yes|no)$/i.test(value)
          ? this.#withoutLongSecrets(value)
          : this.message(value)
      case 'text':
        return this.text(value)
      case 'message':
        return this.message(value)
      case 'name':
        return this.name(value)
      case 'base64-name':
        return Buffer.from(this.name(Buffer.from(value, 'base64').toString())).toString('base64')
      case 'id':
        return this.id(value)
      case 'child-id':
        return /\d\d$/.test(value) ? this.id(value.slice(0, -2)) + value.slice(-2) : this.id(value)
      case 'entity':
        return `${/^(?:switch|light|sensor)(?=\.)/.exec(value)?.[0] ?? 'other'}.${this.#numbered('entity', value)}`
      case 'path':
        return value
          .split('/')
          .map((segment) => (REDFISH_SEGMENT.test(segment) ? segment : this.#numbered('resource', segment)))
          .join('/')
    }
  }

  /** Versions and error codes look like addresses and domains, so they are kept if they are the whole text. */
  text(value: string): string {
    const text = this.#withoutLongSecrets(value).slice(0, MAX_TEXT_LENGTH)
    const isCode = /^(?:(?:SMART|IOT|Base)\.[\w.]+|v?\d{1,2}(?:\.\w+)+)$/.test(text) && !/^10(?:\.\d+){3}$/.test(text)
    return isCode ? text : this.#serials.replaceKnown(text)
  }

  message(value: string): string {
    const text = redactSecretEncodings(value, this.#secrets).slice(0, MAX_TEXT_LENGTH * 4)
    if (!this.#withSentences) return keepErrorPhrases(text)
    return this.#pseudonyms.replaceKnown(text.replaceAll(COORDINATE_OR_BYTES, '0'))
  }

  name(value: string): string {
    this.#pseudonyms.register('outlet', [value])
    return value === '' ? '' : this.#numbered('name', value)
  }

  /** Keeps the number of an outlet. A fence agent or a command may use a machine's name instead. */
  outlet(value: string): string {
    return /^(?:[A-Z]{1,2}|group\.)?\d{0,3}$/.test(value) ? value : this.name(value)
  }

  /** Replaces the letters and digits of an ID with a count, and keeps its length and its separators. */
  id(value: string): string {
    if (value === '') return ''
    for (const pseudonyms of [this.#pseudonyms, this.#serials]) pseudonyms.register('serial', [value])
    const characters = [...value.slice(0, MAX_TEXT_LENGTH)]
    const isSeparator = (character: string) => ':- '.includes(character)
    const digits = [...this.#count('id', value).padStart(characters.filter((each) => !isSeparator(each)).length, '0')]
    return (
      characters.map((character) => (isSeparator(character) ? character : digits.shift())).join('') + digits.join('')
    )
  }

  #numbered(kind: string, value: string): string {
    return `${kind}_${this.#count(kind, value)}`
  }

  #count(kind: string, value: string): string {
    const key = `${kind} ${value}`
    return this.#ids.getOrInsertComputed(key, () => String(this.#ids.size + 1))
  }

  #withoutLongSecrets(text: string): string {
    const secrets = this.#secrets.filter(({ length }) => length >= MIN_SECRET_LENGTH_IN_TEXT)
    return redactSecretEncodings(text, secrets)
  }

  #json(value: unknown, fields: KnownFields, path: readonly string[]): unknown {
    if (value === null) return null
    if (path.length > MAX_DEPTH) return describeType(value)
    if (isRecord(value)) {
      const entries = Object.entries(value).slice(0, MAX_ITEMS)
      return Object.fromEntries(entries.map(([key, item]) => [this.key(key), this.#json(item, fields, [...path, key])]))
    }
    if (Array.isArray(value)) {
      return value.slice(0, MAX_ITEMS).map((item) => (Array.isArray(item) ? '<array>' : this.#json(item, fields, path)))
    }
    const kind = findFieldKind(fields, path.join('/'))
    if (kind === undefined) return describeType(value)
    if (typeof value === 'string') return this.field(kind, value)
    return kind === 'value' || kind === 'text' ? value : describeType(value)
  }

  /** Keeps the punctuation and keys of broken JSON and the main tags of HTML, and replaces the rest with `…`. */
  #outline(text: string): string {
    const outline = text.slice(0, MAX_OUTLINE_LENGTH).replaceAll(OUTLINE_TOKEN, (token, key, colon) => {
      if (colon !== undefined) return `"${this.key(key)}":`
      if (/^<\/?\w/.test(token)) return `${token}>`
      return /^[{}[\],:]$/.test(token) ? token : '…'
    })
    return outline.replaceAll(/…+/g, '…')
  }
}
