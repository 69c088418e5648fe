import { once } from 'node:events'
import { isIP } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import type { DeviceOutcome } from '../../ports/power-device.ts'
import { failed } from './verified-device.ts'

const CONNECT_TIMEOUT_MS = 15_000

/**
 * Returns the fingerprint of the host's certificate, so that it can be pinned on first use. The result's value is
 * undefined if a trusted CA issued the certificate. Such a certificate is not pinned, because renewing it would break
 * the pin.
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
