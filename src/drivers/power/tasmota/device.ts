import { z } from 'zod'
import {
  buildReportedFaults,
  type DeviceIdentity,
  type DeviceOutcome,
  type OutletReading,
  type PowerDevice,
} from '../../../ports/power-device.ts'
import { formatOrigin, httpRequest, parseJsonResponse } from '../http-request.ts'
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
 * The result of querying `PulseTime`. `isCommandUnsupported` is true if the response was empty. Every Tasmota version
 * supports the command, so an empty response means that the device runs different firmware.
 */
type PulseTimeSettings = { readonly times: readonly number[]; readonly isCommandUnsupported: boolean }

const statusSchema = z.object({
  Status: z.object({
    FriendlyName: z.array(z.unknown()).catch([]),
    // The relay states as a bit mask. It is used if the `StateText` setting has replaced the words ON and OFF.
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

export function createTasmotaDevice(name: string, settings: TasmotaSettings): PowerDevice {
  const options = { name, driver: 'tasmota', address: settings.address, timing: settings }
  return new VerifiedDevice(options, new TasmotaProtocol(settings))
}

/**
 * Controls a Tasmota device. The power-on timer is implemented with `TimedPower`, which is used only to turn an outlet
 * back on. `PulseTime` is never set, because that setting is persistent and turns the relay off.
 */
class TasmotaProtocol implements DeviceProtocol {
  readonly #settings: TasmotaSettings
  #pulseTimes: PulseTimeSettings = { times: [], isCommandUnsupported: false }

  constructor(settings: TasmotaSettings) {
    this.#settings = settings
  }

  async inspect(call: DeviceCall, onlyOutlet?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const response = await this.#sendCommand('Status 0', call)
    if (!response.ok) return response
    const { data } = statusSchema.safeParse(response.value)
    if (data === undefined) return failed('malformed-answer', 'the response is not a valid Tasmota status')
    if (onlyOutlet === undefined) await this.#readPulseTimes(call)
    const outlets = toOutletReadings(data, this.#pulseTimes)
    if (outlets.length === 0) return failed('refused', 'the device has no relay: check its template')
    const firmware = sanitizeDeviceText(data.StatusFWR.Version)
    return {
      ok: true,
      value: { deviceId: data.StatusNET.Mac.toUpperCase(), model: 'Tasmota', firmware, transport: 'HTTP', outlets },
    }
  }

  async switch({ outlet, state, autoOnDelaySeconds }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const powerCommand = `Power${outlet} ${state === 'on' ? 1 : 0}`
    const command =
      autoOnDelaySeconds === undefined ? powerCommand : `TimedPower${outlet} ${autoOnDelaySeconds * 1000},0`
    const result = await this.#sendCommand(command, call)
    return result.ok ? SUCCESS_OUTCOME : result
  }

  /**
   * Checks that the firmware supports a power-on timer by sending `TimedPower` without arguments. That command clears
   * the timer and does not switch the relay. The timer is started later, as part of the power-off command.
   */
  async arm(outlet: string, seconds: number, call: DeviceCall): Promise<DeviceOutcome<void>> {
    if (seconds * 1000 >= 2 ** 31) return failed('not-supported', 'the delay is too long for the built-in timer')
    return this.disarm(outlet, call)
  }

  async disarm(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const response = await this.#sendCommand(`TimedPower${outlet}`, call)
    if (!response.ok) return response
    // Verify that the firmware recognised `TimedPower`. A timed power-off uses the same command, so firmware without it
    // would ignore the power-off.
    const isSupported = Object.keys(response.value).some((key) => /^TimedPower/i.test(key))
    return isSupported ? SUCCESS_OUTCOME : failed('not-supported', 'the device ignores the TimedPower command')
  }

  /**
   * Reads the `PulseTime` setting. On failure, the previous result is kept and the error is ignored, because the error
   * must not block a power-on.
   */
  async #readPulseTimes(call: DeviceCall): Promise<void> {
    const response = await this.#sendCommand('PulseTime', call)
    if (!response.ok) return
    const times = pulseTimeSchema.safeParse(response.value).data ?? []
    this.#pulseTimes = { times, isCommandUnsupported: Object.keys(response.value).length === 0 }
  }

  async #sendCommand(cmnd: string, call: DeviceCall): Promise<DeviceOutcome<z.output<typeof jsonObjectSchema>>> {
    const { address, port, username, password, timeout: timeoutMs } = this.#settings
    const origin = formatOrigin(address, port)
    const login = password === undefined ? {} : { user: username, password: password.reveal() }
    const query = Object.entries({ ...login, cmnd }).map(([key, value]) => `${key}=${encodeURIComponent(value)}`)
    // With "HTTP API enable" off, Tasmota accepts only requests that name the device as their referrer.
    const request = { url: `${origin}/cm?${query.join('&')}`, headers: { referer: `${origin}/` }, timeoutMs }
    const authErrorMessage =
      password === undefined
        ? 'the device requires a login: set `password`'
        : 'the device rejected the login: check `password`'
    const response = parseJsonResponse(await httpRequest(request, call), jsonObjectSchema, call, authErrorMessage)
    if (!response.ok) return response
    const warning = sanitizeDeviceText(response.value.WARNING)
    // Older firmware returns HTTP 200 even if the login fails, and reports the failure as a warning in the body.
    if (warning?.includes('password=')) return failed('credentials-refused', authErrorMessage)
    if (warning !== undefined) return failed('refused', `the device reports: ${warning}`, call.canSend !== undefined)
    if (response.value.Command === undefined) return response
    return failed(
      response.value.Command === 'Unknown' ? 'not-supported' : 'refused',
      `the device rejected the command ${cmnd}`,
    )
  }
}

function toOutletReadings(
  { Status, StatusFWR, StatusSNS, StatusSTS }: z.output<typeof statusSchema>,
  pulses: PulseTimeSettings,
): OutletReading[] {
  const relays = Object.keys(StatusSTS).filter((key) => /^POWER(?:[1-9]\d?)?$/.test(key))
  const meters = [StatusSNS?.ENERGY.Power ?? []].flat()
  const { UptimeSec } = StatusSTS
  const uptimeMs = typeof UptimeSec === 'number' && UptimeSec > 0 ? UptimeSec * 1000 : undefined
  return relays.map((key) => {
    const index = Number(key.slice('POWER'.length) || 1) - 1
    const stateText = StatusSTS[key]
    const isOn = stateText === 'ON' || (stateText !== 'OFF' && ((Status.Power >>> index) & 1) === 1)
    return {
      outlet: String(index + 1),
      state: isOn ? 'on' : 'off',
      // Report the power draw only if each outlet has its own meter. Some strips have one meter for all outlets.
      watts: meters.length === relays.length ? meters[index] : undefined,
      onForMs: isOn ? uptimeMs : undefined,
      alias: sanitizeDeviceText(Status.FriendlyName[index]),
      faults: detectFaults(Status, pulses, index),
      timer: hasTimedPower(StatusFWR.Version) ? 'part-of-off' : undefined,
    }
  })
}

/** `TimedPower` came with Tasmota 13.4. OpenBeken lacks it, and its version begins with the name of the chip. */
function hasTimedPower(version: unknown): boolean {
  const [major = 0, minor = 0] = String(version).split('.').map(Number)
  return major > 13 || (major === 13 && minor >= 4)
}

/**
 * Returns the relay's faults. `PowerOnState` is 0 for off, 1 for on, 2 for toggle, 3 for the saved state, 4 for locked
 * on, and 5 for on after an inverted `PulseTime`.
 */
function detectFaults(
  settings: z.output<typeof statusSchema>['Status'],
  pulses: PulseTimeSettings,
  index: number,
): OutletReading['faults'] {
  const { PowerLock, PowerOnState, SaveState } = settings
  const isLocked = ((PowerLock >>> index) & 1) === 1
  const pulse = pulses.times[index] ?? 0
  const startsOff = PowerOnState === 0 || PowerOnState === 2 || (PowerOnState === 5 && pulse === 0)
  const losesState = PowerOnState === 3 && SaveState === 0
  return buildReportedFaults({
    locked: PowerOnState === 4 ? 'PowerOnState 4 locks the relay' : isLocked && `PowerLock${index + 1} is set`,
    'auto-off': pulse > 0 && PowerOnState !== 5 && `PulseTime${index + 1} is ${pulse}`,
    'stays-off': startsOff
      ? `PowerOnState is ${PowerOnState}`
      : losesState && 'SetOption0 is off, so the state is not saved',
    'ignores-commands':
      pulses.isCommandUnsupported && 'the device firmware acknowledges Tasmota commands that it does not support',
  })
}
