import { connect as connectTcp, type Socket } from 'node:net'
import type { connect as connectTls, TLSSocket } from 'node:tls'
import { formatDuration } from '../../../config/values.ts'
import type { Pin } from '../../../io/tls/pinning.ts'
import type { ProbeResult } from '../../../ports/probe.ts'
import { quoteBytes, type ResponseCheck } from './response-checks.ts'

export type SocketResult = Omit<ProbeResult, 'id'>

export type ExchangeRequest = {
  /** An IP address. The caller resolves names first. */
  readonly address: string
  readonly port: number
  readonly timeoutMs: number
  readonly signal: AbortSignal
  /** `servername` is the name that the certificate must match. It defaults to the address. */
  readonly tls?: { readonly connect: typeof connectTls; readonly pin: Pin; readonly servername?: string }
  /** Whether the result gets the dates of the server's certificate. */
  readonly readsCertificate?: boolean
  /** The data to send once the connection is established. */
  readonly request?: string
  /** Interprets the response. If `read` is not set, the probe only checks that the connection is accepted. */
  readonly read?: (bytes: Buffer) => ResponseCheck | undefined
}

/** The number of bytes after which the probe stops reading. No status line or banner is this long. */
const MAX_READ_BYTES = 4096
/** The limit for a response that has begun as expected. Early hints can list many links. */
const MAX_HEADER_BYTES = 65_536
/**
 * The error codes that indicate an unreachable target. Any other error while connecting, except a refused or reset
 * connection, is treated as a local problem.
 */
const UNREACHABLE_CODES = new Set(['EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN', 'ENETDOWN', 'ETIMEDOUT'])

/**
 * Connects, sends the request, reads until `read` returns a result, and closes the connection. Ambiguous outcomes are
 * classified so that they do not cause a power-off:
 * - If `read` accepts the response, userland is alive.
 * - If the TCP handshake succeeds but the exchange fails, the kernel is alive. This covers no data, invalid data, a
 *   reset, a failed TLS handshake and a wrong certificate. A wrong certificate may come from another machine, but a
 *   host must not be powered off while its address responds.
 * - If the connection is refused, the kernel is alive, because it sent the refusal.
 * - If there is no reply or the target is unreachable, the host is not responding.
 * - If the attempt fails locally (EMFILE, EADDRNOTAVAIL, ENOBUFS, EACCES, ...), the probe is broken.
 */
export function runSocketExchange(request: ExchangeRequest): Promise<SocketResult> {
  const startedMs = performance.now()
  return new Promise((resolve) => {
    const socket = openSocket(request)
    const running = new RunningExchange(request, socket, (outcome) => {
      resolve({ ...outcome, durationMs: performance.now() - startedMs })
    })
    running.listen()
  })
}

function openSocket({ address, port, tls }: ExchangeRequest): Socket | TLSSocket {
  if (!tls) return connectTcp({ host: address, port })
  return tls.connect({
    host: address,
    port,
    secureContext: tls.pin.context,
    // The pin is checked after the handshake, so that a rejected certificate can be distinguished from a failed
    // handshake.
    rejectUnauthorized: false,
    ...(tls.servername === undefined ? {} : { servername: tls.servername }),
  })
}

function readCertificateDates(socket: TLSSocket): ProbeResult['certificate'] {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return undefined
  const notBeforeS = Date.parse(certificate.validFrom) / 1000
  const notAfterS = Date.parse(certificate.validTo) / 1000
  // OpenSSL prints "Bad time value" for a malformed date.
  return Number.isNaN(notBeforeS) || Number.isNaN(notAfterS) ? undefined : { notBeforeS, notAfterS }
}

type ExchangeOutcome = Omit<SocketResult, 'durationMs'>

class RunningExchange {
  readonly #request: ExchangeRequest
  readonly #socket: Socket | TLSSocket
  readonly #onDone: (outcome: ExchangeOutcome) => void
  readonly #timer: NodeJS.Timeout
  readonly #onAbort = () => this.#end({ outcome: 'probe-broken', proves: 'none', detail: 'the check was cancelled' })
  #isConnected = false
  #isTlsEstablished = false
  #hasTlsAlert = false
  #hasTimedOut = false
  #done = false
  /** The outcome that the response has proved so far. It stands even if the connection then fails. */
  #provisional: ExchangeOutcome | undefined
  #receivedBytes: Buffer | undefined
  #certificate: ProbeResult['certificate']

  constructor(request: ExchangeRequest, socket: Socket | TLSSocket, onDone: (outcome: ExchangeOutcome) => void) {
    this.#request = request
    this.#socket = socket
    this.#onDone = onDone
    // If the event loop was blocked, a reply may be waiting unread in the kernel. `setImmediate` lets the event loop
    // read the reply before the timeout is reported.
    this.#timer = setTimeout(() => setImmediate(() => this.#onTimeout()), request.timeoutMs)
  }

