import { isStripReachable, type Strip } from '../../world/index.ts'
import { Listener } from '../listener.ts'
import { Device, type DeviceEnvironment } from './device.ts'
import { type DiscoveryListeners, openDiscovery } from './discovery.ts'
import type { RequestFault, StripFaults } from './faults.ts'
import { type KasaModel, MODELS } from './models.ts'
import { AesServer } from './transports/aes-server.ts'
import type { Credentials, KlapVersion } from './transports/klap-cipher.ts'
import { handleKlap } from './transports/klap-server.ts'
import { KlapSessions } from './transports/klap-sessions.ts'
import { TpapServer } from './transports/tpap-server.ts'
import { createWebServer, emptyResponse, type TransportResult, type WebRequest } from './transports/web-server.ts'
import { serveXor } from './transports/xor-server.ts'
import type { LoggedQuery, ProtocolViolation } from './violations.ts'

/**
 * The wire protocol of a device. `locked` simulates future firmware with an unknown protocol. A locked device rejects
 * requests with HTTP 403.
 */
export type Transport = KlapVersion | 'legacy-xor' | 'aes' | 'tpap' | 'locked'

const ENCRYPTION_BY_TRANSPORT: Record<Transport, string> = {
  'klap-v1': 'KLAP',
  'klap-v2': 'KLAP',
  'legacy-xor': 'XOR',
  aes: 'AES',
  tpap: 'TPAP',
  locked: 'FUTURE',
}

export type StripPorts = { readonly klap: number; readonly legacy: number; readonly klapDiscovery: number }

export type StripOptions = {
  readonly address: string
  readonly ports: StripPorts
  readonly model?: KasaModel
  readonly transport: Transport
  readonly credentials: Credentials
}

/** Emulates a Kasa or Tapo device on real sockets. It enforces the protocol strictly and supports fault injection. */
export class StripServer {
  readonly name: string
  readonly address: string
  readonly #strip: Strip
  readonly #device: Device
  readonly #sessions: KlapSessions
  readonly #aesServer: AesServer
  readonly #tpapServer: TpapServer
  readonly #defaultTransport: Transport
  #transport: Transport
  #credentials: Credentials
  #lastBootCount: number
  #awaitsDiscovery = false
  #lastDeviceId: string
  #httpListener!: Listener
  #legacyListener!: Listener
  #discovery!: DiscoveryListeners

  private constructor(strip: Strip, environment: DeviceEnvironment, options: StripOptions) {
    this.name = strip.name
    this.address = options.address
    this.#strip = strip
    this.#device = new Device(strip, environment, MODELS[options.model ?? 'HS300'])
    this.#aesServer = new AesServer(this.#device)
    this.#tpapServer = new TpapServer(this.#device)
    this.#sessions = new KlapSessions(environment.realNowMs, environment.randomBytes)
    this.#transport = options.transport
    this.#defaultTransport = options.transport === 'legacy-xor' ? 'klap-v2' : options.transport
    this.#credentials = options.credentials
    this.#lastBootCount = strip.bootCount
    this.#lastDeviceId = strip.deviceId
  }

  static async open(
    strip: Strip,
    environment: DeviceEnvironment,
    options: StripOptions,
    maxAttempts = 3,
  ): Promise<StripServer> {
    const server = new StripServer(strip, environment, options)
    try {
      await server.#listen(options.ports)
    } catch (error) {
      await server.stop()
      // The legacy protocol uses the same port number for TCP and for UDP discovery. The automatically chosen TCP port
      // may already be in use for UDP, so retry with another port.
      if (options.ports.legacy === 0 && maxAttempts > 1)
        return StripServer.open(strip, environment, options, maxAttempts - 1)
      throw error
    }
    return server
  }

