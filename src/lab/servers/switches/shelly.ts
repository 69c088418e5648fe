import { createHash } from 'node:crypto'
import { isRecord, parseJsonObject } from '../../../core/json.ts'
import { armTimer, clearTimers, type Outlet } from '../../world/index.ts'
import { HttpSwitchServer, type Login, type SwitchRequest, type SwitchResponse } from './switch-server.ts'

// These emulators are based on Shelly's API documentation and on the recorded device responses in aioshelly's fixtures.

const NOT_FOUND = { status: 404, body: 'Not Found' }

abstract class ShellyServer extends HttpSwitchServer {
  /**
   * The "auto off" setting of the Shelly app. If set, every ON command starts a timer that switches the relay off after
   * this many seconds.
   */
  autoOffSeconds: number | undefined
  /** The configured relay state after a power loss. If it is undefined, the previous state is restored. */
  initialState: string | undefined
  /**
   * The fault that has triggered the device's safety cutoff, if any. The values are the error names of Shelly Gen 2
   * devices.
   */
  error: 'overtemp' | 'overpower' | undefined

  settings(password: object): Record<string, unknown> {
    const login = this.login && { username: this.login.username, password }
    return { driver: 'shelly', address: this.address, port: this.port, ...login }
  }

  protected get mac(): string {
    return this.environment.strip.deviceId.slice(-12)
  }

  /**
   * Switches a relay and cancels its running timer. If `flipAfterSeconds` is set, starts a new timer that switches the
   * relay to the opposite state after that delay.
   */
  protected set(outlet: Outlet, on: boolean, flipAfterSeconds = on ? this.autoOffSeconds : undefined): void {
    if (!this.switchRelay(outlet, on)) return
    clearTimers(outlet)
    if (flipAfterSeconds !== undefined) armTimer(this.environment.world, outlet, flipAfterSeconds * 1000, !on)
  }
}

const timerSeconds = ({ timer }: Outlet) => (timer === undefined || timer.fired ? undefined : timer.delayMs / 1000)

export class ShellyGen1Server extends ShellyServer {
  /**
   * Whether the device has a power meter. A Shelly 1 has no meter, although its status response still includes a meter
   * entry.
   */
  hasMeter = true

  protected handleRequest({ url, headers }: SwitchRequest): SwitchResponse {
    const { login, mac } = this
    const { outlets } = this.environment.strip
    if (url.pathname === '/shelly') {
      return { body: { type: 'SHSW-25', mac, auth: login !== undefined, fw: '20230913-113421/v1.14.0-gcb84623' } }
    }
    if (login !== undefined && headers.authorization !== `Basic ${btoa(`${login.username}:${login.password}`)}`) {
      return { status: 401, headers: { 'www-authenticate': 'Basic realm="Shelly"' }, body: '401 Unauthorized' }
    }
    if (url.pathname === '/settings')
      return {
        body: {
          name: null,
          relays: outlets.map(({ alias }) => ({
            name: alias || null,
            default_state: this.initialState ?? 'last',
            auto_off: this.autoOffSeconds ?? 0,
          })),
        },
      }
    if (url.pathname !== '/status') return this.#handleRelayRequest(url)
    const meters = outlets.map(({ watts }) => ({
      is_valid: true,
      ...(this.hasMeter ? { power: watts, total: 2632 } : { power: 0 }),
    }))
    return {
      body: {
        mac,
        relays: outlets.map((outlet) => ({ ...toRelayStatus(outlet), overpower: this.error === 'overpower' })),
        meters,
        uptime: this.uptimeSeconds,
        overtemperature: this.error === 'overtemp',
      },
    }
  }

  #handleRelayRequest({ pathname, searchParams }: URL): SwitchResponse {
    const outlet = this.environment.strip.outlets[Number(/^\/relay\/(\d+)$/.exec(pathname)?.[1])]
    if (outlet === undefined) return NOT_FOUND
    const turn = searchParams.get('turn')
    if (turn !== null && turn !== 'on' && turn !== 'off') return { status: 400, body: 'Bad turn!' }
    if (turn !== null) this.set(outlet, turn === 'on', Number(searchParams.get('timer')) || undefined)
    return { body: toRelayStatus(outlet) }
  }
}

function toRelayStatus(outlet: Outlet): object {
  const seconds = timerSeconds(outlet)
  return { ison: outlet.on, has_timer: seconds !== undefined, timer_duration: seconds ?? 0, source: 'http' }
}

const NONCE_LIFETIME_MS = 60_000
const MAX_NONCES = 32

export class ShellyGen2Server extends ShellyServer {
  #nonces: { readonly value: number; readonly untilMs: number; count: number }[] = []

