import { z } from 'zod'
import {
  type DeviceIdentity,
  type DeviceOutcome,
  type OutletReading,
  type PowerDevice,
  reportedFaults,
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
import { GEN_1, GEN_2, type Relay, type RelaySettings, type ShellyConfig } from './generations.ts'

/**
 * How long a relay state that was read from the device may still be written back to it. Writing an older state could
 * undo a change that someone has made in the meantime.
 */
const MAX_STATE_AGE_MS = 2000

const optionalText = z.string().nullish().transform(sanitizeDeviceText)

/** The response of `/shelly`, which every generation serves without a login. */
const deviceInfoSchema = z.object({
  mac: z.string().regex(/^[0-9a-f]{12}$/i),
  gen: z.int().default(1),
  type: optionalText,
  model: optionalText,
  fw: optionalText,
  ver: optionalText,
})

const PROTECTION_DESCRIPTIONS = new Map([
  ['overtemp', 'overheating'],
  ['overpower', 'an overload'],
  ['overcurrent', 'overcurrent'],
  ['overvoltage', 'overvoltage'],
  ['undervoltage', 'undervoltage'],
])

function faultsOf(errors: readonly string[], settings: RelaySettings | undefined): OutletReading['faults'] {
  const trip = errors.map((error) => PROTECTION_DESCRIPTIONS.get(error)).find((words) => words !== undefined)
  const initial = settings?.initialState
  const followsInput = initial === 'match_input' || initial === 'switch'
  return reportedFaults({
    tripped: trip && `it reports ${trip}`,
    'auto-off': settings?.hasAutoOff && '"auto off" is enabled',
    'stays-off':
      initial === 'off' ? 'it is set to stay off at power-up' : followsInput && 'it is set to follow its input',
  })
}

export function createShelly(name: string, settings: ResolvedSettings): PowerDevice {
  const facts = { name, driver: 'shelly', address: settings.address, timing: settings }
  return new VerifiedDevice(facts, new ShellyProtocol(new ShellyClient(settings)))
}

/**
 * Controls a Shelly. Its built-in timer toggles the relay, so on an outlet that is on it would cut power to a running
 * host. The timer is therefore set only as part of a power-off command, and a power-on succeeds only if no timer is
 * left running.
 */
class ShellyProtocol implements DeviceProtocol {
  readonly #client: ShellyClient
  #generation = GEN_2
  #deviceConfig: ShellyConfig | undefined

  constructor(client: ShellyClient) {
    this.#client = client
  }

  async look(call: DeviceCall, only?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const info = await this.#client.ask('/shelly', deviceInfoSchema, call)
    if (!info.ok) return info
    const { mac, gen, type, model = type ?? 'Shelly', fw, ver: firmware = fw } = info.value
    this.#generation = gen === 1 ? GEN_1 : GEN_2
    if (only === undefined) {
      const setup = await this.#generation.setup(this.#client, call)
      if (!setup.ok) return setup
      this.#deviceConfig = setup.value
    }
    const relays = await this.#generation.relays(this.#client, call)
    if (!relays.ok) return relays
    if (relays.value.length === 0)
      return failed('refused', `the ${model} has no relay, or is in cover (roller shutter) mode`)
    const sharedName = relays.value.length === 1 ? this.#deviceConfig?.device : undefined
    const outlets = relays.value.map(({ outlet, on, watts, errors }): OutletReading => {
      const settings = this.#deviceConfig?.relays.get(outlet)
      const faults = faultsOf(errors, settings)
      return { outlet, state: on ? 'on' : 'off', watts, alias: settings?.name ?? sharedName, faults }
    })
    return { ok: true, value: { deviceId: mac.toUpperCase(), model, firmware, transport: `Gen ${gen}`, outlets } }
  }

  async switch(command: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const sent = await this.#generation.set(this.#client, command, call)
    if (!sent.ok) return sent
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

  /** Cancels the timer by setting the current state again without one, because the API has no cancel call. */
  async disarm(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const before = await this.#readRelay(outlet, call)
    if (!before.ok) return before
    if (!before.value.hasTimer) return SUCCESS_OUTCOME
    const command = { outlet, state: before.value.on ? 'on' : 'off' } as const
    const staleAtMs = performance.now() + MAX_STATE_AGE_MS
    const sent = await this.#generation.set(this.#client, command, {
      ...call,
      mayLeave: () => performance.now() < staleAtMs,
    })
    const after = sent.ok ? await this.#readRelay(outlet, call) : sent
    if (!after.ok) return after
    return after.value.hasTimer
      ? failed('refused', 'the timer is still running: disable "auto on" and "auto off" on the device')
      : SUCCESS_OUTCOME
  }

  async #readRelay(outlet: string, call: DeviceCall): Promise<DeviceOutcome<Relay>> {
    const relays = await this.#generation.relays(this.#client, call)
    if (!relays.ok) return relays
    const relay = relays.value.find((each) => each.outlet === outlet)
    return relay === undefined ? failed('no-such-outlet', 'no such outlet') : { ok: true, value: relay }
  }
}
