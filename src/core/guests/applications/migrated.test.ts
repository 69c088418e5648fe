import { expect, test } from 'vitest'
import { upgradeRow } from '../../migration/rows/upgrade.ts'
import { HOUR_MS } from '../../time.ts'
import { finishRecord, listLostRings, listSettled } from './migrated.ts'

const OLD_DNS = { id: '53/udp', protocol: 'tcp', isDns: true, port: 53, path: '/', origin: 'found' }
const web = (port: number, fields = {}) => ({
  id: `${port}`,
  protocol: 'http',
  port,
  path: '/',
  origin: 'confirmed',
  ...fields,
})
const check = (port: number) => web(port, { origin: 'configured', choice: 'ring' })

const PIHOLE = { id: 'lxc/111', name: 'pihole', tags: [] }
const BEHIND_ROUTER = '198.51.100.30'

function finish(record, policy, { name = 'dns', tags = [], services = [] } = {}) {
  const state = { dependencies: { site: { subnets: ['192.0.2.50/24'], services } } }
  return finishRecord({ guest: { ...PIHOLE, name, tags }, record, policy, observations: {} }, 'main', state)
}

function migrate({
  dns = {},
  stored = [],
  checks = [],
  discovers = true,
  address = '192.0.2.53',
  titleNames = {},
  ...site
}) {
  const applications = [{ ...OLD_DNS, ...dns }, ...stored]
  return finish(upgradeRow('guestApplications', { applications, address, titleNames }), { discovers, checks }, site)
}

test.each([
  ['the three web ports of a name server', { stored: [web(80), web(443), web(5380)] }, 'ring', 0],
  ['a configured web page', { checks: [check(80)] }, 'ring', 0],
  ['another application', { stored: [web(80), web(8096)] }, 'undecided', 1],
  ['another configured application', { stored: [web(80)], checks: [check(8096)] }, 'undecided', 1],
  ['another that is not watched', { stored: [web(80), web(8096, { isIgnored: true })] }, 'undecided', 1],
  ['a web page that only warns', { stored: [web(80), web(443, { origin: 'found' })] }, 'undecided', 0],
  ['nothing', {}, 'undecided', 0],
  ['a web page, after "Only warn"', { dns: { isRingDeclined: true }, stored: [web(80)] }, 'warn', 0],
  ['a web page, after "Stop watching"', { dns: { isIgnored: true }, stored: [web(8096)] }, 'undecided', 0],
  ['another application, after "Let it ring"', { dns: { origin: 'confirmed' }, stored: [web(8096)] }, 'ring', 0],
  ['a web page, without discovery', { stored: [web(80)], discovers: false }, 'undecided', 0],
])('an old DNS beside %s gets its own choice', (_, guest, choice, notices) => {
  const record = migrate(guest)
  expect(record.applications[0].choice).toBe(choice)
  expect(listLostRings(record, PIHOLE)).toHaveLength(notices)
  expect(finish(record, { discovers: true, checks: [check(80)] })).toBe(record)
})

test('an old DNS keeps the time for which it could be off', () => {
  const stored = [web(80, { downAfterMs: HOUR_MS }), web(443, { downAfterMs: 2 * HOUR_MS })]
  const guests = [{ stored }, { stored: [...stored, web(5380)] }, { stored, dns: { downAfterMs: 3 * HOUR_MS } }]
  expect(guests.map((guest) => migrate(guest).applications[0].downAfterMs)).toEqual([HOUR_MS, undefined, 3 * HOUR_MS])
})

test.each([
  ['a web page that rings', { stored: [web(80)] }, 1],
  ['another application that rings', { stored: [web(8123)] }, 1],
  ['a web page that only its owner calls Pi-hole', { stored: [web(80, { name: 'Pi-hole' })] }, 1],
  ['an application that only warns', { stored: [web(8123, { origin: 'found' })] }, 0],
  ['nothing', {}, 0],
])('behind the router, an old DNS beside %s is dropped, and its owner is told once if it rang', (_, guest, notices) => {
  const record = migrate({ ...guest, address: BEHIND_ROUTER })
  expect(listSettled(record).filter(({ protocol }) => protocol === 'dns')).toEqual([])
  const sentences = listLostRings(record, PIHOLE).map(({ sentence }) => sentence)
  expect(sentences).toEqual(Array(notices).fill(expect.stringContaining('it is not watched')))
})

test.each([
  ['rings', { dns: { origin: 'confirmed' } }],
  ['only warns by choice', { dns: { isRingDeclined: true } }],
  ['is not watched', { dns: { isIgnored: true } }],
  ['is essential', { dns: { isEssential: true } }],
  ['may be off', { dns: { downAfterMs: HOUR_MS } }],
  ['has been renamed', { dns: { name: 'Unbound' } }],
  ['has the page of Pi-hole', { titleNames: { 80: 'Pi-hole pihole' } }],
  ['has the page of AdGuard Home', { titleNames: { 80: 'AdGuard Home' } }],
  ['has the page of Technitium', { stored: [web(5380)] }],
  [
    'is in the subnet of the machine of the watchdog’s pod',
    { services: [{ kind: 'watchdog', addresses: ['198.51.100.9'], providers: [] }] },
  ],
  ['is in a guest that is named after Pi-hole', { name: 'pihole' }],
  ['is tagged as the name server', { tags: ['provides-name-server'] }],
  [
    'is the watchdog’s name server',
    { services: [{ kind: 'name-server', providers: [{ cluster: 'main', guest: PIHOLE }] }] },
  ],
])('behind the router, an old DNS that %s is kept', (_, guest) => {
  const record = migrate({ stored: [web(80)], ...guest, address: BEHIND_ROUTER })
  expect([listSettled(record)[0].protocol, listLostRings(record, PIHOLE)]).toEqual(['dns', []])
})
