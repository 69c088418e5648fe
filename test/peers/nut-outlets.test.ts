import { createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { expect, test } from 'vitest'
import { nutDriver } from '../../src/drivers/power/nut/driver.ts'
import { NutPduServer } from '../../src/lab/servers/switches/nut-pdu.ts'
import { createSite } from '../power-devices/rig.ts'
import { OUTLETS_USER, Upsd, upsdMissing } from './upsd.ts'

// dummy-ups has no outlet commands, so the lab's PDU takes its place on the driver socket (docs/sock-protocol.txt of NUT).
test('the nut driver switches an outlet through a real upsd', async (context) => {
  const missing = upsdMissing()
  if (missing !== undefined) context.skip(missing)
  const { signal } = context
  const site = createSite()
  const pdu = new NutPduServer(site)
  let toUpsd: Socket | undefined
  const driver = createServer((socket) => {
    toUpsd = socket
    const say = (lines: string[]) => socket.write(`${lines.join('\n')}\n`)
    const values = () => pdu.poll().map(([key, value]) => `SETINFO ${key} "${value}"`)
    const lines = createInterface({ input: socket }).on('error', () => {})
    lines.on('line', (line) => {
      const [verb, command = '', argument] = line.split(' ')
      if (verb === 'INSTCMD') pdu.executeCommand(command, argument)
      if (verb === 'DUMPALL')
        say([...values(), ...pdu.commands().map((each) => `ADDCMD ${each}`), 'DATAOK', 'DUMPDONE'])
      else say(verb === 'PING' ? ['PONG'] : values())
    })
  })
  const upsd = await Upsd.withDriver('pdu', driver)
  context.onTestFinished(() => upsd.stop().finally(() => driver.close()))
  const as = ({ username, password }: typeof OUTLETS_USER) => {
    process.env.PDU_PASSWORD = password
    const login = { username, password: { env: 'PDU_PASSWORD' } }
    const written = { server: '127.0.0.1', port: upsd.port, upsName: 'pdu', timer: true, timeout: '60s', ...login }
    return nutDriver.create('pdu', nutDriver.schema.parse(written))
  }

  const device = await as(OUTLETS_USER)
  const outlets = [{ outlet: '1', alias: 'pve1', state: 'on', watts: 60 }, { outlet: '2' }]
  await expect.poll(() => device.identify(signal)).toMatchObject({ value: { deviceId: 'A1A1A1A1A1', outlets } })
  await device.arm?.('1', 660, signal)
  expect(await device.turnOff('1', signal, 60_000)).toMatchObject({ value: { state: 'off' } })
  expect(site.strip.outlets[0]?.timer).toMatchObject({ on: true, delayMs: 660_000 })
  await device.disarm?.('1', signal)
  expect(await device.turnOn('1', signal)).toMatchObject({ value: { state: 'on' } })
  expect(site.strip.outlets[0]?.timer).toBeUndefined()

  const refused = { error: { code: 'credentials-refused', mayHaveTakenEffect: false } }
  expect(await device.turnOff('2', signal, 60_000)).toMatchObject(refused)
  expect(await (await as({ ...OUTLETS_USER, password: 'wrong' })).identify(signal)).toMatchObject(refused)
  expect(site.world.relayChanges).toMatchObject([
    { outlet: 0, on: false },
    { outlet: 0, on: true },
  ])

  toUpsd?.write('DATASTALE\n')
  await expect.poll(() => device.read('1', signal)).toMatchObject({ error: { code: 'unreachable' } })
})
