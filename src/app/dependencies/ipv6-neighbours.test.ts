import { expect, onTestFinished, test, vi } from 'vitest'
import { readIpv6Neighbours } from './ipv6-neighbours.ts'

test.each([
  ['fe80::be24:11ff:fe00:1', 'bc:24:11:00:00:01'],
  ['fe80::ff:fe00:1', '02:00:00:00:00:01'],
  ['fe80::1', undefined],
  ['fe80::be24:1122:3300:1', undefined],
])('without `ip`, the gateway %s has the MAC address %s', (address, mac) => {
  vi.stubEnv('PATH', '/nonexistent')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(readIpv6Neighbours(`${address}%eth0`).get(address)).toBe(mac)
})
