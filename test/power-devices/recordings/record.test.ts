import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, onTestFinished, test } from 'vitest'
import { RECORDINGS_DIRECTORY } from '../../../scripts/device-table.ts'
import { loadConfiguration } from '../../../src/app/configuration/load.ts'
import { recordDevice } from '../../../src/app/support/device/record.ts'
import { type DeviceRecording, deviceRecordingSchema } from '../../../src/app/support/device/recording.ts'
import { formatProblems } from '../../../src/config/problem.ts'
import { EMPTY_SNAPSHOT } from '../../../src/core/state/initial.ts'
import type { Snapshot } from '../../../src/core/state/types.ts'
import { UpsdServer } from '../../../src/lab/servers/upsd/upsd-server.ts'
import { createWorld, type Strip } from '../../../src/lab/world/index.ts'
import { ScriptedDevice } from '../../support/drivers/power/kasa/scripted-device.ts'
import { ADDRESS } from '../rig.ts'
import { LOGIN, SECRET, SUBJECTS } from '../subjects.ts'
import { replay } from './replay.ts'

/** Every private value in this file contains one of these marks. */
const MARKS = /zq|7319|C0FFEE|c0rrect/i
const DEVICE_ID = `${'C0FFEE'.repeat(6)}7319`
process.env.RECORDED_COMMUNITY = '7319'

function createSite() {
  const world = createWorld({
    strips: [{ name: 'strip', deviceId: DEVICE_ID, outletCount: 2, aliases: ['zq alias', 'garage door'] }],
    hosts: [{ name: 'pve1', supplies: [{ strip: 'strip', outlet: 0 }] }],
    upses: [{ name: 'zqunit', strips: ['strip'], capacityWattHours: 200 }],
  })
  return { world, strip: world.strips[0] as Strip, advanceToNow: () => {}, onChange: () => {} }
}

async function record(file: object, state: Snapshot = EMPTY_SNAPSHOT): Promise<DeviceRecording> {
  const loaded = loadConfiguration({ file: 'watchdog.yaml', text: JSON.stringify(file), env: {} })
  if (!loaded.ok) throw new Error(formatProblems(loaded.problems))
  const recorded = await recordDevice(loaded.configuration, 'zqdevice', state)
  if (!recorded.ok) throw new Error(recorded.sentence)
  const text = JSON.stringify(recorded.recording)
  expect(text).not.toMatch(MARKS)
  for (const value of [ADDRESS, 'garage door', btoa('zq alias')]) expect(text).not.toContain(value)
  const recording = deviceRecordingSchema.parse(JSON.parse(text))
  if (recording.answers.length > 0) expect(await replay(recording)).toEqual(recording.result)
  return recording
}

const HOST = { name: 'zqhost', address: '127.0.0.2', probes: ['icmp'] }

function recordPowerDevice(settings: object, outlet = '', state?: Snapshot): Promise<DeviceRecording> {
  const power = [{ device: 'zqdevice', outlet: outlet || undefined }]
  return record(
    { powerDevices: [{ name: 'zqdevice', timeout: '60s', ...settings }], hosts: [{ ...HOST, power }] },
    state,
  )
}

const recordUps = (port: number) =>
  record({ hosts: [HOST], ups: { units: [{ name: 'zqdevice', server: ADDRESS, port, upsName: 'zqunit' }] } })

/** `UPDATE_GOLDEN=1` rewrites the examples that the table of devices lists as emulators. */
function keepAsExample(title: string, recording: DeviceRecording): void {
  expect(recording.source).toBe('emulator')
  if (!process.env.UPDATE_GOLDEN) return
  mkdirSync(join(RECORDINGS_DIRECTORY, 'emulated'), { recursive: true })
  const name = `emulated/${title.toLowerCase().replaceAll(' ', '-')}.json`
  writeFileSync(join(RECORDINGS_DIRECTORY, name), `${JSON.stringify(recording, null, 2)}\n`)
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, ADDRESS), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

/** Serves one answer for each path. */
const serveHttp = (answers: Record<string, unknown>) =>
  listen(
    createHttpServer(({ url = '' }, response) => {
      const answer = answers[url.replace(/\?.*/, '')] ?? {}
      response
        .setHeader('set-cookie', 'session=zqcookie')
        .end(typeof answer === 'string' ? answer : JSON.stringify(answer))
    }),
  )

