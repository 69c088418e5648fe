import { parseJsonObject } from '../../../core/json.ts'
import type { Outlet } from '../../world/index.ts'
import { HttpSwitchServer, type SwitchRequest, type SwitchResponse } from './switch-server.ts'

type Entity = { entity_id: string; state: string; attributes: object; last_changed: string }

const UNAUTHORIZED = { status: 401, body: '401: Unauthorized' }
const BAD_REQUEST = { status: 400, body: '400: Bad Request' }

const powerSensorId = (index: number) => `sensor.outlet_${index}_power`

/**
 * Emulates the REST API of a Home Assistant server that controls a power strip. Like the real server, it returns cached
 * states, and a service call succeeds even if the command never reaches the device.
 */
export class HomeAssistantServer extends HttpSwitchServer {
  /**
   * A `polling` integration reads the device only when `update_entity` is called. A `push` integration receives updates
   * from the device, but never notices when the device goes offline.
   */
  integrationType: 'polling' | 'push' = 'polling'
  /** The entity domain. Some Home Assistant integrations expose a smart plug as a light. */
  domain: 'switch' | 'light' = 'switch'
  hasAssumedState = false
  isAdministrator = true
  protected override readonly isHub = true
  readonly #entities = new Map<string, Entity>()
  #writeCount = 0
  #refreshCount = 0

  settings(token: object, index = 0): Record<string, unknown> {
    const url = `http://${this.address}:${this.port}`
    return {
      driver: 'home-assistant',
      url,
      token,
      entity: this.#switchEntityId(index),
      powerSensor: powerSensorId(index),
    }
  }

  override outletName(): string {
    return ''
  }

  /**
   * Simulates a restart of Home Assistant. Every entity gets its previous state back with a new timestamp, as happens
   * when states are restored from retained MQTT messages.
   */
  restart(): void {
    const retained = [...this.#entities.values()]
    this.#entities.clear()
    for (const { entity_id, state, attributes } of retained) this.#setEntityState(entity_id, state, attributes)
  }

  protected handleRequest({ method, url, headers, body }: SwitchRequest): SwitchResponse {
    if (headers.authorization !== `Bearer ${this.login?.password}`) return UNAUTHORIZED
    if (this.#entities.size === 0 || (this.integrationType === 'push' && this.isDeviceReachable))
      this.#refreshEntities()
    const [, resource, rest] = /^\/api\/(\w+)(?:\/(.+))?$/.exec(url.pathname) ?? []
    const data = parseJsonObject(body) ?? {}
    switch (`${method} ${resource}`) {
      case 'GET states':
        return this.#getStates(rest)
      case 'POST services':
        return this.#callService(
          rest,
          this.environment.strip.outlets.find(({ index }) => this.#switchEntityId(index) === data.entity_id),
        )
      case 'POST template':
        return this.#renderTemplate(String(data.template))
      default:
        return { status: 404, body: '404: Not Found' }
    }
  }

  #switchEntityId(index: number): string {
    return `${this.domain}.outlet_${index}`
  }

  #getStates(id: string | undefined): SwitchResponse {
    const body = id === undefined ? [...this.#entities.values()] : this.#entities.get(id)
    return body === undefined ? { status: 404, body: { message: 'Entity not found.' } } : { body }
  }

  #callService(name: string | undefined, outlet: Outlet | undefined): SwitchResponse {
    if (name === 'homeassistant/update_entity') {
      if (outlet !== undefined && this.integrationType === 'polling') this.#refreshEntities()
      return { body: [] }
    }
    const [, domain, state] = /^(switch|light)\/turn_(on|off)$/.exec(name ?? '') ?? []
    if (domain === undefined) return BAD_REQUEST
    if (outlet === undefined || domain !== this.domain || !this.isDeviceReachable) return { body: [] }
    const on = state === 'on'
    this.switchRelay(outlet, on)
    // Many integrations optimistically show the requested state until their next poll.
    if (this.integrationType === 'polling')
      this.#setEntityState(this.#switchEntityId(outlet.index), on ? 'on' : 'off', this.#switchAttributes(outlet))
    return { body: [] }
  }

  #renderTemplate(template: string): SwitchResponse {
    if (!this.isAdministrator) return UNAUTHORIZED
    const id = /^\{\{\s*device_id\('([\w.]+)'\)\s*\|\s*to_json\s*\}\}$/.exec(template)?.[1]
    if (id === undefined) return BAD_REQUEST
    return {
      body: JSON.stringify(this.#entities.has(id) ? this.environment.strip.deviceId.slice(-32).toLowerCase() : null),
    }
  }

  #refreshEntities(): void {
    this.#refreshCount += 1
    const orUnavailable = (state: string) => (this.isDeviceReachable ? state : 'unavailable')
    for (const outlet of this.environment.strip.outlets) {
      // Add some jitter, because real loads are never constant.
      const watts = outlet.watts === 0 ? 0 : outlet.watts + (this.#refreshCount % 7) / 20
      this.#setEntityState(
        this.#switchEntityId(outlet.index),
        orUnavailable(outlet.on ? 'on' : 'off'),
        this.#switchAttributes(outlet),
      )
      this.#setEntityState(powerSensorId(outlet.index), orUnavailable(watts.toFixed(2)), {
        unit_of_measurement: 'W',
        device_class: 'power',
      })
    }
  }

  #switchAttributes({ alias }: Outlet): object {
    return { friendly_name: alias, ...(this.hasAssumedState && { assumed_state: true }) }
  }

  #setEntityState(entity_id: string, state: string, attributes: object): void {
    const previous = this.#entities.get(entity_id)
    this.#writeCount += 1
    const now = new Date(this.environment.world.nowMs + this.#writeCount).toISOString()
    this.#entities.set(entity_id, {
      entity_id,
      state,
      attributes,
      last_changed: previous?.state === state ? previous.last_changed : now,
    })
  }
}
