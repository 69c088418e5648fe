import { once } from 'node:events'
import { createServer, request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { setImmediate as settle } from 'node:timers/promises'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { startNameServer } from '../../../test/e2e/site/name-server.ts'
import { LAB_CERTIFICATE as cert, LAB_KEY as key } from '../../lab/servers/certificate.ts'
import { AddressBook, chooseProgramAddress, installAddressBook, lookup, type Remembered } from './address-book.ts'
import { isSilent, systemDns } from './system.ts'

const HOUR_MS = 3_600_000
const original = { ...systemDns }
afterEach(() => void Object.assign(systemDns, original))

const answer = (...addresses: string[]) => (systemDns.lookup = async () => addresses)
const fail = (code: string) => (systemDns.lookup = () => Promise.reject(Object.assign(new Error(code), { code })))
const hang = () => (systemDns.lookup = () => new Promise(() => {}))

/** A book whose timers end only when the test calls `runOut`. It starts with an address for strip.lan. */
function open(fallbackServers: string[] = [], publicName?: string) {
  const stored = new Map<string, Remembered>([['strip.lan', { addresses: ['127.0.0.1'], atMs: 0 }]])
  const timers: (() => void)[] = []
  const rig = {
    wallMs: 0,
    saves: 0,
    stored,
    runOut: async () => {
      await settle()
      for (const end of timers.splice(0)) end()
      await settle()
    },
    book: new AddressBook({
      clock: { pace: 1, now: () => ({ wallMs: rig.wallMs }), sleep: () => new Promise((end) => timers.push(end)) },
      stored,
      save: (name, value) => {
        rig.saves += 1
        if (value) stored.set(name, value)
        else stored.delete(name)
      },
      fallbackServers: () => fallbackServers,
      mayUseOffered: (name) => name === publicName,
    }) as AddressBook,
  }
  onTestFinished(installAddressBook(rig.book))
  return rig
}

const REMEMBERED = { ok: true, addresses: ['127.0.0.1'], isFallback: true }

test('a new address replaces the remembered one, and is stored only when it changes or once an hour', async () => {
  const rig = open()
  answer('10.0.0.2')
  for (const name of ['strip.lan', 'STRIP.lan'])
    expect(await rig.book.resolve(name, true)).toEqual({ ok: true, addresses: ['10.0.0.2'] })
  expect(rig.saves).toBe(1)
  rig.wallMs = HOUR_MS
  await rig.book.refresh('strip.lan')
  expect([...rig.stored]).toEqual([['strip.lan', { addresses: ['10.0.0.2'], atMs: HOUR_MS }]])
})

test.each([
  ['a public service is stored once an hour', 'strip.lan', 1, '10.0.0.2'],
  ['a device of the site is stored at each change', undefined, 3, '10.0.0.4'],
])('the changing address of %s', async (_, publicName, saves, storedAddress) => {
  const rig = open([], publicName)
  for (const address of ['10.0.0.2', '10.0.0.3', '10.0.0.4']) {
    answer(address)
    await rig.book.refresh('strip.lan')
  }
  expect([rig.saves, rig.stored.get('strip.lan')?.addresses]).toEqual([saves, [storedAddress]])
  expect(rig.book.recall('strip.lan', true)).toEqual(['10.0.0.4'])
})

test('the remembered address is used if the resolver fails', async () => {
  const { book } = open()
  fail('EAI_AGAIN')
  expect(await book.resolve('strip.lan', true)).toEqual(REMEMBERED)
  expect(await book.resolve('other.lan', true)).toEqual({ ok: false, code: 'EAI_AGAIN' })
})

test('only the first caller waits briefly for a resolver that hangs', async () => {
  const { book, runOut } = open()
  hang()
  const first = book.resolve('strip.lan', true)
  await runOut()
  expect(await first).toEqual(REMEMBERED)
  expect(await book.resolve('strip.lan', true)).toEqual(REMEMBERED)
})

test('a name that does not exist is forgotten, and stays unknown if the resolver fails later', async () => {
  const { book, stored } = open()
  fail('ENOTFOUND')
  expect(await book.resolve('strip.lan', true)).toEqual({ ok: false, code: 'ENOTFOUND' })
  expect(stored.size).toBe(0)
  fail('EAI_AGAIN')
  expect(await book.resolve('strip.lan', true)).toMatchObject({ ok: false })
})

test('a name is not forgotten if the resolver calls it unknown but no name server confirms that', async () => {
  const { book } = open()
  const server = await startNameServer('127.0.0.1')
  systemDns.servers = () => [server.address]
  fail('ENOTFOUND')
  server.answer = 'failure'
  expect(await book.resolve('strip.lan', true)).toEqual(REMEMBERED)
  server.close()
  expect(await book.resolve('strip.lan', true)).toEqual(REMEMBERED)
})

test('probes and external programs get a remembered address for one day only', async () => {
  const rig = open()
  answer('127.0.0.1')
  expect(await chooseProgramAddress('strip.lan')).toBe('strip.lan')
  fail('EAI_AGAIN')
  rig.wallMs = 23 * HOUR_MS
  expect(await rig.book.resolve('strip.lan', false)).toEqual(REMEMBERED)
  expect(await chooseProgramAddress('strip.lan')).toBe('127.0.0.1')
  rig.wallMs = 25 * HOUR_MS
  expect(await rig.book.resolve('strip.lan', false)).toMatchObject({ ok: false })
  expect(await chooseProgramAddress('strip.lan')).toBe('strip.lan')
  expect(await rig.book.resolve('strip.lan', true)).toEqual(REMEMBERED)
})

test('at most two lookups run at a time, and names that hang leave one slot for the others', async () => {
  const { book, runOut } = open()
  const running = new Map<string, (error: unknown) => void>()
  systemDns.lookup = (name) =>
    name === 'local' ? Promise.resolve(['127.0.0.1']) : new Promise((_, reject) => running.set(name, reject))
  for (const name of ['a', 'b', 'c', 'd', 'a']) void book.refresh(name)
  await runOut()
  expect([...running.keys()]).toEqual(['a', 'b'])
  for (const reject of [...running.values()]) reject({ code: 'EAI_AGAIN' })
  await settle()
  expect(running.size).toBe(3)
  expect(await book.resolve('local', true)).toEqual({ ok: true, addresses: ['127.0.0.1'] })
})

test('a fallback name server is asked only during a failure, never for probes, and makes no name unknown', async () => {
  const server = await startNameServer('127.0.0.1')
  onTestFinished(server.close)
  server.answer = '10.0.0.9'
  const { book, runOut } = open([server.address])
  answer('127.0.0.1')
  await book.resolve('strip.lan', true)
  fail('EAI_AGAIN')
  expect(await book.resolve('host.lan', false)).toMatchObject({ ok: false })
  expect(await book.resolve('chat.test', true)).toMatchObject({ addresses: ['10.0.0.9'] })
  expect(server.names).toEqual(['chat.test'])
  await expect.poll(() => book.resolve('strip.lan', true)).toMatchObject({ addresses: ['127.0.0.1', '10.0.0.9'] })
  expect(await book.resolve('strip.lan', false)).toEqual(REMEMBERED)
  hang()
  const whileHanging = book.resolve('mail.test', true)
  await runOut()
  expect(await whileHanging).toMatchObject({ addresses: ['10.0.0.9'] })
  server.answer = 'no-such-name'
  fail('EAI_AGAIN')
  expect(await book.resolve('typo.test', true)).toEqual({ ok: false, code: 'EAI_AGAIN' })
  expect(await isSilent(server.address)).toBe(false)
})

test('TLS verifies the name, not the remembered address', async () => {
  const server = createServer({ cert, key }, (_, response) => response.end()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  const { book } = open()
  answer('127.0.0.1')
  await Promise.all([book.refresh('pve-lab.invalid'), once(server, 'listening')])
  fail('EAI_AGAIN')
  const { port } = server.address() as AddressInfo
  const get = (host: string) =>
    new Promise((resolve) =>
      request({ host, port, ca: cert, lookup, agent: false }, ({ statusCode }) => resolve(statusCode))
        .on('error', (error: NodeJS.ErrnoException) => resolve(error.code))
        .end(),
    )
  expect(await get('pve-lab.invalid')).toBe(200)
  expect(await get('strip.lan')).toBe('ERR_TLS_CERT_ALTNAME_INVALID')
})
