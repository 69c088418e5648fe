import { once } from 'node:events'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { lookUpDriver, REGISTRIES } from '../../../src/app/registry.ts'
import {
  describeHttpRequest,
  describeKasaRequest,
  NUT_DEVICE_NAME,
} from '../../../src/app/support/device/filter-answers.ts'
import { queryPowerDevice, queryUps } from '../../../src/app/support/device/query.ts'
import type { DeviceRecording, RecordedAnswer, RecordedResult } from '../../../src/app/support/device/recording.ts'
import { readFrame, xorFrame } from '../../../src/drivers/power/kasa/transports/legacy/cipher.ts'
import { ADDRESS } from '../rig.ts'
import { SECRET } from '../subjects.ts'

type Answer<Kind> = Extract<RecordedAnswer, { kind: Kind }>

/** Serves a recording to its driver, over real sockets or through real programs, and returns what the driver reads. */
export async function replay(recording: DeviceRecording): Promise<RecordedResult> {
  const { driver: name, answers, hostOutlets } = recording
  if (name === 'ups') {
    const unit = { name: 'ups', host: ADDRESS, port: await serveNut(answers), upsName: NUT_DEVICE_NAME }
    return (await queryUps(unit)).result
  }
  const driver = lookUpDriver(REGISTRIES.drivers, name)
  const settings = driver.schema.parse({ timeout: '60s', ...(await serve(recording)) })
  const device = await driver.create('device', settings)
  const outcome = await queryPowerDevice(device, hostOutlets, new AbortController().signal).finally(() =>
    device.close(),
  )
  return outcome.result
}

/** Starts what the driver talks to, and returns the driver's settings. */
async function serve({ driver, answers, settings }: DeviceRecording): Promise<object> {
  const { hasIdentifyCommand, ...recorded } = settings
  const login = { username: 'user', password: SECRET }
  switch (driver) {
    case 'kasa':
      return { address: ADDRESS, transport: 'legacy', legacyPort: await serveKasa(answers) }
    case 'shelly':
    case 'tasmota':
      return { address: ADDRESS, port: await serveHttp(answers) }
    case 'home-assistant':
      return { ...recorded, url: `http://${ADDRESS}:${await serveHttp(answers)}`, token: SECRET }
    case 'redfish':
      return { ...recorded, ...login, address: ADDRESS, https: false, port: await serveHttp(answers) }
    case 'nut':
      return { ...recorded, ...login, server: ADDRESS, upsName: NUT_DEVICE_NAME, port: await serveNut(answers) }
    case 'ipmi': {
      const { agent, ipmitool } = writePrograms(answers)
      return { ...recorded, ...login, address: ADDRESS, agent, ipmitool }
    }
    case 'fence':
      return { agent: writePrograms(answers).agent }
    case 'command': {
      const argv = [writePrograms(answers).command]
      return {
        ...recorded,
        command: { status: argv, off: argv, on: argv, identify: hasIdentifyCommand ? argv : undefined },
      }
    }
    default:
      throw new Error(`Recordings of the driver ${driver} cannot be replayed yet. Add it to replay.ts.`)
  }
}

/** Returns a function that gives the answers to each request in their recorded order, and then repeats the last one. */
function inOrder<Kind extends RecordedAnswer['kind']>(answers: readonly RecordedAnswer[], kind: Kind) {
  const ofKind = answers.filter((answer): answer is Answer<Kind> => answer.kind === kind)
  const queues = Map.groupBy(ofKind, ({ request }) => request)
  return (request: string): Answer<Kind> | undefined => {
    const queue = queues.get(request) ?? []
    return queue.length > 1 ? queue.shift() : queue[0]
  }
}

const EXAMPLE_BY_TYPE = new Map<unknown, unknown>([
  ['<number>', 0],
  ['<boolean>', false],
  ['<array>', []],
  ['<object>', {}],
])

/** A field of which only the type was kept gets a value of that type. */
function renderBody({ json, text }: Answer<'http' | 'kasa'>): string {
  return text ?? JSON.stringify(json, (_, value) => EXAMPLE_BY_TYPE.get(value) ?? value)
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, ADDRESS), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

function serveHttp(answers: readonly RecordedAnswer[]): Promise<number> {
  const next = inOrder(answers, 'http')
  return listen(
    createHttpServer(async (request, response) => {
      const answer = next(describeHttpRequest(request.url ?? '', (await text(request)) || undefined))
      if (answer === undefined) return void response.destroy()
      response.writeHead(answer.status, answer.location === undefined ? {} : { location: answer.location })
      response.end(renderBody(answer))
    }),
  )
}

/** The answers were recorded after decryption, so they are served over the protocol that has no login. */
function serveKasa(answers: readonly RecordedAnswer[]): Promise<number> {
  const next = inOrder(answers, 'kasa')
  // Over AES and TPAP the driver begins with the newer dialect. An empty answer makes it change to that dialect here.
  const isNewDialect = answers[0]?.request === 'get_device_info'
  return listen(
    createServer((socket) => {
      socket.on('error', () => {})
      socket.on('data', (bytes: Buffer) => {
        const frame = readFrame(bytes, bytes.length)
        const request = describeKasaRequest('text' in frame ? frame.text : '', (id) => id)
        const answer = next(request)
        if (answer !== undefined) socket.write(xorFrame(renderBody(answer)))
        else if (isNewDialect && request === 'system.get_sysinfo') socket.write(xorFrame('{"error_code":-1002}'))
        else socket.destroy()
      })
    }),
  )
}

function serveNut(answers: readonly RecordedAnswer[]): Promise<number> {
  const next = inOrder(answers, 'nut')
  return listen(
    createServer((socket) => {
      createInterface({ input: socket })
        .on('error', () => {})
        .on('line', (request) => {
          const lines = /^(?:USERNAME|PASSWORD) /.test(request)
            ? ['OK']
            : (next(request)?.lines ?? ['ERR UNKNOWN-COMMAND'])
          socket.write(lines.map((line) => `${line}\n`).join(''))
          const isComplete = !request.startsWith('LIST') || /^(?:END|ERR)/.test(lines.at(-1) ?? '')
          if (lines.length === 0 || !isComplete) socket.end()
        })
    }),
  )
}

function writePrograms(answers: readonly RecordedAnswer[]) {
  const directory = mkdtempSync(join(tmpdir(), 'replay-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const write = (name: string, lines: readonly unknown[]) =>
    writeFileSync(join(directory, name), lines.map((line) => `${line}\n`).join(''))
  const runs = answers.filter((answer) => answer.kind === 'program')
  write(
    'requests',
    runs.map(({ request }) => request.replaceAll('\n', ' ')),
  )
  for (const [index, { stdout, stderr, exitCode = 1 }] of runs.entries()) {
    write(`${index + 1}.stdout`, stdout)
    write(`${index + 1}.stderr`, stderr)
    write(`${index + 1}.status`, [exitCode])
  }
  const copyProgram = (name: string) => {
    copyFileSync(join(import.meta.dirname, 'program.sh'), join(directory, name))
    return join(directory, name)
  }
  return { agent: copyProgram('agent'), ipmitool: copyProgram('ipmitool'), command: copyProgram('command') }
}
