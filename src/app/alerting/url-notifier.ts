import { type Revealable, SecretMissing } from '../../config/secret.ts'
import { type CodedFailure, failure, type Result } from '../../core/result.ts'
import { sendFailure } from '../../drivers/channels/outcome.ts'
import type { ChannelDriver, Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { REGISTRIES } from '../registry.ts'

type UrlFailure = CodedFailure<'secret-missing' | 'rejected'>

/** Returns the driver for the scheme of a channel URL. Error messages never include the URL, which is a secret. */
export function driverOfUrl(secret: Revealable): Result<{ driver: ChannelDriver; url: URL }, UrlFailure> {
  let text: string
  try {
    text = secret.reveal().trim()
  } catch (error) {
    if (!(error instanceof SecretMissing)) throw error
    return failure('secret-missing', error.message)
  }
  if (!URL.canParse(text)) return failure('rejected', 'the channel URL is not a valid URL')
  const url = new URL(text)
  const scheme = url.protocol.slice(0, -1)
  const driver = Object.values(REGISTRIES.channels).find(({ schemes }) => schemes.includes(scheme))
  if (driver?.fromUrl === undefined) {
    const known = Object.values(REGISTRIES.channels).flatMap(({ schemes }) => schemes)
    return failure('rejected', `the channel URL has an unknown scheme; use one of: ${known.join(', ')}`)
  }
  return { ok: true, driver, url }
}

/** Returns the problem with a channel URL for `config check`, or undefined if the URL is usable. */
export function channelUrlProblem(secret: Revealable): string | undefined {
  const read = parseChannelUrl(secret)
  return read.ok ? undefined : read.sentence
}

/** Returns the channel settings that a URL encodes, or undefined if it is unusable. */
export function settingsOfUrl(secret: Revealable): unknown {
  const read = parseChannelUrl(secret)
  return read.ok ? read.settings : undefined
}

/**
 * A channel that is configured as a single URL. The URL is a secret and is read on demand. If it is missing or invalid
 * at startup, messages stay queued until it is fixed.
 */
export class UrlNotifier implements Notifier {
  readonly name: string
  readonly #url: Revealable
  #delegate: Notifier | undefined

  static async create(name: string, url: Revealable): Promise<UrlNotifier> {
    const notifier = new UrlNotifier(name, url)
    await notifier.#ensureDelegate()
    return notifier
  }

  private constructor(name: string, url: Revealable) {
    this.name = name
    this.#url = url
  }

  get type(): string {
    return this.#delegate?.type ?? 'url'
  }

  get edits(): Notifier['edits'] {
    return this.#delegate?.edits ?? false
  }

  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const trouble = await this.#ensureDelegate().catch((error) =>
      sendFailure('agent-failed', 'later', `the integration could not be loaded (${error?.code ?? error?.name})`),
    )
    if (trouble !== undefined) return trouble
    return (this.#delegate as Notifier).send(request, signal)
  }

  get servers(): Notifier['servers'] {
    return this.#delegate?.servers
  }

  get readBack(): Notifier['readBack'] {
    return this.#delegate?.readBack?.bind(this.#delegate)
  }

  async close(): Promise<void> {
    await this.#delegate?.close()
  }

  async #ensureDelegate(): Promise<SendOutcome | undefined> {
    if (this.#delegate !== undefined) return undefined
    const read = parseChannelUrl(this.#url)
    if (!read.ok) return sendFailure(read.code, 'later', read.sentence)
    this.#delegate = await read.driver.create(this.name, read.settings)
    return undefined
  }
}

function parseChannelUrl(secret: Revealable): Result<{ driver: ChannelDriver; settings: unknown }, UrlFailure> {
  const found = driverOfUrl(secret)
  if (!found.ok) return found
  const read = found.driver.fromUrl?.(found.url)
  if (read?.ok !== true) return failure('rejected', read?.sentence ?? 'the channel URL cannot be used')
  return { ok: true, driver: found.driver, settings: read.settings }
}
