import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, test } from 'vitest'
import { buildMagicPacket, sendWakeOnLan } from './magic-packet.ts'

test('a magic packet is six 0xFF bytes followed by 16 copies of the MAC address', () => {
  const packet = buildMagicPacket('BC:24:11-00:0a:ff') ?? Buffer.alloc(0)
  expect(packet).toHaveLength(102)
  expect(packet.subarray(0, 6).every((byte) => byte === 0xff)).toBe(true)
  for (let at = 6; at < 102; at += 6) expect(packet.subarray(at, at + 6).toString('hex')).toBe('bc2411000aff')
})

test.each(['', 'bc:24:11', 'bc:24:11:00:0a:fg', 'bc:24:11:00:0a:ff:00'])(
  '“%s” is not a valid MAC address',
  async (mac) => {
    expect(buildMagicPacket(mac)).toBeUndefined()
    expect(await sendWakeOnLan(mac)).toMatchObject({ ok: false })
  },
)

test('a magic packet arrives at the given address', async () => {
  const socket = createSocket('udp4')
  socket.bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const arrived = once(socket, 'message')
  expect(await sendWakeOnLan('bc:24:11:00:0a:ff', '127.0.0.1', socket.address().port)).toEqual({ ok: true })
  expect(((await arrived) as [Buffer])[0]).toEqual(buildMagicPacket('bc:24:11:00:0a:ff'))
  socket.close()
})
