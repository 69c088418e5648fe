import { readFileSync } from 'node:fs'
import { SocketAddress } from 'node:net'
import { isLinkLocal } from '../core/dependencies/subnets.ts'

/** Returns the IPv4 address of the default gateway from the Linux routing table, or undefined if there is none. */
export function defaultGateway(table = readRoutingTable('/proc/net/route')): string | undefined {
  for (const line of table.split('\n').slice(1)) {
    const [, destination, gateway] = line.split('\t')
    if (destination === '00000000' && gateway !== undefined && gateway !== '00000000') return hexToAddress(gateway)
  }
  return undefined
}

/**
 * Returns the address of the IPv6 default gateway, or undefined if there is none. A link-local address includes its
 * interface, as in `fe80::1%eth0`, because it cannot be reached without that.
 */
export function defaultIpv6Gateway(table = readRoutingTable('/proc/net/ipv6_route')): string | undefined {
  for (const line of table.split('\n')) {
    const fields = line.split(' ')
    const [, prefixLength, , , nextHop = ''] = fields
    if (prefixLength !== '00' || !/^(?!0+$)[\da-f]{32}$/.test(nextHop)) continue
    // The short form is the one that the addresses of guests are compared with.
    const { address } = new SocketAddress({ family: 'ipv6', address: nextHop.match(/.{4}/g)?.join(':') })
    return isLinkLocal(address) ? `${address}%${fields.at(-1)}` : address
  }
  return undefined
}

/** Converts an address from /proc/net/route, which uses little-endian hexadecimal, to dotted notation. */
function hexToAddress(hex: string): string {
  const bytes = hex.match(/../g) ?? []
  return bytes
    .reverse()
    .map((byte) => Number.parseInt(byte, 16))
    .join('.')
}

function readRoutingTable(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
