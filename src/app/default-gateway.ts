import { readFileSync } from 'node:fs'

/** Returns the IPv4 address of the default gateway from the Linux routing table, or undefined if there is none. */
export function defaultGateway(table = readRoutingTable()): string | undefined {
  for (const line of table.split('\n').slice(1)) {
    const [, destination, gateway] = line.split('\t')
    if (destination === '00000000' && gateway !== undefined && gateway !== '00000000') return hexToAddress(gateway)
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

function readRoutingTable(): string {
  try {
    return readFileSync('/proc/net/route', 'utf8')
  } catch {
    return ''
  }
}
