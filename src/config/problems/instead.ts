import { isIP } from 'node:net'
import type { z } from 'zod'
import { isRecord } from '../../core/json.ts'
import { type JsonSchema, keysAt } from '../json-schema.ts'
import { listOf, type Path, valueAt } from '../path.ts'
import { ADDRESS_EXPECTED_PREFIX, DURATION_EXPECTED, isNetworkAddress, NAME_EXPECTED } from '../values.ts'
import { normalizeBooleanWord, suggestDuration } from './shown-value.ts'
import { extractAddress, suggestName, suggestOutletRef, suggestProbe, yamlLine } from './written-otherwise.ts'

type Issue = z.core.$ZodIssue
type SuggestionContext = { readonly data: unknown; readonly schema: () => JsonSchema }

/** Suggests the YAML lines to write in place of a rejected value. Returns undefined if the intent is unclear. */
export function suggestLines(issue: Issue, path: Path, around: SuggestionContext): readonly string[] | undefined {
  const value = valueAt(around.data, path)
  if (value === undefined || value === null) return undefined
  const line = (meant: unknown) => (meant === undefined ? undefined : [yamlLine(path, meant)])
  if (issue.message === DURATION_EXPECTED) return line(suggestDuration(value))
  if (issue.message.startsWith(ADDRESS_EXPECTED_PREFIX)) return suggestAddressLines(value, path, around)
  if (issue.message === NAME_EXPECTED) return line(suggestName(String(value)) || undefined)
  if (path.at(-2) === 'probes') return line(suggestProbe(value, keysAt(around.schema(), {}, path)))
  if (issue.code !== 'invalid_type') return undefined
  switch (issue.expected) {
    case 'boolean':
      return line(suggestBoolean(value))
    case 'number':
    case 'int':
      return line(suggestNumber(value))
    case 'string':
      return Number.isSafeInteger(value) ? line(String(value)) : undefined
    case 'array':
      return suggestListLines(value, path, around)
    case 'object':
      return line(suggestEntry(value, path, around.data))
    default:
      return undefined
  }
}

function suggestBoolean(value: unknown): boolean | undefined {
  const word = normalizeBooleanWord(typeof value === 'number' ? String(value) : value)
  return word === undefined ? undefined : word === 'true'
}

/** Parses a number with a redundant unit, such as `50%` or `150 W`. */
function suggestNumber(value: unknown): number | undefined {
  if (typeof value !== 'string') return undefined
  const amount = /^(\d{1,9}(?:\.\d{1,3})?)\s*(?:%|percent|w|watts?|\/(?:tcp|udp))?$/i.exec(
    value.replace(/,(?=\d{1,2}\b)/, '.'),
  )?.[1]
  return amount === undefined ? undefined : Number(amount)
}

/** Suggests replacing a URL or `HOST:PORT` with the plain address. The port is moved to its own key or into a probe. */
function suggestAddressLines(
  value: unknown,
  path: Path,
  { data, schema }: SuggestionContext,
): readonly string[] | undefined {
  const [only] = Array.isArray(value) && value.length === 1 ? value : [value]
  // nginx and Go write "all addresses" as `*:8000` or `:8000`.
  const text = path.at(-1) === 'listen' && typeof only === 'string' ? only.replace(/^\*?(?=:\d|$)/, '0.0.0.0') : only
  const meant = typeof text === 'string' ? extractAddress(text) : undefined
  if (meant === undefined) return undefined
  const address = yamlLine(path, meant.address)
  const { port } = meant
  const beside = keysAt(schema(), data, path.slice(0, -1))
  if (port === undefined || typeof path.at(-1) !== 'string') return [address]
  // The port is dropped for a Kasa strip, because it has two protocols with different ports and the driver detects the
  // right one.
  if (beside.includes('legacyPort')) return [address]
  if (beside.includes('port')) return [address, `port: ${port}`]
  const isUsual = port === 8006 || valueAt(data, [...path.slice(0, -1), 'probes']) !== undefined
  if (isUsual || !beside.includes('probes')) return [address]
  return [address, yamlLine(['probes'], [{ [/^https:/i.test(String(value)) ? 'https' : 'tcp']: { port } }])]
}

