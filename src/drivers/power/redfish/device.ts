import { posix } from 'node:path'
import { z } from 'zod'
import type { HttpResponse } from '../../../io/http-client/call.ts'
import type { DeviceIdentity, DeviceOutcome, OutletReading, PowerDevice } from '../../../ports/power-device.ts'
import { basicAuthorization, formatOrigin, httpRequest, parseJsonResponse } from '../http-request.ts'
import { LoginBackoff } from '../login-backoff.ts'
import {
  type DeviceCall,
  type DeviceProtocol,
  failed,
  SUCCESS_OUTCOME,
  type SwitchCommand,
  sanitizeDeviceText,
  VerifiedDevice,
} from '../verified-device.ts'
import type { RedfishSettings } from './driver.ts'

/*
 * This driver is based on DMTF's mockup public-rackmount1 (Redfish 1.15, ComputerSystem 1.20) in Redfish-Mockup-Server
 * 1.2.6.
 */

type Settings = RedfishSettings & { readonly port: number }

const NO_RESET_ACTION_FAILURE = failed('not-supported', 'the system does not support the ComputerSystem.Reset action')
const LOGIN_REJECTED_MESSAGE = 'the device rejected the username and password'
const MAX_SYSTEMS_IN_MESSAGE = 16
const MAX_REDIRECTS = 3
const RESTORE_POLICIES = new Map<string | undefined, OutletReading['restorePolicy']>([
  ['AlwaysOn', 'on'],
  ['AlwaysOff', 'off'],
  ['LastState', 'last'],
])

/**
 * Links must be absolute paths, not full URLs, so that a response cannot cause the password to be sent to another
 * server.
 */
const pathSchema = z.string().regex(/^\/[!-~]*$/)
const linkSchema = z.object({ '@odata.id': pathSchema }).transform((link) => link['@odata.id'])
const optionalTextSchema = z.unknown().transform(sanitizeDeviceText).optional()

const serviceRootSchema = z.object({ UUID: optionalTextSchema, Systems: linkSchema })
const collectionSchema = z.object({ Members: z.array(linkSchema) })
const resetActionSchema = z.object({
  target: pathSchema,
  'ResetType@Redfish.AllowableValues': z.array(z.string()).catch([]),
})
const computerSystemSchema = z.object({
  UUID: optionalTextSchema,
  SerialNumber: optionalTextSchema,
  Manufacturer: optionalTextSchema,
  Model: optionalTextSchema,
  BiosVersion: optionalTextSchema,
  PowerState: optionalTextSchema,
  PowerRestorePolicy: optionalTextSchema,
  Actions: z.object({ '#ComputerSystem.Reset': resetActionSchema.optional() }).optional(),
})

/**
 * Converts a Redfish `PowerState` to an outlet state, ignoring case because it varies between firmware versions.
 * `PoweringOn` and `PoweringOff` are treated as unknown.
 */
function parsePowerState(powerState: string | undefined): OutletReading['state'] {
  const state = powerState?.toLowerCase()
  if (state === 'on' || state === 'paused') return 'on'
  return state === 'off' ? 'off' : 'unknown'
}

export function createRedfishDevice(name: string, settings: Settings): PowerDevice {
  const options = { name, driver: 'redfish', address: settings.address, timing: settings, hasSlowReads: true }
  return new VerifiedDevice(options, new RedfishProtocol(settings))
}

/**
 * Controls a server over Redfish.
 *
 * Each request uses basic authentication instead of a session, because a BMC allows only a few sessions. If the
 * watchdog crashed, its session would stay open.
 *
 * The driver does not read power consumption, because a sensor that reports 0 W would make a hung host appear to be
 * shut down.
 */
class RedfishProtocol implements DeviceProtocol {
  readonly #settings: Settings
  readonly #loginBackoff = new LoginBackoff(() => performance.now())
  #resetAction: z.output<typeof resetActionSchema> | undefined

  constructor(settings: Settings) {
    this.#settings = settings
  }

