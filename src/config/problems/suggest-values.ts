import { isIP } from 'node:net'
import { isRecord } from '../../core/json.ts'
import type { Path } from '../path.ts'
import { isNetworkAddress } from '../values.ts'

/** Formats `KEY: VALUE` as one line of YAML. For a list entry, it formats only the value. */
export function formatYamlLine(path: Path, value: unknown): string {
  const key = path.at(-1)
  return typeof key === 'string' ? `${key}: ${formatInlineYaml(value)}` : formatInlineYaml(value)
}

function formatInlineYaml(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInlineYaml).join(', ')}]`
  if (isRecord(value)) {
    const entries = Object.entries(value).map(([key, item]) => `${key}: ${formatInlineYaml(item)}`)
    return `{ ${entries.join(', ')} }`
  }
  const text = String(value)
  const isPlain = typeof value !== 'string' || (/^[A-Za-z0-9][\w./@-]*$/.test(text) && !parsesAsNonString(text))
  return isPlain ? text : JSON.stringify(text)
}

const parsesAsNonString = (text: string) =>
  /^(?:[\d.]+(?:e\d+)?|0x[\da-f]+|true|false|null)$/i.test(text) && isIP(text) === 0

/**
 * Parses outlet shorthand such as `strip/0`, `strip:0`, `strip 0`, `strip@0` or `{ strip: 0 }`. Any other map is
 * returned unchanged. A plain number is treated as an outlet of `defaultDevice`.
 */
export function suggestOutletRef(value: unknown, defaultDevice = 'DEVICE'): unknown {
  if (isRecord(value)) {
    const [[device = '', outlet] = [], ...otherEntries] = Object.entries(value)
    return otherEntries.length === 0 && typeof outlet === 'number' && device !== 'outlet' ? { device, outlet } : value
  }
  if (/^\d{1,5}$/.test(String(value))) return { device: defaultDevice, outlet: Number(value) }
  const [, device, outlet] =
    /^([A-Za-z0-9][\w.-]*?)(?:\s*[/:@#\s]\s*(?:outlet\s*)?(\d{1,5}))?$/.exec(String(value)) ?? []
  if (device === undefined) return undefined
  return outlet === undefined ? { device } : { device, outlet: Number(outlet) }
}

const PROBE_SYNONYMS: Readonly<Record<string, unknown>> = {
  ping: 'icmp',
  web: 'https',
  ssh: { tcp: { port: 22 } },
}

/** Converts `{ type: tcp, port: 22 }`, `{ tcp: 22 }`, `tcp:22` or `ping` to a valid entry of `probes`. */
export function suggestProbe(value: unknown, kinds: readonly string[]): unknown {
  if (typeof value === 'string') {
    const [, kind = '', port] = /^([a-z]+)(?:\s*[:/\s]\s*(\d{1,5}))?$/i.exec(value) ?? []
    const matchedKind = kinds.find((candidate) => candidate === kind.toLowerCase())
    if (matchedKind === undefined) return PROBE_SYNONYMS[kind.toLowerCase()]
    return port === undefined ? undefined : { [matchedKind]: { port: Number(port) } }
  }
  if (!isRecord(value)) return undefined
  const { type, kind, probe, name, ...settings } = value
  const declaredKind = [type, kind, probe, name].find((word) => typeof word === 'string')
  const kindKey = kinds.find((candidate) => Object.hasOwn(value, candidate))
  if (kindKey !== undefined) {
    const { [kindKey]: kindValue, ...otherSettings } = value
    if (kindValue === null) return Object.keys(otherSettings).length === 0 ? kindKey : { [kindKey]: otherSettings }
    return typeof kindValue === 'number' ? { [kindKey]: { port: kindValue, ...otherSettings } } : undefined
  }
  const matchedKind = kinds.find((candidate) => candidate === String(declaredKind).toLowerCase())
  if (matchedKind === undefined) return undefined
  return Object.keys(settings).length === 0 ? matchedKind : { [matchedKind]: settings }
}

/**
 * Converts `$KASA_PASSWORD`, `env:KASA_PASSWORD` or `/etc/kasa.txt` to a secret reference. Returns undefined for
 * anything that could be the secret itself.
 */
export function suggestSecretReference(value: unknown): unknown {
  if (typeof value !== 'string') return undefined
  const [, braced, bare, prefixed] =
    /^(?:\$\{([A-Z][A-Z\d_]+)\}|\$([A-Z][A-Z\d]*_[A-Z\d_]+)|env[:=. ]+([A-Z][A-Z\d]*_[A-Z\d_]+))$/.exec(value) ?? []
  const variable = braced ?? bare ?? prefixed
  if (variable !== undefined) return { env: variable }
  const file = /^(?:file:(?:\/\/)?)?(\/(?:etc|run|var|root|home|opt|srv|usr)\/[\w./-]+)$/.exec(value)?.[1]
  return file === undefined ? undefined : { file }
}

export type ExtractedAddress = { readonly address: string; readonly port?: number }

/**
 * Extracts the address from a URL, from `HOST:PORT` or from CIDR notation. Returns undefined if there is no clear
 * address.
 */
export function extractAddress(input: string): ExtractedAddress | undefined {
  const text = cleanAddress(input)
  const [, scheme, bracketed, bare = '', port, rest = ''] =
    /^([a-z][a-z0-9+.-]*:\/\/)?(?:[^/@\s]*@)?(?:\[([^\]\s]+)\]|([^/:\s]+))(?::(\d{1,5}))?(\/\S*)?$/i.exec(text) ?? []
  const address = (bracketed ?? bare).replace(/[.,;]+$/, '')
  const normalizedAddress = /^[\d.]+$/.test(address) ? address.replaceAll(/(^|\.)0+(?=\d)/g, '$1') : address
  if (!isNetworkAddress(normalizedAddress))
    return isIP(text.replace(/\/\d+$/, '')) === 6 ? { address: text.replace(/\/\d+$/, '') } : undefined
  if (
    scheme === undefined &&
    rest !== '' &&
    (!/^\/\d{1,3}$/.test(rest) || isSubnetAddress(normalizedAddress, Number(rest.slice(1))))
  )
    return undefined
  return port === undefined ? { address: normalizedAddress } : { address: normalizedAddress, port: Number(port) }
}

/** Removes enclosing brackets and trailing comments, and repairs typos such as `192. 168.1.105` and `192,168,1,105`. */
function cleanAddress(input: string): string {
  const strippedText = input.replace(/\s*(?:#|\/\/\s).*$/, '').replace(/^[<(]\s*(.*?)\s*[>)]$/, '$1')
  const dotted = strippedText.replaceAll(/\s*[.,]\s*/g, '.')
  return isIP(dotted) === 4 ? dotted : strippedText
}

/** Reports whether the address is that of a network, such as `192.168.1.0/24`, rather than a machine. */
function isSubnetAddress(address: string, prefixLength: number): boolean {
  if (isIP(address) !== 4 || prefixLength >= 31) return false
  const bits = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
  return bits % 2 ** (32 - prefixLength) === 0
}

const TRANSLITERATIONS: Readonly<Record<string, string>> = {
  ä: 'ae',
  ö: 'oe',
  ü: 'ue',
  ß: 'ss',
  æ: 'ae',
  ø: 'oe',
  ł: 'l',
  đ: 'd',
}

/** Converts text to the characters allowed in a host name. For example, `Büro Knoten` becomes `Buero-Knoten`. */
export function suggestName(text: string): string {
  return text
    .normalize('NFC')
    .replaceAll(/[äöüßæøłđ]/gi, (letter) => {
      const ascii = TRANSLITERATIONS[letter.toLowerCase()] ?? ''
      return letter === letter.toLowerCase() ? ascii : ascii.charAt(0).toUpperCase() + ascii.slice(1)
    })
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[^A-Za-z0-9._-]+/g, '-')
    .replaceAll(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, '')
    .slice(0, 63)
}
