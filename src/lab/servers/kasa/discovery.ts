import { createSocket, type Socket } from 'node:dgram'
import { LabError } from '../lab-error.ts'
import type { Device } from './device.ts'
import { DEVICE_MAC_ADDRESS } from './reply.ts'
import { xorDecrypt, xorEncrypt } from './transports/xor-cipher.ts'

const HEADER_BYTES = 16

/**
 * The UDP listeners for the two discovery protocols:
 * - Port 9999 expects `{"system":{"get_sysinfo":{}}}` encrypted with the legacy cipher, without a length prefix.
 * - Port 20002 expects a 16-byte header that starts with `02 00 00 01`. It replies with a header and plain JSON.
 *
 * KLAP devices reply only on port 20002, and legacy devices only on port 9999. python-kasa uses this to tell them
 * apart.
 */
export type DiscoveryListeners = { readonly legacyPort: number; readonly klapPort: number; stop(): Promise<void> }

export type DiscoveryContext = {
  readonly device: Device
  readonly address: string
  /** Returns the device's current encryption scheme and HTTP port, or undefined while it is unreachable. */
  readonly getTransportInfo: () => { readonly encryption: string; readonly httpPort: number } | undefined
  /** Called when a request arrives on the KLAP discovery port (20002 by default). */
  readonly onDiscoveryRequest?: () => void
}

export async function openDiscovery(
  context: DiscoveryContext,
  ports: { readonly legacy: number; readonly klap: number },
): Promise<DiscoveryListeners> {
  const legacy = await openUdpSocket(context.address, ports.legacy, (message) =>
    handleLegacyDiscovery(context, message),
  )
  try {
    const klap = await openUdpSocket(context.address, ports.klap, (message) => handleKlapDiscovery(context, message))
    let stopping: Promise<unknown> | undefined
    return {
      legacyPort: legacy.address().port,
      klapPort: klap.address().port,
      stop: async () => {
        stopping ??= Promise.all([closeUdpSocket(legacy), closeUdpSocket(klap)])
        await stopping
      },
    }
  } catch (error) {
    await closeUdpSocket(legacy)
    throw error
  }
}

function handleLegacyDiscovery({ device, getTransportInfo }: DiscoveryContext, message: Buffer): Buffer | undefined {
  if (getTransportInfo()?.encryption !== 'XOR') return undefined
  const text = xorDecrypt(message)
  if (!text.includes('get_sysinfo')) return undefined
  const { environment, strip, faults } = device
  environment.advanceToNow()
  const requestContext = {
    world: environment.world,
    strip,
    faults,
    commandOptions: { applies: false },
    reportViolation: () => {},
  }
  return xorEncrypt(JSON.stringify(device.model.dialect.handleRequest(requestContext, { system: { get_sysinfo: {} } })))
}

function handleKlapDiscovery(
  { device, address, getTransportInfo, onDiscoveryRequest }: DiscoveryContext,
  message: Buffer,
): Buffer | undefined {
  const transport = getTransportInfo()
  const isDiscoveryRequest = message.length >= HEADER_BYTES && message.readUInt32BE() === 0x02000001
  if (transport === undefined || transport.encryption === 'XOR' || !isDiscoveryRequest) return undefined
  onDiscoveryRequest?.()
  const isIot = device.model.type.startsWith('IOT.')
  const result = {
    device_id: device.strip.deviceId.slice(0, 32).toLowerCase(),
    device_type: device.model.type,
    device_model: device.model.label,
    ip: address,
    mac: DEVICE_MAC_ADDRESS,
    owner: '0'.repeat(32),
    obd_src: 'tplink',
    protocol_version: 1,
    ...(isIot ? { hw_ver: '2.0' } : { is_support_iot_cloud: true }),
    factory_default: false,
    mgt_encrypt_schm: {
      is_support_https: false,
      encrypt_type: transport.encryption,
      http_port: transport.httpPort,
      lv: 2,
      ...(isIot ? { new_klap: 1, ANS: false } : {}),
    },
  }
  const body = Buffer.from(JSON.stringify({ result, error_code: 0 }), 'utf8')
  return Buffer.concat([message.subarray(0, HEADER_BYTES), body])
}

function openUdpSocket(
  address: string,
  port: number,
  handler: (message: Buffer) => Buffer | undefined,
): Promise<Socket> {
  const socket = createSocket('udp4')
  return new Promise((resolve, reject) => {
    socket.once('error', (error: NodeJS.ErrnoException) => {
      const code = error.code === 'EADDRINUSE' ? 'address-in-use' : 'cannot-listen'
      reject(new LabError(code, `the lab cannot listen on UDP ${address}:${port} (${error.code ?? error.message})`))
    })
    socket.bind(port, address, () => {
      socket.removeAllListeners('error')
      socket.on('error', () => {})
      socket.on('message', (message, from) => {
        const reply = handler(message)
        if (reply !== undefined) socket.send(reply, from.port, from.address, () => {})
      })
      resolve(socket)
    })
  })
}

function closeUdpSocket(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.close(() => resolve()))
}