function writeScript(source: string): string {
  const directory = mkdtempSync(join(tmpdir(), 'zq-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  writeFileSync(join(directory, 'fence_pdu'), `#!/bin/bash\n${source}\n`, { mode: 0o755 })
  return join(directory, 'fence_pdu')
}

describe('emulated devices', () => {
  test.for(SUBJECTS)(
    'a recording of $title switches nothing, hides its owner and replays',
    async (subject, context) => {
      if (subject.missing !== undefined) context.skip(subject.missing)
      const site = createSite()
      const emulator = await subject.open(site, ADDRESS)
      onTestFinished(() => emulator.stop())
      const before = structuredClone(site.strip.outlets)
      const recording = await recordPowerDevice(emulator.settings, emulator.outlet)
      expect(site.strip.outlets).toEqual(before)
      expect(recording.result).toMatchObject({
        outlets: expect.arrayContaining([expect.objectContaining({ state: 'on' })]),
      })
      expect(JSON.stringify(recording)).not.toMatch(/nonce|cookie|token|handshake|terminal_uuid|password/i)
      keepAsExample(subject.title, recording)
    },
  )

  test('a recording of a UPS has its model and its readings', async () => {
    const upsd = await UpsdServer.open(ADDRESS, 0, createSite())
    onTestFinished(() => upsd.stop())
    const recording = await recordUps(upsd.port)
    expect(recording).toMatchObject({ model: 'Lab UPS', result: { ups: { status: ['OL'], chargePercent: 100 } } })
    keepAsExample('UPS', recording)
  })

  test('a recording has the power cycles of this device, and none of a device that it replaced', async () => {
    const emulator = await SUBJECTS[0]!.open(createSite(), ADDRESS)
    onTestFinished(() => emulator.stop())
    const at = (wallMs: number) => ({ wallMs, monoMs: wallMs, bootId: 'zqboot' })
    const proof = (wallMs: number, outlet: string) => ({
      at: at(wallMs),
      by: 'test' as const,
      outlets: [outlet],
      bootMs: wallMs,
    })
    const proofs = [proof(1, 'zqdevice/0'), proof(20, 'zqdevice/0'), proof(30, 'other/0')]
    const stateWith = (deviceId: string): Snapshot => ({
      ...EMPTY_SNAPSHOT,
      hosts: { zqhost: { host: 'zqhost', cycleTimes: [], provenOutlets: ['zqdevice/0'], proofs } },
      pins: {
        zqdevice: { device: 'zqdevice', deviceId, model: '', at: at(10), aliases: {}, timerSurvivedOff: { 0: false } },
      },
    })
    expect((await recordPowerDevice(emulator.settings, '0', stateWith(DEVICE_ID))).measured).toEqual([
      { outlet: '0', isProven: true, timerSurvivedOff: false, cycles: [{ by: 'test', bootMs: 20 }] },
    ])
    expect((await recordPowerDevice(emulator.settings, '0', stateWith('another'))).measured).toEqual([])
  })
})

describe('answers that are private or not understood', () => {
  const PRIVATE = {
    ssid: 'zq wifi',
    latitude: 52.7319,
    login: { hash: 'zqhash', enabled: true },
    sensors: { 'C0:FF:EE:73:19:00': 1, ATC7319ab: 2 },
    list: ['zq', [7319]],
  }
  const TYPES = { ssid: '<string>', latitude: '<number>', login: { hash: '<string>', enabled: '<boolean>' } }

  test('a Kasa device that the driver rejects is recorded with its model, and with only the types of unknown fields', async () => {
    const device = await ScriptedDevice.start()
    onTestFinished(() => device.stop())
    device.credentials = LOGIN
    device.sysinfo = () => ({
      ...PRIVATE,
      model: 'HS300(US)',
      sw_ver: '1.2.3 Build 1',
      deviceId: DEVICE_ID,
      alias: 'zq',
    })
    const settings = { address: '127.0.0.1', port: device.httpPort, legacyPort: device.legacyPort }
    expect(await recordPowerDevice({ driver: 'kasa', ...settings, ...LOGIN, password: SECRET }, '0')).toMatchObject({
      source: 'hardware',
      model: 'HS300(US)',
      firmware: '1.2.3 Build 1',
      result: { error: 'malformed-answer' },
      answers: [{ request: 'system.get_sysinfo', json: { system: { get_sysinfo: TYPES } } }],
    })
  })

  test.for([
    ['shelly', '/shelly', '0', {}],
    ['tasmota', '/cm', '1', { password: SECRET }],
    ['redfish', '/redfish/v1/', '', { https: false, username: 'zquser', password: SECRET }],
  ] as const)(
    'unknown JSON, broken JSON and HTML from a %s device keep only their form',
    async ([driver, path, outlet, rest]) => {
      const recordAnswer = async (answer: unknown) => {
        const port = await serveHttp({ [path]: answer })
        const { result, answers } = await recordPowerDevice({ driver, address: ADDRESS, port, ...rest }, outlet)
        expect(result).toEqual({ error: 'malformed-answer' })
        return answers[0]
      }
      expect(await recordAnswer(PRIVATE)).toMatchObject({ status: 200, json: TYPES })
      expect(await recordAnswer('{"lat":52.7319,"ssid":"zq')).toMatchObject({ text: '{"lat":…,"ssid":…' })
      expect(await recordAnswer('<html><input value="zq">zq</html>')).toMatchObject({ text: '<html>…</html>…' })
    },
  )

  test('a Redfish system whose ID is its serial number can still be chosen and read', async () => {
    const system = '/redfish/v1/Systems/ZQ7319'
    const port = await serveHttp({
      '/redfish/v1/': { Systems: { '@odata.id': '/redfish/v1/Systems' } },
      '/redfish/v1/Systems': { Members: [{ '@odata.id': '/redfish/v1/Systems/zq2' }, { '@odata.id': system }] },
      [system]: {
        Model: 'R730 ZQ7319',
        SerialNumber: 'ZQ7319',
        HostName: 'zq',
        PowerState: 'On',
        Actions: { '#ComputerSystem.Reset': { target: `${system}/x` } },
      },
    })
    const settings = {
      driver: 'redfish',
      address: ADDRESS,
      port,
      https: false,
      system: 'ZQ7319',
      ...LOGIN,
      password: SECRET,
    }
    expect(await recordPowerDevice(settings)).toMatchObject({
      model: 'R730 serial-1',
      result: { outlets: [{ state: 'on' }] },
    })
  })

  test('Home Assistant is asked for the model, and the entity and the path of its URL are replaced', async () => {
    const port = await serveHttp({
      '/zq/api/services/homeassistant/update_entity': [
        { entity_id: 'person.zq', state: '52.7319', attributes: PRIVATE },
      ],
      '/zq/api/states/switch.zq': { entity_id: 'switch.zq', state: 'on', last_changed: '', attributes: PRIVATE },
      '/zq/api/template': ['IKEA', 'E1603', '2.3.089'],
    })
    const settings = {
      driver: 'home-assistant',
      url: `http://${ADDRESS}:${port}/zq`,
      entity: 'switch.zq',
      token: SECRET,
    }
    expect(await recordPowerDevice({ ...settings, pinDevice: false })).toMatchObject({
      model: 'IKEA E1603',
      firmware: '2.3.089',
    })
  })

  test('the outlets of a fence agent lose their names, and its verbose login is left out', async () => {
    const agent = writeScript(
      `input=$(cat); echo "$input cookie zq" >&2; printf '1,zq one,ON\\nzqvm,garage door,OFF\\n'`,
    )
    const { result } = await recordPowerDevice({ driver: 'fence', agent, options: { password: SECRET } }, '1')
    expect(result).toMatchObject({ outlets: [{ outlet: '1', state: 'on' }, { state: 'off' }] })
  })

  test('a failing fence agent keeps the words that explain the error, and no secret or key', async () => {
    const agent = writeScript(
      `cat >&2; echo 'key 73 19 c0 ff at 52.7319 zq.example.org: Authentication failure' >&2; exit 1`,
    )
    const options = { password: SECRET, community: { env: 'RECORDED_COMMUNITY' }, username: 'zquser' }
    const { result, answers } = await recordPowerDevice({ driver: 'fence', agent, options }, '1')
    expect(result).toEqual({ error: 'credentials-refused' })
    expect(JSON.stringify(answers)).not.toContain('73 19')
  })

  test('a UPS whose server breaks the grammar is recorded up to that line', async () => {
    const variables = [
      'ups.model "Smart-UPS 750"',
      'ups.serial "ZQ7319"',
      'device.location "zq"',
      'driver.parameter.community "7319"',
      'battery.runtime "12 min"',
      'ups.alarm "garage door 7319"',
      'ups.id "zq',
    ]
    const list = ['BEGIN LIST VAR zqunit', ...variables.map((each) => `VAR zqunit ${each}`), 'END LIST VAR zqunit']
    const port = await listen(
      createServer((socket) => {
        const answer = (line: string) => (line.startsWith('GET') ? 'VAR zqunit ups.status "OL"' : list.join('\n'))
        createInterface({ input: socket })
          .on('error', () => {})
          .on('line', (line) => socket.write(`${answer(line)}\n`))
      }),
    )
    expect(await recordUps(port)).toMatchObject({
      model: 'Smart-UPS 750',
      answers: [
        {},
        {
          lines: expect.arrayContaining([
            'VAR unit device.location "<string>"',
            'VAR unit battery.runtime "12 min"',
            'VAR unit ups.id "<string>',
          ]),
        },
      ],
    })
  })

  test('a device that does not answer is recorded with the reason', async () => {
    const port = await listen(createServer((socket) => socket.destroy()))
    const { result, answers } = await recordPowerDevice({ driver: 'shelly', address: ADDRESS, port }, '0')
    expect(result).toEqual({ error: 'unreachable' })
    expect(answers).toEqual([])
  })
})
