import { createServer, type Server, type Socket } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { type Blackhole, blackholePort, LISTEN_BACKLOG } from './blackhole.ts'
import { LabError } from './lab-error.ts'

/**
 * How a port behaves.
 * - `answering`: connections are served.
 * - `accepting`: connections are accepted but get no response, as when user space has hung.
 * - `silent`: connection attempts time out, as when the machine is down.
 * - `closed`: connection attempts are refused.
 */
export type ListenerMode = 'answering' | 'accepting' | 'silent' | 'closed'

const MAX_CONNECTIONS = 256
const MAX_LISTEN_ATTEMPTS = 40
const LISTEN_RETRY_MS = 25

/** A TCP listener that can fail in the same ways as a port on a real machine. */
export class Listener {
  readonly address: string
  #port: number
  #mode: ListenerMode = 'answering'
  #server: Server | undefined
  #blackhole: Blackhole | undefined
  #pendingModeChange: Promise<void> = Promise.resolve()
  readonly #sockets = new Set<Socket>()
  readonly #onConnection: (socket: Socket) => void

  private constructor(address: string, port: number, onConnection: (socket: Socket) => void) {
    this.address = address
    this.#port = port
    this.#onConnection = onConnection
  }

  /**
   * Starts listening. Port 0 picks a free port, which is kept across mode changes. Throws `LabError` if it cannot
   * listen.
   */
  static async open(address: string, port: number, onConnection: (socket: Socket) => void): Promise<Listener> {
    const listener = new Listener(address, port, onConnection)
    await listener.#listen(1)
    return listener
  }

  get port(): number {
    return this.#port
  }

  /**
   * Reports whether the port currently responds. Check this before sending each response, so that a simulated outage
   * also affects connections that are already open.
   */
  isResponding(): boolean {
    return this.#mode === 'answering'
  }

  /**
   * Changes the mode and resolves when the socket has been updated. `isResponding` reflects the new mode immediately,
   * while the socket updates are queued and applied in order.
   */
  set(mode: ListenerMode): Promise<void> {
    if (mode !== this.#mode) {
      const previousMode = this.#mode
      this.#mode = mode
      const modeChange = this.#pendingModeChange.then(() => this.#applyModeChange(previousMode, mode))
      // Ignore the error here so that later mode changes still run. The caller receives it through the returned
      // promise.
      this.#pendingModeChange = modeChange.catch(() => {})
      return modeChange
    }
    return this.#pendingModeChange
  }

  async stop(): Promise<void> {
    await this.set('closed')
  }

  async #applyModeChange(previousMode: ListenerMode, mode: ListenerMode): Promise<void> {
    // Connections to a dead machine stay open without any response. They are reset when the machine comes back or when
    // the simulated server process exits.
    if (mode !== 'silent' && !(previousMode === 'answering' && mode === 'accepting')) this.#resetConnections()
    if (mode === 'silent') {
      if (this.#blackhole !== undefined) return
      const server = this.#server ?? (await this.#listen(MAX_LISTEN_ATTEMPTS))
      this.#server = undefined
      this.#blackhole = await blackholePort(server, this.address, this.#port)
      return
    }
    await this.#blackhole?.end()
    this.#blackhole = undefined
    if (mode === 'closed') {
      this.#server?.close()
      this.#server = undefined
      this.#resetConnections()
    } else if (this.#server === undefined) {
      await this.#listen(MAX_LISTEN_ATTEMPTS)
    }
  }

  async #listen(maxAttempts: number): Promise<Server> {
    for (let attempt = 1; ; attempt += 1) {
      const server = createServer((socket) => this.#accept(socket))
      const error = await listenOnce(server, this.address, this.#port)
      if (error === undefined) {
        server.on('error', () => {})
        this.#server = server
        const boundAddress = server.address()
        if (boundAddress !== null && typeof boundAddress === 'object') this.#port = boundAddress.port
        return server
      }
      const inUse = error.code === 'EADDRINUSE'
      if (!inUse || attempt >= maxAttempts) {
        const message = `the lab cannot listen on ${this.address}:${this.#port} (${error.code ?? error.message})`
        throw new LabError(inUse ? 'address-in-use' : 'cannot-listen', message)
      }
      await setTimeout(LISTEN_RETRY_MS)
    }
  }

  #accept(socket: Socket): void {
    socket.on('error', () => {})
    if (this.#sockets.size >= MAX_CONNECTIONS) {
      socket.resetAndDestroy()
      return
    }
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    if (this.isResponding()) this.#onConnection(socket)
    else socket.resume()
  }

  #resetConnections(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy()
  }
}

function listenOnce(server: Server, host: string, port: number): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    server.once('error', resolve)
    server.listen({ host, port, backlog: LISTEN_BACKLOG }, () => {
      server.removeListener('error', resolve)
      resolve(undefined)
    })
  })
}
