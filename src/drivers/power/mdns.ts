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

const RECORD_TYPES = { a: 1, ptr: 12, txt: 16, srv: 33 }
const HEADER_BYTES = 12
const MAX_NAME_PARTS = 128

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
    queries: [{ port: mdns.port, datagram: buildQuery(service) }],
    read: (datagram, from) =>
      parseAnnouncements(datagram, service, from.address).flatMap((announcement) => {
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
export function parseAnnouncements(datagram: Buffer, service: string, sender: string): Announcement[] {
  try {
    const records = readRecords(datagram)
    const findRecords = (type: number, name: string) =>
      records.filter((record) => record.type === type && record.name === name.toLowerCase())
    return findRecords(RECORD_TYPES.ptr, service).map(({ dataOffset }) => {
      const { name } = readName(datagram, dataOffset)
      const [srv] = findRecords(RECORD_TYPES.srv, name)
      const addressRecords =
        srv === undefined ? [] : findRecords(RECORD_TYPES.a, readName(datagram, srv.dataOffset + 6).name)
      const addresses = addressRecords.filter(({ data }) => data.length === 4).map(({ data }) => data.join('.'))
      return {
        instance: sanitizeDeviceText(name.slice(0, -service.length - 1)) ?? '',
        // Prefer the announced address. If an mDNS reflector relayed the datagram, the sender is the router, not the
        // device.
        address: addresses.includes(sender) ? sender : (addresses[0] ?? sender),
        port: srv?.data.readUInt16BE(4),
        txt: new Map(findRecords(RECORD_TYPES.txt, name).flatMap(({ data }) => parseTxtRecord(data))),
      }
    })
  } catch (error) {
    if (error instanceof RangeError) return []
    throw error
  }
}

type ResourceRecord = {
  readonly name: string
  readonly type: number
  readonly dataOffset: number
  readonly data: Buffer
}

/** Parses the resource records (RFC 1035, 4.1). It throws `RangeError` if the datagram is truncated. */
function readRecords(datagram: Buffer): ResourceRecord[] {
  let offset = HEADER_BYTES
  for (let remaining = datagram.readUInt16BE(4); remaining > 0; remaining -= 1)
    offset = readName(datagram, offset).end + 4
  const count = datagram.readUInt16BE(6) + datagram.readUInt16BE(8) + datagram.readUInt16BE(10)
  const records: ResourceRecord[] = []
  while (records.length < count) {
    const { name, end } = readName(datagram, offset)
    const dataStart = end + 10
    offset = dataStart + datagram.readUInt16BE(end + 8)
    records.push({
      name: name.toLowerCase(),
      type: datagram.readUInt16BE(end),
      dataOffset: dataStart,
      data: datagram.subarray(dataStart, offset),
    })
  }
  return records
}

function readName(datagram: Buffer, start: number): { readonly name: string; readonly end: number } {
  const labels: string[] = []
  let end: number | undefined
  for (let offset = start, parts = 0; parts < MAX_NAME_PARTS; parts += 1) {
    const length = datagram.readUInt8(offset)
    if (length === 0) return { name: labels.join('.'), end: end ?? offset + 1 }
    if (length >= 0xc0) {
      end ??= offset + 2
      offset = datagram.readUInt16BE(offset) & 0x3fff
    } else {
      labels.push(datagram.toString('utf8', offset + 1, offset + 1 + length))
      offset += 1 + length
    }
  }
  throw new RangeError('unterminated DNS name')
}

function parseTxtRecord(data: Buffer): [string, string][] {
  const pairs: [string, string][] = []
  for (let offset = 0; offset < data.length; offset += 1 + data.readUInt8(offset)) {
    const [key = '', ...value] = data.toString('utf8', offset + 1, offset + 1 + data.readUInt8(offset)).split('=')
    pairs.push([key, sanitizeDeviceText(value.join('=')) ?? ''])
  }
  return pairs
}