  get #id(): string {
    return `shellypro4pm-${this.mac.toLowerCase()}`
  }

  protected handleRequest(request: SwitchRequest): SwitchResponse {
    const { login, mac } = this
    if (request.url.pathname === '/shelly') {
      const auth_en = login !== undefined
      return { body: { name: null, id: this.#id, mac, model: 'SPSW-004PE16EU', gen: 2, ver: '1.1.0', auth_en } }
    }
    if (login !== undefined && !this.#isAuthorized(request, login)) return this.#digestChallenge()
    if (request.url.pathname !== '/rpc' || request.method !== 'POST') return NOT_FOUND
    const { id, method, params } = parseJsonObject(request.body) ?? {}
    if (id === undefined) return { status: 400, body: 'Bad Request' }
    return { body: { id, src: this.#id, ...this.#handleRpc(method, isRecord(params) ? params : {}) } }
  }

  #handleRpc(method: unknown, params: Record<string, unknown>): object {
    const mapSwitches = (describe: (outlet: Outlet) => object) =>
      Object.fromEntries(
        this.environment.strip.outlets.map((outlet) => [
          `switch:${outlet.index}`,
          { id: outlet.index, ...describe(outlet) },
        ]),
      )
    switch (method) {
      case 'Shelly.GetConfig':
        return {
          result: {
            sys: { device: { name: null } },
            ...mapSwitches(({ alias }) => ({
              name: alias || null,
              initial_state: this.initialState ?? 'restore_last',
              auto_off: this.autoOffSeconds !== undefined,
            })),
          },
        }
      case 'Shelly.GetStatus': {
        const switches = mapSwitches((outlet) => ({
          output: outlet.on,
          apower: outlet.watts,
          timer_duration: timerSeconds(outlet),
          errors: this.error && [this.error],
        }))
        const sys = { mac: this.mac, uptime: this.uptimeSeconds }
        return { result: { 'input:0': { id: 0, state: false }, sys, ...switches } }
      }
      case 'Switch.Set':
        return this.#handleSwitchSet(params)
      default:
        return { error: { code: 404, message: `No handler for ${method}` } }
    }
  }

  #handleSwitchSet({ id, on, toggle_after: toggleAfterSeconds }: Record<string, unknown>): object {
    const outlet = typeof id === 'number' ? this.environment.strip.outlets[id] : undefined
    if (outlet === undefined) return { error: { code: -105, message: `Argument 'id', value ${id} not found!` } }
    if (
      typeof on !== 'boolean' ||
      (toggleAfterSeconds !== undefined && (typeof toggleAfterSeconds !== 'number' || toggleAfterSeconds <= 0))
    ) {
      return { error: { code: -103, message: 'Invalid argument!' } }
    }
    const was_on = outlet.on
    this.set(outlet, on, toggleAfterSeconds)
    return { result: { was_on } }
  }

  #digestChallenge(): SwitchResponse {
    const value = (this.#nonces.at(-1)?.value ?? 1_700_000_000) + 1
    this.#nonces = [
      ...this.#nonces,
      { value, untilMs: this.environment.world.nowMs + NONCE_LIFETIME_MS, count: 0 },
    ].slice(-MAX_NONCES)
    const challenge = `Digest qop="auth", realm="${this.#id}", nonce="${value}", algorithm=SHA-256`
    return { status: 401, headers: { 'www-authenticate': challenge }, body: '' }
  }

  /** Verifies digest authentication. The user is always admin, and each nonce count can be used only once. */
  #isAuthorized({ method, url, headers }: SwitchRequest, { password }: Login): boolean {
    const pairs = [...(headers.authorization ?? '').matchAll(/(\w+)=(?:"([^"]*)"|([^\s,]+))/g)]
    const authParams = Object.fromEntries(pairs.map(([, key, quoted, unquoted]) => [key, quoted ?? unquoted]))
    const count = Number.parseInt(authParams.nc, 16)
    const nonce = this.#nonces.find(({ value }) => String(value) === authParams.nonce)
    if (nonce === undefined || this.environment.world.nowMs > nonce.untilMs || !(count > nonce.count)) return false
    nonce.count = count
    const sha256 = (text: string) => createHash('sha256').update(text).digest('hex')
    const [ha1, ha2] = [sha256(`admin:${this.#id}:${password}`), sha256(`${method}:${url.pathname}${url.search}`)]
    const expected = sha256(`${ha1}:${nonce.value}:${authParams.nc}:${authParams.cnonce}:auth:${ha2}`)
    return authParams.username === 'admin' && authParams.algorithm === 'SHA-256' && authParams.response === expected
  }
}
