import { posix } from 'node:path'
import { z } from 'zod'
import type { HttpResponse } from '../../../io/http-client/call.ts'
import type { DeviceIdentity, DeviceOutcome, OutletReading, PowerDevice } from '../../../ports/power-device.ts'
import { basicAuthorization, httpRequest, jsonOf, originOf } from '../http-request.ts'
import { LoginBackoff } from '../login-pause.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  DONE,
  deviceText,
  failed,
  type SwitchCommand,
  VerifiedDevice,
} from '../verified-device.ts'
import type { RedfishSettings } from './driver.ts'

/*
 * This driver is based on DMTF's mockup public-rackmount1 (Redfish 1.15, ComputerSystem 1.20) in Redfish-Mockup-Server
 * 1.2.6.
 */

type Settings = RedfishSettings & { readonly port: number }

const NO_RESET = failed('not-supported', 'its system has no ComputerSystem.Reset action')
const LOGIN_REFUSED = 'it refuses the username and password'
const MAX_SYSTEMS_NAMED = 16
const MAX_REDIRECTS = 3

/** Only links that are paths are followed, so that a response cannot direct the password to another server. */
const path = z.string().regex(/^\/[!-~]*$/)
const link = z.object({ '@odata.id': path }).transform((one) => one['@odata.id'])
const text = z.unknown().transform(deviceText).optional()

const serviceRoot = z.object({ UUID: text, Systems: link })
const collection = z.object({ Members: z.array(link) })
const resetAction = z.object({ target: path, 'ResetType@Redfish.AllowableValues': z.array(z.string()).catch([]) })
const computerSystem = z.object({
  UUID: text,
  SerialNumber: text,
  Manufacturer: text,
  Model: text,
  BiosVersion: text,
  PowerState: text,
  Actions: z.object({ '#ComputerSystem.Reset': resetAction.optional() }).optional(),
})

/** Maps a power state, ignoring case because firmware varies. `PoweringOn` and `PoweringOff` count as unknown. */
function stateOf(powerState: string | undefined): OutletReading['state'] {
  const state = powerState?.toLowerCase()
  if (state === 'on' || state === 'paused') return 'on'
  return state === 'off' ? 'off' : 'unknown'
}

export function createRedfish(name: string, settings: Settings): PowerDevice {
  const facts = { name, driver: 'redfish', address: settings.address, timing: settings, readsSlowly: true }
  return new VerifiedDevice(facts, new Redfish(settings))
}

/**
 * Controls a system over Redfish. It authenticates each request, because a BMC has few sessions and a crash would leak
 * one. It does not read watts, because a sensor that reports 0 would make a hung host look shut down.
 */
class Redfish implements DeviceProtocol {
  readonly #settings: Settings
  readonly #pause = new LoginBackoff(() => performance.now())
  #reset: z.output<typeof resetAction> | undefined

  constructor(settings: Settings) {
    this.#settings = settings
  }

