import type { ServerResponse } from 'node:http'
import type { Device, DeviceResponse } from '../device.ts'
import { corruptSignature, invalidPayload } from './wire-garbage.ts'

const FRAGMENT_BYTES = 7

/**
 * Sends the device's response, or simulates an injected fault instead. `seal` encrypts the response text for this
 * request.
 */
export async function deliverDeviceResponse(
  device: Device,
  response: ServerResponse,
  answer: DeviceResponse,
  seal: (text: string) => Buffer,
): Promise<void> {
  const { socket } = response
  if (answer.how === 'silence') return
  if (answer.how === 'cut') {
    socket?.resetAndDestroy()
    return
  }
  if (answer.how === 'answer') {
    const body = seal(answer.text)
    await sendHttpResponse(device, response, 200, body)
    if (answer.twice) socket?.write(rawHttpResponse(body, body.length))
    return
  }
  const random = device.site.randomBytes
  switch (answer.garbage) {
    case 'undecryptable':
      return sendHttpResponse(device, response, 200, random(32 + 64))
    case 'bad-signature':
      return sendHttpResponse(device, response, 200, corruptSignature(seal(answer.text)))
    case 'empty':
      return sendHttpResponse(device, response, 200, Buffer.alloc(0))
    case 'not-http':
      socket?.end(random(64))
      return
    case 'truncated':
    case 'endless': {
      const body = seal(answer.text)
      const announced = answer.garbage === 'truncated' ? body.length : 2 ** 31 - 1
      socket?.write(rawHttpResponse(body.subarray(0, body.length / 2), announced))
      if (answer.garbage === 'truncated') socket?.end()
      return
    }
    default:
      return sendHttpResponse(device, response, 200, seal(invalidPayload(answer.garbage)))
  }
}

/** Sends a plain HTTP response. Resolves when it has been written or the client has disconnected. */
export async function sendHttpResponse(
  device: Device,
  response: ServerResponse,
  status: number,
  body: Buffer,
): Promise<void> {
  const { closesConnections, fragmentAnswers } = device.faults
  response.sendDate = false
  if (closesConnections) response.shouldKeepAlive = false
  response.writeHead(status, { Server: 'SHIP 2.0', 'Content-Type': 'text/html', 'Content-Length': body.length })
  if (fragmentAnswers) {
    response.flushHeaders()
    for (let at = 0; at < body.length; at += FRAGMENT_BYTES) {
      if (response.destroyed) return
      response.write(body.subarray(at, at + FRAGMENT_BYTES))
      await new Promise((resolve) => setImmediate(resolve))
    }
  }
  // The device stays busy until the response has been written.
  await new Promise<void>((resolve) => {
    response.once('close', resolve)
    if (fragmentAnswers) response.end(resolve)
    else response.end(body, resolve)
  })
}

function rawHttpResponse(body: Buffer, announcedBytes: number): Buffer {
  const head = `HTTP/1.1 200 OK\r\nServer: SHIP 2.0\r\nContent-Length: ${announcedBytes}\r\n\r\n`
  return Buffer.concat([Buffer.from(head, 'latin1'), body])
}
