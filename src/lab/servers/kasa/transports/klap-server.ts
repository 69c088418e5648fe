import { setTimeout } from 'node:timers/promises'
import type { Device } from '../device.ts'
import { parseSequenceNumber } from './http-validation.ts'
import type { KlapSessions, SessionSettings } from './klap-sessions.ts'
import { emptyResponse, jsonResponse, type TransportResult, type WebRequest } from './web-server.ts'

export async function handleKlap(
  device: Device,
  sessions: KlapSessions,
  settings: SessionSettings,
  request: WebRequest,
): Promise<TransportResult> {
  switch (request.url.pathname) {
    case '/app/handshake1': {
      if (device.faults.handshakeDelayMs > 0) await setTimeout(device.faults.handshakeDelayMs)
      const handshake = sessions.begin(request.body, settings)
      if (handshake === undefined) return rejectMalformedRequest(device, `a seed of ${request.body.length} bytes`)
      return {
        status: 200,
        body: handshake.body,
        setCookie: `TP_SESSIONID=${handshake.id};TIMEOUT=${settings.timeoutSeconds}`,
      }
    }
    case '/app/handshake2':
      return emptyResponse(sessions.confirm(request.cookie, request.body) ? 200 : 403)
    case '/app/request':
      return decryptRequest(device, sessions, request)
    case '/app':
      // Firmware that no longer supports AES returns this error to an AES request.
      return jsonResponse({ error_code: 1003 })
    default:
      return emptyResponse(404)
  }
}

function decryptRequest(device: Device, sessions: KlapSessions, { url, cookie, body }: WebRequest): TransportResult {
  const sequence = parseSequenceNumber(url)
  if (sequence === undefined) return rejectMalformedRequest(device, `no signed sequence number in ${url.search}`)
  const decrypted = sessions.open(cookie, sequence, body, device.faults.sessionTimeoutSeconds)
  if (decrypted.ok)
    return { text: decrypted.text, encryptResponse: decrypted.encryptResponse, endSession: () => sessions.drop(cookie) }
  if (decrypted.violation !== undefined) device.recordViolation(decrypted.violation, decrypted.detail)
  return emptyResponse(403)
}

function rejectMalformedRequest(device: Device, detail: string): TransportResult {
  device.recordViolation('malformed-request', detail)
  return emptyResponse(400)
}
