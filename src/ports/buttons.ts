import type { Failure, Result } from '../core/result.ts'

export const BUTTON_KEY_BYTES = 16
export const BUTTON_KEY_PATTERN = /^[0-9a-f]{32}$/

/** A button under a message. Its key is a secret of 32 hexadecimal digits, and is all that a press sends back. */
export type Button = { readonly label: string; readonly key: string }

/** A press of a button by someone whom the channel accepts. Its key has the right form, but may be unknown. */
export type Press = {
  /** The service's ID of this press. It is the same if the press is read again. */
  readonly id: string
  readonly key: string
  /** The age of the press when it was read, by the service's clock. If that is not known, this is its upper bound. */
  readonly ageMs: number
  /** Who has pressed, if the service says so. */
  readonly user?: string
  /** Ends the progress indicator on the phone, if there is one. Call it before acting, and only for a known key. */
  confirmReceipt(signal: AbortSignal): Promise<void>
  /** Posts a silent answer where the button was pressed. */
  answer(text: string, signal: AbortSignal): Promise<Result>
}

/** `isFinal` is set if further reads would disturb another program, so that the owner has to be told instead. */
export type PressReadResult = Result<
  { presses: readonly Press[] },
  Failure<{ retryAfterMs?: number; isFinal?: boolean }>
>

/** `isUnknown` is set if the check itself has failed, so that the channel may be private or not. */
export type PrivacyResult = Result<unknown, Failure<{ isUnknown?: boolean }>>

/**
 * The way back from a phone. Its calls may overlap with `Notifier.send`, and never delay that. No method throws, and no
 * sentence contains a key or another secret.
 */
export interface PressReader {
  /** The least time from the start of one read to that of the next, which keeps the reads within the service's limits. */
  readonly minIntervalMs: number
  /** Waits for new presses, for about a minute at most. A new reader may return those that an earlier one has seen. */
  read(signal: AbortSignal): Promise<PressReadResult>
  /** Fails if a stranger could press, or if that is not known. It must succeed before any press may act. */
  checkPrivacy(signal: AbortSignal): Promise<PrivacyResult>
}
