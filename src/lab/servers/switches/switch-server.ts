import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { TLSSocket } from 'node:tls'
import { isStripReachable, type Outlet, type Strip, sendRelayCommand, type World } from '../../world/index.ts'
import { LAB_CERTIFICATE, LAB_KEY } from '../certificate.ts'
import { Listener, type ListenerMode } from '../listener.ts'

export type Login = { readonly username: string; readonly password: string }

/**
 * The parts of the lab that an emulated device uses. `advanceToNow` runs the simulated events that are due, and
 * `onChange` updates the network sockets to match the simulation.
 */
export type SwitchEnvironment = { readonly world: World; readonly strip: Strip; advanceToNow(): void; onChange(): void }

/** A fault that affects the next `count` switching commands. Delays are in milliseconds of simulated time. */
export type SwitchFault = { readonly count: number } & (
  | { readonly kind: 'ack-without-applying' }
  | { readonly kind: 'lose-answer' }
  | { readonly kind: 'late-command'; readonly delayMs: number }
  | { readonly kind: 'repeat-command'; readonly delayMs: number }
)

/** Serves a simulated power strip on one TCP port. Each subclass implements the protocol of one kind of device. */
export abstract class SwitchServer {
  /** The required credentials, or undefined if authentication is disabled. */
  login: Login | undefined
  /**
   * Whether the hub that controls the device, such as Home Assistant, is down. After changing this field, call `follow`
   * to update the listening socket.
   */
  isHubDown = false
  protected readonly environment: SwitchEnvironment
  /** Whether this server is a hub such as Home Assistant. A hub keeps responding even if the device is offline. */
  protected readonly isHub: boolean = false
  #listener!: Listener
  #scheduledFault: SwitchFault | undefined
  #dropsResponse = false

  constructor(environment: SwitchEnvironment, login?: Login) {
    this.environment = environment
    this.login = login
  }

  /**
   * Returns the device's entry for the watchdog's configuration file, without the `name` key. `secret` is the
   * configuration value that refers to the password or token. For a hub, `index` selects the switch.
   */
  abstract settings(secret: object, index?: number): Record<string, unknown>

  protected abstract serve(socket: Socket): void

  /** Returns the name that the configuration uses for the outlet at `index`. */
  outletName(index: number): string {
    return String(index)
  }

  /** Starts listening. Port 0 picks a free port. */
  async listen(address: string, port: number): Promise<this> {
    this.#listener = await Listener.open(address, port, (socket) => this.serve(socket))
    return this
  }

  get address(): string {
    return this.#listener.address
  }

  get port(): number {
    return this.#listener.port
  }

  scheduleFault(fault: SwitchFault): void {
    this.#scheduledFault = fault
  }

  follow(): Promise<void> {
    return this.#listener.set(this.#listenerMode())
  }

  stop(): Promise<void> {
    return this.#listener.stop()
  }

  #listenerMode(): ListenerMode {
    if (this.isHubDown) return 'closed'
    return (this.isHub ? !this.environment.world.isWatchdogIsolated : this.isDeviceReachable) ? 'answering' : 'silent'
  }

  protected get isDeviceReachable(): boolean {
    return isStripReachable(this.environment.world, this.environment.strip)
  }

  protected get uptimeSeconds(): number {
    return Math.floor((this.environment.world.nowMs - this.environment.strip.bootedAtMs) / 1000)
  }

  /**
   * Sends an ON or OFF command to a relay, applying the injected `SwitchFault` if there is one. Returns whether the
   * relay is now in the requested state.
   */
  protected switchRelay(outlet: Outlet, on: boolean): boolean {
    const { world } = this.environment
    const fault = this.#scheduledFault
    this.#scheduledFault = fault !== undefined && fault.count > 1 ? { ...fault, count: fault.count - 1 } : undefined
    this.#dropsResponse = fault?.kind === 'lose-answer'
    sendRelayCommand(world, outlet, on, {
      applies: fault?.kind !== 'ack-without-applying',
      appliesAtMs: fault?.kind === 'late-command' ? world.nowMs + fault.delayMs : undefined,
      repeatsAtMs: fault?.kind === 'repeat-command' ? world.nowMs + fault.delayMs : undefined,
    })
    return outlet.on === on
  }

  /**
   * Advances the simulation to the current time and runs the request handler. Returns undefined if the device is not
   * responding or an injected fault drops the response. The caller should then close the connection.
   */
  protected exchange<Answer>(handler: () => Answer): Answer | undefined {
    this.environment.advanceToNow()
    if (!this.#listener.isResponding()) return undefined
    this.#dropsResponse = false
    const reply = handler()
    this.environment.onChange()
    return this.#dropsResponse ? undefined : reply
  }
}

export type SwitchRequest = {
  readonly method: string
  readonly url: URL
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** The HTTP response of an emulated device. A body that is not a string is sent as JSON. */
export type SwitchResponse = {
  readonly status?: number
  readonly headers?: Readonly<Record<string, string>>
  readonly body: unknown
}

export abstract class HttpSwitchServer extends SwitchServer {
  /** Serves HTTPS with the lab's self-signed certificate. */
  hasTls = false
  readonly #http = createServer((request, response) => void this.#respond(request, response))

  protected abstract handleRequest(request: SwitchRequest): SwitchResponse

  protected serve(socket: Socket): void {
    const createTlsSocket = () => new TLSSocket(socket, { isServer: true, cert: LAB_CERTIFICATE, key: LAB_KEY })
    this.#http.emit('connection', this.hasTls ? createTlsSocket() : socket)
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request).catch(() => undefined)
    const url = URL.parse(request.url ?? '', 'http://device')
    if (body === undefined || url === null) return void response.destroy()
    const { method = 'GET', headers } = request
    const reply = this.exchange(() => this.handleRequest({ method, url, headers, body }))
    if (reply === undefined) return void response.destroy()
    const isText = typeof reply.body === 'string'
    response.writeHead(reply.status ?? 200, {
      'content-type': isText ? 'text/plain' : 'application/json',
      ...reply.headers,
    })
    response.end(isText ? reply.body : JSON.stringify(reply.body))
  }
}
