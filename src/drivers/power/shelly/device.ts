import { z } from 'zod'
import {
  buildReportedFaults,
  type DeviceIdentity,
  type DeviceOutcome,
  type OutletReading,
  type PowerDevice,
} from '../../../ports/power-device.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  failed,
  SUCCESS_OUTCOME,
  type SwitchCommand,
  sanitizeDeviceText,
  VerifiedDevice,
} from '../verified-device.ts'
import { type ResolvedSettings, ShellyClient } from './client.ts'
import { GEN_1_API, GEN_2_API, type ShellyConfig, type ShellyRelay, type ShellyRelaySettings } from './generations.ts'

/**
 * `disarm` cancels a timer by reading the relay state and writing it back. The write must start within this time after
 * the read. A later write could undo a change that a user has made in the meantime.
 */
const MAX_STATE_AGE_MS = 2000

const optionalTextSchema = z.string().nullish().transform(sanitizeDeviceText)

/** The response of `/shelly`, which every generation serves without a login. */
const deviceInfoSchema = z.object({
  mac: z.string().regex(/^[0-9a-f]{12}$/i),
  gen: z.int().default(1),
  type: optionalTextSchema,
  model: optionalTextSchema,
  fw: optionalTextSchema,
  ver: optionalTextSchema,
})

const PROTECTION_DESCRIPTIONS = new Map([
  ['overtemp', 'overheating'],
  ['overpower', 'an overload'],
  ['overcurrent', 'overcurrent'],
  ['overvoltage', 'overvoltage'],
  ['undervoltage', 'undervoltage'],
])

function detectFaults(errors: readonly string[], settings: ShellyRelaySettings | undefined): OutletReading['faults'] {
  const tripReason = errors
    .map((error) => PROTECTION_DESCRIPTIONS.get(error))
    .find((description) => description !== undefined)
  const initialState = settings?.initialState
  const followsInput = initialState === 'match_input' || initialState === 'switch'
  return buildReportedFaults({
    tripped: tripReason && `it reports ${tripReason}`,
    'auto-off': settings?.hasAutoOff && '"auto off" is enabled',
    'stays-off':
      initialState === 'off'
        ? 'it is set to stay off at power-up'
        : followsInput && 'its power-up state depends on its switch input',
  })
}

export function createShellyDevice(name: string, settings: ResolvedSettings): PowerDevice {
  const options = { name, driver: 'shelly', address: settings.address, timing: settings }
  return new VerifiedDevice(options, new ShellyProtocol(new ShellyClient(settings)))
}

/**
 * Controls a Shelly device. The built-in timer toggles the relay, so setting it while the outlet is on would cut power
 * to a running host. The driver therefore sets the timer only as part of a power-off command. A power-on is reported as
 * failed if a timer is still running afterwards.
 */
class ShellyProtocol implements DeviceProtocol {
  readonly #client: ShellyClient
  #generation = GEN_2_API
  #deviceConfig: ShellyConfig | undefined

  constructor(client: ShellyClient) {
    this.#client = client
  }

  async inspect(call: DeviceCall, onlyOutlet?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const info = await this.#client.request('/shelly', deviceInfoSchema, call)
    if (!info.ok) return info
    const { mac, gen, type, model = type ?? 'Shelly', fw, ver: firmware = fw } = info.value
    this.#generation = gen === 1 ? GEN_1_API : GEN_2_API
    if (onlyOutlet === undefined) {
      const config = await this.#generation.setup(this.#client, call)
      if (!config.ok) return config
      this.#deviceConfig = config.value
    }
    const relays = await this.#generation.relays(this.#client, call)
    if (!relays.ok) return relays
    if (relays.value.length === 0)
      return failed('refused', `the ${model} has no relay, or is in cover (roller shutter) mode`)
    const sharedName = relays.value.length === 1 ? this.#deviceConfig?.device : undefined
    const outlets = relays.value.map(({ outlet, on, watts, errors, uptimeMs }): OutletReading => {
      const settings = this.#deviceConfig?.relays.get(outlet)
      const faults = detectFaults(errors, settings)
      return {
        outlet,
        state: on ? 'on' : 'off',
        watts,
        onForMs: on ? uptimeMs : undefined,
        alias: settings?.name ?? sharedName,
        faults,
        timer: 'part-of-off',
      }
    })
    return { ok: true, value: { deviceId: mac.toUpperCase(), model, firmware, transport: `Gen ${gen}`, outlets } }
  }

  async switch(command: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const result = await this.#generation.set(this.#client, command, call)
    if (!result.ok) return result
    if (command.state === 'off') return SUCCESS_OUTCOME
    const after = await this.#readRelay(command.outlet, call)
    if (!after.ok) return failed(after.error.code, after.error.sentence, true)
    if (!after.value.on || !after.value.hasTimer) return SUCCESS_OUTCOME
    return failed(
      'refused',
      'the outlet is on, but a timer will turn it off again: disable "auto off" on the device',
      true,
    )
  }

  async arm(): Promise<DeviceOutcome<void>> {
    return SUCCESS_OUTCOME
  }

  /**
   * Cancels the timer. The API has no call for this, so the relay is set to its current state again, without a timer.
   */
  async disarm(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const before = await this.#readRelay(outlet, call)
    if (!before.ok) return before
    if (!before.value.hasTimer) return SUCCESS_OUTCOME
    const command = { outlet, state: before.value.on ? 'on' : 'off' } as const
    const staleAtMs = performance.now() + MAX_STATE_AGE_MS
    const result = await this.#generation.set(this.#client, command, {
      ...call,
      canSend: () => performance.now() < staleAtMs,
    })
    const after = result.ok ? await this.#readRelay(outlet, call) : result
    if (!after.ok) return after
    return after.value.hasTimer
      ? failed('refused', 'the timer is still running: disable "auto on" and "auto off" on the device')
      : SUCCESS_OUTCOME
  }

  async #readRelay(outlet: string, call: DeviceCall): Promise<DeviceOutcome<ShellyRelay>> {
    const relays = await this.#generation.relays(this.#client, call)
    if (!relays.ok) return relays
    const relay = relays.value.find((candidate) => candidate.outlet === outlet)
    return relay === undefined ? failed('no-such-outlet', 'no such outlet') : { ok: true, value: relay }
  }
}