  async inspect(call: DeviceCall): Promise<DeviceOutcome<DeviceIdentity>> {
    const root = await this.#readRoot(call)
    if (!root.ok) return root
    const systems = await this.#get(root.value.Systems, collectionSchema, call)
    if (!systems.ok) return systems
    const systemPath = chooseSystem(systems.value.Members, this.#settings.system)
    if (!systemPath.ok) return systemPath
    const systemResult = await this.#get(systemPath.value, computerSystemSchema, call)
    if (!systemResult.ok) return systemResult
    const system = systemResult.value
    this.#resetAction = system.Actions?.['#ComputerSystem.Reset']
    if (this.#resetAction === undefined) return NO_RESET_ACTION_FAILURE
    // The BMC's own ID is preferred, because values from the host's firmware may be missing while the host is off.
    const baseId = root.value.UUID ?? system.UUID ?? system.SerialNumber ?? this.#settings.address
    const restorePolicy = RESTORE_POLICIES.get(system.PowerRestorePolicy)
    const value = {
      deviceId: `${baseId.toLowerCase()}/${getResourceId(systemPath.value)}`,
      model: [system.Manufacturer, system.Model].filter(Boolean).join(' ') || 'Redfish system',
      firmware: system.BiosVersion,
      transport: 'Redfish',
      outlets: [{ outlet: '', state: parsePowerState(system.PowerState), restorePolicy }],
    }
    return { ok: true, value }
  }

  /**
   * Turns the system on or off. The reset types `PushPowerButton` and `GracefulShutdown` are never used: the first
   * toggles the power, and a hung host ignores the second.
   */
  async switch({ state }: SwitchCommand, call: DeviceCall): Promise<DeviceOutcome<void>> {
    if (this.#resetAction === undefined) return NO_RESET_ACTION_FAILURE
    const { target, 'ResetType@Redfish.AllowableValues': allowed } = this.#resetAction
    const onResetType = allowed.includes('ForceOn') && !allowed.includes('On') ? 'ForceOn' : 'On'
    const type = state === 'on' ? onResetType : 'ForceOff'
    let response = await this.#authenticatedRequest(target, call, JSON.stringify({ ResetType: type }))
    // If `On` is rejected and the supported reset types are unknown, try `ForceOn`. A BMC may list its reset types in a
    // separate ActionInfo resource, or not at all.
    if (type === 'On' && allowed.length === 0 && response.ok && response.value.status === 400) {
      response = await this.#authenticatedRequest(target, call, JSON.stringify({ ResetType: 'ForceOn' }))
    }
    if (!response.ok) return response
    const { status } = response.value
    if (status < 300) return SUCCESS_OUTCOME
    if (status === 401) return failed('credentials-refused', LOGIN_REJECTED_MESSAGE)
    if (status === 403)
      return failed(
        'credentials-refused',
        'the BMC user is not allowed to control power: give the user the Operator role',
      )
    // A BMC may return an error if the system is already in the requested state.
    const current = await this.inspect({ signal: call.signal })
    if (current.ok && current.value.outlets[0]?.state === state) return SUCCESS_OUTCOME
    const reason = /"MessageId"\s*:\s*"([\w.]{1,100})"/.exec(response.value.text)?.[1]
    // A BMC may accept the command and then respond with a 302 or 303 redirect to the result.
    const mayHaveLanded = status >= 500 || status === 302 || status === 303
    return failed(
      'refused',
      `the BMC rejected ${type} with HTTP ${status}${reason ? ` (${reason})` : ''}`,
      mayHaveLanded,
    )
  }

  /**
   * Reads the Redfish service root. The first request has no credentials, so that the password is not sent to a server
   * that is not a BMC. The service root is public, so a successful read does not prove that the credentials are valid.
   */
  async #readRoot(call: DeviceCall): Promise<DeviceOutcome<z.output<typeof serviceRootSchema>>> {
    const response = await this.#request('/redfish/v1/', call)
    if (response.ok && response.value.status === 401) return this.#get('/redfish/v1/', serviceRootSchema, call)
    if (response.ok && !this.#settings.https && String(response.value.headers.location).startsWith('https:')) {
      return failed('refused', 'the BMC redirects to HTTPS: remove `https: false`, and check the port')
    }
    if (!response.ok && response.error.isTlsFailure === true) {
      return failed(
        response.error.code,
        `${response.error.sentence}. If you trust the BMC's certificate, pin it with tls.fingerprint`,
      )
    }
    return parseJsonResponse(response, serviceRootSchema, call, 'the BMC denied access to Redfish')
  }

  async #get<T>(resource: string, schema: z.ZodType<T>, call: DeviceCall): Promise<DeviceOutcome<T>> {
    const response = await this.#authenticatedRequest(resource, call)
    const isForbidden = response.ok && response.value.status === 403
    return parseJsonResponse(
      response,
      schema,
      call,
      isForbidden ? "the BMC denied access: check the user's role and the BMC's license" : LOGIN_REJECTED_MESSAGE,
    )
  }

  async #authenticatedRequest(resource: string, call: DeviceCall, body?: string): Promise<DeviceOutcome<HttpResponse>> {
    const authorization = basicAuthorization(this.#settings.username, this.#settings.password.reveal())
    const backoffReason = this.#loginBackoff.getBlockReason(authorization)
    if (backoffReason !== undefined) return failed('credentials-refused', backoffReason)
    const response = await this.#request(resource, call, { Authorization: authorization }, body)
    if (response.ok && response.value.status === 401) this.#loginBackoff.recordRejection(authorization)
    else if (response.ok && response.value.status < 300) this.#loginBackoff.recordSuccess()
    return response
  }

  async #request(
    resource: string,
    call: DeviceCall,
    authHeaders: object = {},
    body?: string,
  ): Promise<DeviceOutcome<HttpResponse>> {
    const { address, port, https, tls, timeout } = this.#settings
    let url = formatOrigin(address, port, https ? 'https' : 'http') + resource
    const headers = {
      Accept: 'application/json',
      'OData-Version': '4.0',
      ...(body && { 'Content-Type': 'application/json' }),
      ...authHeaders,
    }
    for (let redirects = 0; ; redirects += 1) {
      const response = await httpRequest({ url, headers, body, tls, timeoutMs: timeout }, call)
      const next = response.ok && redirects < MAX_REDIRECTS && resolveRedirect(response.value, url, body !== undefined)
      if (!next) return response
      url = next
    }
  }
}

