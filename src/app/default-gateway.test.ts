import { expect, test } from 'vitest'
import { defaultIpv6Gateway } from './default-gateway.ts'

const ANY = '0'.repeat(32)
const route = (prefixLength: string, nextHop: string) =>
  `${ANY} ${prefixLength} ${ANY} 00 ${nextHop} 00000400 00000001 00000000 00000003     eth0\n`
const OTHER_ROUTES = route('60', '20010db8000000000000000000000002') + route('00', ANY)

test.each([
  ['20010db8000000000000000000000001', '2001:db8::1'],
  ['fe8000000000000000fc00fffe000001', 'fe80::fc:ff:fe00:1%eth0'],
])('the IPv6 default route through %s gives the gateway %s', (nextHop, address) => {
  expect(defaultIpv6Gateway(OTHER_ROUTES + route('00', nextHop))).toBe(address)
})

test('a route to a subnet and the kernel’s unreachable route give no IPv6 gateway', () => {
  expect([defaultIpv6Gateway(OTHER_ROUTES), defaultIpv6Gateway('')]).toEqual([undefined, undefined])
})
