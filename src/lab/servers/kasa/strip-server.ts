import { type Strip, stripReachable } from '../../world/index.ts'
import { Listener } from '../listener.ts'
import { Device, type Site } from './device.ts'
import { type Discovery, openDiscovery } from './discovery.ts'
import type { Mishap, StripFaults } from './faults.ts'
import { type KasaModel, MODELS } from './models.ts'
import { AesServer } from './transports/aes-server.ts'
import type { Credentials, KlapVersion } from './transports/klap-cipher.ts'
import { handleKlap } from './transports/klap-server.ts'
import { KlapSessions } from './transports/klap-sessions.ts'
import { TpapServer } from './transports/tpap-server.ts'
import { createWebServer, empty, type Handled, type WebRequest } from './transports/web-server.ts'
import { serveXor } from './transports/xor-server.ts'
import type { Query, Violation } from './violations.ts'

/** `locked`: firmware with a protocol that nobody knows yet. It answers 403 to all the others. */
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

/** A Kasa or Tapo device on real sockets that forgives nothing and can be asked to misbehave. */
export class StripServer {
  readonly name: string
  readonly address: string
  readonly #strip: Strip
  readonly #device: Device
  readonly #sessions: KlapSessions
  readonly #aes: AesServer
  readonly #tpap: TpapServer
  readonly #home: Transport
  #transport: Transport
  #credentials: Credentials
  #seenBoots: number
  #isDeaf = false
  #seenIdentity: string
  #klap!: Listener
  #legacy!: Listener
  #discovery!: Discovery

  private constructor(strip: Strip, site: Site, options: StripOptions) {
    this.name = strip.name
    this.address = options.address
    this.#strip = strip
    this.#device = new Device(strip, site, MODELS[options.model ?? 'HS300'])
    this.#aes = new AesServer(this.#device)
    this.#tpap = new TpapServer(this.#device)
    this.#sessions = new KlapSessions(site.realMs, site.randomBytes)
    this.#transport = options.transport
    this.#home = options.transport === 'legacy-xor' ? 'klap-v2' : options.transport
    this.#credentials = options.credentials
    this.#seenBoots = strip.boots
    this.#seenIdentity = strip.deviceId
  }

  static async open(strip: Strip, site: Site, options: StripOptions, tries = 3): Promise<StripServer> {
    const server = new StripServer(strip, site, options)
    try {
      await server.#listen(options.ports)
    } catch (error) {
      await server.stop()
      // The number of a free TCP port may be taken for UDP.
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

  /** Lasting faults, changed one by one. */
  set(faults: Partial<StripFaults>): void {
    Object.assign(this.#device.faults, faults)
  }

  /** What befalls the next requests, in the order planned. */
  plan(mishap: Mishap): void {
    this.#device.plan(mishap)
  }

  clearMishaps(): void {
    this.#device.clearMishaps()
  }

  /** Every session is gone, as when the phone app logs in: the next request gets 403. */
  expireSessions(): void {
    this.#sessions.clear()
    this.#aes.clear()
    this.#tpap.clear()
  }

  /** TPAP logins refused in a row. */
  failedLogins(): number {
    return this.#tpap.failedLogins
  }

  setCredentials(credentials: Credentials): void {
    this.#credentials = credentials
    this.expireSessions()
  }

  /** The other transport's port closes; sessions are gone. Resolves when the sockets follow. */
  async setTransport(transport: Transport): Promise<void> {
    this.#transport = transport
    this.expireSessions()
    await this.follow()
  }

  violations(): readonly Violation[] {
    return this.#device.violations.all()
  }

  /** The last requests that it understood. */
  queries(): readonly Query[] {
    return this.#device.queries.all()
  }

  /** How many held commands the client has taken back. */
  takenBack(): number {
    return this.#device.takenBack
  }

  /** When the last exchanges began, handshakes too, on the lab's real clock in milliseconds. */
  contacts(): readonly number[] {
    return this.#device.contacts.all()
  }

  /** Lets the sockets follow the world. Resolves when they do. */
  async follow(): Promise<void> {
    if (this.#strip.boots !== this.#seenBoots) {
      // Power-cycling the strip closes the legacy port that the account's switch had opened.
      this.#seenBoots = this.#strip.boots
      this.#isDeaf = this.faults.deafUntilDiscovered
      if (this.#transport === 'legacy-xor') this.#transport = this.#home
      this.expireSessions()
    }
    if (this.#strip.deviceId !== this.#seenIdentity) {
      this.#seenIdentity = this.#strip.deviceId
      this.expireSessions()
    }
    const reachable = this.#reachable()
    const legacy = this.#transport === 'legacy-xor'
    await Promise.all([
      this.#klap.set(reachable ? (legacy || this.#isDeaf ? 'closed' : 'answering') : 'silent'),
      this.#legacy.set(reachable ? (legacy ? 'answering' : 'closed') : 'silent'),
    ])
  }

  async stop(): Promise<void> {
    // Some of them are missing where opening failed half way.
    await Promise.all([this.#klap?.stop(), this.#legacy?.stop(), this.#discovery?.stop()])
  }

  #reachable(): boolean {
    return stripReachable(this.#device.site.world, this.#strip)
  }

  #handle(request: WebRequest): Handled | Promise<Handled> {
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
      answers: () => this.#klap.answers(),
      transport: () => this.#transport,
      handle: (request) => this.#handle(request),
    })
    this.#klap = await Listener.open(this.address, ports.klap, (socket) => http.emit('connection', socket))
    this.#legacy = await Listener.open(this.address, ports.legacy, (socket) =>
      serveXor(this.#device, socket, () => this.#legacy.answers()),
    )
    this.#discovery = await openDiscovery(
      {
        device: this.#device,
        address: this.address,
        discovered: () => {
          if (!this.#isDeaf) return
          this.#isDeaf = false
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