  async look(call: DeviceCall): Promise<DeviceOutcome<DeviceIdentity>> {
    const root = await this.#readRoot(call)
    if (!root.ok) return root
    const systems = await this.#get(root.value.Systems, collection, call)
    if (!systems.ok) return systems
    const chosen = chooseSystem(systems.value.Members, this.#settings.system)
    if (!chosen.ok) return chosen
    const read = await this.#get(chosen.value, computerSystem, call)
    if (!read.ok) return read
    const system = read.value
    this.#reset = system.Actions?.['#ComputerSystem.Reset']
    if (this.#reset === undefined) return NO_RESET
    // The BMC's own ID is preferred, because values from the host's firmware may be missing while the host is off.
    const owner = root.value.UUID ?? system.UUID ?? system.SerialNumber ?? this.#settings.address
    const value = {
      deviceId: `${owner.toLowerCase()}/${idOf(chosen.value)}`,
      model: [system.Manufacturer, system.Model].filter(Boolean).join(' ') || 'Redfish system',
      firmware: system.BiosVersion,
      transport: 'Redfish',
      outlets: [{ outlet: '', state: stateOf(system.PowerState) }],
    }
    return { ok: true, value }
  }

  /**
   * Switches the power. It never uses `PushPowerButton`, which toggles, or `GracefulShutdown`, which a hung host
   * ignores.
   */
  async switch({ state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    if (this.#reset === undefined) return NO_RESET
    const { target, 'ResetType@Redfish.AllowableValues': allowed } = this.#reset
    const on = allowed.includes('ForceOn') && !allowed.includes('On') ? 'ForceOn' : 'On'
    const type = state === 'on' ? on : 'ForceOff'
    let answer = await this.#withLogin(target, call, JSON.stringify({ ResetType: type }))
    // A BMC may list its reset types in a separate ActionInfo resource, or not at all.
    if (type === 'On' && allowed.length === 0 && answer.ok && answer.value.status === 400) {
      answer = await this.#withLogin(target, call, JSON.stringify({ ResetType: 'ForceOn' }))
    }
    if (!answer.ok) return answer
    const { status } = answer.value
    if (status < 300) return DONE
    if (status === 401) return failed('credentials-refused', LOGIN_REFUSED)
    if (status === 403)
      return failed('credentials-refused', 'its user may not control power: give it the role Operator')
    // A BMC may return an error if the system is already in the requested state.
    const now = await this.look({ signal: call.signal })
    if (now.ok && now.value.outlets[0]?.state === state) return DONE
    const reason = /"MessageId"\s*:\s*"([\w.]{1,100})"/.exec(answer.value.text)?.[1]
    // 302 and 303 may point to the result of a command that was accepted.
    const mayHaveLanded = status >= 500 || status === 302 || status === 303
    return failed('refused', `it rejected ${type} with HTTP ${status}${reason ? ` (${reason})` : ''}`, mayHaveLanded)
  }

  /**
   * Reads the service root without credentials first, so that the password is not sent to a server that is not a BMC.
   * The root is public, so a success does not validate the login.
   */
  async #readRoot(call: DeviceCall): Promise<DeviceOutcome<z.output<typeof serviceRoot>>> {
    const answer = await this.#request('/redfish/v1/', call)
    if (answer.ok && answer.value.status === 401) return this.#get('/redfish/v1/', serviceRoot, call)
    if (answer.ok && !this.#settings.https && String(answer.value.headers.location).startsWith('https:')) {
      return failed('refused', 'it redirects to HTTPS: remove `https: false`, and check the port')
    }
    if (!answer.ok && /certificate|CERT|UNABLE_TO_VERIFY/.test(answer.error.sentence)) {
      return failed(
        answer.error.code,
        `${answer.error.sentence}. If the certificate is the BMC's, pin it with tls.fingerprint`,
      )
    }
    return jsonOf(answer, serviceRoot, call, 'it denies access to Redfish')
  }

  async #get<T>(resource: string, shape: z.ZodType<T>, call: DeviceCall): Promise<DeviceOutcome<T>> {
    const answer = await this.#withLogin(resource, call)
    const isForbidden = answer.ok && answer.value.status === 403
    return jsonOf(
      answer,
      shape,
      call,
      isForbidden ? "it denies access: check the user's role and the BMC's license" : LOGIN_REFUSED,
    )
  }

  async #withLogin(resource: string, call: DeviceCall, body?: string): Promise<DeviceOutcome<HttpResponse>> {
    const authorization = basicAuthorization(this.#settings.username, this.#settings.password.reveal())
    const paused = this.#pause.holds(authorization)
    if (paused !== undefined) return failed('credentials-refused', paused)
    const answer = await this.#request(resource, call, { Authorization: authorization }, body)
    if (answer.ok && answer.value.status === 401) this.#pause.refused(authorization)
    else if (answer.ok && answer.value.status < 300) this.#pause.accepted()
    return answer
  }

  async #request(
    resource: string,
    call: DeviceCall,
    login: object = {},
    body?: string,
  ): Promise<DeviceOutcome<HttpResponse>> {
    const { address, port, https, tls, timeout } = this.#settings
    let url = originOf(address, port, https ? 'https' : 'http') + resource
    const headers = {
      Accept: 'application/json',
      'OData-Version': '4.0',
      ...(body && { 'Content-Type': 'application/json' }),
      ...login,
    }
    for (let redirects = 0; ; redirects += 1) {
      const answer = await httpRequest({ url, headers, body, tls, timeoutMs: timeout }, call)
      const next = answer.ok && redirects < MAX_REDIRECTS && redirectOf(answer.value, url, body !== undefined)
      if (!next) return answer
      url = next
    }
  }
}

/**
 * Returns the URL at which to repeat a redirected request, for example on firmware that requires a trailing slash. The
 * result always has the configured scheme, address and port. A command is repeated only at the same resource, so that a
 * redirect cannot switch another system.
 */
function redirectOf({ status, headers }: HttpResponse, url: string, isCommand: boolean): string | undefined {
  if (![301, 302, 307, 308].includes(status) || typeof headers.location !== 'string') return undefined
  const [from, to] = [new URL(url), URL.parse(headers.location, url)]
  if (to === null || to.pathname === from.pathname) return undefined
  const isSameResource = to.pathname.replace(/\/$/, '') === from.pathname.replace(/\/$/, '')
  return isSameResource || (!isCommand && to.origin === from.origin) ? from.origin + to.pathname : undefined
}

const idOf = (resource: string) => deviceText(posix.basename(resource))

/**
 * Selects the system to control. If there are several, one must be configured, because the first may be another host.
 */
function chooseSystem(members: readonly string[], wanted: string | undefined): DeviceOutcome<string> {
  const [only, ...more] = members.filter((member) => wanted === undefined || idOf(member) === wanted)
  if (only !== undefined && more.length === 0) return { ok: true, value: only }
  if (members.length === 0) return failed('refused', 'it lists no system')
  const problem = wanted === undefined ? `it manages ${members.length} systems` : `it has no system ${wanted}`
  return failed(
    'refused',
    `${problem}: set system to one of ${members.slice(0, MAX_SYSTEMS_NAMED).map(idOf).join(', ')}`,
  )
}
