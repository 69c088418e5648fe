import type { ChannelConfiguration } from '../../config/alerting.ts'
import { URL_CHANNEL_TYPE } from '../../config/schema/channels.ts'
import type { Secret } from '../../config/secret.ts'
import type { ChannelPolicy, RateLimit } from '../../core/alerts/policy.ts'
import { LOUDNESS_ADVICE } from '../../drivers/channels/ring-advice.ts'
import type { ButtonFacts, ChannelDriver, Notifier, SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { lookUpDriver, REGISTRIES } from '../registry.ts'
import { findUrlDriver, parseChannelUrl, UrlNotifier } from './url-notifier.ts'

export type Channels = { readonly notifiers: readonly Notifier[]; readonly policies: readonly ChannelPolicy[] }

/**
 * The rate limit for a channel whose URL cannot be read yet. Without the URL, the notification service is unknown, so
 * this limit is low enough for any service.
 */
const FALLBACK_RATE_LIMIT: RateLimit = { burst: 1, refillMs: 5_000 }

/**
 * Creates the configured notification channels without sending anything. `pace` is the speed of the watchdog's clock
 * relative to real time.
 */
export async function createChannels(channels: readonly ChannelConfiguration[], pace: number): Promise<Channels> {
  const created = await Promise.all(channels.map(createConfiguredChannel))
  return {
    notifiers: created.map(({ notifier }) => withScaledRetryDelays(notifier, pace)),
    policies: created.map(({ policy }) => ({
      ...policy,
      rate: { ...policy.rate, refillMs: policy.rate.refillMs * pace },
    })),
  }
}

type CreatedChannel = { readonly notifier: Notifier; readonly policy: ChannelPolicy }

export async function createConfiguredChannel(channel: ChannelConfiguration): Promise<CreatedChannel> {
  const { name, type, settings, sends } = channel
  if (type === URL_CHANNEL_TYPE) return createUrlChannel(channel, (settings as { url: Secret }).url)
  const driver = lookUpDriver(REGISTRIES.channels, type)
  return { notifier: await driver.create(name, settings, sends), policy: buildChannelPolicy(channel, driver) }
}

async function createUrlChannel(channel: ChannelConfiguration, url: Secret): Promise<CreatedChannel> {
  const driver = findUrlDriver(url)
  const defaults = driver.ok ? driver.driver : { type: URL_CHANNEL_TYPE, rate: FALLBACK_RATE_LIMIT }
  const notifier = await UrlNotifier.create(channel.name, url, channel.sends)
  return { notifier, policy: buildChannelPolicy(channel, defaults) }
}

/** Returns a channel's driver and its settings. That fails only for a URL that is missing or invalid. */
export function resolveChannel({ type, settings }: ChannelConfiguration): ReturnType<typeof parseChannelUrl> {
  if (type === URL_CHANNEL_TYPE) return parseChannelUrl((settings as { url: Secret }).url)
  return { ok: true, driver: lookUpDriver(REGISTRIES.channels, type), settings }
}

/** Says why a channel cannot have the buttons that it asks for. It then goes on ringing without them. */
export function findButtonProblem(channel: ChannelConfiguration): string | undefined {
  if (channel.buttons === undefined) return undefined
  const resolved = resolveChannel(channel)
  if (!resolved.ok) return undefined
  const { driver, settings } = resolved
  if (driver.findButtonProblem === undefined) return 'only ntfy and Telegram have buttons'
  return driver.findButtonProblem(settings)
}

/** Returns no facts for a channel that has no buttons, or cannot have them. */
export function inspectButtons(channel: ChannelConfiguration): ButtonFacts {
  if (channel.buttons === undefined || findButtonProblem(channel) !== undefined) return {}
  const resolved = resolveChannel(channel)
  return (resolved.ok ? resolved.driver.inspectButtons?.(resolved.settings) : undefined) ?? {}
}

type DriverDefaults = Pick<
  ChannelDriver,
  'type' | 'rate' | 'local' | 'forwardsToWatchdog' | 'ringAdvice' | 'canSendProblems'
>

function buildChannelPolicy(channel: ChannelConfiguration, defaults: DriverDefaults): ChannelPolicy {
  const leadsToPhone = defaults.canSendProblems && channel.sends === 'problems'
  return {
    name: channel.name,
    type: defaults.type,
    local: channel.local ?? defaults.local ?? false,
    forwardsToWatchdog: defaults.forwardsToWatchdog ?? false,
    ringAdvice: leadsToPhone ? LOUDNESS_ADVICE : defaults.ringAdvice,
    buttons: findButtonProblem(channel) === undefined ? channel.buttons : undefined,
    sends: channel.sends,
    rate: channel.rate ?? defaults.rate,
  }
}

/**
 * Wraps a notifier so that its retry delays are multiplied by `pace`. Remote services specify these delays in real
 * time, but the watchdog's clock runs `pace` times as fast.
 */
export function withScaledRetryDelays(notifier: Notifier, pace: number): Notifier {
  return pace === 1 ? notifier : new ScaledRetryNotifier(notifier, pace)
}

class ScaledRetryNotifier implements Notifier {
  readonly name: string
  readonly #notifier: Notifier
  readonly #pace: number

  constructor(notifier: Notifier, pace: number) {
    this.name = notifier.name
    this.#notifier = notifier
    this.#pace = pace
  }

  get type(): string {
    return this.#notifier.type
  }

  get edits(): Notifier['edits'] {
    return this.#notifier.edits
  }

  get servers(): Notifier['servers'] {
    return this.#notifier.servers
  }

  get presses(): Notifier['presses'] {
    return this.#notifier.presses
  }

  get readBack(): Notifier['readBack'] {
    return this.#notifier.readBack?.bind(this.#notifier)
  }

  async send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome> {
    const outcome = await this.#notifier.send(request, signal)
    if (outcome.ok || outcome.retryAfterMs === undefined) return outcome
    return { ...outcome, retryAfterMs: outcome.retryAfterMs * this.#pace }
  }

  close(): Promise<void> {
    return this.#notifier.close()
  }
}
