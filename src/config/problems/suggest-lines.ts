import { isIP } from 'node:net'
import type { z } from 'zod'
import { isRecord } from '../../core/json.ts'
import { type JsonSchema, listAllowedKeys } from '../json-schema.ts'
import { arrayOrEmpty, type Path, valueAt } from '../path.ts'
import { INVALID_ADDRESS_PREFIX, INVALID_DURATION_MESSAGE, INVALID_NAME_MESSAGE, isNetworkAddress } from '../values.ts'
import { extractAddress, formatYamlLine, suggestName, suggestOutletRef, suggestProbe } from './suggest-values.ts'
import { normalizeBooleanWord, suggestDuration } from './value-format.ts'

type Issue = z.core.$ZodIssue
type SuggestionContext = { readonly data: unknown; readonly schema: () => JsonSchema }

/** Suggests the YAML lines to write in place of a rejected value. Returns undefined if the intent is unclear. */
export function suggestReplacementLines(
  issue: Issue,
  path: Path,
  context: SuggestionContext,
): readonly string[] | undefined {
  const value = valueAt(context.data, path)
  if (value === undefined || value === null) return undefined
  const toLines = (suggestion: unknown) => (suggestion === undefined ? undefined : [formatYamlLine(path, suggestion)])
  if (issue.message === INVALID_DURATION_MESSAGE) return toLines(suggestDuration(value))
  if (issue.message.startsWith(INVALID_ADDRESS_PREFIX)) return suggestAddressLines(value, path, context)
  if (issue.message === INVALID_NAME_MESSAGE) return toLines(suggestName(String(value)) || undefined)
  if (path.at(-2) === 'probes') return toLines(suggestProbe(value, listAllowedKeys(context.schema(), {}, path)))
  if (issue.code !== 'invalid_type') return undefined
  switch (issue.expected) {
    case 'boolean':
      return toLines(suggestBoolean(value))
    case 'number':
    case 'int':
      return toLines(suggestNumber(value))
    case 'string':
      return Number.isSafeInteger(value) ? toLines(String(value)) : undefined
    case 'array':
      return suggestListLines(value, path, context)
    case 'object':
      return toLines(suggestEntry(value, path, context.data))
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
  const [singleValue] = Array.isArray(value) && value.length === 1 ? value : [value]
  // Convert `*:8000` and `:8000`, which mean "listen on all addresses" in nginx and Go, to `0.0.0.0:8000`.
  const text =
    path.at(-1) === 'listen' && typeof singleValue === 'string'
      ? singleValue.replace(/^\*?(?=:\d|$)/, '0.0.0.0')
      : singleValue
  const extracted = typeof text === 'string' ? extractAddress(text) : undefined
  if (extracted === undefined) return undefined
  const address = formatYamlLine(path, extracted.address)
  const { port } = extracted
  const siblingKeys = listAllowedKeys(schema(), data, path.slice(0, -1))
  if (port === undefined || typeof path.at(-1) !== 'string') return [address]
  // Drop the port for a Kasa strip. The driver detects which of the two Kasa protocols to use, and each has its own
  // port.
  if (siblingKeys.includes('legacyPort')) return [address]
  if (siblingKeys.includes('port')) return [address, `port: ${port}`]
  const canDropPort = port === 8006 || valueAt(data, [...path.slice(0, -1), 'probes']) !== undefined
  if (canDropPort || !siblingKeys.includes('probes')) return [address]
  return [address, formatYamlLine(['probes'], [{ [/^https:/i.test(String(value)) ? 'https' : 'tcp']: { port } }])]
}

function suggestListLines(
  value: unknown,
  path: Path,
  { data, schema }: SuggestionContext,
): readonly string[] | undefined {
  const key = path.at(-1)
  const entryPath = [...path, 0]
  const items = typeof value === 'string' ? value.split(/\s*[,;]\s*/).filter((part) => part !== '') : []
  const containsIp = items.some((part) => isIP(part) !== 0)
  if (items.length > 1 && !containsIp)
    return [
      formatYamlLine(
        path,
        items.map((part) => suggestEntry(part, entryPath, data) ?? part),
      ),
    ]
  const suggestedEntry =
    key === 'probes'
      ? suggestProbe(value, listAllowedKeys(schema(), data, entryPath))
      : suggestEntry(value, entryPath, data)
  if (suggestedEntry !== undefined && ['power', 'fallback', 'probes'].includes(String(key)))
    return [formatYamlLine(path, [suggestedEntry])]
  if (!isRecord(value)) {
    const expectsMaps = key !== 'probes' && listAllowedKeys(schema(), data, entryPath).length > 0
    return suggestedEntry === undefined && expectsMaps ? undefined : [formatYamlLine(path, [suggestedEntry ?? value])]
  }
  const [[name, nestedValue] = []] = Object.entries(value)
  if (name === undefined) return undefined
  const isHostList = key === 'hosts' || key === 'references'
  if (
    isHostList &&
    !listAllowedKeys(schema(), data, entryPath).includes(name) &&
    typeof nestedValue === 'string' &&
    isNetworkAddress(nestedValue)
  )
    return [`- ${formatYamlLine(entryPath, { name, address: nestedValue })}`]
  if (isRecord(nestedValue)) return isHostList ? [`- name: ${name}`] : undefined
  return [`- ${formatYamlLine([name], nestedValue)}`]
}

/** Expands shorthand for a list entry, such as a bare host name, an address or `strip/0`, into the expected map. */
function suggestEntry(value: unknown, path: Path, data: unknown): unknown {
  const listKey = path.at(-2)
  if (typeof path.at(-1) !== 'number' || Array.isArray(value)) return undefined
  if (listKey === 'power' || listKey === 'fallback') {
    const devices = arrayOrEmpty(valueAt(data, ['powerDevices']))
    const [name] = devices.flatMap((device) =>
      isRecord(device) && typeof device.name === 'string' ? [device.name] : [],
    )
    return suggestOutletRef(value, devices.length === 1 ? name : undefined)
  }
  if (isRecord(value)) return undefined
  if (listKey === 'outlets') return /^\d{1,5}$/.test(String(value)) ? { outlet: Number(value) } : undefined
  if (listKey === 'endpoints') {
    const { address, port = 8006 } = extractAddress(String(value)) ?? {}
    return address === undefined
      ? undefined
      : { url: `https://${isIP(address) === 6 ? `[${address}]` : address}:${port}` }
  }
  if (path[0] === 'ups') return listKey === 'hosts' ? { host: value, units: [firstUpsName(data)] } : undefined
  if (listKey !== 'hosts' && listKey !== 'references') return undefined
  const [first = '', second] = String(value).split(/[\s=:,]+/)
  const [name, address] = isNetworkAddress(first) && /^[\d.]+$/.test(first) ? [second, first] : [first, second]
  return { name: name ?? 'NAME', address: address ?? 'ADDRESS' }
}

function firstUpsName(data: unknown): unknown {
  return valueAt(data, ['ups', 'units', 0, 'name']) ?? 'UPS'
}

/**
 * Suggests a fix for a host entry that uses the host name as a key. Examples are `- pve1: 192.168.1.105`, and `- pve1:`
 * followed by nested settings.
 */
export function suggestHostEntry(
  path: Path,
  { data, schema }: SuggestionContext,
): { path: Path; lines: readonly string[] } | undefined {
  const [listKey, index] = path
  if ((listKey !== 'hosts' && listKey !== 'references') || typeof index !== 'number') return undefined
  const entryPath = [listKey, index]
  const value = valueAt(data, entryPath)
  if (!isRecord(value) || Object.hasOwn(value, 'name')) return undefined
  const [key = '', nestedValue] = Object.entries(value)[0] ?? []
  if (listAllowedKeys(schema(), data, entryPath).includes(key)) return undefined
  const name = formatYamlLine(['name'], key)
  if (isRecord(nestedValue) || nestedValue === null) return { path: entryPath, lines: [name] }
  if (typeof nestedValue !== 'string' || !isNetworkAddress(nestedValue) || isIP(nestedValue) === 0) return undefined
  return { path: entryPath, lines: [name, formatYamlLine(['address'], nestedValue)] }
}

/**
 * Suggests a corrected line for the malformed `probes` entry that contains `path`. Returns undefined if there is
 * nothing to suggest.
 */
export function suggestProbeEntry(
  path: Path,
  { data, schema }: SuggestionContext,
): { path: Path; line: string } | undefined {
  const probesIndex = path.lastIndexOf('probes')
  if (probesIndex < 0 || typeof path[probesIndex + 1] !== 'number') return undefined
  const entryPath = path.slice(0, probesIndex + 2)
  const value = valueAt(data, entryPath)
  const suggestion = isRecord(value) ? suggestProbe(value, listAllowedKeys(schema(), {}, entryPath)) : undefined
  return suggestion === undefined ? undefined : { path: entryPath, line: formatYamlLine(entryPath, suggestion) }
}
