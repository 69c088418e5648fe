import { setTimeout } from 'node:timers/promises'
import type { Device } from '../device.ts'
import { sequenceOf } from './http-manners.ts'
import type { KlapSessions, SessionRules } from './klap-sessions.ts'
import { empty, json, type TransportResult, type WebRequest } from './web-server.ts'

export async function handleKlap(
  device: Device,
  sessions: KlapSessions,
  rules: SessionRules,
  request: WebRequest,
): Promise<TransportResult> {
  switch (request.url.pathname) {
    case '/app/handshake1': {
      if (device.faults.slowHandshakeMs > 0) await setTimeout(device.faults.slowHandshakeMs)
      const begun = sessions.begin(request.body, rules)
      if (begun === undefined) return malformed(device, `a seed of ${request.body.length} bytes`)
      return { status: 200, body: begun.body, setCookie: `TP_SESSIONID=${begun.id};TIMEOUT=${rules.timeoutSeconds}` }
    }
    case '/app/handshake2':
      return empty(sessions.confirm(request.cookie, request.body) ? 200 : 403)
    case '/app/request':
      return open(device, sessions, request)
    case '/app':
      // Firmware that no longer supports AES returns this error to an AES request.
      return json({ error_code: 1003 })
    default:
      return empty(404)
  }
}

function open(device: Device, sessions: KlapSessions, { url, cookie, body }: WebRequest): TransportResult {
  const sequence = sequenceOf(url)
  if (sequence === undefined) return malformed(device, `no signed sequence number in ${url.search}`)
  const opened = sessions.open(cookie, sequence, body, device.faults.sessionTimeoutSeconds)
  if (opened.ok) return { text: opened.text, seal: opened.seal, endSession: () => sessions.drop(cookie) }
  if (opened.violation !== undefined) device.recordViolation(opened.violation, opened.detail)
  return empty(403)
}

function malformed(device: Device, detail: string): TransportResult {
  device.recordViolation('malformed-request', detail)
  return empty(400)
}
