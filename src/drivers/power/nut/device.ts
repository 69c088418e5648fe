import { NutConnection } from '../../../clients/nut/connection.ts'
import type { NutFailure, NutOutcome } from '../../../clients/nut/protocol.ts'
import { sanitizeLine } from '../../../core/escape.ts'
import type {
  DeviceErrorCode,
  DeviceIdentity,
  DeviceOutcome,
  OutletReading,
  PowerDevice,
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
import type { NutOutletSettings } from './driver.ts'

// This driver is based on docs/nut-names.txt, server/netinstcmd.c, server/netuser.c and drivers/snmp-ups.c in NUT
// 2.8.5.

/**
 * Matches the command that turns off one outlet or outlet group. It excludes outlet 0 and commands without an outlet
 * number, because they switch the whole device.
 */
const OFF_COMMAND_PATTERN = /^outlet\.((?:group\.)?[1-9]\d*)\.load\.off$/

const ERROR_CODE_BY_FAILURE: Readonly<Record<NutFailure, DeviceErrorCode>> = {
  unreachable: 'unreachable',
  timeout: 'timeout',
  tls: 'unreachable',
  broken: 'malformed-answer',
  'access-denied': 'credentials-refused',
  'unknown-ups': 'refused',
  'data-stale': 'unreachable',
  'driver-not-connected': 'unreachable',
  'not-supported': 'not-supported',
  refused: 'refused',
}

/**
 * Matches the outlet states that clearly mean on or off, including the variants that the bcmxcp driver reports (older
 * versions use `On` and `Off`). Any other state, such as `pendingOn`, `cycling`, `lockon` or `failed and closed`, is
 * treated as unknown.
 */
const STATUS_PATTERN = /^(on|off)(?:\/closed|\/open| with pending)?$/

type Variables = ReadonlyMap<string, string | undefined>

export function createNutDevice(name: string, settings: NutOutletSettings): PowerDevice {
  const options = { name, driver: 'nut', address: `${settings.upsName}@${settings.server}`, timing: settings }
  return new VerifiedDevice(options, new NutProtocol(settings))
}

/**
 * Switches outlets through upsd. upsd returns the values from its driver's last poll (up to 30 s old by default) and
 * cannot be forced to poll again. After a command, the outlet's state is therefore reported as unknown until it changes
 * or `verifyWithin` has passed. By then, the driver should have polled again or marked its data as stale.
 */
class NutProtocol implements DeviceProtocol {
  readonly #settings: NutOutletSettings
  readonly #unconfirmedOutlets = new Map<string, { readonly status: string | undefined; readonly untilMs: number }>()
  #variables: Variables = new Map()
  #commands: ReadonlySet<string> = new Set()

  constructor(settings: NutOutletSettings) {
    this.#settings = settings
  }

  async inspect(call: DeviceCall, onlyOutlet?: string): Promise<DeviceOutcome<DeviceIdentity>> {
    const { upsName, server, checkLogin } = this.#settings
    const loadResult = await this.#withConnection(call, (upsd) =>
      this.#loadVariablesAndCommands(upsd, checkLogin && onlyOutlet === undefined),
    )
    if (!loadResult.ok) return loadResult
    const outlets = [...this.#commands]
      .flatMap((command) => OFF_COMMAND_PATTERN.exec(command)?.[1] ?? [])
      .filter((outlet) => this.#commands.has(`outlet.${outlet}.load.on`))
      .sort((a, b) => a.length - b.length || (a < b ? -1 : 1))
      .map((outlet) => this.#buildOutletReading(outlet))
    if (outlets.length === 0) return failed('refused', 'the device has no switchable outlets: see `upscmd -l`')
    const model = this.#firstDefinedVariable('device.model', 'ups.model') ?? 'NUT device'
    const deviceId =
      this.#firstDefinedVariable('device.serial', 'ups.serial', 'device.macaddr') ?? `${model} ${upsName}@${server}`
    return {
      ok: true,
      value: { deviceId, model, firmware: this.#firstDefinedVariable('ups.firmware'), transport: 'NUT', outlets },
    }
  }

  async switch({ outlet, state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    const result = await this.#sendInstantCommand(call, `outlet.${outlet}.load.${state}`)
    if (result.ok || result.error.mayHaveTakenEffect) {
      const untilMs = performance.now() + this.#settings.verifyWithin
      this.#unconfirmedOutlets.set(outlet, { status: this.#firstDefinedVariable(`outlet.${outlet}.status`), untilMs })
    }
    return result
  }

  /**
   * Starts the device's power-on timer if the `timer` setting is enabled. It is opt-in because NUT forwards the delay
   * unchanged and not every model interprets it as seconds.
   */
  async arm(outlet: string, seconds: number, call: DeviceCall): Promise<DeviceOutcome<void>> {
    if (!this.#settings.timer)
      return failed('not-supported', 'the built-in timer is disabled (`timer` is not set to true)')
    return this.#sendInstantCommand(call, `outlet.${outlet}.load.on.delay`, String(seconds))
  }

  disarm(outlet: string, call: DeviceCall): Promise<DeviceOutcome<void>> {
    return this.arm(outlet, -1, call)
  }

  async #loadVariablesAndCommands(upsd: NutConnection, shouldLogIn: boolean): Promise<DeviceOutcome<void>> {
    const { upsName } = this.#settings
    // Use LOGIN to verify the password. upsd checks passwords only for commands that require authentication, and all
    // other such commands affect the device.
    const login = shouldLogIn ? await upsd.sendCommand('LOGIN', upsName) : undefined
    if (login?.ok === false && login.code === 'access-denied') {
      return failed(
        'credentials-refused',
        'upsd rejected the login: check the password, and that the user has `upsmon secondary`',
      )
    }
    const variables = await upsd.list('VAR', upsName)
    if (!variables.ok) return toDeviceFailure(variables)
    const commands = await upsd.list('CMD', upsName)
    if (!commands.ok) return toDeviceFailure(commands)
    this.#variables = new Map(variables.value.map(([, , name = '', value]) => [name, value]))
    this.#commands = new Set(commands.value.map(([, , name = '']) => name))
    return SUCCESS_OUTCOME
  }

  #firstDefinedVariable(...names: readonly string[]): string | undefined {
    return names.map((name) => sanitizeDeviceText(this.#variables.get(name))).find((value) => value !== undefined)
  }

  #buildOutletReading(outlet: string): OutletReading {
    const status = this.#firstDefinedVariable(`outlet.${outlet}.status`)
    const unconfirmed = this.#unconfirmedOutlets.get(outlet)
    if (unconfirmed !== undefined && (unconfirmed.status !== status || performance.now() >= unconfirmed.untilMs))
      this.#unconfirmedOutlets.delete(outlet)
    const alias = this.#firstDefinedVariable(`outlet.${outlet}.desc`, `outlet.${outlet}.name`)
    const state = STATUS_PATTERN.exec(status?.toLowerCase() ?? '')?.[1]
    if (this.#unconfirmedOutlets.has(outlet) || (state !== 'on' && state !== 'off'))
      return { outlet, alias, state: 'unknown' }
    const watts = Number(this.#firstDefinedVariable(`outlet.${outlet}.realpower`))
    return { outlet, alias, state, watts: Number.isFinite(watts) && watts >= 0 ? watts : undefined }
  }

  #sendInstantCommand(call: DeviceCall, ...args: readonly string[]): Promise<DeviceOutcome<void>> {
    return this.#withConnection(call, async (upsd) => {
      if (call.canSend?.() === false) return failed('timeout', 'the command could not be sent in time')
      const result = await upsd.sendCommand('INSTCMD', this.#settings.upsName, ...args)
      // If the connection is still open, upsd replied with ERR and did not forward the command.
      return result.ok ? SUCCESS_OUTCOME : toDeviceFailure(result, upsd.closed)
    })
  }

  async #withConnection(
    { signal }: DeviceCall,
    work: (upsd: NutConnection) => Promise<DeviceOutcome<void>>,
  ): Promise<DeviceOutcome<void>> {
    const { server: host, upsName: name, timeout } = this.#settings
    const opened = await NutConnection.open({ ...this.#settings, name, host }, timeout, signal)
    const outcome = opened.ok ? await work(opened.value).finally(() => opened.value.close()) : toDeviceFailure(opened)
    return outcome.ok || !signal.aborted
      ? outcome
      : failed('aborted', 'the operation was cancelled', outcome.error.mayHaveTakenEffect)
  }
}

function toDeviceFailure(
  { code, sentence }: NutOutcome<never> & { ok: false },
  mayHaveLanded = false,
): DeviceOutcome<never> {
  return failed(ERROR_CODE_BY_FAILURE[code], sanitizeLine(sentence.replace(/\.$/, '')), mayHaveLanded)
}
