import { expect, test } from 'vitest'
import { listNewcomers, listTaskKeys } from './news.ts'

const CALLS = [{ kind: 'failure', failureMs: 0 }]

function listKeys(name: string, { calls = CALLS, sinceMs = 0, ...fields } = {}) {
  const members = [{ role: 'effect', alert: { name, fingerprint: 'a', status: 'firing', labels: {}, ...fields } }]
  const down = [{ key: 'guest/main/qemu/100', kind: 'guest', sinceMs, alerts: ['a'] }]
  return listTaskKeys({ cause: { kind: 'host' }, members, down }, calls)
}

test('after a ring, each alert that asks something else of the owner is news', () => {
  const keys = ['ProxmoxHostWedged', 'ProxmoxHostDown', 'PveGuestStuck', 'PveHaError'].flatMap((name) => listKeys(name))
  expect(new Set(keys).size).toBe(4)
})

test('a second host that falls silent is news too', () => {
  const [first, second] = ['pve1', 'pve2'].map((host) => listKeys('ProxmoxHostDown', { labels: { host } }))
  expect(first).not.toEqual(second)
})

test('a silent host is news only if it had been reported as wedged', () => {
  const member = (name, status) => ({ alert: { name, status, fingerprint: name, labels: { host: 'pve1' } } })
  const down = [
    { key: 'host/pve1', kind: 'host', host: 'pve1', repair: 'expected', sinceMs: 0, alerts: ['ProxmoxHostDown'] },
  ]
  const count = (...earlier) =>
    listTaskKeys({ cause: { kind: 'host' }, members: [...earlier, member('ProxmoxHostDown', 'firing')], down }, CALLS)
      .length
  expect([count(), count(member('ProxmoxHostWedged', 'resolved'))]).toEqual([0, 1])
})

test.each([
  ['before any ring', 'PveGuestStuck', { calls: [] }],
  ['about a later failure, which rings by itself', 'PveGuestStuck', { sinceMs: 3_600_000 }],
  ['that only repeats that a guest is down', 'PveGuestDown', {}],
  ['about a guest that waits for its storage', 'PveGuestLeftDown', { isHeldUp: true }],
  ['that has ended', 'PveGuestStuck', { status: 'resolved' }],
])('an alert %s is no news', (_, name, fields) => {
  expect(listKeys(name, fields)).toEqual([])
})

test('a further host that stays off after a power failure is named, but the state of the whole site is not', () => {
  const members = ['PowerHostNotBack', 'PowerReturnStuck'].map((name) => ({
    role: 'person',
    alert: { name, fingerprint: name, severity: 'critical', status: 'firing', labels: {} },
  }))
  expect(listNewcomers({ members }, []).map(({ alert }) => alert.name)).toEqual(['PowerHostNotBack'])
})

test.each([
  'ProxmoxHostDown',
  'ProxmoxHostWedged',
  'ProxmoxStorm',
  'ProxmoxRecoveryHeld',
  'UpsLowBattery',
  'UpsForcedShutdown',
])('%s only shows the extent of its problem, and gets no post as a newcomer', (name) => {
  const alert = { name, fingerprint: name, severity: 'critical', status: 'firing', labels: {} }
  expect(listNewcomers({ members: [{ role: 'worse', alert }] }, [])).toEqual([])
})
