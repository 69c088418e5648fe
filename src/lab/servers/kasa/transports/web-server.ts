import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { Device } from '../device.ts'
import { deliverDeviceResponse, sendHttpResponse } from './http-response.ts'
import { httpRejectionReason, readRequestSessionCookie } from './http-validation.ts'

const MAX_BODY_BYTES = 16_384

/** A request to the device. `cookie` is the session ID, or an empty string if there is none. */
export type WebRequest = { readonly url: URL; readonly body: Buffer; readonly cookie: string; readonly port: number }

type PlainResponse = { readonly status: number; readonly body: Buffer; readonly setCookie?: string }

/**
 * The result of decoding an HTTP request. It is either a ready-made response, such as a handshake reply, or a decrypted
 * request for the device to execute.
 */
export type TransportResult =
  PlainResponse | { readonly text: string; encryptResponse(plaintext: string): Buffer; endSession(): void }

export const emptyResponse = (status: number): PlainResponse => ({ status, body: Buffer.alloc(0) })
export const jsonResponse = (value: object): PlainResponse => ({
  status: 200,
  body: Buffer.from(JSON.stringify(value)),
})

type WebServerContext = {
  readonly device: Device
  /** Reports whether the device is currently reachable on the simulated network. */
  readonly isReachable: () => boolean
  readonly transport: () => string
  readonly handle: (request: WebRequest) => TransportResult | Promise<TransportResult>
}

/** Creates the device's HTTP server. It does not listen; pass connections to it with `emit('connection', socket)`. */
export function createWebServer(context: WebServerContext): Server {
  const server = createServer({ requestTimeout: 0, headersTimeout: 0 })
  server.keepAliveTimeout = 0
  server.on('clientError', (_error, socket) => socket.destroy())
  const onRequest = (request: IncomingMessage, response: ServerResponse) => {
    request.on('error', () => {})
    response.on('error', () => {})
    serveRequest(context, request, response).catch((error: unknown) => {
      request.socket.destroy()
      process.emitWarning(`the lab's strip failed: ${String(error)}`)
    })
  }
  server.on('request', onRequest)
  server.on('checkContinue', onRequest)
  return server
}

async function serveRequest(
  context: WebServerContext,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { device } = context
  if (!context.isReachable()) return
  const release = device.tryLock()
  if (release === undefined) {
    request.socket.resetAndDestroy()
    return
  }
  // Unlock the device as soon as the client disconnects, even if the response is not complete yet.
  request.socket.once('close', release)
  try {
    const body = await readBody(request)
    if (body === undefined) {
      request.socket.destroy()
      return
    }
    if (!context.isReachable()) return
    await dispatchRequest(context, request, response, body)
  } finally {
    request.socket.removeListener('close', release)
    release()
  }
}

async function dispatchRequest(
  context: WebServerContext,
  request: IncomingMessage,
  response: ServerResponse,
  body: Buffer,
): Promise<void> {
  const { device } = context
  const rejectionReason = httpRejectionReason(request)
  const cookie = readRequestSessionCookie(request)
  if (rejectionReason !== undefined || cookie === 'unclean') {
    if (rejectionReason !== undefined) device.recordViolation('unusual-http', rejectionReason)
    else device.recordViolation('cookie-with-attributes', 'the cookie holds more than the session')
    return sendHttpResponse(device, response, 400, Buffer.alloc(0))
  }
  const url = new URL(request.url ?? '/', 'http://strip.invalid')
  const port = request.socket.localPort ?? 0
  const result = await context.handle({ url, body, port, cookie: cookie === 'none' ? '' : cookie.id })
  if ('status' in result) {
    if (result.setCookie !== undefined) response.setHeader('Set-Cookie', result.setCookie)
    return sendHttpResponse(device, response, result.status, result.body)
  }
  const deviceResponse = await device.query(result.text, context.transport(), request.socket)
  if (device.faults.dropsSessionAfterRequest) result.endSession()
  if (context.isReachable()) await deliverDeviceResponse(device, response, deviceResponse, result.encryptResponse)
}

async function readBody(request: IncomingMessage): Promise<Buffer | undefined> {
  const parts: Buffer[] = []
  let bytes = 0
  try {
    for await (const part of request) {
      parts.push(part as Buffer)
      bytes += (part as Buffer).length
      if (bytes > MAX_BODY_BYTES) return undefined
    }
  } catch {
    return undefined
  }
  return Buffer.concat(parts)
}
