import type { Socket } from 'node:net'
import type { Device, DeviceResponse } from '../device.ts'
import { invalidPayload } from './wire-garbage.ts'
import { xorDecrypt, xorFrame } from './xor-cipher.ts'

const MAX_FRAME_BYTES = 16_384
const FRAGMENT_BYTES = 5

/** Serves one connection of the legacy protocol, reassembling requests that arrive in fragments. */
export function serveXor(device: Device, socket: Socket, answers: () => boolean): void {
  let pending = Buffer.alloc(0)
  let working = false
  socket.on('data', (chunk: Buffer) => {
    if (!answers()) return
    pending = Buffer.concat([pending, chunk])
    if (working) {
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
    working = true
    serveRequest(device, socket, request, answers)
      .catch((error: unknown) => {
        socket.destroy()
        process.emitWarning(`the lab's strip failed: ${String(error)}`)
      })
      .finally(() => {
        working = false
      })
  })
}

async function serveRequest(device: Device, socket: Socket, request: Buffer, answers: () => boolean): Promise<void> {
  const leave = device.enter()
  if (leave === undefined) {
    socket.resetAndDestroy()
    return
  }
  socket.once('close', leave)
  try {
    const answer = await device.query(xorDecrypt(request), 'legacy-xor', socket)
    if (answers()) await deliverDeviceResponse(device, socket, answer)
  } finally {
    socket.removeListener('close', leave)
    leave()
  }
}

async function deliverDeviceResponse(device: Device, socket: Socket, answer: DeviceResponse): Promise<void> {
  if (answer.how === 'silence') return
  if (answer.how === 'cut') {
    socket.resetAndDestroy()
    return
  }
  if (answer.how === 'garbage') {
    sendGarbage(device, socket, answer)
    return
  }
  const frame = xorFrame(answer.text)
  await sendFrame(device, socket, answer.twice ? Buffer.concat([frame, frame]) : frame)
  if (device.faults.closesConnections) socket.end()
}

function sendGarbage(device: Device, socket: Socket, answer: Extract<DeviceResponse, { how: 'garbage' }>): void {
  const frame = xorFrame(answer.text)
  switch (answer.garbage) {
    case 'not-json':
    case 'not-an-object':
      socket.write(xorFrame(invalidPayload(answer.garbage)))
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
      const noise = device.site.randomBytes(64)
      noise.writeUInt32BE(60)
      socket.write(noise)
    }
  }
}

async function sendFrame(device: Device, socket: Socket, frame: Buffer): Promise<void> {
  if (!device.faults.fragmentAnswers) {
    socket.write(frame)
    return
  }
  for (let at = 0; at < frame.length && !socket.destroyed; at += FRAGMENT_BYTES) {
    socket.write(frame.subarray(at, at + FRAGMENT_BYTES))
    await new Promise((resolve) => setImmediate(resolve))
  }
}