/**
 * Returns the URL to follow for a redirect, or undefined if the redirect must not be followed. The URL always has the
 * configured scheme, address and port.
 *
 * A redirect of a power command may only add or remove a trailing slash, as some firmware does. Following any other
 * redirect could switch the wrong system.
 */
function resolveRedirect({ status, headers }: HttpResponse, url: string, isCommand: boolean): string | undefined {
  if (![301, 302, 307, 308].includes(status) || typeof headers.location !== 'string') return undefined
  const [from, to] = [new URL(url), URL.parse(headers.location, url)]
  if (to === null || to.pathname === from.pathname) return undefined
  const isSameResource = to.pathname.replace(/\/$/, '') === from.pathname.replace(/\/$/, '')
  return isSameResource || (!isCommand && to.origin === from.origin) ? from.origin + to.pathname : undefined
}

const getResourceId = (resource: string) => sanitizeDeviceText(posix.basename(resource))

/**
 * Selects the system to control. If the BMC manages several, the `system` setting is required, because defaulting to
 * the first could switch the wrong host.
 */
function chooseSystem(members: readonly string[], systemId: string | undefined): DeviceOutcome<string> {
  const [match, ...otherMatches] = members.filter(
    (member) => systemId === undefined || getResourceId(member) === systemId,
  )
  if (match !== undefined && otherMatches.length === 0) return { ok: true, value: match }
  if (members.length === 0) return failed('refused', 'the BMC lists no systems')
  const problem =
    systemId === undefined ? `the BMC manages ${members.length} systems` : `the BMC has no system ${systemId}`
  return failed(
    'refused',
    `${problem}: set system to one of ${members.slice(0, MAX_SYSTEMS_IN_MESSAGE).map(getResourceId).join(', ')}`,
  )
}
