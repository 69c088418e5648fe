import { isIP } from 'node:net'
import { extractAddress, suggestName } from '../problems/written-otherwise.ts'
import { normalizeWord } from '../slips/as-seen.ts'
import { entryName, isNetworkAddress } from '../values.ts'

export type ListedHost = { readonly name: string; readonly address: string; readonly outlet?: string }

export type ParsedHosts = { readonly hosts: readonly ListedHost[]; readonly problems: readonly HostsProblem[] }
export type HostsProblem = { readonly message: string; readonly value: string }

const HOST_ENTRY_PATTERN = /^(?<name>[^=\s]+)\s*=\s*(?:\[(?<bracketed>[^\]]*)\]|(?<bare>[^@\s]+))(?:@(?<outlet>.*))?$/

/**
 * Parses `HOSTS`, a comma-separated list of `NAME=ADDRESS@OUTLET` such as `pve1=192.168.1.105@0,nas=192.168.30.10`, and
 * reports all problems at once. A host without an outlet is only monitored. IPv6 addresses go in brackets:
 * `pve2=[fd00::2]@1`.
 */
export function readHostsVariable(text: string): ParsedHosts {
  const hosts: ListedHost[] = []
  const problems: HostsProblem[] = []
  // Generated lists often end with a comma.
  const entries = normalizeWord(text).replace(/,\s*$/, '').split(',')
  for (const entry of entries.map(normalizeWord)) {
    const read = readEntry(entry)
    if (typeof read === 'string') problems.push({ message: read, value: entry === '' ? '""' : entry })
    else hosts.push(read)
  }
  return { hosts, problems }
}

function readEntry(written: string): ListedHost | string {
  const read = parseEntry(written)
  const meant = typeof read === 'string' ? correctedEntry(written) : undefined
  return typeof read !== 'string' || meant === undefined ? read : `${read}; write ${meant}`
}

function parseEntry(entry: string): ListedHost | string {
  const groups = HOST_ENTRY_PATTERN.exec(entry)?.groups
  if (groups === undefined) return 'expected a comma-separated list of NAME=ADDRESS@OUTLET'
  const { name = '', bracketed, bare, outlet } = groups
  if (!entryName().safeParse(name).success) return `${name} is not a valid host name`
  const address = bracketed ?? bare ?? ''
  if (bracketed === undefined && isIP(address) === 6) return 'an IPv6 address must be in brackets, without a port'
  if (!isNetworkAddress(address)) return 'expected a hostname or IP address after =, without a scheme or port'
  if (outlet === undefined) return { name, address }
  if (!/^\d{1,5}$/.test(outlet)) return 'expected an outlet number after @'
  return { name, address, outlet: String(Number(outlet)) }
}

/** Returns a corrected form of a malformed entry, or undefined if it has no usable name and address. */
function correctedEntry(entry: string): string | undefined {
  const [, name = '', written = '', outlet = ''] = /^([^=:]+)[=:]\s*([^@]+)(@\s*\d{1,5})?$/.exec(entry) ?? []
  const address = extractAddress(written.trim())?.address ?? written.trim()
  const meant = `${suggestName(name)}=${isIP(address) === 6 ? `[${address}]` : address}${outlet.replace(/\s/g, '')}`
  return typeof parseEntry(meant) === 'string' ? undefined : meant
}
