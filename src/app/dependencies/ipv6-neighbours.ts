import { spawnSync } from 'node:child_process'

const TIMEOUT_MS = 1_000

/**
 * Returns the MAC addresses of the IPv6 neighbours on the link of `gateway`, by IP address. Linux has no file for that
 * table, so this runs `ip`. Without `ip`, only a gateway whose address contains its MAC address is listed.
 */
export function readIpv6Neighbours(gateway: string): ReadonlyMap<string, string> {
  const [gatewayAddress = '', link] = gateway.split('%')
  const neighbours = new Map<string, string>()
  const embeddedMac = extractMac(gatewayAddress)
  if (embeddedMac !== undefined) neighbours.set(gatewayAddress, embeddedMac)
  const args = ['-6', 'neighbour', 'show', ...(link === undefined ? [] : ['dev', link])]
  const { stdout } = spawnSync('ip', args, { encoding: 'utf8', timeout: TIMEOUT_MS, env: { PATH: process.env.PATH } })
  for (const [, address = '', mac = ''] of (stdout ?? '').matchAll(/^(\S+) .*\blladdr (\S+)/gm))
    neighbours.set(address, mac)
  return neighbours
}

/** Returns the MAC address from which a link-local address was formed (RFC 4291, appendix A), if there is one. */
function extractMac(address: string): string | undefined {
  const groups = address.replace(/^fe80::/, '').split(':')
  const identifier = groups.map((group) => group.padStart(4, '0')).join('')
  const [, vendor, device] = /^(.{6})fffe(.{6})$/.exec(identifier.padStart(16, '0')) ?? []
  if (vendor === undefined) return undefined
  const bytes = Buffer.from(vendor + device, 'hex')
  bytes.writeUInt8(bytes.readUInt8() ^ 0x02)
  return bytes.toString('hex').match(/../g)?.join(':')
}
