import { z } from 'zod'
import {
  type DeviceIdentity,
  type DeviceOutcome,
  type OutletReading,
  type PowerDevice,
  reportedFaults,
} from '../../../ports/power-device.ts'
import { httpRequest, originOf, parseJsonResponse } from '../http-request.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  failed,
  SUCCESS_OUTCOME,
  type SwitchCommand,
  sanitizeDeviceText,
  VerifiedDevice,
} from '../verified-device.ts'
import type { TasmotaSettings } from './driver.ts'

// This driver is based on Tasmota's CmndStatus, CmndTimedPower (added in 13.3.0.4), HandleHttpCommand and
// HttpCheckPriviledgedAccess. OpenBeken imitates this API but returns `{}` for every unknown command
// (JSON_ProcessCommandReply).

const jsonObjectSchema = z.record(z.string(), z.unknown())

/** A bit mask with one bit per relay, given as a number or as binary digits. */
const bitMaskSchema = z.union([
  z.int(),
  z
    .string()
    .regex(/^[01]{1,32}$/)
    .transform((digits) => Number.parseInt(digits, 2)),
])

/** The response to `PulseTime`. Old firmware reports only the first relay. */
const pulseTimeSchema = z.union([
  z.object({ PulseTime: z.object({ Set: z.array(z.number()) }) }).transform(({ PulseTime }) => PulseTime.Set),
  z.object({ PulseTime1: z.object({ Set: z.number() }) }).transform(({ PulseTime1 }) => [PulseTime1.Set]),
])

/**
 * The result of querying `PulseTime`. Every Tasmota version supports it, so an empty response indicates other firmware.
 */
type PulseTimeSettings = { readonly times: readonly number[]; readonly isIgnored: boolean }

const statusSchema = z.object({
  Status: z.object({
    FriendlyName: z.array(z.unknown()).catch([]),
    // The bit mask is needed if `StateText` has replaced the words ON and OFF.
    Power: bitMaskSchema,
    PowerLock: bitMaskSchema.catch(0),
    PowerOnState: z.int().optional().catch(undefined),
    SaveState: z.int().optional().catch(undefined),
  }),
  StatusFWR: jsonObjectSchema,
  StatusNET: z.object({ Mac: z.string().regex(/^[0-9A-F:]{17}$/i) }),
  StatusSNS: z
    .object({ ENERGY: z.object({ Power: z.union([z.number(), z.array(z.number())]) }) })
    .optional()
    .catch(undefined),
  StatusSTS: jsonObjectSchema,
})

export function createTasmota(name: string, settings: TasmotaSettings): PowerDevice {
  const facts = { name, driver: 'tasmota', address: settings.address, timing: settings }
  return new VerifiedDevice(facts, new TasmotaProtocol(settings))
}

/**
 * Controls a Tasmota device. The timer is `TimedPower`, which is used only to turn an outlet back on. `PulseTime` is
 * never set, because it is persistent and turns a relay off.
 */
class TasmotaProtocol implements DeviceProtocol {
  readonly #settings: TasmotaSettings
  #pulseTimes: PulseTimeSettings = { times: [], isIgnored: false }

  constructor(settings: TasmotaSettings) {
    this.#settings = settings
  }

  async look(call: DeviceCall, only?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const answer = await this.#command('Status 0', call)
    if (!answer.ok) return answer
    const { data } = statusSchema.safeParse(answer.value)
    if (data === undefined) return failed('malformed-answer', 'the response is not a valid Tasmota status')
    if (only === undefined) await this.#readPulseTimes(call)
    const outlets = outletsOf(data, this.#pulseTimes)
    if (outlets.length === 0) return failed('refused', 'the device has no relay: check its template')
    const firmware = sanitizeDeviceText(data.StatusFWR.Version)
    return {
      ok: true,
      value: { deviceId: data.StatusNET.Mac.toUpperCase(), model: 'Tasmota', firmware, transport: 'HTTP', outlets },
    }
  }

  async switch({ outlet, state, onAfterSeconds }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const plain = `Power${outlet} ${state === 'on' ? 1 : 0}`
    const command = onAfterSeconds === undefined ? plain : `TimedPower${outlet} ${onAfterSeconds * 1000},0`
    const sent = await this.#command(command, call)
    return sent.ok ? SUCCESS_OUTCOME : sent
  }

  /**
   * Checks that the firmware supports a power-on timer by sending the command that clears the timer. The timer is
   * started later, as part of the power-off command.
   */
  async arm(outlet: string, seconds: number, call: DeviceCall): Promise<DeviceOutcome<void>> {
    if (seconds * 1000 >= 2 ** 31) return failed('not-supported', 'the delay is too long for the built-in timer')
    return this.disarm(outlet, call)
  }

  async disarm(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const cleared = await this.#command(`TimedPower${outlet}`, call)
    if (!cleared.ok) return cleared
    // Firmware that ignores `TimedPower` would also ignore a power-off that is sent with that command.
    const isKnown = Object.keys(cleared.value).some((key) => /^TimedPower/i.test(key))
    return isKnown ? SUCCESS_OUTCOME : failed('not-supported', 'the device ignores the TimedPower command')
  }

  /**
   * Queries `PulseTime` without changing it. On failure the previous result is kept, so that the outlet can still be
   * turned on.
   */
  async #readPulseTimes(call: DeviceCall): Promise<void> {
    const answer = await this.#command('PulseTime', call)
    if (!answer.ok) return
    const times = pulseTimeSchema.safeParse(answer.value).data ?? []
    this.#pulseTimes = { times, isIgnored: Object.keys(answer.value).length === 0 }
  }

