import { expect, test } from 'vitest'
import { Pseudonyms } from './pseudonyms.ts'

function withHosts(...names: string[]): Pseudonyms {
  const pseudonyms = new Pseudonyms()
  pseudonyms.register('host', names)
  return pseudonyms
}

test('a name gets the same pseudonym in a field, in a key and in a sentence', () => {
  const pseudonyms = withHosts('pve1', 'pve10', 'pve1-old')
  expect(
    ['pve1', 'qemu/pve10', 'Pve1 is down, and pve1-old is not.'].map((text) => pseudonyms.replaceKnown(text)),
  ).toEqual(['host-1', 'qemu/host-3', 'host-1 is down, and host-2 is not.'])
})

test('pseudonyms sort like the names that they replace', () => {
  const names = Array.from({ length: 12 }, (_, index) => `zq${String.fromCharCode(97 + index)}`)
  const pseudonyms = withHosts(...names.toReversed())
  const replaced = names.map((name) => pseudonyms.replaceKnown(name))
  expect(replaced).toEqual(replaced.toSorted())
})

test('names that differ only in case stay different', () => {
  const pseudonyms = withHosts('Zeus', 'zeus')
  expect(pseudonyms.replaceKnown('Zeus and zeus')).toBe('host-1 and host-2')
})

test('a name with spaces, punctuation or another script is replaced as a whole', () => {
  const pseudonyms = new Pseudonyms()
  pseudonyms.register('outlet', ['(Zoë’s desk)', '書斎 2'])
  expect(pseudonyms.replaceKnown('Outlet (Zoë’s desk) is on, 書斎 2 is off.')).toBe(
    'Outlet outlet-1 is on, outlet-2 is off.',
  )
})

test('only a name that is a small number is kept, and it is reported', () => {
  const names = ['3', '4711', '???', 'watchdog']
  const pseudonyms = withHosts(...names)
  expect(names.map((name) => pseudonyms.replaceName('host', name))).toEqual(['3', 'host-1', 'host-2', 'host-3'])
  expect(pseudonyms.keptNames).toEqual(['3'])
})

test('an address moves into a subnet that only a later decision knows', () => {
  const pseudonyms = new Pseudonyms()
  expect(pseudonyms.replaceName('name', '192.168.1.9')).toBe('198.18.0.1')
  pseudonyms.replaceSubnet('192.168.1.5/24')
  expect(pseudonyms.replaceName('name', '192.168.1.9')).toBe('100.64.0.2')
})

test.each([
  ['192.168.7.20:8006', '198.18.0.1:8006'],
  ['[fd00:12::7]:22 and fe80::', '[2001:db8::0:1]:22 and 2001:db8::0:2'],
  ['AA:BB:CC:00:11:22 or aa-bb-cc-00-11-22', '02:00:00:00:00:01 or 02:00:00:00:00:01'],
  ['See https://me:pw@pve1.lan/hook?token=1.', 'See https://url-1.invalid.'],
  ['root@home.net', 'user-1@mail.invalid'],
  ['pve1.power.net is down', 'domain-1.invalid is down'],
  ['11:22:33:44:55:66:77:88:99:00', 'fingerprint-1'],
  ['12345678-1234-1234-1234-123456789012', 'uuid-1'],
])('%s is replaced without having been registered', (text, expected) => {
  expect(withHosts('pve1').replaceKnown(text)).toBe(expected)
})

test('times, quantities and guest IDs stay readable', () => {
  const text = 'VM 1000123 failed 13 checks at 2026-03-01T03:12:45.000Z, 03:12:45, after 5s at 41.5 W on 127.0.0.1.'
  expect(new Pseudonyms().replaceKnown(text)).toBe(text)
})

test('replaceKnown keeps the words of other programs, but no registered name or address', () => {
  expect(withHosts('pve1').replaceKnown('pve1 e1000e: Hang at 10.1.1.1')).toBe('host-1 e1000e: Hang at 198.18.0.1')
})

test('an address stays inside or outside a subnet', () => {
  const pseudonyms = new Pseudonyms()
  expect(pseudonyms.replaceSubnet('192.168.1.5/24')).toBe('100.64.0.0/16')
  expect(pseudonyms.replaceKnown('192.168.1.9 192.168.2.9')).toBe('100.64.0.1 198.18.0.2')
  expect(pseudonyms.replaceSubnet('fd12:3456::5/64')).toBe('2001:db8:2::0/64')
  expect(pseudonyms.replaceKnown('fd12:3456::9 fd12:3456:0:1::9')).toBe('2001:db8:2::1 2001:db8::0:2')
})
