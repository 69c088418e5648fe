import type { ServerResponse } from 'node:http'
import { API_ERRORS, type ApiErrorCode } from '../../api/errors.ts'
import type { Alerting, WebhookAuth } from '../../ports/alerting.ts'
import type { BodyEncoding } from './parse-body.ts'

/** The parts of a hook request that are known before its body is read. */
export type HookCall = {
  /** The last path segment, URL-decoded. The heartbeat webhook uses it as the name of the heartbeat. */
  readonly name: string
  readonly authorization: string | undefined
  /** The value of `?token=`. */
  readonly token: string | undefined
  readonly form: BodyEncoding
  /** The IP address of the client. */
  readonly clientAddress?: string | undefined
  readonly userAgent?: string | undefined
}

/** Describes an oversized body. `skippedCount` is the number of alerts that did not fit, if they could be counted. */
export type OversizedBody = {
  readonly size: number
  readonly maxBytes: number
  readonly skippedCount?: number | undefined
}

export type HookContext = {
  readonly alerting: Alerting
  readonly nowMs: number
  readonly call: HookCall
  readonly bytes: Buffer
  /** Set if the request body was too large, in which case `bytes` holds the truncated body. */
  readonly oversizedBody?: OversizedBody | undefined
}

/** A webhook endpoint through which other programs submit alerts, heartbeats or relay queries. */
export type Hook = {
  /** The value of the `hook` label in the metrics. */
  readonly label: string
  readonly methods: readonly string[]
  /** The error message that is returned if the hook is disabled. It explains which setting enables the hook. */
  readonly disabledMessage: string
  /** The maximum size of the body in bytes. It defaults to `hooks.maxBodyBytes` from the configuration. */
  readonly maxBodyBytes?: number
  /** Reports whether the client is authorized. Returns undefined if the hook is disabled. */
  isAuthorized(auth: WebhookAuth, call: HookCall): boolean | undefined
  handle(context: HookContext): HookReply | Promise<HookReply>
  /**
   * Handles an authorized request whose body could not be read. `context.bytes` holds the part of the body that was
   * received, and `isWhole` is false if the request was cut off.
   */
  handleUnreadable?(context: HookContext, reason: string, isWhole: boolean): Promise<void>
}

/**
 * The value of the `result` label in the hook metrics. A partly accepted payload increments both `accepted` and
 * `invalid`.
 */
export type HookResult = 'accepted' | 'unauthorized' | 'invalid' | 'too-large' | 'unavailable'

export type HookReply = {
  readonly status: number
  readonly body: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly metricResults: readonly HookResult[]
  /**
   * The message to log if the client was rejected before its payload was read, for example because of a wrong token.
   */
  readonly rejectionLogMessage?: string
}

export function acceptedReply(body: unknown, ...extraResults: HookResult[]): HookReply {
  return { status: 200, body, metricResults: ['accepted', ...extraResults] }
}

export function errorReply(
  code: ApiErrorCode,
  sentence: string,
  count?: HookResult,
  headers?: Readonly<Record<string, string>>,
): HookReply {
  return {
    status: API_ERRORS[code][0],
    body: { error: { code, sentence } },
    metricResults: count === undefined ? [] : [count],
    headers,
  }
}

/** Returns an HTTP 503 response with a Retry-After header, because a failed write may succeed a few seconds later. */
export function unavailableReply(sentence: string): HookReply {
  return errorReply('unavailable', sentence, 'unavailable', { 'retry-after': '5' })
}

/** Writes a reply as JSON. For a HEAD request, `ServerResponse` omits the body. */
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
