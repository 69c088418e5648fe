import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ScriptedDevice } from '../../../../test/support/drivers/power/kasa/scripted-device.ts'
import { broadcastDiscover, parseLegacyResponse, parseV2Response } from './broadcast.ts'
import { discoverKasa } from './discover.ts'
import { xorDecrypt, xorEncrypt } from './transports/legacy/cipher.ts'

const deviceId = '8006AAAABBBBCCCCDDDDEEEEFFFF00001111AB12'
const sysinfo = { system: { get_sysinfo: { deviceId, model: 'HS300(US)', alias: 'rack\u001b[2J', err_code: 0 } } }
const v2 = {
  result: {
    device_id: '00112233445566778899aabbccddeeff',
    device_type: 'IOT.SMARTPLUGSWITCH',
    device_model: 'HS300(US)',
    ip: '127.0.0.1',
    mgt_encrypt_schm: { is_support_https: false, encrypt_type: 'KLAP', http_port: 80, lv: 2 },
  },
  error_code: 0,
}
const v2Datagram = (content: object) => Buffer.concat([Buffer.alloc(16), Buffer.from(JSON.stringify(content))])

describe('one address', () => {
  let device: ScriptedDevice
  beforeEach(async () => {
    device = await ScriptedDevice.start()
    device.credentials = { username: 'kasa@tp-link.net', password: 'kasaSetup' }
  })
  afterEach(() => device.stop())

  test('discovery identifies the device at an address', async () => {
    const options = { port: device.httpPort, legacyPort: device.legacyPort }
    expect(await discoverKasa('127.0.0.1', options)).toMatchObject({
      ok: true,
      value: { deviceId: device.deviceId, transport: 'klap-v2' },
    })
  })

  test('discovery reports an address without a device as unreachable', async () => {
    await device.stopKlapServer()
    const options = { port: device.httpPort, legacyPort: device.legacyPort }
    expect(await discoverKasa('127.0.0.1', options)).toMatchObject({ ok: false, error: { code: 'unreachable' } })
  })
})

describe('discovery responses', () => {
  test('a legacy discovery response is parsed', () => {
    expect(parseLegacyResponse(xorEncrypt(JSON.stringify(sysinfo)), '10.0.0.2')).toEqual({
      address: '10.0.0.2',
      model: 'HS300(US)',
      alias: 'rack [2J',
      deviceId,
      via: 'legacy',
    })
  })

  test('a newer discovery response is parsed without its unrelated device_id', () => {
    const found = { address: '10.0.0.2', model: 'HS300(US)', via: 'v2', port: 80, protocol: 'KLAP' }
    expect(parseV2Response(v2Datagram(v2), '10.0.0.2')).toEqual(found)
  })

  test.each([
    ['SMART.TAPOPLUG', { encrypt_type: 'TPAP' }, undefined],
    ['SMART.KASASWITCH', { encrypt_type: 'AES' }, undefined],
    ['SMART.TAPOBULB', { encrypt_type: 'KLAP' }, 'it is a bulb'],
    ['SMART.IPCAMERA', undefined, 'it is a camera'],
    ['HOMEWIFISYSTEM', undefined, 'of type HOMEWIFISYSTEM'],
    ['SMART.TAPOPLUG', { encrypt_type: 'NEXT' }, '(NEXT) is not supported: turn on "Third-Party Compatibility"'],
    ['SMART.TAPOPLUG', { encrypt_type: 'TPAP', is_support_https: true }, 'TPAP over TLS'],
  ])('a %s with %j is listed, with the reason if it cannot be used', (type, scheme, reason) => {
    const answer = v2Datagram({ result: { ...v2.result, device_type: type, mgt_encrypt_schm: scheme } })
    expect(parseV2Response(answer, '10.0.0.2')).toMatchObject({ unusable: reason && expect.stringContaining(reason) })
  })

  test('a bulb that answers the legacy discovery is not offered as a strip', () => {
    const bulb = { system: { get_sysinfo: { deviceId, model: 'KL130(US)', mic_type: 'IOT.SMARTBULB' } } }
    expect(parseLegacyResponse(xorEncrypt(JSON.stringify(bulb)), '10.0.0.2')?.unusable).toContain('it is a bulb')
  })

  test('invalid discovery responses are ignored', () => {
    for (const bytes of [Buffer.alloc(0), Buffer.alloc(16), Buffer.from('hello there, I am not JSON at all')]) {
      expect(parseV2Response(bytes, '10.0.0.2')).toBeUndefined()
      expect(parseLegacyResponse(bytes, '10.0.0.2')).toBeUndefined()
    }
  })
})

describe('broadcast discovery', () => {
  const sockets: ReturnType<typeof createSocket>[] = []

  async function responder(answer: (question: Buffer) => readonly Buffer[]): Promise<number> {
    const socket = createSocket('udp4')
    sockets.push(socket)
    socket.on('message', (question, from) => {
      for (const reply of answer(question)) socket.send(reply, from.port, from.address)
    })
    socket.bind(0, '127.0.0.1')
    await once(socket, 'listening')
    return socket.address().port
  }

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.close()
  })

  const isSysinfo = (question: Buffer) => xorDecrypt(question) === '{"system":{"get_sysinfo":{}}}'
  const isV2 = (question: Buffer) => question.toString('hex') === '020000010000000000000000463cb5d3'

  test('a device that responds to both protocols is listed once, and garbage is ignored', async () => {
    const port = await responder((question) =>
      isSysinfo(question) ? [Buffer.from('garbage'), xorEncrypt(JSON.stringify(sysinfo))] : [],
    )
    const discoveryV2Port = await responder((question) => (isV2(question) ? [v2Datagram(v2)] : []))
    const outcome = await broadcastDiscover({
      bindAddress: '127.0.0.1',
      broadcastAddress: '127.0.0.1',
      port,
      discoveryV2Port,
      waitMs: 2_000,
    })
    expect(outcome).toEqual({
      ok: true,
      value: [
        {
          address: '127.0.0.1',
          model: 'HS300(US)',
          alias: 'rack [2J',
          deviceId,
          via: 'legacy',
          port: 80,
          protocol: 'KLAP',
        },
      ],
    })
  })

  test('a search without responses finds nothing', async () => {
    const port = await responder(() => [])
    const options = { bindAddress: '127.0.0.1', broadcastAddress: '127.0.0.1', port, discoveryV2Port: port, waitMs: 50 }
    expect(await broadcastDiscover(options)).toEqual({ ok: true, value: [] })
  })

  test('a search fails if the source address is not local', async () => {
    const options = { bindAddress: '192.0.2.1', broadcastAddress: '127.0.0.1', waitMs: 50_000 }
    const outcome = await broadcastDiscover(options)
    expect(outcome).toMatchObject({ ok: false, error: { code: 'unreachable' } })
  })

  test('a search ends when it is aborted', async () => {
    const port = await responder(() => [])
    const options = {
      broadcastAddress: '127.0.0.1',
      port,
      discoveryV2Port: port,
      waitMs: 50_000,
      signal: AbortSignal.abort(),
    }
    expect(await broadcastDiscover(options)).toEqual({ ok: true, value: [] })
  })
})
