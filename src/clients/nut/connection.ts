import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { failure } from '../../core/result.ts'
import { fitAddressAttempts } from '../../io/address-attempts.ts'
import { reportExchange } from '../../io/device-exchanges.ts'
import { lookup } from '../../io/dns/address-book.ts'
import { loadPin } from '../../io/tls/pinning.ts'
import { formatCommandLine, LineSplitter, type NutOutcome, parseErrorResponse, splitWords } from './protocol.ts'
import { formatUpsdAddress, type NutUpsSettings } from './settings.ts'

const MAX_ROWS = 10_000
/** These commands carry no credentials, so they can be reported for a recording. */
const REPORTED_COMMANDS = ['GET', 'LIST', 'LOGIN']

type PendingRequest = {
  readonly isList: boolean
  readonly rows: (readonly string[])[]
  /** The lines of the response as they were received. */
  readonly lines: string[]
  readonly resolve: (outcome: NutOutcome<readonly (readonly string[])[]>) => void
}

/** A connection to upsd. Commands are sent one at a time, each with a deadline. Its methods never throw. */
export class NutConnection {
  readonly server: string
  readonly #timeoutMs: number
  readonly #tcpSocket: Socket
  readonly #signal: AbortSignal | undefined
  readonly #abort = () => this.close()
  #socket: Socket
  #lineSplitter = new LineSplitter()
  #pendingRequest: PendingRequest | undefined
  #queue: Promise<unknown> = Promise.resolve()
  #closeReason: NutOutcome<never> | undefined

  private constructor(socket: Socket, server: string, timeoutMs: number, signal?: AbortSignal) {
    this.#tcpSocket = socket
    this.#signal = signal
    signal?.addEventListener('abort', this.#abort)
    this.#socket = socket
    this.server = server
    this.#timeoutMs = timeoutMs
    this.#attachListeners(socket)
  }

  /**
   * Connects, starts TLS if configured, and sends the user name and password. Wrong credentials do not fail here,
   * because upsd checks them only when a command requires them. The connection is closed when `signal` aborts.
   */
  static async open(unit: NutUpsSettings, timeoutMs: number, signal?: AbortSignal): Promise<NutOutcome<NutConnection>> {
    const server = formatUpsdAddress(unit)
    const socket = await connectSocket(unit, timeoutMs, signal)
    if (typeof socket === 'string') return failure('unreachable', `upsd at ${server} ${socket}.`)
    const connection = new NutConnection(socket, server, timeoutMs, signal)
    const handshake = await connection.#handshake(unit)
    if (handshake.ok) return { ok: true, value: connection }
    connection.close()
    return handshake
  }

  get closed(): boolean {
    return this.#closeReason !== undefined
  }

  /** Sends a command and returns the words of its one-line response. An `ERR` response is a failure. */
  async sendCommand(...words: readonly string[]): Promise<NutOutcome<readonly string[]>> {
    const outcome = await this.#enqueue(words, false)
    return outcome.ok ? { ok: true, value: outcome.value[0] ?? [] } : outcome
  }

  /** Sends a LIST command and returns the rows between `BEGIN LIST` and `END LIST`. */
  list(...words: readonly string[]): Promise<NutOutcome<readonly (readonly string[])[]>> {
    return this.#enqueue(['LIST', ...words], true)
  }

  close(): void {
    this.#closeWith(failure('unreachable', `The connection to upsd at ${this.server} was closed.`))
  }

  #enqueue(words: readonly string[], isList: boolean): Promise<NutOutcome<readonly (readonly string[])[]>> {
    const result = this.#queue.then(() => this.#send(words, isList))
    this.#queue = result
    return result
  }

