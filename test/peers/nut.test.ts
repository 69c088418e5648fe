import { X509Certificate } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { PacedClock } from '../../src/app/system-clock.ts'
import { NutConnection } from '../../src/clients/nut/connection.ts'
import type { NutUpsSettings } from '../../src/clients/nut/settings.ts'
import { watchNut } from '../../src/clients/nut/watch.ts'
import { InMemorySecret } from '../../src/config/secret.ts'
import type { UpsReading } from '../../src/core/state/features/ups-observation.ts'
import type { UpsWatch } from '../../src/ports/ups.ts'
import { missingPeers } from './find-peer.ts'
import { ADMIN, SECONDARY, Upsd, upsdMissing } from './upsd.ts'

const reason = upsdMissing()
if (reason !== undefined) console.warn(`skipped: a real upsd: ${reason}`)

let upsd: Upsd
let watch: UpsWatch | undefined
let readings: UpsReading[] = []

function unit(part: Partial<NutUpsSettings> = {}): NutUpsSettings {
  const { username, password } = SECONDARY
  return {
    name: 'rack',
    host: '127.0.0.1',
    port: upsd.port,
    upsName: 'ups',
    username,
    password: new InMemorySecret(password),
    ...part,
  }
}

function begin(part: Partial<NutUpsSettings> = {}, pace = 1): UpsWatch {
  readings = []
  watch = watchNut(
    { units: [unit(part)], pollMs: 100 * pace, timeoutMs: 2_000 },
    { clock: new PacedClock(pace), random: Math.random },
  )
  watch.start((received) => readings.push(...received))
  return watch
}

const last = () => readings.at(-1)
async function until(holds: (reading: UpsReading) => boolean): Promise<UpsReading> {
  for (;;) {
    const reading = last()
    if (reading !== undefined && holds(reading)) return reading
    await sleep(20)
  }
}
const heard = (token: string) => until(({ status }) => status.includes(token))

async function listed(): Promise<string> {
  const opened = await NutConnection.open(unit(), 2_000)
  if (!opened.ok) throw new Error(opened.sentence)
  const clients = await opened.value.sendCommand('GET', 'NUMLOGINS', 'ups')
  opened.value.close()
  return clients.ok ? (clients.value[2] ?? '') : clients.sentence
}

