import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { discoverNetwork } from '../../src/cli/discover-network.ts'
import { parseAnnouncements } from '../../src/drivers/power/mdns.ts'

const HTTP = '_http._tcp.local'
const ANNOUNCED = [
  [HTTP, 'shellyplug-s-DDEEFF', 11, 'arch=esp8266'],
  [HTTP, 'ShellyPlus1PM-AABBCCDDEEFF', 12, 'gen=2'],
  [HTTP, 'rack\u001b[2J', 13, 'devicetype=tasmota'],
  [HTTP, 'printer', 14, 'path=/'],
  ['_home-assistant._tcp.local', 'Home', 15, 'version=2025.1.0'],
] as const

const counted = (text: string) => [text.length, ...Buffer.from(text)]
const name = (text: string) => [...text.split('.').flatMap(counted), 0]
const record = (owner: number[], type: number, data: number[]) => [
  ...owner,
  0,
  type,
  0,
  1,
  0,
  0,
  0,
  10,
  0,
  data.length,
  ...data,
]

/** A unicast answer repeats the question, and later names point back to it. */
function answer([service, instance, host, txt]: (typeof ANNOUNCED)[number]): Buffer {
  const asked = [0xc0, 12]
  const own = [...counted(instance), ...asked]
  return Buffer.from([
    ...[0, 0, 0x84, 0, 0, 1, 0, 1, 0, 0, 0, 3],
    ...[...name(service), 0, 12, 0, 1],
    ...record(asked, 12, own),
    ...record(own, 33, [0, 0, 0, 0, 0, 80, ...name('Device.local')]),
    ...record(own, 16, counted(txt)),
    ...record(name('device.local'), 1, [127, 0, 0, host]),
  ])
}

test.concurrent.for([
  [
    'shelly',
    [
      { address: '127.0.0.11', model: 'shellyplug-s', protocol: 'Gen 1' },
      { protocol: 'Gen 2', port: 80 },
    ],
  ],
  ['tasmota', [{ address: '127.0.0.13', alias: 'rack\\u001b[2J' }]],
  ['home-assistant', [{ address: '127.0.0.15', driver: 'home-assistant' }]],
] as const)('discover finds %s devices and no others', async ([driver, devices], context) => {
  const responder = createSocket('udp4').bind(0, '127.0.0.1')
  context.onTestFinished(() => void responder.close())
  responder.on('message', (question, from) => {
    const asked = ANNOUNCED.filter(([service]) =>
      question.subarray(12).equals(Buffer.from([...name(service), 0, 12, 0, 1])),
    )
    for (const each of asked) responder.send(answer(each), from.port, from.address)
  })
  await once(responder, 'listening')
  const network = { bindAddress: '127.0.0.1', broadcastAddress: '127.0.0.1', mdns: responder.address(), waitMs: 300 }
  await context.expect.poll(() => discoverNetwork([network], driver)).toMatchObject({ devices, errors: [] })
})

test('a driver that cannot search says so', async () => {
  expect(await discoverNetwork([], 'nut')).toMatchObject({ exit: 'usage' })
})

test('an mDNS name that points to itself, or any other malformed response, does no harm', async () => {
  const read = (datagram: Buffer) => parseAnnouncements(datagram, HTTP, '127.0.0.1')
  const whole = answer(ANNOUNCED[0])
  expect(read(Buffer.concat([whole.subarray(0, 12), Buffer.from([0xc0, 12])]))).toEqual([])
  await fc.assert(
    fc.property(fc.nat(whole.length - 1), fc.nat(255), (at, byte) => {
      expect(read(Buffer.from(whole.with(at, byte))).length).toBeLessThan(2)
      expect(read(whole.subarray(0, at)).length).toBeLessThan(2)
    }),
  )
})

test('an mDNS response that ends inside an address yields the address of its sender', () => {
  const [found] = parseAnnouncements(answer(ANNOUNCED[0]).subarray(0, -1), HTTP, '127.0.0.1')
  expect(found?.address).toBe('127.0.0.1')
})
