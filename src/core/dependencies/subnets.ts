import type { DependencyMap } from '../state/features/dependencies.ts'

/** The result of `findSubnet` for an address that is reached through the gateway. */
export const ROUTED = 'routed'

/** Matches the addresses that Docker gives to its bridges. Every machine that runs Docker has the same ones. */
export const DOCKER_BRIDGE_ADDRESS = /^172\.(?:1[7-9]|2\d|3[01])\.0\.1$/

const IPV4_ADDRESS = /^\d+(?:\.\d+){3}$/
const IPV6_ADDRESS = /^[\da-f]*:[\da-f:]*$/i

/** Every link has the same link-local prefix, so such an IPv6 address shows no subnet, and is never routed. */
export const isLinkLocal = (address: string) => /^fe80:/i.test(address)

/** Returns the 32 or 128 bits of an IP address as a string of zeros and ones, or undefined if the text is no address. */
function toBits(address: string): string | undefined {
  const join = (parts: readonly string[], radix: number, width: number) =>
    parts.map((part) => Number.parseInt(part, radix).toString(2).padStart(width, '0')).join('')
  if (IPV4_ADDRESS.test(address)) return join(address.split('.'), 10, 8)
  if (!IPV6_ADDRESS.test(address)) return undefined
  const [head = '', tail = ''] = address.split('::').map((half) => join(half.split(':').filter(Boolean), 16, 16))
  return head.padEnd(128 - tail.length, '0') + tail
}

/**
 * Returns the subnet of this machine that contains one of the addresses, or `ROUTED` if none does. Returns undefined if
 * that is unknown, as it is if this machine has no address of the same IP version.
 */
export function findSubnet(
  { subnets }: Pick<DependencyMap, 'subnets'>,
  addresses: readonly string[],
): string | undefined {
  const candidates = addresses.filter((address) => !isLinkLocal(address)).flatMap((address) => toBits(address) ?? [])
  let isComparable = false
  for (const subnet of subnets) {
    const [address = '', prefixLength] = subnet.split('/')
    const own = toBits(address) ?? ''
    const sameVersion = candidates.filter((bits) => bits.length === own.length)
    if (sameVersion.some((bits) => bits.startsWith(own.slice(0, Number(prefixLength))))) return subnet
    isComparable ||= sameVersion.length > 0
  }
  return isComparable ? ROUTED : undefined
}

/** Returns the broadcast address of a subnet such as `192.168.1.50/24`, or undefined for IPv6, which has none. */
export function findBroadcastAddress(subnet: string): string | undefined {
  const [address = '', prefixLength] = subnet.split('/')
  if (!IPV4_ADDRESS.test(address)) return undefined
  const octets = toBits(address)?.slice(0, Number(prefixLength)).padEnd(32, '1').match(/.{8}/g)
  return octets?.map((bits) => Number.parseInt(bits, 2)).join('.')
}

/** Reports whether an address cannot be on the internet. IPv6 addresses always count as local. */
export function isLocalAddress(address: string): boolean {
  return /^(?:10|127|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.|:/.test(address)
}
