import { type Strip, stripReachable } from '../../world/index.ts'
import { Listener } from '../listener.ts'
import { Device, type DeviceEnvironment } from './device.ts'
import { type Discovery, openDiscovery } from './discovery.ts'
import type { RequestFault, StripFaults } from './faults.ts'
import { type KasaModel, MODELS } from './models.ts'
import { AesServer } from './transports/aes-server.ts'
import type { Credentials, KlapVersion } from './transports/klap-cipher.ts'
import { handleKlap } from './transports/klap-server.ts'
import { KlapSessions } from './transports/klap-sessions.ts'
import { TpapServer } from './transports/tpap-server.ts'
import { createWebServer, empty, type TransportResult, type WebRequest } from './transports/web-server.ts'
import { serveXor } from './transports/xor-server.ts'
import type { Query, Violation } from './violations.ts'

/**
 * The wire protocol of a device. `locked` simulates future firmware with an unknown protocol, which rejects all known
 * protocols with HTTP 403.
 */
export type Transport = KlapVersion | 'legacy-xor' | 'aes' | 'tpap' | 'locked'

const ENCRYPTION: Record<Transport, string> = {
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
  readonly #aes: AesServer
  readonly #tpap: TpapServer
  readonly #defaultTransport: Transport
  #transport: Transport
  #credentials: Credentials
  #seenBoots: number
  #awaitsDiscovery = false
  #seenIdentity: string
  #klap!: Listener
  #legacy!: Listener
  #discovery!: Discovery

  private constructor(strip: Strip, site: DeviceEnvironment, options: StripOptions) {
    this.name = strip.name
    this.address = options.address
    this.#strip = strip
    this.#device = new Device(strip, site, MODELS[options.model ?? 'HS300'])
    this.#aes = new AesServer(this.#device)
    this.#tpap = new TpapServer(this.#device)
    this.#sessions = new KlapSessions(site.realMs, site.randomBytes)
    this.#transport = options.transport
    this.#defaultTransport = options.transport === 'legacy-xor' ? 'klap-v2' : options.transport
    this.#credentials = options.credentials
    this.#seenBoots = strip.boots
    this.#seenIdentity = strip.deviceId
  }

  static async open(strip: Strip, site: DeviceEnvironment, options: StripOptions, tries = 3): Promise<StripServer> {
    const server = new StripServer(strip, site, options)
    try {
      await server.#listen(options.ports)
    } catch (error) {
      await server.stop()
      // The free TCP port that was picked may already be in use for UDP.
      if (options.ports.legacy === 0 && tries > 1) return StripServer.open(strip, site, options, tries - 1)
      throw error
    }
    return server
  }

  get ports(): StripPorts {
    return { klap: this.#klap.port, legacy: this.#legacy.port, klapDiscovery: this.#discovery.klapPort }
  }

  get transport(): Transport {
    return this.#transport
  }

  get faults(): Readonly<StripFaults> {
    return this.#device.faults
  }

  /** Changes the given persistent faults and keeps the others. */
  set(faults: Partial<StripFaults>): void {
    Object.assign(this.#device.faults, faults)
  }

  /** Schedules a fault for upcoming requests. Faults apply in the order in which they were scheduled. */
  plan(mishap: RequestFault): void {
    this.#device.plan(mishap)
  }

  clearScheduledFaults(): void {
    this.#device.clearMishaps()
  }

  /** Ends all sessions, as happens when the phone app logs in. The next request gets a 403. */
  expireSessions(): void {
    this.#sessions.clear()
    this.#aes.clear()
    this.#tpap.clear()
  }

  /** Returns the number of consecutive failed TPAP logins. */
  failedLogins(): number {
    return this.#tpap.failedLogins
  }

  setCredentials(credentials: Credentials): void {
    this.#credentials = credentials
    this.expireSessions()
  }

  /**
   * Switches the transport, which ends all sessions and closes the unused port. Resolves when the sockets are updated.
   */
  async setTransport(transport: Transport): Promise<void> {
    this.#transport = transport
    this.expireSessions()
    await this.follow()
  }

  violations(): readonly Violation[] {
    return this.#device.violations.all()
  }

  /** Returns the most recent requests that the device could parse. */
  queries(): readonly Query[] {
    return this.#device.queries.all()
  }

  /** Returns the number of delayed commands that the client cancelled by resetting its connection. */
  cancelledCommands(): number {
    return this.#device.takenBack
  }

  /** Returns the start times of the most recent requests, including handshakes, in milliseconds of real time. */
  exchangeTimes(): readonly number[] {
    return this.#device.contacts.all()
  }

  /** Updates the sockets to match the simulated world. */
  async follow(): Promise<void> {
    if (this.#strip.boots !== this.#seenBoots) {
      // Power-cycling the strip closes the legacy port that was enabled through the account setting.
      this.#seenBoots = this.#strip.boots
      this.#awaitsDiscovery = this.faults.deafUntilDiscovered
      if (this.#transport === 'legacy-xor') this.#transport = this.#defaultTransport
      this.expireSessions()
    }
    if (this.#strip.deviceId !== this.#seenIdentity) {
      this.#seenIdentity = this.#strip.deviceId
      this.expireSessions()
    }
    const reachable = this.#reachable()
    const legacy = this.#transport === 'legacy-xor'
    await Promise.all([
      this.#klap.set(reachable ? (legacy || this.#awaitsDiscovery ? 'closed' : 'answering') : 'silent'),
      this.#legacy.set(reachable ? (legacy ? 'answering' : 'closed') : 'silent'),
    ])
  }

  async stop(): Promise<void> {
    // Some listeners do not exist if startup failed partway.
    await Promise.all([this.#klap?.stop(), this.#legacy?.stop(), this.#discovery?.stop()])
  }

  #reachable(): boolean {
    return stripReachable(this.#device.site.world, this.#strip)
  }

  #handle(request: WebRequest): TransportResult | Promise<TransportResult> {
    const credentials = this.#credentials
    switch (this.#transport) {
      case 'aes':
        return this.#aes.handle(request, credentials)
      case 'tpap':
        return this.#tpap.handle(request, credentials)
      case 'klap-v1':
      case 'klap-v2': {
        const { sessionTimeoutSeconds: timeoutSeconds, throttledHandshakeMs: throttleMs } = this.faults
        const rules = { version: this.#transport, credentials, timeoutSeconds, throttleMs }
        return handleKlap(this.#device, this.#sessions, rules, request)
      }
      default:
        return empty(403)
    }
  }

  async #listen(ports: StripPorts): Promise<void> {
    const http = createWebServer({
      device: this.#device,
      answers: () => this.#klap.isResponding(),
      transport: () => this.#transport,
      handle: (request) => this.#handle(request),
    })
    this.#klap = await Listener.open(this.address, ports.klap, (socket) => http.emit('connection', socket))
    this.#legacy = await Listener.open(this.address, ports.legacy, (socket) =>
      serveXor(this.#device, socket, () => this.#legacy.isResponding()),
    )
    this.#discovery = await openDiscovery(
      {
        device: this.#device,
        address: this.address,
        discovered: () => {
          if (!this.#awaitsDiscovery) return
          this.#awaitsDiscovery = false
          this.follow().catch(() => {})
        },
        speaks: () =>
          this.#reachable() ? { encryption: ENCRYPTION[this.#transport], httpPort: this.#klap.port } : undefined,
      },
      { legacy: this.#legacy.port, klap: ports.klapDiscovery },
    )
    await this.follow()
  }
}