  get ports(): StripPorts {
    return { klap: this.#httpListener.port, legacy: this.#legacyListener.port, klapDiscovery: this.#discovery.klapPort }
  }

  get transport(): Transport {
    return this.#transport
  }

  get faults(): Readonly<StripFaults> {
    return this.#device.faults
  }

  /** Updates the given fault settings and leaves the rest unchanged. */
  set(faults: Partial<StripFaults>): void {
    Object.assign(this.#device.faults, faults)
  }

  /** Schedules a fault for upcoming requests. Faults apply in the order in which they were scheduled. */
  scheduleFault(fault: RequestFault): void {
    this.#device.scheduleFault(fault)
  }

  clearScheduledFaults(): void {
    this.#device.clearScheduledFaults()
  }

  /**
   * Invalidates all sessions, as happens when the phone app logs in. The next request in an old session is rejected
   * (with HTTP 403 for KLAP).
   */
  expireSessions(): void {
    this.#sessions.clear()
    this.#aesServer.clearSession()
    this.#tpapServer.clearSession()
  }

  /** Returns the number of consecutive failed TPAP logins. */
  failedLoginCount(): number {
    return this.#tpapServer.failedLoginCount
  }

  setCredentials(credentials: Credentials): void {
    this.#credentials = credentials
    this.expireSessions()
  }

  /**
   * Switches to another transport, invalidates all sessions and closes the port that the new transport does not use.
   * Resolves when the sockets have been updated.
   */
  async setTransport(transport: Transport): Promise<void> {
    this.#transport = transport
    this.expireSessions()
    await this.follow()
  }

  violations(): readonly ProtocolViolation[] {
    return this.#device.violations.all()
  }

  /** Returns the most recent requests that the device could parse. */
  queries(): readonly LoggedQuery[] {
    return this.#device.queries.all()
  }

  /** Returns the number of delayed commands that the client cancelled by resetting its connection. */
  countCancelledCommands(): number {
    return this.#device.cancelledCommandCount
  }

  /** Returns the start times of the most recent requests, including handshakes, in milliseconds of real time. */
  getRequestStartTimes(): readonly number[] {
    return this.#device.requestStartTimes.all()
  }

  /** Updates the sockets to match the simulated world. */
  async follow(): Promise<void> {
    if (this.#strip.bootCount !== this.#lastBootCount) {
      // The power strip has rebooted, which invalidates all sessions. On a real strip, a reboot also closes the legacy
      // port, even if the user enabled it in the account settings. Revert to the default transport to emulate this.
      this.#lastBootCount = this.#strip.bootCount
      this.#awaitsDiscovery = this.faults.requiresDiscoveryBeforeHttp
      if (this.#transport === 'legacy-xor') this.#transport = this.#defaultTransport
      this.expireSessions()
    }
    if (this.#strip.deviceId !== this.#lastDeviceId) {
      this.#lastDeviceId = this.#strip.deviceId
      this.expireSessions()
    }
    const reachable = this.#isReachable()
    const legacy = this.#transport === 'legacy-xor'
    await Promise.all([
      this.#httpListener.set(reachable ? (legacy || this.#awaitsDiscovery ? 'closed' : 'answering') : 'silent'),
      this.#legacyListener.set(reachable ? (legacy ? 'answering' : 'closed') : 'silent'),
    ])
  }

  async stop(): Promise<void> {
    // The listeners may be undefined, because startup can fail before all of them are opened.
    await Promise.all([this.#httpListener?.stop(), this.#legacyListener?.stop(), this.#discovery?.stop()])
  }

  #isReachable(): boolean {
    return isStripReachable(this.#device.environment.world, this.#strip)
  }

  #handleRequest(request: WebRequest): TransportResult | Promise<TransportResult> {
    const credentials = this.#credentials
    switch (this.#transport) {
      case 'aes':
        return this.#aesServer.handle(request, credentials)
      case 'tpap':
        return this.#tpapServer.handle(request, credentials)
      case 'klap-v1':
      case 'klap-v2': {
        const { sessionTimeoutSeconds: timeoutSeconds, minHandshakeIntervalMs: throttleMs } = this.faults
        const settings = { version: this.#transport, credentials, timeoutSeconds, throttleMs }
        return handleKlap(this.#device, this.#sessions, settings, request)
      }
      default:
        return emptyResponse(403)
    }
  }

  async #listen(ports: StripPorts): Promise<void> {
    const http = createWebServer({
      device: this.#device,
      isReachable: () => this.#httpListener.isResponding(),
      transport: () => this.#transport,
      handle: (request) => this.#handleRequest(request),
    })
    this.#httpListener = await Listener.open(this.address, ports.klap, (socket) => http.emit('connection', socket))
    this.#legacyListener = await Listener.open(this.address, ports.legacy, (socket) =>
      serveXor(this.#device, socket, () => this.#legacyListener.isResponding()),
    )
    this.#discovery = await openDiscovery(
      {
        device: this.#device,
        address: this.address,
        onDiscoveryRequest: () => {
          if (!this.#awaitsDiscovery) return
          this.#awaitsDiscovery = false
          this.follow().catch(() => {})
        },
        getTransportInfo: () =>
          this.#isReachable()
            ? { encryption: ENCRYPTION_BY_TRANSPORT[this.#transport], httpPort: this.#httpListener.port }
            : undefined,
      },
      { legacy: this.#legacyListener.port, klap: ports.klapDiscovery },
    )
    await this.follow()
  }
}
