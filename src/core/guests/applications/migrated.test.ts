import { expect, test } from 'vitest'
import { upgradeRow } from '../../migration/rows/upgrade.ts'
import { HOUR_MS } from '../../time.ts'
import { finishRecord, listLostRings } from './migrated.ts'

const OLD_DNS = { id: '53/udp', protocol: 'tcp', isDns: true, port: 53, path: '/', origin: 'found' }
const web = (port: number, fields = {}) => ({ id: `${port}`, protocol: 'http', port, origin: 'confirmed', ...fields })
const check = (port: number) => web(port, { origin: 'configured', choice: 'ring' })

function migrate({ dns = {}, stored = [], checks = [], discovers = true }) {
  const row = upgradeRow('guestApplications', { applications: [{ ...OLD_DNS, ...dns }, ...stored] })
  return finishRecord(row, { discovers, checks })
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
  expect(listLostRings(record, { id: 'lxc/111', name: 'pihole' })).toHaveLength(notices)
  expect(finishRecord(record, { discovers: true, checks: [check(80)] })).toBe(record)
})

test('an old DNS keeps the time for which it could be off', () => {
  const stored = [web(80, { downAfterMs: HOUR_MS }), web(443, { downAfterMs: 2 * HOUR_MS })]
  const guests = [{ stored }, { stored: [...stored, web(5380)] }, { stored, dns: { downAfterMs: 3 * HOUR_MS } }]
  expect(guests.map((guest) => migrate(guest).applications[0].downAfterMs)).toEqual([HOUR_MS, undefined, 3 * HOUR_MS])
})
