import { MissingSecretError, type Revealable } from '../../config/secret.ts'
import type { SendMode } from '../../core/alerts/policy.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { sendFailure } from '../../drivers/channels/outcome.ts'
import type { ChannelDriver, Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { REGISTRIES } from '../registry.ts'

type UrlFailure = CodedFailure<'secret-missing' | 'rejected'>

/** Returns the driver for the scheme of a channel URL. Error messages never include the URL, which is a secret. */
export function findUrlDriver(secret: Revealable): Result<{ driver: ChannelDriver; url: URL }, UrlFailure> {
  let text: string
  try {
    text = secret.reveal().trim()
  } catch (error) {
    if (!(error instanceof MissingSecretError)) throw error
    return failure('secret-missing', error.message)
  }
  if (!URL.canParse(text)) return failure('rejected', 'the channel URL is not a valid URL')
  const url = new URL(text)
  const scheme = url.protocol.slice(0, -1)
  const driver = Object.values(REGISTRIES.channels).find(({ schemes }) => schemes.includes(scheme))
  if (driver?.fromUrl === undefined) {
    const knownSchemes = Object.values(REGISTRIES.channels).flatMap(({ schemes }) => schemes)
    return failure('rejected', `the channel URL has an unknown scheme; use one of: ${knownSchemes.join(', ')}`)
  }
  return { ok: true, driver, url }
}

/** Returns an error message if a channel URL is unusable, and undefined otherwise. It is used by `config check`. */
export function validateChannelUrl(secret: Revealable): string | undefined {
  const parsed = parseChannelUrl(secret)
  return parsed.ok ? undefined : parsed.sentence
}

/** Parses a channel URL into channel settings. Returns undefined if the URL is missing or invalid. */
export function parseUrlSettings(secret: Revealable): unknown {
  const parsed = parseChannelUrl(secret)
  return parsed.ok ? parsed.settings : undefined
}

/**
 * A notification channel that is configured as a single URL. The URL is a secret and is read on demand. If it is
 * missing or invalid at startup, messages stay queued until the URL is fixed.
 */
export class UrlNotifier implements Notifier {
  readonly name: string
  readonly #url: Revealable
  readonly #sends: SendMode | undefined
  #delegate: Notifier | undefined

  static async create(name: string, url: Revealable, sends?: SendMode): Promise<UrlNotifier> {
    const notifier = new UrlNotifier(name, url, sends)
    await notifier.#ensureDelegate()
    return notifier
  }

  private constructor(name: string, url: Revealable, sends: SendMode | undefined) {
    this.name = name
    this.#url = url
    this.#sends = sends
  }

  get type(): string {
    return this.#delegate?.type ?? 'url'
  }

  get edits(): Notifier['edits'] {
    return this.#delegate?.edits ?? false
  }

  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const loadFailure = await this.#ensureDelegate().catch((error) =>
      sendFailure('agent-failed', 'later', `the integration could not be loaded (${error?.code ?? error?.name})`),
    )
    if (loadFailure !== undefined) return loadFailure
    return (this.#delegate as Notifier).send(request, signal)
  }

  get servers(): Notifier['servers'] {
    return this.#delegate?.servers
  }

  get presses(): Notifier['presses'] {
    return this.#delegate?.presses
  }

  get readBack(): Notifier['readBack'] {
    return this.#delegate?.readBack?.bind(this.#delegate)
  }

  async close(): Promise<void> {
    await this.#delegate?.close()
  }

  async #ensureDelegate(): Promise<SendOutcome | undefined> {
    if (this.#delegate !== undefined) return undefined
    const parsed = parseChannelUrl(this.#url)
    if (!parsed.ok) return sendFailure(parsed.code, 'later', parsed.sentence)
    this.#delegate = await parsed.driver.create(this.name, parsed.settings, this.#sends)
    return undefined
  }
}

/** Returns the driver and the settings that a channel URL stands for. */
export function parseChannelUrl(secret: Revealable): Result<{ driver: ChannelDriver; settings: unknown }, UrlFailure> {
  const found = findUrlDriver(secret)
  if (!found.ok) return found
  const parsed = found.driver.fromUrl?.(found.url)
  if (parsed?.ok !== true) return failure('rejected', parsed?.sentence ?? 'the channel URL cannot be used')
  return { ok: true, driver: found.driver, settings: parsed.settings }
}
