import { isIPv4 } from 'node:net'
import { type Answer, decode, encode } from 'dns-packet'
import type { DeviceOutcome, DiscoveredPowerDevice, DiscoveryNetwork } from '../../ports/power-device.ts'
import { searchByUdp } from './udp-search.ts'
import { sanitizeDeviceText } from './verified-device.ts'

/** One instance of a DNS-SD service. Its strings are sanitized and safe to print. */
export type Announcement = {
  readonly instance: string
  readonly address: string
  readonly port?: number
  readonly txt: ReadonlyMap<string, string>
}

/**
 * Queries for instances of `service`, such as `_http._tcp.local`, and returns those that `recognise` accepts. The query
 * uses a source port other than 5353, which makes responders reply by unicast (RFC 6762, 6.7). This also avoids
 * conflicts with a local Avahi daemon.
 */
export function searchMdns(
  { bindAddress, mdns, waitMs }: DiscoveryNetwork,
  service: string,
  recognise: (announcement: Announcement) => Omit<DiscoveredPowerDevice, 'address' | 'port'> | undefined,
): Promise<DeviceOutcome<readonly DiscoveredPowerDevice[]>> {
  return searchByUdp({
    targetDescription: 'mDNS services',
    bindAddress,
    address: mdns.address,
    waitMs,
    queries: [{ port: mdns.port, datagram: encode({ type: 'query', questions: [{ type: 'PTR', name: service }] }) }],
    read: (datagram, from) =>
      parseAnnouncements(datagram, service, from.address).flatMap((announcement) => {
        const device = recognise(announcement)
        return device === undefined ? [] : [{ address: announcement.address, port: announcement.port, ...device }]
      }),
  })
}

/** Parses the service instances in a response. A malformed datagram yields none. */
export function parseAnnouncements(datagram: Buffer, service: string, sender: string): Announcement[] {
  const records = readRecords(datagram)
  const findRecords = (name: string) => records.filter((record) => record.name.toLowerCase() === name.toLowerCase())
  const instanceNames = findRecords(service).flatMap((record) => (record.type === 'PTR' ? [record.data] : []))
  return instanceNames.map((name) => {
    const instanceRecords = findRecords(name)
    const srv = instanceRecords.find((record) => record.type === 'SRV')?.data
    const hostRecords = srv === undefined ? [] : findRecords(srv.target)
    const addresses = hostRecords.flatMap((record) => (record.type === 'A' ? [record.data] : []))
    const txtEntries = instanceRecords.flatMap((record) => (record.type === 'TXT' ? [record.data].flat() : []))
    return {
      instance: sanitizeDeviceText(name.slice(0, -service.length - 1)) ?? '',
      // Prefer the announced address. If an mDNS reflector relayed the datagram, the sender is the router, not the
      // device.
      address: addresses.includes(sender) ? sender : (addresses[0] ?? sender),
      port: srv?.port,
      txt: new Map(txtEntries.map((entry) => parseTxtEntry(entry.toString()))),
    }
  })
}

function readRecords(datagram: Buffer): Answer[] {
  try {
    const { answers = [], authorities = [], additionals = [] } = decode(datagram)
    // The library does not notice an address that is cut off, and writes `undefined` for its missing bytes.
    return [...answers, ...authorities, ...additionals].filter((record) => record.type !== 'A' || isIPv4(record.data))
  } catch {
    return []
  }
}

function parseTxtEntry(entry: string): [string, string] {
  const [key = '', ...value] = entry.split('=')
  return [key, sanitizeDeviceText(value.join('=')) ?? '']
}