describe.skipIf(reason)('a real upsd', () => {
  beforeAll(async () => {
    upsd = await Upsd.start()
  })
  afterAll(() => upsd.stop())
  beforeEach(() => upsd.set('ups.status=OL'))
  afterEach(() => watch?.close())

  test('the client reads the power source and the measurements of the UPS from upsd', async () => {
    begin()
    expect(await heard('OL')).toMatchObject({
      ups: 'rack',
      hearing: 'heard',
      chargePercent: 100,
      runtimeMs: 3_600_000,
      loadPercent: 25,
      watts: 250,
      model: 'Dummy UPS',
    })
  })

  test.each([['OB DISCHRG'], ['OB DISCHRG LB'], ['OL CHRG'], ['OL RB OVER'], ['OL CAL'], ['OL BYPASS']])(
    'the client sees the UPS status change to %s',
    async (status) => {
      begin()
      await heard('OL')
      await upsd.set(`ups.status=${status}`)
      const words = status.split(' ')
      expect((await until((reading) => words.every((word) => reading.status.includes(word)))).hearing).toBe('heard')
    },
  )

  test('a LOGIN that upsd refuses is reported at the next poll', async () => {
    const held = begin({ password: new InMemorySecret('wrong') })
    await heard('OL')
    held.acquireLogin('rack', 'pve1')
    const reading = await until(({ loginRefused }) => loginRefused !== undefined)
    expect(reading).toMatchObject({
      hearing: 'heard',
      loginRefused: expect.stringContaining('rejected the user name or password'),
    })
    expect(held.logins('rack')).toMatchObject({ pve1: { isLoggedIn: false } })
    expect(reading.loginRefused).not.toContain('wrong')
  })

  test('the client sets writable variables, and reports those that it cannot set', async () => {
    const { username, password } = ADMIN
    const asked = begin({ username, password: new InMemorySecret(password) })
    await heard('OL')
    expect(await asked.set('rack', 'ups.load', '40')).toMatchObject({ ok: true })
    await until(({ loadPercent }) => loadPercent === 40)
    expect(await asked.set('rack', 'ups.colour', 'red')).toMatchObject({ ok: false, code: 'not-supported' })
    expect(await asked.set('attic', 'ups.load', '40')).toMatchObject({ ok: false, code: 'unknown-ups' })
  })

  test('upsd does not accept a forced shutdown from a secondary', async () => {
    expect(await begin().forceShutdown('rack')).toMatchObject({ ok: false, code: 'access-denied' })
  })

  test('the client notices when the UPS driver stalls and when it resumes', async () => {
    begin()
    await heard('OL')
    upsd.freezeDriver(true)
    expect(await until(({ hearing }) => hearing === 'stale')).toMatchObject({ status: [] })
    upsd.freezeDriver(false)
    await heard('OL')
  })

  test('the client notices when the UPS driver exits and when it comes back', async () => {
    begin()
    await heard('OL')
    await upsd.stopDriver()
    await until(({ hearing }) => hearing === 'driver-gone' || hearing === 'stale')
    await upsd.startDriver()
    await heard('OL')
  })

  test('the client reconnects when upsd is restarted during a power failure', async () => {
    begin()
    await upsd.set('ups.status=OB DISCHRG')
    const { connection } = await heard('OB')
    await upsd.stopServer()
    await until(({ hearing }) => hearing === 'unreachable')
    await upsd.startServer()
    expect((await heard('OB')).connection).toBeGreaterThan(connection)
  })

  test('the client reports that upsd has no UPS of the configured name', async () => {
    begin({ upsName: 'other' })
    expect(await until(({ hearing }) => hearing === 'unknown-ups')).toMatchObject({
      sentence: `upsd at 127.0.0.1:${upsd.port} has no UPS with this name.`,
    })
  })

  test('a wrong upsd password goes unnoticed until a command needs it', async () => {
    const opened = await NutConnection.open(unit({ password: new InMemorySecret('wrong') }), 2_000)
    if (!opened.ok) throw new Error(opened.sentence)
    expect(await opened.value.sendCommand('LOGIN', 'ups')).toMatchObject({ ok: false, code: 'access-denied' })
    opened.value.close()
  })

  test('upsd lists the clients that still draw power until they log out', async () => {
    const held = begin()
    held.acquireLogin('rack', 'pve1')
    held.acquireLogin('rack', 'pve2')
    held.acquireLogin('rack', 'pve2')
    while ((await listed()) !== '2') await sleep(50)
    held.release('rack', 'pve1')
    while ((await listed()) !== '1') await sleep(50)
    await held.close()
    while ((await listed()) !== '0') await sleep(50)
  })

  test('the client lists the commands of the UPS, and reports an unknown command', async () => {
    const { username, password } = ADMIN
    const asked = begin({ username, password: new InMemorySecret(password) })
    const { commands } = await asked.commands('rack')
    expect(commands).toContain('load.off')
    expect(await asked.command('rack', 'no.such')).toMatchObject({ ok: false, code: 'not-supported' })
  })

  test('the client does not talk to a upsd without a certificate if TLS is required', async () => {
    begin({ tls: { verify: false } })
    expect(await until(({ hearing }) => hearing !== 'heard')).toMatchObject({ hearing: 'refused' })
    expect(last()?.sentence).toContain('has no certificate')
  })
})

const unsealed = reason ?? missingPeers('certutil')
if (unsealed !== undefined) console.warn(`skipped: a real upsd that encrypts: ${unsealed}`)

