import type { ServerResponse } from 'node:http'
import { API_ERRORS, type ApiErrorCode } from '../../api/errors.ts'
import type { Alerting, HookGate } from '../../ports/alerting.ts'
import type { BodyForm } from './parse-body.ts'

/** What is known of a call before its body is read. */
export type HookCall = {
  /** The last part of the path, decoded: the name of a heartbeat. */
  readonly name: string
  readonly authorization: string | undefined
  /** The value of `?token=`. */
  readonly token: string | undefined
  readonly form: BodyForm
  /** The address of who calls, and as what it introduces itself. */
  readonly from?: string | undefined
  readonly agent?: string | undefined
}

/** By how much a body was too large. `skipped`: alerts for which there was no room, where they can be counted. */
export type Excess = { readonly size: number; readonly maxBytes: number; readonly skipped?: number | undefined }

export type HookTaking = {
  readonly alerting: Alerting
  readonly nowMs: number
  readonly call: HookCall
  readonly bytes: Buffer
  /** Where the body was too large: `bytes` is what fits of it. */
  readonly excess?: Excess | undefined
}

/** One way to hand something in. */
export type Hook = {
  /** Its label in the metrics. */
  readonly label: string
  readonly methods: readonly string[]
  /** Where the gate leaves it closed: what has to be configured. */
  readonly closed: string
  /** The largest body; the gate's own limit where missing. */
  readonly maxBodyBytes?: number
  /** Whether the caller may; undefined where the gate leaves the hook closed. */
  admits(gate: HookGate, call: HookCall): boolean | undefined
  take(taking: HookTaking): HookReply | Promise<HookReply>
  /**
   * Gets a call that may hand something in and is refused before it is read; `bytes` is what there is of its body.
   * `isWhole`: it did not break off on its way.
   */
  lost?(taking: HookTaking, why: string, isWhole: boolean): Promise<void>
}

/** As what a call of a hook is counted; a payload that was taken in part counts as both. */
export type HookResult = 'accepted' | 'unauthorized' | 'invalid' | 'too-large' | 'unavailable'

export type HookReply = {
  readonly status: number
  readonly body: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly counts: readonly HookResult[]
  /** Where it is the caller that is not wanted, whatever he brings: why. */
  readonly refusesCaller?: string
}

export function accepted(body: unknown, ...more: HookResult[]): HookReply {
  return { status: 200, body, counts: ['accepted', ...more] }
}

export function refusal(
  code: ApiErrorCode,
  sentence: string,
  count?: HookResult,
  headers?: Readonly<Record<string, string>>,
): HookReply {
  return {
    status: API_ERRORS[code][0],
    body: { error: { code, sentence } },
    counts: count === undefined ? [] : [count],
    headers,
  }
}

/** A caller that can wait learns how long: what could not be written now may be in a few seconds. */
export function unavailable(sentence: string): HookReply {
  return refusal('unavailable', sentence, 'unavailable', { 'retry-after': '5' })
}

/** To HEAD nothing but the headers is sent; `ServerResponse` sees to that. */
export function sendReply(outgoing: ServerResponse, { status, body, headers }: HookReply): void {
  const text = JSON.stringify(body)
  outgoing.writeHead(status, {
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(text),
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...headers,
  })
  outgoing.end(text)
}
