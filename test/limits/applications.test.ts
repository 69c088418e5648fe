import { expect, test } from 'vitest'
import { readGuestNetwork } from '../../src/clients/proxmox/guests/network.ts'
import { applicationsSchema } from '../../src/config/schema/applications.ts'
import { applyChoice } from '../../src/core/guests/applications/choices.ts'
import {
  selectGuestsToCheck,
  selectGuestsToScan,
  selectNetworksToRead,
} from '../../src/core/guests/applications/schedule.ts'
import { addPort, choose, GUEST, JELLYFIN } from '../support/core/guest-applications.ts'

const listOf = <T>(length: number, create: (index: number) => T) => Array.from({ length }, (_, index) => create(index))
const isAccepted = (guests: object[]) => applicationsSchema.safeParse({ guests }).success

test('the configuration can list the applications of 5,000 guests, and no more', () => {
  const guests = listOf(5_001, (index) => ({ vmid: 100 + index, checks: [{ port: 80 }] }))
  expect(isAccepted(guests.slice(1))).toBe(true)
  expect(isAccepted(guests)).toBe(false)
})

test('the configuration can list 64 checks for a guest, and no more', () => {
  const checks = listOf(65, (index) => ({ port: 7000 + index }))
  expect(isAccepted([{ vmid: 100, checks: checks.slice(1) }])).toBe(true)
  expect(isAccepted([{ vmid: 100, checks }])).toBe(false)
})

test('an operator cannot add a 65th application to a guest, but can still change the others', () => {
  const full = listOf(63, (index) => addPort(7000 + index)).reduce(choose, GUEST)
  expect(applyChoice(full, addPort(80))).toMatchObject({ code: 'too-many' })
  expect(applyChoice(full, { do: 'stop-watching', id: JELLYFIN.id }).ok).toBe(true)
})

test('only the first 16 addresses that a guest reports are considered', async () => {
  const hwaddr = 'bc:24:11:00:00:01'
  const addresses = listOf(200, (index) => `192.0.2.${index + 1}`)
  const responses = {
    pending: [{ key: 'net0', value: `name=eth0,hwaddr=${hwaddr},ip=dhcp` }],
    interfaces: [{ name: 'eth0', hwaddr, 'ip-addresses': addresses.map((address) => ({ 'ip-address': address })) }],
  }
  const network = await readGuestNetwork('lxc', async (path) => ({ ok: true, value: responses[path] }))
  expect(network.value.addresses).toEqual(addresses.slice(0, 16))
})

test('a round probes the 200 applications that have waited longest, and all that have just failed', () => {
  const at = (ms: number) => ({ ...GUEST.now, wallMs: ms, monoMs: ms })
  const waiting = listOf(1_000, (index) => ({ ...GUEST, observations: { health: {}, checkedAt: at(index) } }))
  const health = { [JELLYFIN.id]: { reply: { outcome: 'failed' }, since: GUEST.now } }
  const failing = listOf(300, () => ({ ...GUEST, observations: { health, checkedAt: GUEST.now } }))
  expect(selectGuestsToCheck([...waiting.toReversed(), ...failing])).toEqual([...failing, ...waiting.slice(0, 200)])
})

test('a round scans 5 of 1,000 new guests, and reads the addresses of 200', () => {
  const guests = listOf(1_000, () => GUEST)
  expect(
    selectGuestsToScan(
      guests,
      () => false,
      () => false,
    ),
  ).toHaveLength(5)
  expect(selectNetworksToRead(guests)).toHaveLength(200)
})
