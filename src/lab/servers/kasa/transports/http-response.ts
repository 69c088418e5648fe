import type { ServerResponse } from 'node:http'
import type { Device, DeviceResponse } from '../device.ts'
import { corruptSignature, invalidPayload } from './malformed-payloads.ts'

const FRAGMENT_BYTES = 7

/**
 * Sends the device's response, or simulates an injected fault instead. `seal` encrypts the response text for this
 * request.
 */
export async function deliverDeviceResponse(
  device: Device,
  response: ServerResponse,
  deviceResponse: DeviceResponse,
  seal: (text: string) => Buffer,
): Promise<void> {
  const { socket } = response
  if (deviceResponse.kind === 'silence') return
  if (deviceResponse.kind === 'cut') {
    socket?.resetAndDestroy()
    return
  }
  if (deviceResponse.kind === 'answer') {
    const body = seal(deviceResponse.text)
    await sendHttpResponse(device, response, 200, body)
    if (deviceResponse.shouldSendTwice) socket?.write(buildRawHttpResponse(body, body.length))
    return
  }
  const random = device.environment.randomBytes
  switch (deviceResponse.garbage) {
    case 'undecryptable':
      return sendHttpResponse(device, response, 200, random(32 + 64))
    case 'bad-signature':
      return sendHttpResponse(device, response, 200, corruptSignature(seal(deviceResponse.text)))
    case 'empty':
      return sendHttpResponse(device, response, 200, Buffer.alloc(0))
    case 'not-http':
      socket?.end(random(64))
      return
    case 'truncated':
    case 'endless': {
      const body = seal(deviceResponse.text)
      const contentLength = deviceResponse.garbage === 'truncated' ? body.length : 2 ** 31 - 1
      socket?.write(buildRawHttpResponse(body.subarray(0, body.length / 2), contentLength))
      if (deviceResponse.garbage === 'truncated') socket?.end()
      return
    }
    default:
      return sendHttpResponse(device, response, 200, seal(invalidPayload(deviceResponse.garbage)))
  }
}

/** Sends a plain HTTP response. Resolves when it has been written or the client has disconnected. */
export async function sendHttpResponse(
  device: Device,
  response: ServerResponse,
  status: number,
  body: Buffer,
): Promise<void> {
  const { closesConnections, fragmentsResponses } = device.faults
  response.sendDate = false
  if (closesConnections) response.shouldKeepAlive = false
  response.writeHead(status, { Server: 'SHIP 2.0', 'Content-Type': 'text/html', 'Content-Length': body.length })
  if (fragmentsResponses) {
    response.flushHeaders()
    for (let offset = 0; offset < body.length; offset += FRAGMENT_BYTES) {
      if (response.destroyed) return
      response.write(body.subarray(offset, offset + FRAGMENT_BYTES))
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
  // Wait for the write to finish, because the caller unlocks the device when this function returns.
  await new Promise<void>((resolve) => {
    response.once('close', resolve)
    if (fragmentsResponses) response.end(resolve)
    else response.end(body, resolve)
  })
}

function buildRawHttpResponse(body: Buffer, contentLength: number): Buffer {
  const head = `HTTP/1.1 200 OK\r\nServer: SHIP 2.0\r\nContent-Length: ${contentLength}\r\n\r\n`
  return Buffer.concat([Buffer.from(head, 'latin1'), body])
}
