import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { DAY_MS } from '../../core/time.ts'
import { AddressBook, getProgramAddress, installAddressBook, type Remembered } from './address-book.ts'
import { expandName } from './resolver-files.ts'
import { systemDns } from './system.ts'

const [OWN, OTHER] = ['192.0.2.1', '203.0.113.9']
const KEPT = { ok: true, addresses: [OWN], isFallback: true }

const original = { ...systemDns }
beforeEach(() => void vi.stubEnv('LOCALDOMAIN', 'home.test').stubEnv('RES_OPTIONS', 'ndots:1'))
afterEach(() => {
  Object.assign(systemDns, original)
  vi.unstubAllEnvs()
})

/** An address, or the code of an error. */
const reply = async (answer: string) => (answer.startsWith('E') ? Promise.reject({ code: answer }) : [answer])

/** Sets what the system resolver says, and what the first of two name servers says about each name. */
function answer(resolver: string, first: string | Record<string, string>, firstAddress = '192.0.2.53') {
  systemDns.servers = () => [firstAddress, '192.0.2.54']
  systemDns.lookup = () => reply(resolver)
  systemDns.query = (servers, name) => {
    if (servers.join() !== firstAddress) return reply(resolver)
    return reply(typeof first === 'string' ? first : (first[name] ?? 'ENOTFOUND'))
  }
}

function open(...names: string[]) {
  const stored = new Map(names.map((name): [string, Remembered] => [name, { addresses: [OWN], atMs: 0 }]))
  const time = { wallMs: 0 }
  const book = new AddressBook({
    clock: { pace: 1, now: () => time, sleep: () => new Promise(() => {}) },
    stored,
    save: (name, value) => (value ? stored.set(name, value) : stored.delete(name)),
    mayUseOffered: (name) => name === 'chat.test',
  })
  onTestFinished(installAddressBook(book))
  return { book, stored, time }
}

test.each(['ETIMEOUT', 'ECONNREFUSED', 'ESERVFAIL', 'EREFUSED'])(
  'while the first name server fails with %s, a later one neither removes nor replaces an address',
  async (code) => {
    const { book, stored } = open('pve1.test')
    for (const later of ['ENOTFOUND', OTHER]) {
      answer(later, code)
      for (const isVerified of [true, false]) expect(await book.resolve('pve1.test', isVerified)).toEqual(KEPT)
      expect(getProgramAddress('pve1.test')).toBe(OWN)
      expect(book.inspect('pve1.test').isFailing).toBe(true)
    }
    expect(stored.get('pve1.test')).toEqual({ addresses: [OWN], atMs: 0, offered: [OTHER] })
  },
)

test('an answer of a later server is rejected even if the first one is back in time for the check', async () => {
  const { book } = open('pve1.test')
  for (const later of ['ENOTFOUND', OTHER]) {
    answer(later, OWN)
    expect(await book.resolve('pve1.test', false)).toEqual(KEPT)
    expect(getProgramAddress('pve1.test')).toBe(OWN)
    expect(book.inspect('pve1.test').isFailing).toBe(false)
  }
})

test('while a search domain does not reply, the answer for the bare name is rejected', async () => {
  const { book } = open('pve1')
  for (const bare of ['ENOTFOUND', OTHER]) {
    answer(bare, { 'pve1.home.test': 'ETIMEOUT', pve1: bare })
    expect(await book.resolve('pve1', false)).toEqual(KEPT)
  }
})

test('an offered address replaces the remembered one as soon as the first name server confirms it', async () => {
  const { book, stored } = open('pve1')
  answer(OTHER, 'ETIMEOUT')
  await book.refresh('pve1')
  answer(OTHER, { 'pve1.home.test': OTHER })
  expect(await book.resolve('pve1', false)).toEqual({ ok: true, addresses: [OTHER] })
  expect(stored.get('pve1')).toEqual({ addresses: [OTHER], atMs: 0 })
  answer('ENOTFOUND', 'ENOTFOUND')
  expect(await book.resolve('pve1', false)).toEqual({ ok: false, code: 'ENOTFOUND' })
})

test.each([
  ['another source knows the name', 'ENOTFOUND', undefined],
  ['the first server has only another address family', '2001:db8::1', undefined],
  ['a link-local first server cannot be asked, but the lookup was quick', 'ECONNREFUSED', 'fe80::1'],
])('a new address is followed if %s', async (_title, first, firstAddress) => {
  const { book } = open('pve1.test')
  answer(OTHER, first, firstAddress)
  expect(await book.resolve('pve1.test', false)).toEqual({ ok: true, addresses: [OTHER] })
})

test('a channel may try an offered address after the remembered one', async () => {
  const { book } = open('chat.test')
  answer(OTHER, 'ETIMEOUT')
  expect(await book.resolve('chat.test', true)).toMatchObject({ addresses: [OWN, OTHER] })
  expect(await book.resolve('chat.test', false)).toEqual(KEPT)
})

test('a later server’s address for a new name is used, but stored as unconfirmed', async () => {
  const { book, stored } = open()
  answer(OTHER, 'ETIMEOUT')
  expect(await book.resolve('pve1.test', false)).toEqual({ ok: true, addresses: [OTHER] })
  await book.refresh('pve1.test')
  expect(stored.get('pve1.test')).toEqual({ addresses: [OTHER], atMs: 0, isUnconfirmed: true })
  answer(OTHER, OTHER)
  await book.refresh('pve1.test')
  expect(stored.get('pve1.test')).toEqual({ addresses: [OTHER], atMs: 0 })
})

test('probes do not turn to a later server’s address when the remembered one has become too old', async () => {
  const { book, time } = open('pve1.test')
  time.wallMs = 2 * DAY_MS
  answer(OTHER, 'ETIMEOUT')
  expect(await book.resolve('pve1.test', false)).toEqual({ ok: false, code: 'EAI_AGAIN' })
  expect(await book.resolve('pve1.test', true)).toEqual(KEPT)
})

test('a .local name that vanishes keeps its address for a day, and no name server is blamed', async () => {
  const { book, time } = open('pve1.local', 'pve2.local')
  answer(OTHER, 'EREFUSED')
  expect(await book.resolve('pve2.local', false)).toEqual({ ok: true, addresses: [OTHER] })
  answer('ENOTFOUND', 'ENOTFOUND')
  expect(await book.resolve('pve1.local', false)).toEqual(KEPT)
  expect(book.inspect('pve1.local').isFailing).toBe(false)
  expect(await book.resolve('typo.local', false)).toEqual({ ok: false, code: 'ENOTFOUND' })
  time.wallMs = DAY_MS
  expect(await book.resolve('pve1.local', false)).toEqual({ ok: false, code: 'ENOTFOUND' })
})

test.each([
  ['pve1', 'search a.test b.test', ['pve1.a.test', 'pve1.b.test', 'pve1']],
  ['pve1.lan', 'search a.test', ['pve1.lan', 'pve1.lan.a.test']],
  ['pve1.lan', 'search a.test\noptions rotate ndots:2', ['pve1.lan.a.test', 'pve1.lan']],
  ['pve1', 'search a.test\ndomain b.test', ['pve1.b.test', 'pve1']],
  ['pve1', 'search .', ['pve1']],
  ['pve1.lan.', 'search a.test', ['pve1.lan.']],
])('%s is expanded as glibc does with %j', (name, resolvConf, expected) => {
  vi.stubEnv('LOCALDOMAIN', undefined).stubEnv('RES_OPTIONS', undefined)
  const lines = resolvConf.split('\n').map((line) => line.split(' '))
  expect(expandName(name, lines)).toEqual(expected)
})
