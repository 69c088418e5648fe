import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { redfishDriver } from '../../../src/drivers/power/redfish/driver.ts'
import { setup } from '../../../src/drivers/power/redfish/setup.ts'
import { RedfishServer } from '../../support/emulators/bmc/redfish.ts'
import { ADDRESS, createSite } from '../rig.ts'
import { LOGIN, SECRET } from '../subjects.ts'

const never = new AbortController().signal
const failure = (code: string, words: string) => ({
  error: { code, mayHaveTakenEffect: false, sentence: expect.stringContaining(words) },
})

async function open(traits: Partial<RedfishServer> = {}, more: object = {}) {
  const site = createSite()
  const server = await new RedfishServer(site, LOGIN).listen(ADDRESS, 0)
  onTestFinished(() => server.stop())
  const { driver: _, ...settings } = server.settings(SECRET)
  Object.assign(server, traits)
  const device = await redfishDriver.create('bmc', redfishDriver.schema.parse({ ...settings, timeout: '60s', ...more }))
  return {
    server,
    device,
    turnOff: () => device.turnOff('', never, 60_000),
    powers: () => site.strip.outlets.map(({ on }) => on),
  }
}

test.for([undefined, 'Node3'])(
  'the driver does not guess which of several systems to use (system: %s)',
  async (system) => {
    const { turnOff, powers } = await open({ systemCount: 2 }, { system })
    expect(await turnOff()).toMatchObject(failure('refused', 'set system to one of Node1, Node2'))
    expect(powers()).toEqual([true, true])
  },
)

test('the driver switches the configured one of several systems', async () => {
  const { turnOff, powers } = await open({ systemCount: 2 }, { system: 'Node2' })
  await turnOff()
  expect(powers()).toEqual([true, false])
})

test('a BMC that supports only ForceOn is turned on, and its refusal of a second ForceOn is not a failure', async () => {
  const { device, turnOff } = await open({ resetTypes: ['ForceOn', 'ForceOff'] })
  expect(await turnOff()).toMatchObject({ value: { state: 'off' } })
  expect(await device.turnOn('', never)).toMatchObject({ value: { state: 'on' } })
  expect(await device.turnOn('', never)).toMatchObject({ value: { state: 'on' } })
})

test('a BMC that supports only ForceOn and does not list its reset types is turned on', async () => {
  const Actions = { '#ComputerSystem.Reset': { target: '/redfish/v1/Systems/Node1/Actions/ComputerSystem.Reset' } }
  const { device, turnOff } = await open({ resetTypes: ['ForceOn', 'ForceOff'], overrides: { Actions } })
  await turnOff()
  expect(await device.turnOn('', never)).toMatchObject({ value: { state: 'on' } })
})

test.for(['', `https://${ADDRESS}:1`])('redirects to "%s" with a trailing slash stay on the BMC', async (origin) => {
  const { turnOff } = await open({ redirect: (path) => (path.endsWith('/') ? undefined : `${origin}${path}/`) })
  expect(await turnOff()).toMatchObject({ value: { state: 'off' } })
})

test.for<[string, RedfishServer['redirect']]>([
  ['to another server', (path) => (path.endsWith('Systems') ? `https://${ADDRESS}:1/other` : undefined)],
  ['in a loop', (path) => (path.endsWith('/') ? path.slice(0, -1) : `${path}/`)],
  ['of a command to another system', (path) => (/1\/Actions/.test(path) ? path.replace('Node1', 'Node2') : undefined)],
])('a redirect %s is reported, and nothing is switched', async ([, redirect]) => {
  const { turnOff, powers } = await open({ redirect, systemCount: 2 }, { system: 'Node1' })
  expect(await turnOff()).toMatchObject(failure('refused', 'HTTP 308'))
  expect(powers()).toEqual([true, true])
})

test.for(['ON', 'off'])('the power state %s is recognized regardless of case', async (PowerState) => {
  const { device } = await open({ overrides: { PowerState } })
  expect(await device.read('', never)).toMatchObject({ value: { state: PowerState.toLowerCase() } })
})

test.for([
  ['AlwaysOff', 'off'],
  ['LastState', 'last'],
  ['AlwaysOn', 'on'],
  [null, undefined],
])('the restore policy %s is read as %s', async ([PowerRestorePolicy, restorePolicy]) => {
  const { device } = await open({ overrides: { PowerRestorePolicy } })
  expect(await device.read('', never)).toMatchObject({ value: { state: 'on', restorePolicy } })
})

test.for(['PoweringOff', 'PoweringOn', null])('the power state %s is neither on nor off', async (PowerState) => {
  const { device } = await open({ overrides: { PowerState } })
  expect(await device.read('', never)).toMatchObject({ value: { state: 'unknown' } })
})

test.for<[string, Partial<RedfishServer>, string, string]>([
  ['a user who may only read', { role: 'ReadOnly' }, 'credentials-refused', 'Operator role'],
  ['a BMC without ForceOff', { resetTypes: ['On', 'PushPowerButton'] }, 'refused', 'ActionParameterNotSupported'],
  ['a system without actions', { overrides: { Actions: {} } }, 'not-supported', 'ComputerSystem.Reset'],
  [
    'a link to another server',
    { overrides: { Actions: { '#ComputerSystem.Reset': { target: `@${ADDRESS}:1/` } } } },
    'malformed-answer',
    'the response is not in the format expected',
  ],
])('%s is reported, and nothing is switched', async ([, traits, code, words]) => {
  const { turnOff, powers } = await open(traits)
  expect(await turnOff()).toMatchObject(failure(code, words))
  expect(powers()).toEqual([true, true])
})

test.for([undefined, { fingerprint: 'AB'.repeat(32) }])(
  'the password is not sent to a BMC with an untrusted certificate',
  async (tls) => {
    const { server, device } = await open({}, { tls })
    expect(await device.identify(never)).toMatchObject(failure('unreachable', 'tls.fingerprint'))
    expect(server.loginCount).toBe(0)
  },
)

test('a refused password is not sent again at every check', async () => {
  const { server, device } = await open({ login: { ...LOGIN, password: 'another' } })
  for (let check = 0; check < 4; check += 1) await device.identify(never)
  expect(server.loginCount).toBe(3)
})

test('a BMC that hangs up on a command can be read afterwards', async () => {
  const { server, device, turnOff } = await open()
  server.scheduleFault({ kind: 'lose-answer', count: 1 })
  expect(await turnOff()).toMatchObject({ error: { mayHaveTakenEffect: true } })
  expect(await device.read('', never)).toMatchObject({ value: { state: 'off' } })
})

test('SSDP finds a Redfish service, and ignores other answers', async () => {
  const socket = createSocket('udp4').bind(0, ADDRESS)
  onTestFinished(() => void socket.close())
  await once(socket, 'listening')
  socket.on('message', (question, from) => {
    if (!/^M-SEARCH .*\r\nST: urn:dmtf-org:service:redfish-rest:1\r\n/s.test(String(question))) return
    for (const headers of [
      `ST:urn:dmtf-org:service:redfish-rest:1:15\r\nAL:https://${ADDRESS}:8443/redfish/v1`,
      'ST: upnp:rootdevice',
    ]) {
      socket.send(`HTTP/1.1 200 OK\r\n${headers}\r\nEXT:\r\n\r\n`, from.port, from.address)
    }
  })
  const own = socket.address()
  const network = { bindAddress: '127.0.0.1', broadcastAddress: ADDRESS, mdns: own, ssdp: own, waitMs: 200 }
  await expect.poll(() => setup.search?.(network)).toMatchObject({ value: [{ address: ADDRESS, port: 8443 }] })
})
