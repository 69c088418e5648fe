import { z } from 'zod'
import type { DeviceIdentity, DeviceOutcome, PowerDevice } from '../../../ports/power-device.ts'
import { parseJsonResponse } from '../http-request.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  failed,
  SUCCESS_OUTCOME,
  type SwitchCommand,
  sanitizeDeviceText,
  VerifiedDevice,
} from '../verified-device.ts'
import {
  callHomeAssistantApi,
  type EntityState,
  entityStateSchema,
  parseSensorWatts,
  TOKEN_REJECTED_MESSAGE,
  toSwitchState,
} from './api.ts'
import type { HomeAssistantSettings } from './driver.ts'

/**
 * The number of new power readings needed to confirm that a switch command took effect. A single reading is not enough,
 * because the device may have sent it before the command arrived.
 */
const READINGS_NEEDED_TO_CONFIRM = 2
const MIN_LOAD_WATTS = 1
/**
 * A host that draws at least this many watts is assumed to be running. A running host's power draw fluctuates, so its
 * sensor should keep reporting new values. Below this threshold, a constant value is normal.
 */
const MIN_RUNNING_WATTS = 10

const changedStatesSchema = z.array(z.unknown())
const registryIdSchema = z
  .string()
  .regex(/^\w{1,64}$/)
  .nullable()

export function createHomeAssistantDevice(name: string, settings: HomeAssistantSettings): PowerDevice {
  const deviceInfo = { name, driver: 'home-assistant', address: settings.url, timing: settings, hasSlowReads: true }
  return new VerifiedDevice(deviceInfo, new HomeAssistantProtocol(settings))
}

/**
 * Controls a switch through Home Assistant.
 *
 * Home Assistant serves cached states, and there is no reliable way to refresh them. `update_entity` polls the device
 * if the integration supports polling, but it succeeds even if the poll fails. For a push-only integration such as
 * MQTT, it only gives the old state a new `last_reported` timestamp (see `async_update_ha_state`).
 *
 * Only a changed value proves that the state came from the device. After a command, the state is therefore reported as
 * unknown until the switch state changes. Repeated new power readings that agree with the switch state also confirm it.
 */
class HomeAssistantProtocol implements DeviceProtocol {
  readonly #settings: HomeAssistantSettings
  #lastState: EntityState | undefined
  #lastWatts: number | undefined
  /**
   * Whether the switch or its sensor has changed since the watchdog started. If not, the cached state may be stale. For
   * example, it may not reflect an OFF command sent just before the watchdog restarted.
   */
  #hasSeenChange = false
  #unconfirmedCommand: { readonly stateBeforeCommand: EntityState; confirmationCount: number } | undefined

  constructor(settings: HomeAssistantSettings) {
    this.#settings = settings
  }

  async inspect(call: DeviceCall): Promise<DeviceOutcome<DeviceIdentity>> {
    const { entity, powerSensor } = this.#settings
    const updated = await this.#callService('homeassistant/update_entity', call)
    const entityState = updated.ok ? await this.#fetchState(entity, call) : updated
    if (!entityState.ok) return entityState
    if (entityState.value.attributes.assumed_state === true) {
      return failed(
        'refused',
        `Home Assistant reports only an assumed state for ${entity}, so the actual state cannot be verified`,
      )
    }
    if (entityState.value.state === 'unavailable')
      return failed('unreachable', `${entity} is unavailable in Home Assistant`)
    const deviceId = await this.#fetchDeviceId(call)
    if (!deviceId.ok) return deviceId
    // Sensor errors are ignored, because a missing sensor must not prevent turning the power on.
    const sensorResult = powerSensor === undefined ? undefined : await this.#fetchState(powerSensor, call)
    const sensor = sensorResult?.ok ? sensorResult.value : undefined
    this.#trackChanges(entityState.value, parseSensorWatts(sensor))
    const reading =
      this.#unconfirmedCommand === undefined
        ? { state: toSwitchState(entityState.value), watts: parseSensorWatts(sensor) }
        : { state: 'unknown' as const }
    const outlets = [{ outlet: '', alias: sanitizeDeviceText(entityState.value.attributes.friendly_name), ...reading }]
    return { ok: true, value: { deviceId: deviceId.value, model: entity, transport: 'REST API', outlets } }
  }

