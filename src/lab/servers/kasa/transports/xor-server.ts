import type { Socket } from 'node:net'
import type { Device, DeviceResponse } from '../device.ts'
import { invalidPayload } from './malformed-payloads.ts'
import { xorDecrypt, xorFrame } from './xor-cipher.ts'

const MAX_FRAME_BYTES = 16_384
const FRAGMENT_BYTES = 5

/** Serves one connection of the legacy protocol, reassembling requests that arrive in fragments. */
export function serveXor(device: Device, socket: Socket, isResponding: () => boolean): void {
  let pending = Buffer.alloc(0)
  let isBusy = false
  socket.on('data', (chunk: Buffer) => {
    if (!isResponding()) return
    pending = Buffer.concat([pending, chunk])
    if (isBusy) {
      device.recordViolation('concurrent-query', 'more was sent before the answer came')
      socket.resetAndDestroy()
      return
    }
    if (pending.length < 4) return
    const length = pending.readUInt32BE()
    if (length > MAX_FRAME_BYTES) {
      device.recordViolation('malformed-request', `a frame of ${length} bytes`)
      socket.resetAndDestroy()
      return
    }
    if (pending.length < 4 + length) return
    const request = pending.subarray(4, 4 + length)
    pending = Buffer.from(pending.subarray(4 + length))
    isBusy = true
    serveRequest(device, socket, request, isResponding)
      .catch((error: unknown) => {
        socket.destroy()
        process.emitWarning(`the lab's strip failed: ${String(error)}`)
      })
      .finally(() => {
        isBusy = false
      })
  })
}

async function serveRequest(
  device: Device,
  socket: Socket,
  request: Buffer,
  isResponding: () => boolean,
): Promise<void> {
  const release = device.tryLock()
  if (release === undefined) {
    socket.resetAndDestroy()
    return
  }
  socket.once('close', release)
  try {
    const response = await device.query(xorDecrypt(request), 'legacy-xor', socket)
    if (isResponding()) await deliverDeviceResponse(device, socket, response)
  } finally {
    socket.removeListener('close', release)
    release()
  }
}

async function deliverDeviceResponse(device: Device, socket: Socket, response: DeviceResponse): Promise<void> {
  if (response.kind === 'silence') return
  if (response.kind === 'cut') {
    socket.resetAndDestroy()
    return
  }
  if (response.kind === 'garbage') {
    sendMalformedResponse(device, socket, response)
    return
  }
  const frame = xorFrame(response.text)
  await sendFrame(device, socket, response.shouldSendTwice ? Buffer.concat([frame, frame]) : frame)
  if (device.faults.closesConnections) socket.end()
}

function sendMalformedResponse(
  device: Device,
  socket: Socket,
  response: Extract<DeviceResponse, { kind: 'garbage' }>,
): void {
  const frame = xorFrame(response.text)
  switch (response.garbage) {
    case 'not-json':
    case 'not-an-object':
      socket.write(xorFrame(invalidPayload(response.garbage)))
      break
    case 'empty':
      socket.write(Buffer.alloc(4))
      break
    case 'truncated':
      socket.end(frame.subarray(0, frame.length / 2))
      break
    case 'endless':
      frame.writeUInt32BE(2 ** 31 - 1)
      socket.write(frame)
      break
    default: {
      const noise = device.environment.randomBytes(64)
      noise.writeUInt32BE(60)
      socket.write(noise)
    }
  }
}

async function sendFrame(device: Device, socket: Socket, frame: Buffer): Promise<void> {
  if (!device.faults.fragmentsResponses) {
    socket.write(frame)
    return
  }
  for (let offset = 0; offset < frame.length && !socket.destroyed; offset += FRAGMENT_BYTES) {
    socket.write(frame.subarray(offset, offset + FRAGMENT_BYTES))
    await new Promise((resolve) => setImmediate(resolve))
  }
}
