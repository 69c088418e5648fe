import { readFileSync } from 'node:fs'
import { formatPath, type Path } from './path.ts'
import { decodeText } from './saved-text.ts'

/** Something that is known only when it is asked for: a secret by reference, or one that came out of a revealed URL. */
export interface Revealable {
  reveal(): string
}

export type SecretSource = { readonly env: string } | { readonly file: string }

/**
 * A secret by reference. It never holds the value, so that no log line, error or dump can show it; `reveal` reads it
 * at each use, which also lets a rotated file take effect.
 */
export class Secret implements Revealable {
  readonly source: SecretSource
  readonly form: SecretForm

  constructor(source: SecretSource, form: SecretForm = 'text') {
    this.source = source
    this.form = form
  }

  /** The value, without what an editor puts around it. Throws `SecretMissing` where there is none. */
  reveal(): string {
    if ('env' in this.source) {
      const { env } = this.source
      return this.#given(process.env[env] ?? '', `the environment variable ${env}`, 'is not set')
    }
    const { file } = this.source
    return this.#given(this.#text(file), `the file ${file}`, 'is empty')
  }

  #given(text: string, place: string, ifNothing: string): string {
    const value = secretIn(text, this.form)
    if (value === '') throw new SecretMissing(`${place} ${ifNothing}`)
    if (value === PLACEHOLDER) throw new SecretMissing(`${place} still holds ${PLACEHOLDER} instead of the secret`)
    return value
  }

  #text(file: string): string {
    try {
      return decodeText(readFileSync(file))
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? 'cannot be read'
      throw new SecretMissing(`the file ${file} cannot be read (${reason})`)
    }
  }

  toString(): string {
    return 'env' in this.source ? `secret from environment ${this.source.env}` : `secret from ${this.source.file}`
  }

  toJSON(): unknown {
    return this.source
  }
}

/** A part of a revealed secret, such as the token within a URL. Prints as nothing but what it is. */
export class Disclosed implements Revealable {
  readonly #value: string

  constructor(value: string) {
    this.#value = value
  }

  reveal(): string {
    return this.#value
  }

  toString(): string {
    return 'secret from a URL'
  }

  toJSON(): unknown {
    return 'secret from a URL'
  }
}

export class SecretMissing extends Error {
  override name = 'SecretMissing'
}

/**
 * What a secret is for decides what can be a part of it. `text`: a password, in which blanks count. `header`: one line of
 * an HTTP header. `token`: what is shown in a header or stands in an address, without any blank.
 */
export type SecretForm = 'text' | 'header' | 'token'

/** What our manifests hold where only the owner knows the value. It is nobody's address, and no secret. */
export const PLACEHOLDER = 'REPLACE-ME'

const BYTE_ORDER_MARK = '\uFEFF'

/**
 * The secret in a text that was saved or pasted: without byte order mark, line ends and empty lines around it, none of
 * which can be typed into a password field. Blanks at its ends are taken off only where its form can have none.
 */
function secretIn(text: string, form: SecretForm): string {
  const marked = text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text
  const line = marked.replace(/^\s*[\r\n]/, '').replace(/[\r\n]\s*$/, '')
  return form === 'text' ? line : line.trim()
}

/** What about a secret is hardly meant, to go on from its name, and what to do; never holds a part of it. */
export type Oddity = { readonly usable: boolean; readonly words: string; readonly remedy: string }

const SAVE_AGAIN = 'Save it again as one line of UTF-8.'

export function oddityOf(secret: string, form: SecretForm): Oddity | undefined {
  const never = (words: string, remedy = SAVE_AGAIN): Oddity => ({ usable: false, words, remedy })
  if (secret.includes('\uFFFD')) return never('holds bytes that are not text in UTF-8')
  if (/[\r\n]/.test(secret)) return never('has more than one line', 'Leave only the secret in it, on one line.')
  if (form !== 'text') return oddHeader(secret, form)
  const remedy = 'If that is not intended, remove it there.'
  if (/^\s|\s$/.test(secret)) {
    const where = /\s$/.test(secret) ? 'ends' : 'begins'
    return { usable: true, words: `${where} with a blank, which is taken as a part of it`, remedy }
  }
  if (/^(["']).+\1$/.test(secret)) {
    return { usable: true, words: 'is in quotes, which are taken as a part of it', remedy }
  }
  if (/\s#\s/.test(secret)) {
    return { usable: true, words: 'ends with what looks like a comment, which is taken as a part of it', remedy }
  }
  const hidden = /[\p{Cc}\p{Cf}]|(?! )\p{Zs}/u.exec(secret)?.[0]
  if (hidden === undefined) return undefined
  return {
    usable: true,
    words: `holds ${codePoint(hidden)}, which cannot be seen and is taken as a part of it`,
    remedy,
  }
}

function oddHeader(secret: string, form: 'header' | 'token'): Oddity | undefined {
  // In an address other characters are encoded.
  const isAddress = /^[a-z][a-z0-9+.-]*:\/\//i.test(secret)
  const wrong = (isAddress ? /[\p{Cc}\p{Cf}\s]/u : form === 'token' ? /[^\x21-\x7e]/u : /[^\x20-\x7e]/u).exec(
    secret,
  )?.[0]
  if (wrong === undefined) return undefined
  const what = wrong === ' ' ? 'a blank' : codePoint(wrong)
  const where = isAddress ? 'no address' : form === 'token' ? 'no token' : 'no header'
  return {
    usable: false,
    words: `holds ${what}, which ${where} can hold`,
    remedy: 'Copy it again from where it was created.',
  }
}

/** `U+00A0`: of the secret itself this reveals nothing that can be used. */
function codePoint(character: string): string {
  return `the character U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
}

export type PlacedSecret = { readonly path: string; readonly secret: Secret }

/** Every secret in a part of the configuration, with its place in that part. */
export function secretsOf(settings: unknown, path: Path = []): PlacedSecret[] {
  if (settings instanceof Secret) return [{ path: formatPath(path), secret: settings }]
  if (typeof settings !== 'object' || settings === null) return []
  return Object.entries(settings).flatMap(([key, value]) => secretsOf(value, [...path, key]))
}
