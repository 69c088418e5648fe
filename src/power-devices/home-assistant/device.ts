import { z } from 'zod'
import type { DeviceIdentity, Outcome, PowerDevice } from '../../ports/power-device.ts'
import { jsonOf } from '../http-request.ts'
import {
  type Call,
  type DeviceProtocol,
  DONE,
  deviceText,
  failed,
  type SwitchCommand,
  VerifiedDevice,
} from '../verified-device.ts'
import { type EntityState, entityState, request, switchStateOf, TOKEN_REFUSED, wattsOf } from './api.ts'
import type { HomeAssistantSettings } from './driver.ts'

/** The first is the value from before the command, and the second may have been on its way by then. */
const REPORTS_THAT_CONFIRM = 3
const MIN_LOAD_WATTS = 1

const changedStates = z.array(z.unknown())
const registryId = z
  .string()
  .regex(/^\w{1,64}$/)
  .nullable()

export function createHomeAssistant(name: string, settings: HomeAssistantSettings): PowerDevice {
  const facts = { name, driver: 'home-assistant', address: settings.url, timing: settings, readsSlowly: true }
  return new VerifiedDevice(facts, new HomeAssistantProtocol(settings))
}

/**
 * Home Assistant answers from memory. `update_entity` makes it ask the device where the integration can, but it succeeds
 * when that fails, and for an integration that only listens (MQTT) it rewrites the old state with a new `last_reported`
 * (`async_update_ha_state`). Only a change shows that the device has spoken. So after a command, the state from before it
 * is unknown until the switch changes, or its power sensor keeps reporting values that agree with it.
 */
class HomeAssistantProtocol implements DeviceProtocol {
  readonly #settings: HomeAssistantSettings
  #last: EntityState | undefined
  #doubt: { readonly lastChanged: string; readonly reports: Set<string> } | undefined

  constructor(settings: HomeAssistantSettings) {
    this.#settings = settings
  }

  async look(call: Call): Promise<Outcome<DeviceIdentity>> {
    const { entity, powerSensor } = this.#settings
    const updated = await this.#service('homeassistant/update_entity', call)
    const shown = updated.ok ? await this.#state(entity, call) : updated
    if (!shown.ok) return shown
    if (shown.value.attributes.assumed_state === true) {
      return failed('refused', `Home Assistant only assumes the state of ${entity}, so it cannot be read back`)
    }
    if (shown.value.state === 'unavailable') return failed('unreachable', `${entity} is unavailable in Home Assistant`)
    const deviceId = await this.#deviceId(call)
    if (!deviceId.ok) return deviceId
    // A missing sensor must not stand in the way of an ON.
    const measured = powerSensor === undefined ? undefined : await this.#state(powerSensor, call)
    const sensor = measured?.ok ? measured.value : undefined
    this.#last = shown.value
    this.#resolveDoubt(shown.value, sensor)
    const reading =
      this.#doubt === undefined
        ? { state: switchStateOf(shown.value), watts: wattsOf(sensor) }
        : { state: 'unknown' as const }
    const outlets = [{ outlet: '', alias: deviceText(shown.value.attributes.friendly_name), ...reading }]
    return { ok: true, value: { deviceId: deviceId.value, model: entity, transport: 'REST API', outlets } }
  }

  async switch({ state }: SwitchCommand, call: Call): Promise<Outcome<void>> {
    const sent = await this.#service(`switch/turn_${state}`, call)
    if ((sent.ok || sent.error.mayHaveLanded) && this.#last !== undefined && this.#last.state !== state) {
      this.#doubt = { lastChanged: this.#last.last_changed, reports: new Set() }
    }
    return sent.ok ? DONE : sent
  }

  #resolveDoubt(shown: EntityState, sensor: EntityState | undefined): void {
    if (this.#doubt === undefined) return
    const { lastChanged, reports } = this.#doubt
    const watts = wattsOf(sensor)
    const agrees = watts !== undefined && shown.state === (watts >= MIN_LOAD_WATTS ? 'on' : 'off')
    if (agrees && sensor !== undefined) reports.add(sensor.last_changed)
    if (shown.last_changed !== lastChanged || reports.size >= REPORTS_THAT_CONFIRM) this.#doubt = undefined
  }

  async #service(name: string, call: Call): Promise<Outcome<unknown>> {
    const body = { entity_id: this.#settings.entity }
    return jsonOf(await request(this.#settings, `services/${name}`, call, { body }), changedStates, call, TOKEN_REFUSED)
  }

  async #state(entity: string, call: Call): Promise<Outcome<EntityState>> {
    const answer = await request(this.#settings, `states/${entity}`, call)
    if (answer.ok && answer.value.status === 404) return failed('no-such-outlet', `it has no entity ${entity}`)
    return jsonOf(answer, entityState, call, TOKEN_REFUSED)
  }

  /** The REST API reaches the device registry through templates alone. An entity without a device stands for itself. */
  async #deviceId(call: Call): Promise<Outcome<string>> {
    const { entity, pinDevice } = this.#settings
    if (!pinDevice) return { ok: true, value: entity }
    const body = { template: `{{ device_id('${entity}') | to_json }}` }
    const refused = 'the token is not that of an administrator: use one that is, or set `pinDevice: false`'
    const id = jsonOf(await request(this.#settings, 'template', call, { body }), registryId, call, refused)
    return id.ok ? { ok: true, value: id.value ?? entity } : id
  }
}
