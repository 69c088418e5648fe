import { isIPv6 } from 'node:net'
import type { z } from 'zod'
import { parseJson } from '../../core/json.ts'
import { type DeviceExchange, reportExchange } from '../../io/device-exchanges.ts'
import { type HttpCall, type HttpResponse, httpCall } from '../../io/http-client/call.ts'
import type { DeviceOutcome } from '../../ports/power-device.ts'
import { type DeviceCall, failed } from './verified-device.ts'

export function formatOrigin(address: string, port: number, scheme: 'http' | 'https' = 'http'): string {
  return `${scheme}://${isIPv6(address) ? `[${address}]` : address}:${port}`
}

export function basicAuthorization(username: string, password: string): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
}

/**
 * Sends one request to a device and returns the response, whatever its HTTP status. On failure, `mayHaveTakenEffect` is
 * true only for a switch command that may have reached the device.
 */
export async function httpRequest(request: HttpCall, call: DeviceCall): Promise<DeviceOutcome<HttpResponse>> {
  const response = await httpCall({ ...request, ...call })
  if (response.ok) {
    reportExchange(() => describeExchange(request, response))
    return { ok: true, value: response }
  }
  const { code, sentence } = response
  const mayHaveTakenEffect = response.mayHaveArrived && call.canSend !== undefined
  if (code !== 'tls') return failed(code, sentence, mayHaveTakenEffect)
  return { ok: false, error: { code: 'unreachable', sentence, mayHaveTakenEffect, isTlsFailure: true } }
}

function describeExchange({ url, body }: HttpCall, { status, headers, text }: HttpResponse): DeviceExchange {
  const target = new URL(url)
  for (const login of ['user', 'password']) target.searchParams.delete(login)
  const location = headers.location?.toString()
  return { kind: 'http', path: target.pathname + target.search, body: body?.toString(), status, location, text }
}

/** Returns the port that a response redirects to, or undefined if it is not a redirect to HTTPS. */
export function httpsRedirectPort({ status, headers }: HttpResponse): number | undefined {
  const target = status >= 300 && status < 400 ? URL.parse(String(headers.location)) : null
  return target?.protocol === 'https:' ? Number(target.port || 443) : undefined
}

/**
 * Parses a 2xx response as JSON and validates it against `schema`. `authErrorMessage` is the error text for a 401 or
 * 403. The body of an error response is never quoted, because it may echo a secret from the request.
 */
export function parseJsonResponse<T>(
  response: DeviceOutcome<HttpResponse>,
  schema: z.ZodType<T>,
  call: DeviceCall,
  authErrorMessage: string,
): DeviceOutcome<T> {
  if (!response.ok) return response
  const { status, text } = response.value
  const isSwitching = call.canSend !== undefined
  if (status === 401 || status === 403) return failed('credentials-refused', authErrorMessage)
  if (status >= 502 && status <= 504)
    return failed('unreachable', `the device is unavailable (HTTP ${status})`, isSwitching)
  if (status >= 300) {
    const redirect =
      httpsRedirectPort(response.value) === undefined
        ? ' (a redirect)'
        : ' (a redirect to HTTPS): use HTTPS in the configuration'
    const hint = status === 404 ? '; check the address and the driver' : status < 400 ? redirect : ''
    return failed('refused', `the device returned HTTP ${status}${hint}`, isSwitching)
  }
  const parsed = schema.safeParse(parseJson(text))
  if (parsed.success) return { ok: true, value: parsed.data }
  return failed('malformed-answer', 'the response is not in the format expected for this device type', isSwitching)
}
