import { readFileSync } from 'node:fs'
import { formatPath, type Path } from './path.ts'
import { type DecodedText, decodeTextStrictly } from './text-encoding.ts'

/**
 * A secret whose value is only available through `reveal`. The value comes from a file, an environment variable or a
 * part of a secret URL.
 */
export interface Revealable {
  reveal(): string
}

export type SecretSource = { readonly env: string } | { readonly file: string }

/**
 * A reference to a secret. It never stores the value, so no log line, error or dump can show it. `reveal` reads the
 * value on each use, which also picks up a rotated file.
 */
export class Secret implements Revealable {
  readonly source: SecretSource
  readonly form: SecretKind

  constructor(source: SecretSource, form: SecretKind = 'text') {
    this.source = source
    this.form = form
  }

  /**
   * Reads the secret and returns it without a byte order mark or surrounding line breaks. Throws `MissingSecretError`
   * if the secret is unset, empty or unreadable, or is still the placeholder.
   */
  reveal(): string {
    if ('env' in this.source) {
      const { env } = this.source
      return this.#trimAndValidate(process.env[env] ?? '', `the environment variable ${env}`, 'is not set')
    }
    const { file } = this.source
    return this.#trimAndValidate(this.#readFile(file), `the file ${file}`, 'is empty')
  }

  #trimAndValidate(text: string, sourceLabel: string, emptyMessage: string): string {
    const value = trimSecret(text, this.form)
    if (value === '') throw new MissingSecretError(`${sourceLabel} ${emptyMessage}`)
    if (value === PLACEHOLDER)
      throw new MissingSecretError(`${sourceLabel} still contains ${PLACEHOLDER} instead of the secret`)
    return value
  }

  #readFile(file: string): string {
    let decoded: DecodedText
    try {
      decoded = decodeTextStrictly(readFileSync(file))
    } catch (error) {
      const reason = (error as NodeJS.ErrnoException).code ?? 'unknown error'
      throw new MissingSecretError(`the file ${file} cannot be read (${reason})`)
    }
    if (!decoded.ok) throw new UndecodableSecretError(file, decoded.sentence)
    return decoded.text
  }

  toString(): string {
    return 'env' in this.source ? `secret from environment ${this.source.env}` : `secret from ${this.source.file}`
  }

  toJSON(): unknown {
    return this.source
  }
}

/**
 * A secret value that is held in memory, such as a token extracted from a secret URL. Printing the object never shows
 * the value.
 */
export class InMemorySecret implements Revealable {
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

export class MissingSecretError extends Error {
  override name = 'SecretMissing'
}

/** Thrown if the file of a secret exists, but is in an encoding that cannot be read. */
export class UndecodableSecretError extends MissingSecretError {
  readonly problem: SecretProblem

  constructor(file: string, reason: string) {
    super(`the file ${file} cannot be read: ${reason}`)
    this.problem = {
      isUsable: false,
      description: `cannot be read: ${reason}`,
      remedy: 'The secret must be on one line.',
    }
  }
}

/**
 * The kind of a secret, which determines the characters it may contain.
 * - `text`: a password, in which spaces are significant.
 * - `header`: the value of an HTTP header.
 * - `token`: a value without spaces that is used in a header or URL.
 */
export type SecretKind = 'text' | 'header' | 'token'

/**
 * The deployment manifests use this placeholder for values that the user must fill in. It is never accepted as an
 * address or secret.
 */
export const PLACEHOLDER = 'REPLACE-ME'

const BYTE_ORDER_MARK = '\uFEFF'

/**
 * Strips the byte order mark and the surrounding line breaks, which cannot be part of a typed password. Leading and
 * trailing spaces are stripped from tokens and headers, but kept in passwords.
 */
function trimSecret(text: string, form: SecretKind): string {
  const withoutBom = text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text
  const line = withoutBom.replace(/^\s*[\r\n]/, '').replace(/[\r\n]\s*$/, '')
  return form === 'text' ? line : line.trim()
}

/**
 * A probable mistake in the value of a secret. `description` describes the mistake for use in a message, and never
 * contains any part of the secret.
 */
export type SecretProblem = { readonly isUsable: boolean; readonly description: string; readonly remedy: string }

const SAVE_AS_UTF8_REMEDY = 'Save it again as one line of UTF-8.'

export function findSecretProblem(secret: string, form: SecretKind): SecretProblem | undefined {
  const unusableProblem = (description: string, remedy = SAVE_AS_UTF8_REMEDY): SecretProblem => ({
    isUsable: false,
    description,
    remedy,
  })
  if (secret.includes('\uFFFD')) return unusableProblem('contains bytes that are not valid UTF-8')
  if (/[\r\n]/.test(secret))
    return unusableProblem('has more than one line', 'Remove everything except the secret, which must be on one line.')
  if (form !== 'text') return findHeaderProblem(secret, form)
  const remedy = 'If that is not intended, correct the file or variable.'
  if (/^\s|\s$/.test(secret)) {
    const position = /\s$/.test(secret) ? 'ends' : 'begins'
    return { isUsable: true, description: `${position} with a space, which is treated as part of the secret`, remedy }
  }
  if (/^(["']).+\1$/.test(secret)) {
    return { isUsable: true, description: 'is in quotes, which are treated as part of the secret', remedy }
  }
  if (/\s#\s/.test(secret)) {
    return {
      isUsable: true,
      description: 'ends with what looks like a comment, which is treated as part of the secret',
      remedy,
    }
  }
  const invisibleCharacter = /[\p{Cc}\p{Cf}]|(?! )\p{Zs}/u.exec(secret)?.[0]
  if (invisibleCharacter === undefined) return undefined
  return {
    isUsable: true,
    description: `contains ${describeCodePoint(invisibleCharacter)}, which is invisible but is treated as part of the secret`,
    remedy,
  }
}

function findHeaderProblem(secret: string, form: 'header' | 'token'): SecretProblem | undefined {
  // A URL may contain non-ASCII characters, because they are percent-encoded later.
  const isUrl = /^[a-z][a-z0-9+.-]*:\/\//i.test(secret)
  const invalidCharacter = (isUrl ? /[\p{Cc}\p{Cf}\s]/u : form === 'token' ? /[^\x21-\x7e]/u : /[^\x20-\x7e]/u).exec(
    secret,
  )?.[0]
  if (invalidCharacter === undefined) return undefined
  const characterLabel = invalidCharacter === ' ' ? 'a space' : describeCodePoint(invalidCharacter)
  const usageLabel = isUrl ? 'a URL' : form === 'token' ? 'a token' : 'a header'
  return {
    isUsable: false,
    description: `contains ${characterLabel}, which is not allowed in ${usageLabel}`,
    remedy: 'Copy the secret again from its original source.',
  }
}

/**
 * Describes a character by its code point, such as `U+00A0`. A single code point reveals too little of a secret to be a
 * risk.
 */
function describeCodePoint(character: string): string {
  return `the character U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
}

export type SecretAtPath = { readonly path: string; readonly secret: Secret }

/** Returns every secret in `settings`, together with its path. */
export function collectSecrets(settings: unknown, path: Path = []): SecretAtPath[] {
  if (settings instanceof Secret) return [{ path: formatPath(path), secret: settings }]
  if (typeof settings !== 'object' || settings === null) return []
  return Object.entries(settings).flatMap(([key, value]) => collectSecrets(value, [...path, key]))
}
