import { z } from 'zod'
import type { HttpResponse } from '../../../io/http-client/call.ts'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { httpRequest } from '../http-request.ts'
import type { DeviceCall } from '../verified-device.ts'
import type { HomeAssistantSettings } from './driver.ts'

// The settings for Home Assistant's REST API (homeassistant/components/api/__init__.py in home-assistant/core,
// 01fae90).

export type ApiSettings = Pick<HomeAssistantSettings, 'url' | 'token' | 'tls' | 'timeout'>

export const DEFAULT_PORT = 8123

export const TOKEN_REJECTED_MESSAGE =
  'the token was rejected: create a long-lived access token in your Home Assistant profile'

export const entityStateSchema = z.object({
  entity_id: z.string(),
  state: z.string(),
  last_changed: z.string(),
  attributes: z.record(z.string(), z.unknown()),
})

export type EntityState = z.output<typeof entityStateSchema>

/** Sends a GET request, or a POST request if `body` is given. */
export async function callHomeAssistantApi(
  { url, token, tls, timeout: timeoutMs }: ApiSettings,
  path: string,
  call: DeviceCall,
  { body, maxResponseBytes }: { readonly body?: object; readonly maxResponseBytes?: number } = {},
): Promise<DeviceOutcome<HttpResponse>> {
  const headers = { authorization: `Bearer ${token.reveal()}`, 'content-type': 'application/json' }
  const address = `${url.replace(/\/$/, '')}/api/${path}`
  const response = await httpRequest(
    { url: address, headers, tls, timeoutMs, maxResponseBytes, body: body && JSON.stringify(body) },
    call,
  )
  if (response.ok) return response
  const { error } = response
  const target = URL.parse(url)
  if (error.code !== 'unreachable' || error.isTlsFailure || Number(target?.port) !== DEFAULT_PORT) return response
  // Since 2026.8, a new installation closes the former port after its onboarding (home-assistant/core#174278).
  const sentence = `${error.sentence}; a new Home Assistant OS listens on port 80: try http://${target?.hostname}`
  return { ok: false, error: { ...error, sentence } }
}

const WATTS_BY_UNIT = new Map<unknown, number>(Object.entries({ W: 1, kW: 1000, mW: 0.001 }))

/** Returns the sensor's value in watts, or undefined if it is unavailable or does not measure power. */
export function parseSensorWatts(sensor: EntityState | undefined): number | undefined {
  const factor = WATTS_BY_UNIT.get(sensor?.attributes.unit_of_measurement)
  if (sensor === undefined || factor === undefined || !/^\d{1,9}(?:\.\d+)?$/.test(sensor.state)) return undefined
  return Number(sensor.state) * factor
}

/**
 * Returns the state of a switch. A switch with `assumed_state` is reported as unknown, because its state only reflects
 * the last command.
 */
export function toSwitchState({ state, attributes }: EntityState): 'on' | 'off' | 'unknown' {
  return attributes.assumed_state !== true && (state === 'on' || state === 'off') ? state : 'unknown'
}
