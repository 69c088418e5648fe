import type { DependencyMap } from '../state/features/dependencies.ts'

/** The result of `findSubnet` for an address that is reached through the gateway. */
export const ROUTED = 'routed'

/** Matches the addresses that Docker gives to its bridges. Every machine that runs Docker has the same ones. */
export const DOCKER_BRIDGE_ADDRESS = /^172\.(?:1[7-9]|2\d|3[01])\.0\.1$/

const IPV4_ADDRESS = /^\d+(?:\.\d+){3}$/
const toNumber = (address: string) => address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0)

/**
 * Returns the subnet of this machine that contains one of the addresses, or `ROUTED` if none does. Returns undefined if
 * that is unknown, as it is without an IPv4 address.
 */
export function findSubnet(
  { subnets }: Pick<DependencyMap, 'subnets'>,
  addresses: readonly string[],
): string | undefined {
  const candidates = addresses.filter((address) => IPV4_ADDRESS.test(address))
  if (subnets.length === 0 || candidates.length === 0) return undefined
  for (const subnet of subnets) {
    const [own = '', prefixLength] = subnet.split('/')
    const network = (address: string) => Math.floor(toNumber(address) / 2 ** (32 - Number(prefixLength)))
    if (candidates.some((address) => network(address) === network(own))) return subnet
  }
  return ROUTED
}

/** Reports whether an address cannot be on the internet. IPv6 addresses always count as local. */
export function isLocalAddress(address: string): boolean {
  return /^(?:10|127|192\.168|172\.(?:1[6-9]|2\d|3[01]))\.|:/.test(address)
}
