import { createSocket } from 'node:dgram'
import type { Result } from '../../core/result.ts'

const WAKE_ON_LAN_PORT = 9
const MAC_REPETITIONS = 16

/**
 * Builds a magic packet: six 0xFF bytes followed by 16 copies of the MAC address (AMD's Magic Packet Technology white
 * paper).
 */
export function buildMagicPacket(mac: string): Buffer | undefined {
  const bytes = mac.split(/[:-]/).map((part) => (/^[0-9a-f]{2}$/i.test(part) ? Number.parseInt(part, 16) : Number.NaN))
  if (bytes.length !== 6 || bytes.some(Number.isNaN)) return undefined
  return Buffer.concat([Buffer.alloc(6, 0xff), ...Array.from({ length: MAC_REPETITIONS }, () => Buffer.from(bytes))])
}

/**
 * Sends a Wake-on-LAN magic packet. The packet is broadcast, because a sleeping machine has no IP address. The machine
 * does not acknowledge it.
 */
export function sendWakeOnLan(mac: string, address = '255.255.255.255', port = WAKE_ON_LAN_PORT): Promise<Result> {
  const packet = buildMagicPacket(mac)
  if (packet === undefined) return Promise.resolve({ ok: false, sentence: `${mac} is not a MAC address.` })
  return new Promise((resolve) => {
    const socket = createSocket('udp4')
    const finish = (outcome: Result) => {
      socket.close()
      resolve(outcome)
    }
    socket.once('error', (error) =>
      finish({ ok: false, sentence: `The Wake-on-LAN packet could not be sent: ${error.message}.` }),
    )
    socket.bind(() => {
      socket.setBroadcast(true)
      socket.send(packet, port, address, (error) => {
        finish(
          error === null
            ? { ok: true }
            : { ok: false, sentence: `The Wake-on-LAN packet could not be sent: ${error.message}.` },
        )
      })
    })
  })
}
