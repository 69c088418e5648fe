import { findSubnet } from '../dependencies/subnets.ts'
import { NOT_A_NODE } from '../state/policy.ts'

/** What a replaced value is. Its pseudonym begins with the first of these words that applies, as in `host-2`. */
export const NAME_KINDS = [
  'host',
  'cluster',
  'guest',
  'application',
  'storage',
  'device',
  'ups',
  'outlet',
  'channel',
  'user',
  'tag',
  'model',
  'serial',
  'id',
  'name',
] as const
export type NameKind = (typeof NAME_KINDS)[number]

const LETTER = '[\\p{L}\\p{N}\\p{M}\\p{So}]'
const WORD = new RegExp(`${LETTER}+`, 'u')
const STARTS_WITH_LETTER = new RegExp(`^${LETTER}`, 'u')
/** Outlets are numbered, and a name that is such a number cannot be told from an outlet inside a key. */
const SMALL_NUMBER = /^\d{1,2}$/
/** These values stand in the place of a name, and have a meaning for decisions. */
const RESERVED_NAMES: ReadonlySet<string> = new Set(['', '*', NOT_A_NODE])
const UNSPECIFIC_ADDRESSES: ReadonlySet<string> = new Set([
  '0.0.0.0',
  '127.0.0.1',
  '255.255.255.255',
  '::1',
  'localhost',
])