describe.skipIf(unsealed)('a real upsd with TLS', () => {
  beforeAll(async () => {
    upsd = await Upsd.start(['ups'], { isEncrypted: true })
  })
  afterAll(() => upsd.stop())
  afterEach(() => watch?.close())

  test('the client uses TLS with a pinned fingerprint or certificate, including for each LOGIN', async () => {
    const { fingerprint256 } = new X509Certificate(upsd.certificate)
    const held = begin({ tls: { fingerprint: fingerprint256 } })
    await heard('OL')
    held.acquireLogin('rack', 'pve1')
    while (held.logins('rack').pve1?.isLoggedIn !== true) await sleep(20)
    await held.close()
    const caFile = join(upsd.directory, 'ca.pem')
    writeFileSync(caFile, upsd.certificate)
    begin({ tls: { ca: caFile } })
    await heard('OL')
  })

  test('nothing is sent to a upsd whose certificate differs from the pinned one', async () => {
    begin({ tls: { fingerprint: Array(32).fill('AA').join(':') } })
    const reading = await until(({ hearing }) => hearing !== 'heard')
    expect(reading).toMatchObject({ hearing: 'refused', status: [] })
    expect(reading.sentence).toContain('certificate')
  })

  test('the certificate of a upsd with two UPSes is checked for each, so one pin does not cover the other', async () => {
    const { fingerprint256 } = new X509Certificate(upsd.certificate)
    const units = [
      unit({ tls: { fingerprint: fingerprint256 } }),
      unit({ name: 'other', tls: { fingerprint: Array(32).fill('AA').join(':') } }),
      unit({ name: 'open', tls: { verify: false } }),
    ]
    const received = new Map<string, UpsReading>()
    watch = watchNut({ units, pollMs: 100, timeoutMs: 2_000 }, { clock: new PacedClock(1), random: Math.random })
    watch.start((readings) => {
      for (const reading of readings) received.set(reading.ups, reading)
    })
    const hearing = (name: string) => received.get(name)?.hearing
    while (hearing('rack') !== 'heard' || hearing('open') !== 'heard' || !received.has('other')) await sleep(20)
    expect(received.get('other')).toMatchObject({ hearing: 'refused', status: [] })
    expect(watch.variables('other')).toEqual({})
  })
})

describe.skipIf(reason)('a real upsd and a real upsmon', () => {
  beforeAll(async () => {
    upsd = await Upsd.start()
  })
  afterAll(() => upsd.stop())
  afterEach(() => watch?.close())

  test('the client reads the version of NUT, and counts the logins other than its own', async () => {
    begin({}, 200).acquireLogin('rack', 'pve1')
    expect((await heard('OL')).nutVersion).toMatch(/^2\.\d+\.\d+$/)
    while ((await listed()) !== '1') await sleep(20)
    const other = await NutConnection.open(unit(), 2_000)
    if (!other.ok) throw new Error(other.sentence)
    await other.value.sendCommand('LOGIN', 'ups')
    await until(({ otherClientCount }) => otherClientCount === 1)
    other.value.close()
    await until(({ otherClientCount }) => otherClientCount === 0)
  })

  test('the client, as the primary, sets a forced shutdown that upsmon sees', async () => {
    await begin({ username: 'primary', password: new InMemorySecret('primary') }).forceShutdown('rack')
    expect((await heard('FSD')).status).toContain('OL')
    await upsd.stopServer()
    await upsd.startServer()
    await watch?.close()
    begin()
    await until(({ status }) => status.includes('OL') && !status.includes('FSD'))
  })

  test('the client sees a forced shutdown that upsmon sets while mains power is present', async () => {
    begin()
    await heard('OL')
    upsd.forceShutdown()
    await upsd.sayForcedShutdown()
    const live = await heard('FSD')
    expect(live.status).toContain('OL')
    watch?.acquireLogin('rack', 'pve1')
    await until(({ loginCount }) => loginCount === 1)
    // A new connection sees the latched flag immediately.
    await watch?.close()
    begin()
    expect(await until(({ hearing }) => hearing === 'heard')).toMatchObject({ status: expect.arrayContaining(['FSD']) })
  })
})
