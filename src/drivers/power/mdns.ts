import type { DeviceOutcome, DiscoveryNetwork, FoundDevice } from '../../ports/power-device.ts'
import { searchByUdp } from './udp-search.ts'
import { sanitizeDeviceText } from './verified-device.ts'

/** One instance of a DNS-SD service. Its strings are sanitized and safe to print. */
export type Announcement = {
  readonly instance: string
  readonly address: string
  readonly port?: number
  readonly txt: ReadonlyMap<string, string>
}

const RECORD_TYPES = { a: 1, ptr: 12, txt: 16, srv: 33 }
const HEADER_BYTES = 12
const MAX_NAME_PARTS = 128

/**
 * Queries for instances of `service`, such as `_http._tcp.local`, and returns those that `recognise` accepts. The query
 * is not sent from port 5353, so responders reply by unicast (RFC 6762, 6.7) and a local Avahi does not interfere.
 */
export function searchMdns(
  { bindAddress, mdns, waitMs }: DiscoveryNetwork,
  service: string,
  recognise: (announcement: Announcement) => Omit<FoundDevice, 'address' | 'port'> | undefined,
): Promise<DeviceOutcome<readonly FoundDevice[]>> {
  return searchByUdp({
    what: 'mDNS services',
    bindAddress,
    address: mdns.address,
    waitMs,
    questions: [{ port: mdns.port, datagram: buildQuery(service) }],
    read: (datagram, from) =>
      readAnnouncements(datagram, service, from.address).flatMap((announcement) => {
        const device = recognise(announcement)
        return device === undefined ? [] : [{ address: announcement.address, port: announcement.port, ...device }]
      }),
  })
}

function buildQuery(service: string): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt16BE(1, 4)
  const labels = service.split('.').map((label) => Buffer.from([label.length, ...Buffer.from(label)]))
  return Buffer.concat([header, ...labels, Buffer.from([0, 0, RECORD_TYPES.ptr, 0, 1])])
}

/** Parses the service instances in a response. A malformed datagram yields none. */
export function readAnnouncements(datagram: Buffer, service: string, sender: string): Announcement[] {
  try {
    const records = readRecords(datagram)
    const all = (type: number, name: string) =>
      records.filter((one) => one.type === type && one.name === name.toLowerCase())
    return all(RECORD_TYPES.ptr, service).map(({ at }) => {
      const { name } = readName(datagram, at)
      const [srv] = all(RECORD_TYPES.srv, name)
      const own = srv === undefined ? [] : all(RECORD_TYPES.a, readName(datagram, srv.at + 6).name)
      const addresses = own.filter(({ data }) => data.length === 4).map(({ data }) => data.join('.'))
      return {
        instance: sanitizeDeviceText(name.slice(0, -service.length - 1)) ?? '',
        // The announced address is preferred, because behind an mDNS reflector the sender is the router.
        address: addresses.includes(sender) ? sender : (addresses[0] ?? sender),
        port: srv?.data.readUInt16BE(4),
        txt: new Map(all(RECORD_TYPES.txt, name).flatMap(({ data }) => parseTxtRecord(data))),
      }
    })
  } catch (error) {
    if (error instanceof RangeError) return []
    throw error
  }
}

type ResourceRecord = { readonly name: string; readonly type: number; readonly at: number; readonly data: Buffer }

/** Parses the resource records (RFC 1035, 4.1). It throws `RangeError` if the datagram is truncated. */
function readRecords(datagram: Buffer): ResourceRecord[] {
  let at = HEADER_BYTES
  for (let left = datagram.readUInt16BE(4); left > 0; left -= 1) at = readName(datagram, at).end + 4
  const count = datagram.readUInt16BE(6) + datagram.readUInt16BE(8) + datagram.readUInt16BE(10)
  const records: ResourceRecord[] = []
  while (records.length < count) {
    const { name, end } = readName(datagram, at)
    const from = end + 10
    at = from + datagram.readUInt16BE(end + 8)
    records.push({
      name: name.toLowerCase(),
      type: datagram.readUInt16BE(end),
      at: from,
      data: datagram.subarray(from, at),
    })
  }
  return records
}

function readName(datagram: Buffer, from: number): { readonly name: string; readonly end: number } {
  const labels: string[] = []
  let end: number | undefined
  for (let at = from, parts = 0; parts < MAX_NAME_PARTS; parts += 1) {
    const length = datagram.readUInt8(at)
    if (length === 0) return { name: labels.join('.'), end: end ?? at + 1 }
    if (length >= 0xc0) {
      end ??= at + 2
      at = datagram.readUInt16BE(at) & 0x3fff
    } else {
      labels.push(datagram.toString('utf8', at + 1, at + 1 + length))
      at += 1 + length
    }
  }
  throw new RangeError('unterminated DNS name')
}

function parseTxtRecord(data: Buffer): [string, string][] {
  const pairs: [string, string][] = []
  for (let at = 0; at < data.length; at += 1 + data.readUInt8(at)) {
    const [key = '', ...value] = data.toString('utf8', at + 1, at + 1 + data.readUInt8(at)).split('=')
    pairs.push([key, sanitizeDeviceText(value.join('=')) ?? ''])
  }
  return pairs
}
