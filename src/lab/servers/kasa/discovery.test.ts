import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import { afterEach, describe, expect, test } from 'vitest'
import {
  cleanUp,
  DEVICE_ID,
  SYSINFO_REQUEST,
  startTestLab,
} from '../../../../test/support/emulators/kasa/test-bench.ts'
import { xorCipher } from '../../../../test/support/emulators/kasa/test-client.ts'

afterEach(cleanUp)

describe('discovery over UDP', () => {
  async function ask(address: string, port: number, message: Buffer, waitMs: number): Promise<Buffer | 'silence'> {
    const socket = createSocket('udp4')
    try {
      const answered = once(socket, 'message').then(([reply]) => reply as Buffer)
      socket.send(message, port, address)
      return await Promise.race([answered, setTimeout(waitMs, 'silence' as const, { ref: false })])
    } finally {
      socket.close()
    }
  }

  test('a strip replies only to the discovery request of its current transport', async () => {
    const lab = await startTestLab()
    const strip = lab.strip('strip')
    const legacyQuestion = xorCipher(Buffer.from(JSON.stringify(SYSINFO_REQUEST)), true)
    const klapQuestion = Buffer.from('020000010000000000000000463cb5d3', 'hex')
    const legacy = (waitMs = 60_000) => ask(strip.address, strip.ports.legacy, legacyQuestion, waitMs)
    const klap = (waitMs = 60_000) => ask(strip.address, strip.ports.klapDiscovery, klapQuestion, waitMs)
    expect(await legacy(250)).toBe('silence')
    const found = JSON.parse(((await klap()) as Buffer).subarray(16).toString())
    expect(found.result).toMatchObject({
      device_model: 'HS300(US)',
      mgt_encrypt_schm: { encrypt_type: 'KLAP', http_port: strip.ports.klap },
    })
    await strip.setTransport('legacy-xor')
    expect(await klap(250)).toBe('silence')
    const info = JSON.parse(xorCipher((await legacy()) as Buffer, false).toString())
    expect(info.system.get_sysinfo).toMatchObject({ model: 'HS300(US)', deviceId: DEVICE_ID })
    await lab.applyAction({ kind: 'strip-offline', strip: 'strip' })
    expect(await legacy(250)).toBe('silence')
  })
})
