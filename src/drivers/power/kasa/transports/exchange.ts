import type { Socket } from 'node:net'

/**
 * The reasons why one request over one transport can fail.
 *
 * - `refused`: the port is closed.
 * - `unreachable`: there is no route, or the name does not resolve.
 * - `timeout`: the connection or the complete response did not arrive in time.
 * - `disconnected`: the connection closed before the response was complete.
 * - `garbage`: the response violates the protocol (not HTTP, wrong signature, not JSON).
 * - `session-lost`: the device does not recognise the session.
 * - `mismatch`: the handshake matches none of the known credentials, or is being throttled.
 * - `denied`: the device rejected a login, and may count the attempts.
 * - `foreign`: the port responds with a different protocol.
 * - `unsupported`: the device offers no supported protocol or protocol variant.
 * - `aborted`: the caller cancelled the request.
 * - `late`: the deadline for sending the request had passed.
 */
export type FailureCause =
  | 'refused'
  | 'unreachable'
  | 'timeout'
  | 'disconnected'
  | 'garbage'
  | 'session-lost'
  | 'mismatch'
  | 'denied'
  | 'foreign'
  | 'unsupported'
  | 'aborted'
  | 'late'

/** Reports whether a request may still be sent. It is called immediately before the first byte is written. */
export type SendGuard = () => boolean

export const alwaysSend: SendGuard = () => true

export const DEADLINE_PASSED_FAILURE: ExchangeFailure = {
  ok: false,
  cause: 'late',
  description: 'the command could not be sent before its deadline',
  wasSent: false,
  stage: 'connect',
}

export type ExchangeFailure = {
  readonly ok: false
  readonly cause: FailureCause
  /** The description of the failure for use inside a message, without a trailing full stop or any secret. */
  readonly description: string
  /** Whether any byte of the request may have reached the device. Handshakes do not count. */
  readonly wasSent: boolean
  /** The stage at which the exchange failed. */
  readonly stage: 'connect' | 'handshake' | 'request'
  /** Whether the request was sent in an existing session. */
  readonly wasSessionReused?: boolean
}

export type ExchangeResult =
  { readonly ok: true; readonly text: string; readonly transport: TransportLabel } | ExchangeFailure

export type TransportLabel = 'klap-v2' | 'klap-v1' | 'legacy-xor' | 'aes' | 'tpap'

export type TransportKind = 'klap' | 'tpap' | 'aes' | 'legacy'

/** The hint that tells the user how to re-enable KLAP after a firmware update has disabled it. */
export const COMPATIBILITY_HINT = 'turn on "Third-Party Compatibility" in the Tapo or Kasa app'

/** A protocol for sending JSON requests to a device. Its methods never throw for network errors. */
export interface Transport {
  readonly kind: TransportKind
  exchange(payload: string, signal: AbortSignal, canSend?: SendGuard): Promise<ExchangeResult>
  /** Performs the handshake in advance, so that the next request can be sent immediately. This is best effort. */
  prepareSession(signal: AbortSignal): Promise<void>
  /** Discards the session state, so that the next exchange starts afresh. */
  discardSession(): void
}

/** Returns the cause and the description of a socket error. */
export function classifySocketError(
  error: NodeJS.ErrnoException,
  port: number,
): { cause: FailureCause; description: string } {
  const code = error.code ?? 'unknown error'
  if (code === 'ECONNREFUSED') return { cause: 'refused', description: `port ${port} is closed (connection refused)` }
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') {
    return { cause: 'unreachable', description: `could not resolve the hostname (${code})` }
  }
  if (code.startsWith('HPE_')) return { cause: 'garbage', description: `port ${port} did not respond with HTTP` }
  if (code === 'ECONNRESET' || code === 'EPIPE') {
    return { cause: 'disconnected', description: `the connection to port ${port} was reset (${code})` }
  }
  if (code === 'ETIMEDOUT') return { cause: 'timeout', description: `port ${port} did not respond (${code})` }
  return { cause: 'unreachable', description: `port ${port} cannot be reached (${code})` }
}

/**
 * Resets a connection and drops any undelivered data. After a normal close, the kernel would retransmit for a minute or
 * more (`tcp_orphan_retries` in tcp(7)), and a power-off command could arrive long after it was abandoned.
 */
export function resetConnection(socket: Socket): void {
  // Destroy a socket that is still connecting, because it has sent nothing yet. `resetAndDestroy` would wait until the
  // connection is established.
  if (socket.connecting) socket.destroy()
  else socket.resetAndDestroy()
}
