import { once } from 'node:events'
import { isIP } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import type { DeviceOutcome } from '../../ports/power-device.ts'
import { failed } from './verified-device.ts'

const CONNECT_TIMEOUT_MS = 15_000

/**
 * Returns the fingerprint of the host's certificate, to pin on first use. The value is undefined if the certificate is
 * trusted through a known authority, because a pin would break when the certificate is renewed.
 */
export async function fetchCertificatePin(
  host: string,
  port: number,
): Promise<DeviceOutcome<{ fingerprint: string } | undefined>> {
  let socket: TLSSocket | undefined
  try {
    socket = connect({ host, port, servername: isIP(host) ? undefined : host, rejectUnauthorized: false })
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) })
    return {
      ok: true,
      value: socket.authorized ? undefined : { fingerprint: socket.getPeerCertificate().fingerprint256 },
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return failed(
      'unreachable',
      `Could not connect to ${host} on port ${port} over HTTPS (${code === 'ABORT_ERR' ? 'timeout' : code}).`,
    )
  } finally {
    socket?.destroy()
  }
}
