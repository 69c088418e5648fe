import { parseJsonObject } from '../../../../core/json.ts'
import type { KasaRuntime } from '../runtime.ts'
import type { KasaAccount } from './account.ts'
import {
  alwaysSend,
  type ExchangeFailure,
  type ExchangeResult,
  type FailureCause,
  type SendGuard,
  type Transport,
  type TransportKind,
} from './exchange.ts'
import type { Endpoint, HttpReply } from './http.ts'

export const DEFAULT_TIMEOUT_SECONDS = 86_400
/** A session is renewed this long before the device would expire it. */
const EXPIRY_MARGIN_SECONDS = 1200

/** These failures indicate that the firmware has dropped the session. */
const SESSION_DROP_CAUSES: readonly FailureCause[] = ['session-lost', 'garbage', 'disconnected']
/**
 * If the device drops this many sessions in a row, its firmware is assumed to allow only one request per session. One
 * dropped session is not enough, because TP-Link's phone app can also cause a session to be dropped.
 */
const SESSION_DROP_THRESHOLD = 2

export type StepResult<T> = { readonly ok: true; readonly value: T } | ExchangeFailure

export type KasaSession = {
  /** The lifetime of the session on the device. */
  readonly timeoutSeconds: number
  request(payload: string, signal: AbortSignal, canSend: SendGuard): Promise<ExchangeResult>
}

/** Logs in with one protocol and returns the session. */
export type Handshake = (signal: AbortSignal) => Promise<StepResult<KasaSession>>

export type TransportContext = {
  readonly endpoint: Endpoint
  readonly account: KasaAccount
  readonly runtime: KasaRuntime
}

export const handshakeFailure = (cause: FailureCause, description: string): ExchangeFailure => ({
  ok: false,
  cause,
  description,
  wasSent: false,
  stage: 'handshake',
})

export const requestFailure = (cause: FailureCause, description: string, wasSent = true): ExchangeFailure => ({
  ok: false,
  cause,
  description,
  wasSent,
  stage: 'request',
})

/**
 * Parses the JSON reply to a protocol's first handshake message. Firmware that lacks the protocol may send an invalid
 * reply or disconnect, so both are treated as "protocol not supported".
 */
export function parseFirstReply(reply: HttpReply, protocol: string): StepResult<Readonly<Record<string, unknown>>> {
  if (!reply.ok && !SESSION_DROP_CAUSES.includes(reply.cause)) return handshakeFailure(reply.cause, reply.description)
  const value = reply.ok && reply.status === 200 ? parseJsonObject(reply.body.toString()) : undefined
  return value === undefined
    ? handshakeFailure('foreign', `the device does not support ${protocol}`)
    : { ok: true, value }
}

/** Extracts the session cookie and its lifetime in seconds from a header such as `TP_SESSIONID=xx;TIMEOUT=86400`. */
export function parseSessionCookie(headers: readonly string[]): { cookie: string; timeoutSeconds: number } | undefined {
  const text = headers.join(';')
  const id = /(?:^|[;,\s])TP_SESSIONID=([\x21-\x2b\x2d-\x3a\x3c-\x7e]+)/i.exec(text)?.[1]
  if (id === undefined) return undefined
  const timeout = /(?:^|[;,\s])TIMEOUT=(\d{1,9})/i.exec(text)?.[1]
  return {
    cookie: `TP_SESSIONID=${id}`,
    timeoutSeconds: timeout === undefined ? DEFAULT_TIMEOUT_SECONDS : Number(timeout),
  }
}

type CachedSession = { readonly session: KasaSession; readonly expiresAtMonoMs: number; wasUsed: boolean }

/**
 * A transport that keeps its session between exchanges. It does not retry: after any failure it discards the session,
 * and the next exchange starts with a handshake.
 */
export class SessionTransport implements Transport {
  readonly kind: TransportKind
  readonly #handshake: Handshake
  readonly #runtime: KasaRuntime
  #cachedSession: CachedSession | undefined
  /** The number of consecutive sessions that the device dropped when they were reused. */
  #consecutiveDrops = 0

  constructor(kind: TransportKind, handshake: Handshake, runtime: KasaRuntime) {
    this.kind = kind
    this.#handshake = handshake
    this.#runtime = runtime
  }

  discardSession(): void {
    this.#cachedSession = undefined
  }

  /** Opens a session for the next request if needed, because a slow device takes seconds to complete a handshake. */
  async prepareSession(signal: AbortSignal): Promise<void> {
    const current = this.#getValidSession()
    if (current === undefined || (current.wasUsed && this.#consecutiveDrops >= SESSION_DROP_THRESHOLD))
      await this.#open(signal)
  }

  async exchange(payload: string, signal: AbortSignal, canSend = alwaysSend): Promise<ExchangeResult> {
    const current = this.#getValidSession()
    const opened = current === undefined ? await this.#open(signal) : { ok: true as const, value: current }
    if (!opened.ok) return opened
    const wasUsed = opened.value.wasUsed
    opened.value.wasUsed = true
    const result = await opened.value.session.request(payload, signal, canSend)
    if (wasUsed && result.ok) this.#consecutiveDrops = 0
    else if (wasUsed && !result.ok && SESSION_DROP_CAUSES.includes(result.cause)) this.#consecutiveDrops += 1
    if (result.ok) return result
    this.discardSession()
    return { ...result, wasSessionReused: current !== undefined }
  }

  #getValidSession(): CachedSession | undefined {
    const cached = this.#cachedSession
    return cached !== undefined && this.#runtime.monoMs() < cached.expiresAtMonoMs ? cached : undefined
  }

  async #open(signal: AbortSignal): Promise<StepResult<CachedSession>> {
    this.discardSession()
    const startMonoMs = this.#runtime.monoMs()
    const opened = await this.#handshake(signal)
    if (!opened.ok) return opened
    const expiresAtMonoMs = startMonoMs + (opened.value.timeoutSeconds - EXPIRY_MARGIN_SECONDS) * 1000
    this.#cachedSession = { session: opened.value, expiresAtMonoMs, wasUsed: false }
    return { ok: true, value: this.#cachedSession }
  }
}
