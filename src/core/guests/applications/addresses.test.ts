import { expect, test } from 'vitest'
import { GUEST } from '../../../../test/support/core/guest-applications.ts'
import { readGuestNetwork } from '../../../clients/proxmox/guests/network.ts'
import { chooseAddress } from './addresses.ts'

const RULES = {
  subnets: [],
  isReserved: (address: string) => address === 'fd00::1',
  isReportedByOtherGuest: (address: string) => address === 'fd00::2',
}

test.each([
  ['fd00:0::1%eth0', { addressProblem: { code: 'reserved' } }],
  ['fd00::2%1', { addressProblem: { code: 'duplicate' } }],
  ['fd00::3%eth0', { address: 'fd00::3' }],
])('the reported address %s is judged without its zone', async (inet6, choice) => {
  const hwaddr = 'bc:24:11:00:00:01'
  const responses = { pending: [{ key: 'net0', value: `hwaddr=${hwaddr}` }], interfaces: [{ hwaddr, inet6 }] }
  const { value: network } = await readGuestNetwork('lxc', async (path) => ({ ok: true, value: responses[path] }))
  expect(chooseAddress({ ...GUEST, observations: { network } }, RULES)).toMatchObject(choice)
})

test('a loopback address is probed only if it is that of a guest in the lab', () => {
  const claiming = (address: string) => ({ record: {}, observations: { network: { addresses: [address] } } })
  const labRules = { ...RULES, labAddresses: new Set(['127.77.0.20']) }
  expect(chooseAddress(claiming('127.77.0.20'), RULES).address).toBeUndefined()
  expect(chooseAddress(claiming('127.77.0.21'), labRules).address).toBeUndefined()
  expect(chooseAddress(claiming('127.77.0.20'), labRules).address).toBe('127.77.0.20')
})

test('an address that was stored with a zone is not probed', () => {
  const guest = {
    record: { address: 'fd00::1%eth0' },
    observations: { network: { addresses: [], error: 'No agent.' } },
  }
  expect(chooseAddress(guest, RULES).address).toBeUndefined()
})

test('a VM with only a passed-through card is not said to lack an address', async () => {
  const card = { 'hardware-address': 'a0:36:9f:00:00:01', 'ip-addresses': [{ 'ip-address': '192.0.2.9' }] }
  const responses = { pending: [{ key: 'agent', value: '1' }], 'agent/network-get-interfaces': { result: [card] } }
  const { value: network } = await readGuestNetwork('qemu', async (path) => ({ ok: true, value: responses[path] }))
  expect(chooseAddress({ ...GUEST, observations: { network } }, RULES).addressProblem.sentence).toContain(
    'passed-through',
  )
})