  async switch({ state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    // Use the service from the entity's own domain, such as `switch.turn_on` for a switch. A service from another
    // domain would ignore the entity and still report success.
    const [domain] = this.#settings.entity.split('.')
    const sent = await this.#callService(`${domain}/turn_${state}`, call)
    if (this.#lastState !== undefined && (sent.ok || sent.error.mayHaveTakenEffect)) {
      const pendingCommand = { stateBeforeCommand: this.#lastState, confirmationCount: 0 }
      if (this.#lastState.state !== state) this.#unconfirmedCommand = pendingCommand
      else if (state === 'on' && !this.#hasSeenChange && (this.#lastWatts ?? 0) >= MIN_RUNNING_WATTS)
        this.#unconfirmedCommand ??= pendingCommand
    }
    return sent.ok ? SUCCESS_OUTCOME : sent
  }

  /**
   * Records changes of the switch and its power sensor, and uses them to confirm a pending command. Changes are
   * detected by value, not by timestamp, because Home Assistant gives retained values new timestamps after a restart.
   */
  #trackChanges(entityState: EntityState, watts: number | undefined): void {
    if (toSwitchState(entityState) === 'unknown') return
    const hasSwitched = this.#lastState !== undefined && this.#lastState.state !== entityState.state
    const isNewValue = watts !== undefined && this.#lastWatts !== undefined && watts !== this.#lastWatts
    this.#lastState = entityState
    this.#lastWatts = watts ?? this.#lastWatts
    this.#hasSeenChange ||= hasSwitched || isNewValue
    const pendingCommand = this.#unconfirmedCommand
    if (pendingCommand === undefined) return
    if (isNewValue && entityState.state === (watts >= MIN_LOAD_WATTS ? 'on' : 'off'))
      pendingCommand.confirmationCount += 1
    // Without a power sensor, an operator can still confirm the state by reloading the integration in Home Assistant. A
    // reload updates `last_changed`.
    const isReloaded =
      this.#lastWatts === undefined && entityState.last_changed !== pendingCommand.stateBeforeCommand.last_changed
    if (hasSwitched || isReloaded || pendingCommand.confirmationCount >= READINGS_NEEDED_TO_CONFIRM)
      this.#unconfirmedCommand = undefined
  }

  async #callService(name: string, call: DeviceCall): Promise<DeviceOutcome<unknown>> {
    const body = { entity_id: this.#settings.entity }
    return parseJsonResponse(
      await callHomeAssistantApi(this.#settings, `services/${name}`, call, { body }),
      changedStatesSchema,
      call,
      TOKEN_REJECTED_MESSAGE,
    )
  }

  async #fetchState(entity: string, call: DeviceCall): Promise<DeviceOutcome<EntityState>> {
    const response = await callHomeAssistantApi(this.#settings, `states/${entity}`, call)
    if (response.ok && response.value.status === 404)
      return failed('no-such-outlet', `the entity ${entity} does not exist`)
    return parseJsonResponse(response, entityStateSchema, call, TOKEN_REJECTED_MESSAGE)
  }

  /**
   * Returns the ID of the entity's device, or the entity ID if it has no device. It renders a template, because that is
   * the only way to read the device registry through the REST API.
   */
  async #fetchDeviceId(call: DeviceCall): Promise<DeviceOutcome<string>> {
    const { entity, pinDevice } = this.#settings
    if (!pinDevice) return { ok: true, value: entity }
    const body = { template: `{{ device_id('${entity}') | to_json }}` }
    const forbiddenMessage =
      'the token lacks administrator rights: use an administrator token, or set `pinDevice: false`'
    const id = parseJsonResponse(
      await callHomeAssistantApi(this.#settings, 'template', call, { body }),
      registryIdSchema,
      call,
      forbiddenMessage,
    )
    return id.ok ? { ok: true, value: id.value ?? entity } : id
  }
}
