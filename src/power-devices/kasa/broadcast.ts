import { z } from 'zod'
import { parseJsonObject } from '../../core/json.ts'
import type { Outcome } from '../../ports/power-device.ts'
import { searchByUdp } from '../udp-search.ts'
import { tame, whyNoSwitch } from './dialects/dialect.ts'
import { sysinfoMessage } from './dialects/iot.ts'
import { WAY_OUT } from './transports/exchange.ts'
import { xorDecrypt, xorEncrypt } from './transports/legacy/cipher.ts'
import { DISCOVERY_PORT_V2, PROBE_V2 } from './wake.ts'

const HEADER_BYTES_V2 = 16

export type BroadcastOptions = {
  /** Source address, which also chooses the interface. */
  readonly bindAddress?: string | undefined
  /** Where to ask: a broadcast address, or the address of one device. */
  readonly broadcastAddress: string
  /** UDP port of the legacy discovery. */
  readonly port?: number
  /** UDP port of the newer discovery, which devices that speak KLAP alone answer. */
  readonly portV2?: number
  readonly waitMs: number
  readonly signal?: AbortSignal
}

export type FoundKasa = {
  readonly address: string
  readonly model: string
  /** Missing where only the newer discovery answered: it has neither. Its `device_id` is a hash, another value. */
  readonly alias?: string
  readonly deviceId?: string
  readonly via: 'legacy' | 'v2'
  /** TCP port for HTTP, as the newer discovery reports it. */
  readonly port?: number
  /** The encryption that the newer discovery reports, such as `KLAP`. */
  readonly protocol?: string
  /** Why it cannot be used as a power device. */
  readonly unusable?: string
}

const text = z.string().transform(tame).optional().catch(undefined)

const sysinfo = z.looseObject({ model: z.string(), deviceId: text, alias: text, type: text, mic_type: text })

const legacyAnswer = z.looseObject({
  // Cameras nest it once more.
  system: z.looseObject({ get_sysinfo: sysinfo.or(z.object({ system: sysinfo }).transform(({ system }) => system)) }),
})

const scheme = z.looseObject({
  http_port: z.int().min(1).max(65_535).optional().catch(undefined),
  encrypt_type: text,
  is_support_https: z.unknown().optional(),
})

const answerV2 = z.looseObject({
  result: z.looseObject({ device_type: z.string(), device_model: text, mgt_encrypt_schm: scheme.catch({}) }),
})

/** Reads an answer of the legacy discovery: get_sysinfo, obfuscated. Undefined for anything else. */
export function readLegacyAnswer(datagram: Uint8Array, address: string): FoundKasa | undefined {
  const info = legacyAnswer.safeParse(parseJsonObject(xorDecrypt(datagram))).data?.system.get_sysinfo
  if (info === undefined) return undefined
  const type = info.mic_type ?? info.type
  const unusable = type === undefined ? undefined : whyNoSwitch(type)
  return {
    address,
    model: tame(info.model),
    alias: info.alias || undefined,
    deviceId: info.deviceId,
    via: 'legacy',
    unusable,
  }
}

/** Reads an answer of the newer discovery, which every kind of TP-Link device gives. Undefined for anything else. */
export function readAnswerV2(datagram: Buffer, address: string): FoundKasa | undefined {
  const result = answerV2.safeParse(parseJsonObject(datagram.subarray(HEADER_BYTES_V2).toString('utf8'))).data?.result
  if (result === undefined) return undefined
  const { device_type: type, device_model: model = 'unknown model', mgt_encrypt_schm: offered } = result
  const unusable = whyNoSwitch(type) ?? whyUnspoken(offered)
  return { address, model, via: 'v2', port: offered.http_port, protocol: offered.encrypt_type, unusable }
}

function whyUnspoken({ encrypt_type: protocol, is_support_https: https }: z.output<typeof scheme>): string | undefined {
  if (protocol === undefined || (https !== true && ['KLAP', 'AES', 'TPAP'].includes(protocol))) return undefined
  return `its protocol (${protocol}${https === true ? ' over TLS' : ''}) is not supported: ${WAY_OUT}`
}

/** What two answers of one device say together; the legacy one says more. */
function merge(before: FoundKasa | undefined, now: FoundKasa): FoundKasa {
  return now.via === 'legacy' ? { ...before, ...now } : { ...now, ...before }
}

/**
 * Asks the local network for Kasa devices, both ways, and answers who replied within `waitMs`, by address. A device
 * that answers both ways is listed once.
 */
export function broadcastDiscover(options: BroadcastOptions): Promise<Outcome<readonly FoundKasa[]>> {
  const { broadcastAddress: address, port = 9999, portV2 = DISCOVERY_PORT_V2 } = options
  return searchByUdp<FoundKasa>({
    ...options,
    what: 'Kasa devices',
    address,
    questions: [
      { port, datagram: xorEncrypt(sysinfoMessage().text) },
      { port: portV2, datagram: PROBE_V2 },
    ],
    read(datagram, from, before) {
      const device = (from.port === portV2 ? readAnswerV2 : readLegacyAnswer)(datagram, from.address)
      return device === undefined ? [] : [merge(before, device)]
    },
  })
}