  async #command(cmnd: string, call: DeviceCall): Promise<DeviceOutcome<z.output<typeof jsonObjectSchema>>> {
    const { address, port, username, password, timeout: timeoutMs } = this.#settings
    const origin = originOf(address, port)
    const login = password === undefined ? {} : { user: username, password: password.reveal() }
    const query = Object.entries({ ...login, cmnd }).map(([key, value]) => `${key}=${encodeURIComponent(value)}`)
    // With "HTTP API enable" off, Tasmota accepts only requests that name the device as their referrer.
    const request = { url: `${origin}/cm?${query.join('&')}`, headers: { referer: `${origin}/` }, timeoutMs }
    const refused =
      password === undefined
        ? 'the device requires a login: set `password`'
        : 'the device rejected the login: check `password`'
    const answer = parseJsonResponse(await httpRequest(request, call), jsonObjectSchema, call, refused)
    if (!answer.ok) return answer
    const warning = sanitizeDeviceText(answer.value.WARNING)
    // Older firmware rejects a login with status 200.
    if (warning?.includes('password=')) return failed('credentials-refused', refused)
    if (warning !== undefined) return failed('refused', `the device reports: ${warning}`, call.mayLeave !== undefined)
    if (answer.value.Command === undefined) return answer
    return failed(
      answer.value.Command === 'Unknown' ? 'not-supported' : 'refused',
      `the device rejected the command ${cmnd}`,
    )
  }
}

function outletsOf(
  { Status, StatusSNS, StatusSTS }: z.output<typeof statusSchema>,
  pulses: PulseTimeSettings,
): OutletReading[] {
  const relays = Object.keys(StatusSTS).filter((key) => /^POWER(?:[1-9]\d?)?$/.test(key))
  const meters = [StatusSNS?.ENERGY.Power ?? []].flat()
  return relays.map((key) => {
    const index = Number(key.slice('POWER'.length) || 1) - 1
    const word = StatusSTS[key]
    const isOn = word === 'ON' || (word !== 'OFF' && ((Status.Power >>> index) & 1) === 1)
    return {
      outlet: String(index + 1),
      state: isOn ? 'on' : 'off',
      // A single meter for a whole strip cannot be attributed to one outlet.
      watts: meters.length === relays.length ? meters[index] : undefined,
      alias: sanitizeDeviceText(Status.FriendlyName[index]),
      faults: faultsOf(Status, pulses, index),
    }
  })
}

/**
 * Returns the relay's faults. `PowerOnState` is 0 for off, 1 for on, 2 for toggle, 3 for the saved state, 4 for locked
 * on, and 5 for on after an inverted `PulseTime`.
 */
function faultsOf(
  settings: z.output<typeof statusSchema>['Status'],
  pulses: PulseTimeSettings,
  index: number,
): OutletReading['faults'] {
  const { PowerLock, PowerOnState, SaveState } = settings
  const isLocked = ((PowerLock >>> index) & 1) === 1
  const pulse = pulses.times[index] ?? 0
  const startsOff = PowerOnState === 0 || PowerOnState === 2 || (PowerOnState === 5 && pulse === 0)
  const forgets = PowerOnState === 3 && SaveState === 0
  return reportedFaults({
    locked: PowerOnState === 4 ? 'PowerOnState 4 locks the relay' : isLocked && `PowerLock${index + 1} is set`,
    'auto-off': pulse > 0 && PowerOnState !== 5 && `PulseTime${index + 1} is ${pulse}`,
    'stays-off': startsOff
      ? `PowerOnState is ${PowerOnState}`
      : forgets && 'SetOption0 is off, so the state is not saved',
    'ignores-commands': pulses.isIgnored && 'its firmware acknowledges Tasmota commands that it does not support',
  })
}