  listen(): void {
    const socket = this.#socket
    socket.on('connect', () => {
      this.#isConnected = true
      if (!this.#request.tls) this.#sendRequest()
    })
    if (this.#request.tls) socket.on('secureConnect', () => this.#checkPin(socket as TLSSocket))
    socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    socket.on('end', () => this.#onClose())
    socket.on('close', () => this.#onClose())
    socket.on('error', (error: NodeJS.ErrnoException) => this.#onError(error))
    if (this.#request.signal.aborted) this.#onAbort()
    else this.#request.signal.addEventListener('abort', this.#onAbort, { once: true })
  }

  #checkPin(socket: TLSSocket): void {
    this.#isTlsEstablished = true
    const refusal = this.#request.tls?.pin.getRejectionReason(socket)
    if (refusal !== undefined) return this.#reportKernelAlive(refusal)
    if (this.#request.readsCertificate) this.#certificate = readCertificateDates(socket)
    this.#sendRequest()
  }

  #sendRequest(): void {
    if (this.#done) return
    if (!this.#request.read) this.#reportKernelAlive('connection accepted')
    else if (this.#request.request !== undefined) this.#socket.write(this.#request.request)
  }

  #onData(chunk: Buffer): void {
    if (this.#done) return
    const bytes = this.#receivedBytes === undefined ? chunk : Buffer.concat([this.#receivedBytes, chunk])
    this.#receivedBytes = bytes
    const reading = this.#request.read?.(bytes)
    if (reading?.ok) this.#acceptResponse(reading, bytes.length)
    else if (reading) this.#reportKernelAlive(reading.detail)
    else if (bytes.length >= MAX_READ_BYTES) this.#reportKernelAlive(`unexpected response ${quoteBytes(bytes)}`)
  }

  #acceptResponse({ detail, httpStatus, namesTransmission, isProvisional }: ResponseCheck, byteCount: number): void {
    const outcome = { outcome: 'life', proves: 'userland', detail, httpStatus, namesTransmission } as const
    if (isProvisional && byteCount < MAX_HEADER_BYTES) this.#provisional = outcome
    else this.#end(outcome)
  }

  #onError(error: NodeJS.ErrnoException): void {
    const code = error.code ?? 'UNKNOWN'
    if (this.#isConnected) {
      this.#hasTlsAlert = /^ERR_SSL_.*(?:ALERT|UNRECOGNIZED_NAME)/.test(code)
      const phase = this.#request.tls && !this.#isTlsEstablished ? 'the TLS handshake' : 'the connection'
      this.#reportKernelAlive(`it accepted the connection, then ${phase} failed (${code})`)
    } else if (code === 'ECONNREFUSED') this.#reportKernelAlive('connection refused')
    else if (code === 'ECONNRESET') this.#reportKernelAlive('connection reset')
    else if (UNREACHABLE_CODES.has(code))
      this.#end({ outcome: 'silence', proves: 'none', detail: `unreachable (${code})` })
    else
      this.#end({
        outcome: 'probe-broken',
        proves: 'none',
        detail: `the watchdog could not open a connection (${code})`,
      })
  }

  #onClose(): void {
    // If the connection was never accepted, an error event has already reported the cause.
    if (!this.#isConnected) return
    if (this.#receivedBytes)
      this.#reportKernelAlive(`it sent only ${quoteBytes(this.#receivedBytes)} and closed the connection`)
    else this.#reportKernelAlive('it accepted the connection and closed it without responding')
  }

  #onTimeout(): void {
    this.#hasTimedOut = this.#isConnected
    const timeoutText = formatDuration(Math.round(this.#request.timeoutMs))
    if (!this.#isConnected) this.#end({ outcome: 'silence', proves: 'none', detail: `no reply within ${timeoutText}` })
    else if (this.#receivedBytes)
      this.#reportKernelAlive(`it sent only ${quoteBytes(this.#receivedBytes)} in ${timeoutText}`)
    else this.#reportKernelAlive(`it accepted the connection but sent nothing in ${timeoutText}`)
  }

  #reportKernelAlive(detail: string): void {
    this.#end(this.#provisional ?? { outcome: 'life', proves: 'kernel', detail })
  }

  #end(outcome: ExchangeOutcome): void {
    if (this.#done) return
    this.#done = true
    clearTimeout(this.#timer)
    this.#request.signal.removeEventListener('abort', this.#onAbort)
    this.#socket.removeAllListeners()
    // The result is final, so later errors are ignored.
    this.#socket.on('error', () => {})
    this.#socket.destroy()
    this.#onDone({
      ...outcome,
      ...(this.#isConnected && { isConnected: true }),
      ...(this.#hasTimedOut && { hasTimedOut: true }),
      ...((this.#isTlsEstablished || this.#hasTlsAlert) && { speaksTls: true }),
      ...(this.#certificate && { certificate: this.#certificate }),
    })
  }
}