function suggestListLines(
  value: unknown,
  path: Path,
  { data, schema }: SuggestionContext,
): readonly string[] | undefined {
  const key = path.at(-1)
  const entry = [...path, 0]
  const several = typeof value === 'string' ? value.split(/\s*[,;]\s*/).filter((part) => part !== '') : []
  const isPair = several.some((part) => isIP(part) !== 0)
  if (several.length > 1 && !isPair)
    return [
      yamlLine(
        path,
        several.map((part) => suggestEntry(part, entry, data) ?? part),
      ),
    ]
  const one = key === 'probes' ? suggestProbe(value, keysAt(schema(), data, entry)) : suggestEntry(value, entry, data)
  if (one !== undefined && ['power', 'fallback', 'probes'].includes(String(key))) return [yamlLine(path, [one])]
  if (!isRecord(value)) {
    const areMaps = key !== 'probes' && keysAt(schema(), data, entry).length > 0
    return one === undefined && areMaps ? undefined : [yamlLine(path, [one ?? value])]
  }
  const [[name, inner] = []] = Object.entries(value)
  if (name === undefined) return undefined
  const isHosts = key === 'hosts' || key === 'references'
  if (isHosts && !keysAt(schema(), data, entry).includes(name) && typeof inner === 'string' && isNetworkAddress(inner))
    return [`- ${yamlLine(entry, { name, address: inner })}`]
  if (isRecord(inner)) return isHosts ? [`- name: ${name}`] : undefined
  return [`- ${yamlLine([name], inner)}`]
}

/** Expands shorthand for a list entry, such as a bare host name, an address or `strip/0`, into the expected map. */
function suggestEntry(value: unknown, path: Path, data: unknown): unknown {
  const list = path.at(-2)
  if (typeof path.at(-1) !== 'number' || Array.isArray(value)) return undefined
  if (list === 'power' || list === 'fallback') {
    const devices = listOf(valueAt(data, ['powerDevices']))
    const [name] = devices.flatMap((device) =>
      isRecord(device) && typeof device.name === 'string' ? [device.name] : [],
    )
    return suggestOutletRef(value, devices.length === 1 ? name : undefined)
  }
  if (isRecord(value)) return undefined
  if (list === 'outlets') return /^\d{1,5}$/.test(String(value)) ? { outlet: Number(value) } : undefined
  if (list === 'endpoints') {
    const { address, port = 8006 } = extractAddress(String(value)) ?? {}
    return address === undefined
      ? undefined
      : { url: `https://${isIP(address) === 6 ? `[${address}]` : address}:${port}` }
  }
  if (path[0] === 'ups') return list === 'hosts' ? { host: value, units: [firstUpsName(data)] } : undefined
  if (list !== 'hosts' && list !== 'references') return undefined
  const [first = '', second] = String(value).split(/[\s=:,]+/)
  const [name, address] = isNetworkAddress(first) && /^[\d.]+$/.test(first) ? [second, first] : [first, second]
  return { name: name ?? 'NAME', address: address ?? 'ADDRESS' }
}

function firstUpsName(data: unknown): unknown {
  return valueAt(data, ['ups', 'units', 0, 'name']) ?? 'UPS'
}

/**
 * Suggests a fix for a host whose name was used as a key, as in `- pve1: 192.168.1.105` or `- pve1:` with settings
 * below it.
 */
export function suggestHostEntry(
  path: Path,
  { data, schema }: SuggestionContext,
): { path: Path; lines: readonly string[] } | undefined {
  const [list, index] = path
  if ((list !== 'hosts' && list !== 'references') || typeof index !== 'number') return undefined
  const entry = [list, index]
  const value = valueAt(data, entry)
  if (!isRecord(value) || Object.hasOwn(value, 'name')) return undefined
  const [key = '', inner] = Object.entries(value)[0] ?? []
  if (keysAt(schema(), data, entry).includes(key)) return undefined
  const name = yamlLine(['name'], key)
  if (isRecord(inner) || inner === null) return { path: entry, lines: [name] }
  if (typeof inner !== 'string' || !isNetworkAddress(inner) || isIP(inner) === 0) return undefined
  return { path: entry, lines: [name, yamlLine(['address'], inner)] }
}

/** Finds a `probes` entry at or above `path` that uses the wrong syntax, and returns the line to write instead. */
export function suggestProbeEntry(
  path: Path,
  { data, schema }: SuggestionContext,
): { path: Path; line: string } | undefined {
  const at = path.lastIndexOf('probes')
  if (at < 0 || typeof path[at + 1] !== 'number') return undefined
  const entry = path.slice(0, at + 2)
  const value = valueAt(data, entry)
  const meant = isRecord(value) ? suggestProbe(value, keysAt(schema(), {}, entry)) : undefined
  return meant === undefined ? undefined : { path: entry, line: yamlLine(entry, meant) }
}
