import type { Socket } from 'node:net'

/**
 * What became of one question put to the device by one transport.
 *
 * - `refused`: the port is closed
 * - `unreachable`: no route, no such name
 * - `timeout`: no connection, or no complete answer, in time
 * - `disconnected`: the connection ended before the answer did
 * - `garbage`: an answer that is not what the protocol says (not HTTP, wrong signature, not JSON)
 * - `session-lost`: the device does not know the session (any more)
 * - `mismatch`: the handshake fits none of the known credentials, or is being throttled
 * - `denied`: the device has refused a login, and may count the attempts
 * - `foreign`: the port answers, but not in this protocol
 * - `unsupported`: the device speaks no protocol, or no variant of one, that is known here
 * - `aborted`: the caller gave up
 * - `late`: the question had become too old to be sent
 */
export type Cause =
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

/** Asked right before the first byte of a question would leave, whatever came before it. */
export type MayLeave = () => boolean

export const always: MayLeave = () => true

export const TOO_OLD: ExchangeFailure = {
  ok: false,
  cause: 'late',
  what: 'the order had become too old to be sent',
  sent: false,
  stage: 'connect',
}

export type ExchangeFailure = {
  readonly ok: false
  readonly cause: Cause
  /** What happened, without a full stop, to be built into a sentence for people. Holds no secret. */
  readonly what: string
  /** Whether any byte of the question may have reached the device. Handshakes do not count. */
  readonly sent: boolean
  /** Whether the device failed the question itself, rather than the handshake before it. */
  readonly stage: 'connect' | 'handshake' | 'request'
  /** Whether the question went out in a session that an earlier question had left behind. */
  readonly reusedSession?: boolean
}

export type Exchanged = { readonly ok: true; readonly text: string; readonly via: TransportLabel } | ExchangeFailure

export type TransportLabel = 'klap-v2' | 'klap-v1' | 'legacy-xor' | 'aes' | 'tpap'

export type TransportKind = 'klap' | 'tpap' | 'aes' | 'legacy'

/** What brings KLAP back on firmware that has left it. */
export const WAY_OUT = 'turn on "Third-Party Compatibility" in the Tapo or Kasa app'

/** One way to talk to the device. Puts one question (JSON text) and never throws for what a network can do. */
export interface Transport {
  readonly kind: TransportKind
  exchange(question: string, signal: AbortSignal, mayLeave?: MayLeave): Promise<Exchanged>
  /** Does now what the next exchange would have to do before its question can leave. Best effort. */
  makeReady(signal: AbortSignal): Promise<void>
  /** Drops whatever an earlier exchange left behind, so that the next begins afresh. */
  forget(): void
}

/** The cause and the words for an error of a socket. */
export function socketFailure(error: NodeJS.ErrnoException, port: number): { cause: Cause; what: string } {
  const code = error.code ?? 'unknown error'
  if (code === 'ECONNREFUSED') return { cause: 'refused', what: `port ${port} is closed (connection refused)` }
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') {
    return { cause: 'unreachable', what: `its name cannot be resolved (${code})` }
  }
  if (code.startsWith('HPE_')) return { cause: 'garbage', what: `port ${port} answered something that is not HTTP` }
  if (code === 'ECONNRESET' || code === 'EPIPE') {
    return { cause: 'disconnected', what: `the connection to port ${port} broke off (${code})` }
  }
  if (code === 'ETIMEDOUT') return { cause: 'timeout', what: `port ${port} did not answer (${code})` }
  return { cause: 'unreachable', what: `port ${port} cannot be reached (${code})` }
}

/**
 * Ends a connection together with what was written to it and has not arrived. After an ordinary close the kernel would
 * go on trying to deliver that for a minute and more (tcp(7), `tcp_orphan_retries`): an OFF would land long after it
 * was given up.
 */
export function discard(socket: Socket): void {
  // A connection that does not stand yet has sent nothing; Node would wait for it before it resets it.
  if (socket.connecting) socket.destroy()
  else socket.resetAndDestroy()
}
