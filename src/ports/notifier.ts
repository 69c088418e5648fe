import type { Message, MessageAlert } from '../core/alerts/message.ts'
import type { Rate } from '../core/alerts/policy.ts'
import type { Failure, Result } from '../core/result.ts'
import type { SettingsSchema } from './settings.ts'

export type { Message, MessageAlert }

export type SendRequest = {
  readonly message: Message
  /** Plain text, as short as it gets: the rich form was refused. */
  readonly plain: boolean
  /** What an earlier try of this message got through, as that try answered it. */
  readonly progress?: string
  /** The message of this channel that is to be changed, as its sending answered it. Only where `edits`. */
  readonly edit?: string
  /** With `edit`: nothing in it is news, so that nobody is to hear of it. */
  readonly update?: boolean
}

/** Stable codes of why a channel did not take a message; also metric labels. */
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
 * What came of a try. `ref` is what `edit` and `readBack` need later; opaque to everybody else. `note`: it was taken, but
 * not wholly, such as for one of two recipients; a sentence for people. `rest`: so far it came, and whoever is left is worth
 * another try, which has it as its `progress`; whoever has it gets it no second time.
 * `advice`: `later`, try the same again (not before `retryAfterMs`); `plain`, the form was refused, plain text may pass;
 * `anew`, the message to edit is gone, send a new one; `never`, this message will never pass.
 * The sentence is for people and holds no secret, no token and no address with one in it.
 */
export type SendOutcome = Result<
  { ref?: string; note?: string; rest?: string },
  Failure<{
    code: NotifyFailure
    advice: 'later' | 'plain' | 'anew' | 'never'
    retryAfterMs?: number
    /** It may have arrived all the same. */
    mayHaveArrived: boolean
    progress?: string
  }>
>

export type ReadBack = Result<{ found: boolean }>

/**
 * One of the servers of a channel that keeps alerts as states, and forgets what it is not sent again. Calls are carried out in
 * their order, however many there are.
 */
export interface StateServer {
  /** Host and port. */
  readonly name: string
  /** What fires is taken for resolved if it is not sent again for so long. */
  readonly forgetsMs: number
  /** How many calls it has not taken so far. */
  readonly missed: number
  /** Why it did not take the last one. */
  readonly trouble: { readonly code: NotifyFailure; readonly sentence: string } | undefined
  /** Without an alert: only whether it can be reached again. */
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome>
}

/** A channel. One call at a time; each ends within the integration's own timeout or when `signal` aborts. Never throws. */
export interface Notifier {
  readonly name: string
  readonly type: string
  /**
   * It can change a message that it sent. `end`: it can only take it back, which is asked of it once all that the message
   * reports is over or acknowledged; with news it posts those as well.
   */
  readonly edits: boolean | 'end'
  /**
   * Where the service keeps alerts as states: what was sent has to be repeated to each of its servers again and again, and `send`
   * is done once one of them has it.
   */
  readonly servers?: readonly StateServer[] | undefined
  send(request: SendRequest, signal: AbortSignal): Promise<SendOutcome>
  /** Looks whether a message is there, where the channel's API allows that. */
  readBack?(ref: string, signal: AbortSignal): Promise<ReadBack>
  close(): Promise<void>
}

/** Settings out of a short URL such as `ntfy://host/topic`, or a sentence that says what is wrong, without the URL. */
export type FromUrl<Settings> = Result<{ settings: Settings }>

/** Declares a kind of channel. */
export interface ChannelDriver<Settings = unknown> {
  readonly type: string
  /** Without `name`, `type`, `local` and `rate`, which belong to every channel. */
  readonly schema: SettingsSchema<Settings>
  /** What the service lets through, unless the configuration says otherwise. */
  readonly rate: Rate
  /** It works without the uplink, unless the configuration says otherwise. */
  readonly local?: boolean
  /** It hands alerts to something that sends them back, so it reaches no person by itself. */
  readonly loops?: boolean
  /** Of short URLs, without the colon. Empty: there is no short form. */
  readonly schemes: readonly string[]
  fromUrl?(url: URL): FromUrl<Settings>
  /** Imports the implementation. Nothing is sent yet, and no secret is revealed. */
  create(name: string, settings: Settings): Promise<Notifier>
}
