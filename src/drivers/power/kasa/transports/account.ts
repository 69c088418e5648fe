import { MissingSecretError, type Secret } from '../../../../config/secret.ts'

export type KasaCredentials = { readonly username: string; readonly password: string }

export const TAPO_DEFAULT_ACCOUNT: KasaCredentials = { username: 'test@tp-link.net', password: 'test' }

/**
 * TP-Link's default accounts, which are tried after the configured account. Even devices that are linked to a cloud
 * account have been seen to revert to these defaults.
 */
const DEFAULT_ACCOUNTS: readonly KasaCredentials[] = [
  { username: 'kasa@tp-link.net', password: 'kasaSetup' },
  TAPO_DEFAULT_ACCOUNT,
  { username: '', password: '' },
]

/**
 * The maximum number of words in the username whose capitalization is varied. Three variants per word give at most 243
 * candidates, which take a few milliseconds to hash.
 */
const MAX_RECAPITALIZED_WORDS = 5

type ConfiguredAccount = { readonly username?: string | Secret | undefined; readonly password?: Secret | undefined }

/** The configured TP-Link account. Its secrets are read each time they are used. */
export class KasaAccount {
  readonly #config: ConfiguredAccount
  #acceptedUsername: string | undefined

  constructor(config: ConfiguredAccount) {
    this.#config = config
  }

  /** Returns the credentials, or a message without secrets that explains why they are unavailable. */
  read(): KasaCredentials | string {
    const { username, password } = this.#config
    if (username === undefined || password === undefined) return 'no username and password are configured'
    try {
      return { username: typeof username === 'string' ? username : username.reveal(), password: password.reveal() }
    } catch (error) {
      if (error instanceof MissingSecretError) return `the configured credentials could not be loaded: ${error.message}`
      throw error
    }
  }

  /**
   * Yields all plausible credentials, most likely first. Use this only with protocols that can check credentials
   * offline. With other protocols, each wrong guess would be a failed login on the device.
   */
  *candidates(): Generator<KasaCredentials> {
    const credentials = this.read()
    if (typeof credentials === 'string') return yield* DEFAULT_ACCOUNTS
    yield* [credentials, ...DEFAULT_ACCOUNTS]
    for (const username of listCapitalizations(credentials.username)) yield { ...credentials, username }
  }

  /**
   * Remembers the username exactly as the device accepted it. Protocols that cannot try every capitalization use this
   * spelling later.
   */
  recordAcceptedCredentials({ username }: KasaCredentials): void {
    this.#acceptedUsername = username
  }

  /** Like `read`, but uses the capitalization of the username that the device last accepted, if any. */
  preferredCredentials(): KasaCredentials | string {
    const credentials = this.read()
    const username = this.#acceptedUsername
    return typeof credentials !== 'string' && username?.toLowerCase() === credentials.username.toLowerCase()
      ? { ...credentials, username }
      : credentials
  }

  /** Returns the message for a device that rejected both this account and the default accounts. */
  describeRejection(): string {
    const credentials = this.read()
    return typeof credentials === 'string'
      ? `the device rejected the default credentials, and ${credentials}`
      : 'the device rejected both the configured username and password and the default credentials'
  }
}

/**
 * Returns the possible capitalizations of an email address, with each word in lower case, capitalized or in upper case.
 * TP-Link's cloud ignores case, but devices do not.
 */
function listCapitalizations(address: string): string[] {
  let variants = ['']
  for (const [index, word] of address
    .toLowerCase()
    .split(/(?<![a-z])(?=[a-z])/)
    .entries()) {
    const forms =
      index < MAX_RECAPITALIZED_WORDS
        ? [word, word.charAt(0).toUpperCase() + word.slice(1), word.toUpperCase()]
        : [word]
    variants = variants.flatMap((prefix) => forms.map((form) => prefix + form))
  }
  return variants
}
