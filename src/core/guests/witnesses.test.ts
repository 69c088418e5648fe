import { expect, test } from 'vitest'
import { listGuestWitnesses, mayReplyFromElsewhere } from './witnesses.ts'

const ADDRESS = '192.168.1.80'
const GUEST = {
  ...{ id: 'qemu/101', vmid: 101, name: 'photos', node: 'pve1', running: true, row: {} },
  ...{ addresses: [ADDRESS, '172.17.0.1', 'fd00::80'], cardAddresses: [ADDRESS, 'fd00::80'] },
}
const PING = { guest: 'qemu/101', title: 'photos (101)', address: ADDRESS }
const WEB = { protocol: 'http', port: 8080, path: '/' }

function withApplication(application, reply) {
  return {
    policy: { discovers: false, checks: [{ id: 'it', origin: 'configured', choice: 'ring', ...WEB, ...application }] },
    record: { applications: [] },
    observations: { health: { it: { reply: { outcome: 'answered', address: ADDRESS, ...reply } } } },
  }
}

test('a guest is a witness by its ping and its web application, whatever its bridges and IPv6 addresses', () => {
  const witnesses = listGuestWitnesses(GUEST, withApplication({}, { httpStatus: 200 }), ADDRESS)
  expect(witnesses).toEqual([PING, { ...PING, web: WEB }])
})

test.each([
  ['DNS', { protocol: 'dns', port: 53 }, {}],
  ['a URL', { host: ADDRESS }, { httpStatus: 200 }],
  ['a bare connection', { protocol: 'tcp' }, { isConnected: true }],
  ['a demand for a login', {}, { httpStatus: 401 }],
  ['a response at an earlier address', {}, { httpStatus: 200, address: '192.168.1.79' }],
])('%s makes no guest a witness', (_, application, reply) => {
  expect(listGuestWitnesses(GUEST, withApplication(application, reply), undefined)).toEqual([])
})

const NODES = [{ name: 'pve1' }, { name: 'pve2' }]
const COPY = { ...GUEST, id: 'qemu/201', node: 'pve2' }

test.each([
  ['has migrated', [{ ...GUEST, node: 'pve2' }]],
  ['is locked for a migration', [{ ...GUEST, lock: 'migrate' }]],
  ['has a migration task', [{ ...GUEST, task: { type: 'vzmigrate' } }]],
  ['is listed with an HA state', [{ ...GUEST, row: { haState: 'started' } }]],
  ['has a running copy elsewhere', [GUEST, COPY]],
])('the reply of a guest that %s says nothing about its node', (_, guests) => {
  expect(mayReplyFromElsewhere(PING, 'pve1', { nodes: NODES, guests })).toBe(true)
})

test.each([
  ['whose copy is stopped', NODES, [GUEST, { ...COPY, running: false }]],
  ['under HA on the only node', NODES.slice(0, 1), [{ ...GUEST, ha: { state: 'started' } }]],
  ['that cannot be listed since a restart', [], []],
])('the reply of a guest %s counts for its node', (_, nodes, guests) => {
  expect(mayReplyFromElsewhere(PING, 'pve1', { nodes, guests })).toBe(false)
})
