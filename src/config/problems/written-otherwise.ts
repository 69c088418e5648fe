import { isIP } from 'node:net'
import { isRecord } from '../../core/json.ts'
import type { Path } from '../path.ts'
import { isNetworkAddress } from '../values.ts'

/** `KEY: VALUE` as it stands in a file, on one line; the value alone where it is an entry of a list. */
export function asLine(path: Path, value: unknown): string {
  const key = path.at(-1)
  return typeof key === 'string' ? `${key}: ${flow(value)}` : flow(value)
}

function flow(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`
  if (isRecord(value)) {
    const entries = Object.entries(value).map(([key, each]) => `${key}: ${flow(each)}`)
    return `{ ${entries.join(', ')} }`
  }
  const text = String(value)
  const isPlain = typeof value !== 'string' || (/^[A-Za-z0-9][\w./@-]*$/.test(text) && !isNotText(text))
  return isPlain ? text : JSON.stringify(text)
}

const isNotText = (text: string) => /^(?:[\d.]+(?:e\d+)?|0x[\da-f]+|true|false|null)$/i.test(text) && isIP(text) === 0

/**
 * `strip/0`, `strip:0`, `strip 0`, `strip@0`, `{ strip: 0 }`: an outlet as people write it. Any other map is one already. A
 * number alone is an outlet of `only`, if there is but one device.
 */
export function powerMeant(value: unknown, only = 'DEVICE'): unknown {
  if (isRecord(value)) {
    const [[device = '', outlet] = [], ...more] = Object.entries(value)
    return more.length === 0 && typeof outlet === 'number' && device !== 'outlet' ? { device, outlet } : value
  }
  if (/^\d{1,5}$/.test(String(value))) return { device: only, outlet: Number(value) }
  const [, device, outlet] =
    /^([A-Za-z0-9][\w.-]*?)(?:\s*[/:@#\s]\s*(?:outlet\s*)?(\d{1,5}))?$/.exec(String(value)) ?? []
  if (device === undefined) return undefined
  return outlet === undefined ? { device } : { device, outlet: Number(outlet) }
}

const OTHER_NAMES: Readonly<Record<string, unknown>> = {
  ping: 'icmp',
  web: 'https',
  ssh: { tcp: { port: 22 } },
}

/** `{ type: tcp, port: 22 }`, `{ tcp: 22 }`, `tcp:22` and `ping`, as an entry of `probes`. */
export function probeMeant(value: unknown, kinds: readonly string[]): unknown {
  if (typeof value === 'string') {
    const [, kind = '', port] = /^([a-z]+)(?:\s*[:/\s]\s*(\d{1,5}))?$/i.exec(value) ?? []
    const known = kinds.find((one) => one === kind.toLowerCase())
    if (known === undefined) return OTHER_NAMES[kind.toLowerCase()]
    return port === undefined ? undefined : { [known]: { port: Number(port) } }
  }
  if (!isRecord(value)) return undefined
  const { type, kind, probe, name, ...settings } = value
  const named = [type, kind, probe, name].find((word) => typeof word === 'string')
  const lone = kinds.find((one) => Object.hasOwn(value, one))
  if (lone !== undefined) {
    const { [lone]: inner, ...beside } = value
    if (inner === null) return Object.keys(beside).length === 0 ? lone : { [lone]: beside }
    return typeof inner === 'number' ? { [lone]: { port: inner, ...beside } } : undefined
  }
  const known = kinds.find((one) => one === String(named).toLowerCase())
  if (known === undefined) return undefined
  return Object.keys(settings).length === 0 ? known : { [known]: settings }
}

/**
 * `$KASA_PASSWORD`, `env:KASA_PASSWORD` and `/etc/kasa.txt` where a secret belongs, as the reference that is meant. Undefined
 * for whatever could be the secret itself.
 */
export function secretMeant(value: unknown): unknown {
  if (typeof value !== 'string') return undefined
  const [, braced, bare, named] =
    /^(?:\$\{([A-Z][A-Z\d_]+)\}|\$([A-Z][A-Z\d]*_[A-Z\d_]+)|env[:=. ]+([A-Z][A-Z\d]*_[A-Z\d_]+))$/.exec(value) ?? []
  const variable = braced ?? bare ?? named
  if (variable !== undefined) return { env: variable }
  const file = /^(?:file:(?:\/\/)?)?(\/(?:etc|run|var|root|home|opt|srv|usr)\/[\w./-]+)$/.exec(value)?.[1]
  return file === undefined ? undefined : { file }
}

export type AddressMeant = { readonly address: string; readonly port?: number }

/** The address within a URL, before a port, or with the length of its network; undefined where none stands out. */
export function addressMeant(written: string): AddressMeant | undefined {
  const text = tidied(written)
  const [, scheme, bracketed, bare = '', port, rest = ''] =
    /^([a-z][a-z0-9+.-]*:\/\/)?(?:[^/@\s]*@)?(?:\[([^\]\s]+)\]|([^/:\s]+))(?::(\d{1,5}))?(\/\S*)?$/i.exec(text) ?? []
  const address = (bracketed ?? bare).replace(/[.,;]+$/, '')
  const plain = /^[\d.]+$/.test(address) ? address.replaceAll(/(^|\.)0+(?=\d)/g, '$1') : address
  if (!isNetworkAddress(plain))
    return isIP(text.replace(/\/\d+$/, '')) === 6 ? { address: text.replace(/\/\d+$/, '') } : undefined
  if (scheme === undefined && rest !== '' && (!/^\/\d{1,3}$/.test(rest) || isNetwork(plain, Number(rest.slice(1)))))
    return undefined
  return port === undefined ? { address: plain } : { address: plain, port: Number(port) }
}

/** Without brackets and a comment around it; `192. 168.1.105` and `192,168,1,105` have only one meaning. */
function tidied(written: string): string {
  const bare = written.replace(/\s*(?:#|\/\/\s).*$/, '').replace(/^[<(]\s*(.*?)\s*[>)]$/, '$1')
  const dotted = bare.replaceAll(/\s*[.,]\s*/g, '.')
  return isIP(dotted) === 4 ? dotted : bare
}

/** `192.168.1.0/24` names no machine. */
function isNetwork(address: string, length: number): boolean {
  if (isIP(address) !== 4 || length >= 31) return false
  const bits = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
  return bits % 2 ** (32 - length) === 0
}

const LETTERS: Readonly<Record<string, string>> = {
  ä: 'ae',
  ö: 'oe',
  ü: 'ue',
  ß: 'ss',
  æ: 'ae',
  ø: 'oe',
  ł: 'l',
  đ: 'd',
}

/** `Büro Knoten` as `Buero-Knoten`: a name in the letters that a host name can have. */
export function nameMeant(text: string): string {
  return text
    .normalize('NFC')
    .replaceAll(/[äöüßæøłđ]/gi, (letter) => {
      const plain = LETTERS[letter.toLowerCase()] ?? ''
      return letter === letter.toLowerCase() ? plain : plain.charAt(0).toUpperCase() + plain.slice(1)
    })
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[^A-Za-z0-9._-]+/g, '-')
    .replaceAll(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, '')
    .slice(0, 63)
}