  #send(words: readonly string[], isList: boolean): Promise<NutOutcome<readonly (readonly string[])[]>> {
    if (this.#closeReason !== undefined) return Promise.resolve(this.#closeReason)
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#closeWith(failure('timeout', `upsd at ${this.server} did not respond to ${words[0]} in time.`))
      }, this.#timeoutMs)
      const lines: string[] = []
      const end: PendingRequest['resolve'] = (outcome) => {
        clearTimeout(timer)
        if (REPORTED_COMMANDS.includes(words[0] ?? '')) reportExchange(() => ({ kind: 'nut', words, lines }))
        this.#pendingRequest = undefined
        resolve(outcome)
      }
      this.#pendingRequest = { isList, rows: [], lines, resolve: end }
      this.#socket.write(formatCommandLine(words))
    })
  }

  async #handshake(unit: NutUpsSettings): Promise<NutOutcome<void>> {
    if (unit.tls !== undefined) {
      const tlsResult = await this.#startTls(unit)
      if (!tlsResult.ok) return tlsResult
    }
    if (unit.username === undefined || unit.password === undefined) return { ok: true, value: undefined }
    let password: string
    try {
      password = unit.password.reveal()
    } catch {
      return failure('access-denied', `Could not read the password for upsd at ${this.server}.`)
    }
    const userResponse = await this.sendCommand('USERNAME', unit.username)
    const authResponse = userResponse.ok ? await this.sendCommand('PASSWORD', password) : userResponse
    return authResponse.ok ? { ok: true, value: undefined } : authResponse
  }

  async #startTls({ tls, host }: NutUpsSettings): Promise<NutOutcome<void>> {
    const loaded = loadPin(tls ?? { verify: false })
    if (!loaded.ok)
      return failure('tls', `Could not verify the certificate of upsd at ${this.server}: ${loaded.sentence}.`)
    const started = await this.sendCommand('STARTTLS')
    if (!started.ok) return started
    const tcpSocket = this.#socket
    tcpSocket.removeAllListeners()
    const { pin } = loaded
    return new Promise((resolve) => {
      const socket = connectTls({ socket: tcpSocket, host, secureContext: pin.context, rejectUnauthorized: false })
      const timer = setTimeout(() => socket.destroy(new Error('the TLS handshake timed out')), this.#timeoutMs)
      const end = (outcome: NutOutcome<void>) => {
        clearTimeout(timer)
        if (!outcome.ok) this.#closeWith(outcome)
        resolve(outcome)
      }
      socket.once('error', (error) => end(failure('tls', `upsd at ${this.server}: ${error.message}.`)))
      socket.once('close', () => end(failure('unreachable', `upsd at ${this.server} closed the connection.`)))
      socket.once('secureConnect', () => {
        const refusal = pin.getRejectionReason(socket)
        if (refusal !== undefined) return end(failure('tls', `upsd at ${this.server} is not trusted: ${refusal}.`))
        socket.removeAllListeners('error')
        // Any plaintext that was buffered after the STARTTLS response is unauthenticated and must be discarded.
        this.#lineSplitter = new LineSplitter()
        this.#socket = socket
        this.#attachListeners(socket)
        end({ ok: true, value: undefined })
      })
    })
  }

  #attachListeners(socket: Socket): void {
    socket.setEncoding('utf8')
    socket.on('data', (chunk) => this.#onData(String(chunk)))
    socket.on('error', (error) => this.#closeWith(failure('unreachable', `upsd at ${this.server}: ${error.message}.`)))
    socket.on('close', () => this.#closeWith(failure('unreachable', `upsd at ${this.server} closed the connection.`)))
  }

  #onData(chunk: string): void {
    const lines = this.#lineSplitter.push(chunk)
    if (lines === undefined) return this.#failProtocol()
    for (const line of lines) this.#onLine(line)
  }

  #onLine(line: string): void {
    const request = this.#pendingRequest
    if (line === '' || request === undefined) return
    if (request.lines.length < MAX_ROWS) request.lines.push(line)
    const words = splitWords(line)
    if (words === undefined || words.length === 0) return this.#failProtocol()
    if (words[0] === 'ERR') return request.resolve(parseErrorResponse(this.server, words))
    if (!request.isList) return request.resolve({ ok: true, value: [words] })
    if (words[0] === 'BEGIN') return
    if (words[0] === 'END') return request.resolve({ ok: true, value: request.rows })
    if (request.rows.length >= MAX_ROWS) return this.#failProtocol()
    request.rows.push(words)
  }

  #failProtocol(): void {
    this.#closeWith(failure('broken', `The server at ${this.server} is not a NUT server (upsd).`))
  }

  #closeWith(reason: NutOutcome<never>): void {
    if (this.#closeReason !== undefined) return
    this.#closeReason = reason
    this.#socket.removeAllListeners('data')
    this.#signal?.removeEventListener('abort', this.#abort)
    // If a request is pending, send a TCP reset. After a normal close, the kernel would keep retransmitting
    // unacknowledged data, so a power-off command could arrive minutes late.
    if (this.#pendingRequest !== undefined && this.#tcpSocket.readyState === 'open')
      this.#tcpSocket.on('error', () => {}).resetAndDestroy()
    this.#socket.destroy()
    this.#pendingRequest?.resolve(reason)
  }
}

/** Opens a TCP connection. Returns the socket, or the reason for the failure. */
async function connectSocket(
  { host, port }: NutUpsSettings,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<Socket | string> {
  const socket = connect({ host, port, noDelay: true, lookup, ...fitAddressAttempts(timeoutMs) })
  const timeoutError = new Error('did not accept the connection in time')
  const timer = setTimeout(() => socket.destroy(timeoutError), timeoutMs)
  try {
    await once(socket, 'connect', { signal })
    return socket
  } catch (error) {
    socket.destroy()
    const { code, message } = error as NodeJS.ErrnoException
    return error === timeoutError ? message : `cannot be reached (${code ?? message})`
  } finally {
    clearTimeout(timer)
  }
}
