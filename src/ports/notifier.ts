import type { Message, MessageAlert } from '../core/alerts/message.ts'
import type { RateLimit, SendMode } from '../core/alerts/policy.ts'
import type { Failure, Result } from '../core/result.ts'
import type { Button, PressReader } from './buttons.ts'
import type { ServerSetting, SettingsSchema } from './settings.ts'

export type { Message, MessageAlert }

export type SendRequest = {
  readonly message: Message
  /** True if the message must be sent as minimal plain text, because the service rejected the formatted version. */
  readonly isPlainText: boolean
  /** A token returned by an earlier attempt, which lets this attempt resume a partly sent message. */
  readonly progress?: string
  /** The reference (`SendOutcome.ref`) of the earlier message to edit. Only set if the notifier supports `edits`. */
  readonly edit?: string
  /** True if the edit should not notify users, because it contains no new information. */
  readonly isSilentEdit?: boolean
  /** At most two buttons. They are set only if the notifier has `presses`, and an edit without them removes them. */
  readonly buttons?: readonly Button[]
}

/** Stable error codes for a message that a channel did not accept. They are also used as metric label values. */
export const NOTIFY_FAILURES = [
  'unreachable',
  'timeout',
  'rate-limited',
  'server-error',
  'credentials-refused',
  'not-found',
  'rejected',
  'too-large',
  'malformed-answer',
  'tls',
  'secret-missing',
  'agent-failed',
  'aborted',
] as const
export type NotifyFailure = (typeof NOTIFY_FAILURES)[number]

/**
 * The result of one attempt to send a message.
 *
 * On success:
 * - `ref` is an opaque message reference for `SendRequest.edit` and `Notifier.readBack`.
 * - `note` tells users about a partial success, for example that only one of two recipients got the message.
 * - `serializedRetryRecipients` is set if the send should be retried for some recipients. The retry receives this value as
 *   `progress` and skips the recipients who already have the message.
 *
 * On failure, `retryAdvice` says what to do next:
 * - `later`: retry, but wait at least `retryAfterMs`.
 * - `plain`: retry as plain text.
 * - `anew`: send a new message, because the message to edit no longer exists.
 * - `never`: give up.
 *
 * The error message is shown to users and contains no secrets, not even inside a URL.
 */
export type SendOutcome = Result<
  { ref?: string; note?: string; serializedRetryRecipients?: string },
  Failure<{
    code: NotifyFailure
    retryAdvice: 'later' | 'plain' | 'anew' | 'never'
    retryAfterMs?: number
    /** True if the message may have arrived despite the failure. */
    mayHaveArrived: boolean
    progress?: string
  }>
>

export type ReadBackResult = Result<{ found: boolean }>

/**
 * A server that stores firing alerts and expires them unless they are resent periodically. Concurrent calls are
 * executed in order.
 */
export interface StatefulAlertServer {
  /** The server's host and port. */
  readonly name: string
  /** The time after which the server considers a firing alert resolved unless it is resent. */
  readonly forgetsMs: number
  /** The total number of failed `send` calls, excluding failures that were caused by the alerts themselves. */
  readonly missed: number
  /** The reason why the last request to the server failed. */
  readonly trouble: { readonly code: NotifyFailure; readonly sentence: string } | undefined
  /** Sends alerts to the server. A request without alerts only checks whether the server is reachable again. */
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome>
}

/**
 * Sends messages to one channel, one call at a time. Each call returns within the integration's timeout or when
 * `signal` aborts, and never throws.
 */
export interface Notifier {
  readonly name: string
  readonly type: string
  /**
   * Whether the notifier can edit a message after sending it. `end` means that it can withdraw a message but cannot
   * change its text. A message is withdrawn once all of its alerts are resolved or acknowledged. If the withdrawal
   * request also contains new events, the notifier posts them too.
   */
  readonly edits: boolean | 'end'
  /**
   * The channel's servers, if they store firing alerts as Alertmanager does. Alerts must be resent to each server
   * periodically. `send` succeeds as soon as one server has accepted the message.
   */
  readonly servers?: readonly StatefulAlertServer[] | undefined
  /** Set if the channel can show buttons. */
  readonly presses?: PressReader | undefined
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome>
  /** Checks whether a message exists in the channel, if the channel's API allows that. */
  readBack?(ref: string, signal: AbortSignal): Promise<ReadBackResult>
  close(): Promise<void>
}

/** The settings parsed from a short URL such as `ntfy://host/topic`, or an error that does not include the URL. */
export type ShortUrlParseResult<Settings> = Result<{ settings: Settings }>

/** What the settings of a channel with buttons say about its presses. */
export type ButtonFacts = {
  /** The URL of the server to which a phone sends its press, if the owner chooses that server. */
  readonly server?: string
  /** The ID of the bot that receives the presses. A bot has only one reader. */
  readonly bot?: string
  /** Says what a press needs from the server, if only a request can show whether it gets that. */
  readonly pressCondition?: string
}

/** A driver for one type of notification channel. */
export interface ChannelDriver<Settings = unknown> {
  readonly type: string
  /** The driver's settings, excluding `name`, `type`, `local` and `rate`, which are common to all channels. */
  readonly schema: SettingsSchema<Settings>
  /** The service's default rate limit, which the configuration can override. */
  readonly rate: RateLimit
  /** Whether the channel works without the internet uplink. The configuration can override this. */
  readonly local?: boolean
  /**
   * True if the channel passes alerts to a system that sends them back to the watchdog, as Alertmanager does. A
   * delivery to such a channel does not mean that a user has been notified.
   */
  readonly forwardsToWatchdog?: boolean
  /**
   * Tells the owner how to let a ring through "Do Not Disturb". A channel that feeds a program has none, and never gets
   * a test ring, because the program could take it for a real failure.
   */
  readonly ringAdvice?: string
  /** Set if the channel feeds a program that may lead to a phone. It then has the key `sends`, which `create` gets. */
  readonly canSendProblems?: true
  /** Set if the service has buttons. Returns what these settings lack for them, if anything, without any request. */
  findButtonProblem?(settings: Settings): string | undefined
  /** Set if the service has buttons. It sends no request either. */
  inspectButtons?(settings: Settings): ButtonFacts
  /** The schemes of the driver's short URLs, without the colon. The list is empty if there is no short form. */
  readonly schemes: readonly string[]
  fromUrl?(url: URL): ShortUrlParseResult<Settings>
  /** Returns the settings that name the servers to which the driver connects. */
  listServers(settings: Settings): readonly ServerSetting[]
  /** Loads the implementation and creates the notifier, without sending anything or reading any secret. */
  create(name: string, settings: Settings, sends?: SendMode): Promise<Notifier>
}
