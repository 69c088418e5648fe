import { BlockList, isIP } from 'node:net'
import type { Configuration, ProbeConfiguration } from './configuration.ts'

const loopbackRanges = new BlockList()
loopbackRanges.addSubnet('127.0.0.0', 8, 'ipv4')
loopbackRanges.addAddress('::1', 'ipv6')

function isLoopback(address: string): boolean {
  const family = isIP(address)
  return family !== 0 && loopbackRanges.check(address, family === 6 ? 'ipv6' : 'ipv4')
}

/**
 * Reports whether `address` belongs to this machine. It returns false for loopback addresses, because simulated hosts
 * use them. Host names are not resolved, so that the result never depends on DNS.
 */
export function isOwnAddress(address: string, ownAddresses: readonly string[]): boolean {
  const family = isIP(address)
  if (family === 0 || isLoopback(address)) return false
  const localAddresses = new BlockList()
  for (const candidate of ownAddresses) {
    const addressWithoutZone = candidate.replace(/%.*$/, '')
    const candidateFamily = isIP(addressWithoutZone)
    if (candidateFamily !== 0) localAddresses.addAddress(addressWithoutZone, candidateFamily === 6 ? 'ipv6' : 'ipv4')
  }
  return localAddresses.check(address.replace(/%.*$/, ''), family === 6 ? 'ipv6' : 'ipv4')
}

/**
 * Returns the ICMP probe for the default gateway. If `references` is empty, the watchdog pings the gateway to test its
 * own network connection.
 *
 * Returns undefined in any of these cases:
 * - `references` is not empty.
 * - The gateway is unknown or is a monitored host.
 * - The gateway has an IPv6 address, but some host does not. Its reply would hide the loss of an IPv4 lease.
 * - No host uses ICMP.
 * - All hosts have loopback addresses.
 */
export function defaultGatewayProbe(
  { references, hosts }: Configuration,
  gateway: string | undefined,
): ProbeConfiguration | undefined {
  if (references.length > 0 || gateway === undefined || hosts.some(({ address }) => address === gateway))
    return undefined
  if (gateway.includes(':') && hosts.some(({ address }) => isIP(address) !== 6)) return undefined
  if (hosts.every(({ address }) => isLoopback(address))) return undefined
  return hosts.flatMap(({ channels }) => channels).find(({ kind }) => kind === 'icmp')
}