/** The forms that are recognized without being registered, in the order in which they are tried. */
const FORMS = {
  url: /[a-z][a-z0-9+.-]{0,30}:\/\/[^\s"<>`]*[^\s"'<>`.,;:)]/iy,
  email: /[\p{L}\p{N}._%+-]{1,64}@[\p{L}\p{N}-]+(?:\.[\p{L}\p{N}-]+)*/uy,
  uuid: /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/iy,
  fingerprint: /[\da-f]{2}(?::[\da-f]{2}){8,}\b/iy,
  mac: /[\da-f]{2}([:-])[\da-f]{2}(?:\1[\da-f]{2}){4}\b(?!:[\da-f])/iy,
  ipv4: /\d{1,3}(?:\.\d{1,3}){3}(?!\d)/y,
  ipv6: /(?:[\da-f]{1,4}(?::[\da-f]{1,4}){7}|[\da-f]{1,4}(?::[\da-f]{1,4}){0,6}::(?:[\da-f]{1,4}(?::[\da-f]{1,4}){0,6})?)(?!\w)/iy,
  domain: /(?:[\p{L}\p{N}][\p{L}\p{N}_-]{0,62}\.){1,12}\p{L}{2,}(?![\p{L}\p{N}])/uy,
} as const

type Form = keyof typeof FORMS
type Match = { readonly length: number; readonly replacement: () => string }

const FORM_PATTERNS = Object.entries(FORMS) as [Form, RegExp][]

/**
 * Replaces names, addresses, serial numbers and URLs, so that a file can be posted in public. The same value always gets
 * the same pseudonym, and different values get different ones. Pseudonyms are counted and not hashed, so the original
 * cannot be found by guessing.
 */
export class Pseudonyms {
  readonly #names = new Map<string, string>()
  readonly #namesInLowerCase = new Map<string, string>()
  /** The registered names by their first word, as the position of that word in the name and the name's length. */
  readonly #shapes = new Map<string, { offset: number; length: number }[]>()
  readonly #recognized = new Map<string, string>()
  readonly #counts = new Map<string, number>()
  readonly #keptNames = new Set<string>()
  readonly #subnets: string[] = []

  /** The registered names that are not replaced, because they are numbers below 100. */
  get keptNames(): readonly string[] {
    return [...this.#keptNames].sort()
  }

  /**
   * Registers names, so that each is replaced as a whole and its pseudonym says what it is. Register all names before
   * replacing any text. Names of one call keep their alphabetical order, because decisions use it to break ties.
   */
  register(kind: NameKind, names: Iterable<string>): void {
    const newNames = [...new Set(names)].filter((name) => this.#needsPseudonym(kind, name)).sort()
    const width = String((this.#counts.get(kind) ?? 0) + newNames.length).length
    for (const name of newNames) {
      const pseudonym = `${kind}-${String(this.#count(kind)).padStart(width, '0')}`
      this.#names.set(name, pseudonym)
      this.#namesInLowerCase.set(name.toLowerCase(), pseudonym)
      const firstWord = WORD.exec(name)
      if (firstWord === null) continue
      const { 0: word, index: offset } = firstWord
      const shapes = this.#shapes.get(word.toLowerCase()) ?? []
      if (shapes.some((shape) => shape.offset === offset && shape.length === name.length)) continue
      const longestFirst = [...shapes, { offset, length: name.length }].sort((a, b) => b.length - a.length)
      this.#shapes.set(word.toLowerCase(), longestFirst)
    }
  }

  /** Returns the pseudonym of a whole name or address. A name that is not registered yet is registered as `kind`. */
  replaceName(kind: NameKind, name: string): string {
    if (!this.#names.has(name) && !this.#recognized.has(name)) this.register(kind, [name])
    return this.#names.get(name) ?? this.#recognized.get(name) ?? this.#matchForm(name, 0)?.replacement() ?? name
  }

  /**
   * Returns the pseudonym of a subnet such as `192.168.1.5/24`. Addresses in it that are replaced afterwards stay
   * in it, because some guards ask whether a host is reached through the gateway.
   */
  replaceSubnet(subnet: string): string {
    if (!this.#subnets.includes(subnet)) this.#addSubnet(subnet)
    const network = formatInSubnet(subnet, this.#subnets.indexOf(subnet), 0)
    return `${network}/${subnet.includes(':') ? 64 : 16}`
  }

  /**
   * Replaces the registered names in a sentence, and everything that looks like an address or a URL. All other words and
   * numbers stay, so the owner has to read the result before posting it.
   */
  replaceKnown(text: string): string {
    const words = new RegExp(WORD, 'gu')
    let result = ''
    let position = 0
    for (let found = words.exec(text); found !== null; found = words.exec(text)) {
      const { 0: word, index } = found
      const name = this.#matchName(text, word, index, position)
      const form = this.#matchForm(text, index)
      const isName = name !== undefined && name.length - name.offset >= (form?.length ?? 0)
      const start = isName ? index - name.offset : index
      const match = isName ? name : form
      result += text.slice(position, start)
      result += match?.replacement() ?? word
      position = start + (match?.length ?? word.length)
      words.lastIndex = position
    }
    return result + text.slice(position)
  }

  /** An address that was replaced before its subnet was known needs a new pseudonym inside that subnet. */
  #addSubnet(subnet: string): void {
    this.#subnets.push(subnet)
    for (const address of this.#recognized.keys())
      if (findSubnet({ subnets: this.#subnets }, [address]) === subnet) this.#recognized.delete(address)
  }

  #needsPseudonym(kind: NameKind, name: string): boolean {
    if (this.#names.has(name) || RESERVED_NAMES.has(name) || UNSPECIFIC_ADDRESSES.has(name)) return false
    if (SMALL_NUMBER.test(name)) {
      if (kind !== 'name') this.#keptNames.add(name)
      return false
    }
    // An address keeps its form, so that code which parses it still can. A host with a domain has to keep its order.
    const found = findForm(name, 0)
    return found?.text !== name || (kind === 'host' && found.form === 'domain')
  }

  #matchName(text: string, word: string, index: number, position: number): (Match & { offset: number }) | undefined {
    for (const { offset, length } of this.#shapes.get(word.toLowerCase()) ?? []) {
      const [start, end] = [index - offset, index - offset + length]
      if (start < position || end > text.length || STARTS_WITH_LETTER.test(text.slice(end, end + 2))) continue
      const candidate = text.slice(start, end)
      const pseudonym = this.#names.get(candidate) ?? this.#namesInLowerCase.get(candidate.toLowerCase())
      if (pseudonym !== undefined) return { offset, length, replacement: () => pseudonym }
    }
    return undefined
  }

  #matchForm(text: string, index: number): Match | undefined {
    const found = findForm(text, index)
    if (found === undefined) return undefined
    const value = found.form === 'url' ? found.text : found.text.toLowerCase()
    const replacement = () => {
      if (UNSPECIFIC_ADDRESSES.has(value)) return found.text
      return this.#pseudonymOf(found.form, found.form === 'mac' ? value.replaceAll('-', ':') : value)
    }
    return { length: found.text.length, replacement }
  }

  #pseudonymOf(form: Form, value: string): string {
    return this.#recognized.getOrInsertComputed(value, () => this.#createPseudonym(form, value))
  }

  #createPseudonym(form: Form, value: string): string {
    const count = this.#count(form)
    const index = this.#subnets.indexOf(findSubnet({ subnets: this.#subnets }, [value]) ?? '')
    return index < 0 ? formatPseudonym(form, count) : formatInSubnet(value, index, count)
  }

  #count(kind: string): number {
    const count = (this.#counts.get(kind) ?? 0) + 1
    this.#counts.set(kind, count)
    return count
  }
}

function findForm(text: string, index: number): { form: Form; text: string } | undefined {
  for (const [form, pattern] of FORM_PATTERNS) {
    pattern.lastIndex = index
    const found = pattern.exec(text)
    if (found !== null) return { form, text: found[0] }
  }
  return undefined
}

/** Returns an address of the same IP version as `original`, in a subnet from the ranges of RFC 6598 and RFC 3849. */
function formatInSubnet(original: string, subnetIndex: number, count: number): string {
  if (original.includes(':')) return `2001:db8:${(subnetIndex + 1).toString(16)}::${count.toString(16)}`
  return `100.${64 + subnetIndex}.${count >> 8}.${count & 255}`
}

/** Addresses come from ranges that are reserved for tests and documentation (RFC 2544, RFC 3849 and RFC 2606). */
function formatPseudonym(form: Form, count: number): string {
  const bytes = [count >> 16, (count >> 8) & 255, count & 255] as const
  switch (form) {
    case 'ipv4':
      return `198.${18 + bytes[0]}.${bytes[1]}.${bytes[2]}`
    case 'ipv6':
      return `2001:db8::${(count >> 16).toString(16)}:${(count & 0xffff).toString(16)}`
    case 'mac':
      return `02:00:00:${bytes.map((byte) => byte.toString(16).padStart(2, '0')).join(':')}`
    case 'url':
      return `https://url-${count}.invalid`
    case 'email':
      return `user-${count}@mail.invalid`
    case 'domain':
      return `domain-${count}.invalid`
    default:
      return `${form}-${count}`
  }
}
