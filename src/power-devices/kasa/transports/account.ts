import { type Secret, SecretMissing } from '../../../config/secret.ts'

export type Credentials = { readonly username: string; readonly password: string }

export const TAPO_DEFAULT: Credentials = { username: 'test@tp-link.net', password: 'test' }

/** Tried after the configured account: cloud-bound devices have been seen to go back to one of these. */
const DEFAULTS: readonly Credentials[] = [
  { username: 'kasa@tp-link.net', password: 'kasaSetup' },
  TAPO_DEFAULT,
  { username: '', password: '' },
]

/** Three spellings of each: 243 candidates, a few milliseconds of hashing. */
const MAX_VARIED_WORDS = 5

type Configured = { readonly username?: string | Secret | undefined; readonly password?: Secret | undefined }

/** The configured TP-Link account. Its secrets are read at the moment of use. */
export class Account {
  readonly #configured: Configured
  #provenName: string | undefined

  constructor(configured: Configured) {
    this.#configured = configured
  }

  /** The credentials, or why there are none, in words that hold no secret. */
  read(): Credentials | string {
    const { username, password } = this.#configured
    if (username === undefined || password === undefined) return 'no username and password are configured'
    try {
      return { username: typeof username === 'string' ? username : username.reveal(), password: password.reveal() }
    } catch (error) {
      if (error instanceof SecretMissing) return `the configured account is not known: ${error.message}`
      throw error
    }
  }

  /** Everything that is worth trying where a wrong guess costs no login, the likeliest first. */
  *candidates(): Generator<Credentials> {
    const own = this.read()
    if (typeof own === 'string') return yield* DEFAULTS
    yield* [own, ...DEFAULTS]
    for (const username of spellings(own.username)) yield { ...own, username }
  }

  /** Remembers how the device spells the name, for a later protocol in which spellings cannot be tried. */
  proven({ username }: Credentials): void {
    this.#provenName = username
  }

  /** Like `read`, with the capitals that the device has proven. */
  bestGuess(): Credentials | string {
    const own = this.read()
    const username = this.#provenName
    return typeof own !== 'string' && username?.toLowerCase() === own.username.toLowerCase()
      ? { ...own, username }
      : own
  }

  /** Why neither this account nor the defaults got in. */
  refusal(): string {
    const own = this.read()
    return typeof own === 'string'
      ? `it refuses the default accounts, and ${own}`
      : 'it refuses the configured username and password and the default accounts'
  }
}

/** An address with each word in lower case, capitalized or in upper case. The cloud ignores capitals; devices hash them. */
function spellings(address: string): string[] {
  let found = ['']
  for (const [index, word] of address
    .toLowerCase()
    .split(/(?<![a-z])(?=[a-z])/)
    .entries()) {
    const forms =
      index < MAX_VARIED_WORDS ? [word, word.charAt(0).toUpperCase() + word.slice(1), word.toUpperCase()] : [word]
    found = found.flatMap((start) => forms.map((form) => start + form))
  }
  return found
}
