import { z } from 'zod'
import { parseJsonObject } from '../../../core/json.ts'
import type { DeviceOutcome } from '../../../ports/power-device.ts'
import { searchByUdp } from '../udp-search.ts'
import { sanitizeText, unsupportedTypeReason } from './dialects/dialect.ts'
import { buildSysinfoMessage } from './dialects/iot.ts'
import { COMPATIBILITY_HINT } from './transports/exchange.ts'
import { xorDecrypt, xorEncrypt } from './transports/legacy/cipher.ts'
import { DISCOVERY_PORT_V2, PROBE_V2 } from './wake.ts'

const HEADER_BYTES_V2 = 16

export type BroadcastOptions = {
  /** The local IP address to send from, which also selects the network interface. */
  readonly bindAddress?: string | undefined
  /** The destination, which is a broadcast address or the address of one device. */
  readonly broadcastAddress: string
  /** The UDP port of the legacy discovery protocol. */
  readonly port?: number
  /** The UDP port of the newer discovery protocol, which KLAP-only devices respond to. */
  readonly discoveryV2Port?: number
  readonly waitMs: number
  readonly signal?: AbortSignal
}

export type DiscoveredKasaDevice = {
  readonly address: string
  readonly model: string
  /**
   * The device's name. Only legacy discovery reports `alias` and `deviceId`. The newer protocol has a `device_id`
   * field, but it holds an unrelated hash.
   */
  readonly alias?: string
  readonly deviceId?: string
  readonly via: 'legacy' | 'v2'
  /** The HTTP port that the newer discovery protocol reports. */
  readonly port?: number
  /** The encryption scheme that the newer discovery protocol reports, such as `KLAP`. */
  readonly protocol?: string
  /** The reason why the device cannot be used as a power device. */
  readonly unusable?: string
}

const optionalText = z.string().transform(sanitizeText).optional().catch(undefined)

const sysinfoSchema = z.looseObject({
  model: z.string(),
  deviceId: optionalText,
  alias: optionalText,
  type: optionalText,
  mic_type: optionalText,
})

const legacyResponseSchema = z.looseObject({
  // Cameras nest the system information one level deeper.
  system: z.looseObject({
    get_sysinfo: sysinfoSchema.or(z.object({ system: sysinfoSchema }).transform(({ system }) => system)),
  }),
})

const encryptionSchemeSchema = z.looseObject({
  http_port: z.int().min(1).max(65_535).optional().catch(undefined),
  encrypt_type: optionalText,
  is_support_https: z.unknown().optional(),
})

const v2ResponseSchema = z.looseObject({
  result: z.looseObject({
    device_type: z.string(),
    device_model: optionalText,
    mgt_encrypt_schm: encryptionSchemeSchema.catch({}),
  }),
})

/**
 * Parses a legacy discovery response, which is an XOR-obfuscated reply to `get_sysinfo`. Returns undefined for any
 * other datagram.
 */
export function parseLegacyResponse(datagram: Uint8Array, address: string): DiscoveredKasaDevice | undefined {
  const info = legacyResponseSchema.safeParse(parseJsonObject(xorDecrypt(datagram))).data?.system.get_sysinfo
  if (info === undefined) return undefined
  const type = info.mic_type ?? info.type
  const unusable = type === undefined ? undefined : unsupportedTypeReason(type)
  return {
    address,
    model: sanitizeText(info.model),
    alias: info.alias || undefined,
    deviceId: info.deviceId,
    via: 'legacy',
    unusable,
  }
}

/**
 * Parses a response in the newer (v2) discovery protocol. All kinds of TP-Link devices respond, not only plugs and
 * power strips. Returns undefined for any other datagram.
 */
export function parseV2Response(datagram: Buffer, address: string): DiscoveredKasaDevice | undefined {
  const result = v2ResponseSchema.safeParse(parseJsonObject(datagram.subarray(HEADER_BYTES_V2).toString('utf8'))).data
    ?.result
  if (result === undefined) return undefined
  const { device_type: type, device_model: model = 'unknown model', mgt_encrypt_schm: scheme } = result
  const unusable = unsupportedTypeReason(type) ?? unsupportedProtocolReason(scheme)
  return { address, model, via: 'v2', port: scheme.http_port, protocol: scheme.encrypt_type, unusable }
}

function unsupportedProtocolReason({
  encrypt_type: protocol,
  is_support_https: https,
}: z.output<typeof encryptionSchemeSchema>): string | undefined {
  if (protocol === undefined || (https !== true && ['KLAP', 'AES', 'TPAP'].includes(protocol))) return undefined
  return `its protocol (${protocol}${https === true ? ' over TLS' : ''}) is not supported: ${COMPATIBILITY_HINT}`
}

/** Merges two responses from one device. The legacy response has more detail and takes precedence. */
function mergeResponses(
  previous: DiscoveredKasaDevice | undefined,
  current: DiscoveredKasaDevice,
): DiscoveredKasaDevice {
  return current.via === 'legacy' ? { ...previous, ...current } : { ...current, ...previous }
}

/**
 * Searches the local network with both discovery protocols and returns the Kasa devices that respond within `waitMs`.
 * Each address is listed once.
 */
export function broadcastDiscover(options: BroadcastOptions): Promise<DeviceOutcome<readonly DiscoveredKasaDevice[]>> {
  const { broadcastAddress: address, port = 9999, discoveryV2Port = DISCOVERY_PORT_V2 } = options
  return searchByUdp<DiscoveredKasaDevice>({
    ...options,
    targetDescription: 'Kasa devices',
    address,
    queries: [
      { port, datagram: xorEncrypt(buildSysinfoMessage().text) },
      { port: discoveryV2Port, datagram: PROBE_V2 },
    ],
    read(datagram, from, previous) {
      const device = (from.port === discoveryV2Port ? parseV2Response : parseLegacyResponse)(datagram, from.address)
      return device === undefined ? [] : [mergeResponses(previous, device)]
    },
  })
}
