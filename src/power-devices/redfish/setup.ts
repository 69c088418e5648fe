import { once } from 'node:events'
import { isIP } from 'node:net'
import { connect, type TLSSocket } from 'node:tls'
import { isNetworkAddress } from '../../config/values.ts'
import type { DeviceSetup, FoundDevice, SearchedNetwork } from '../../ports/device-setup.ts'
import type { Outcome } from '../../ports/power-device.ts'
import { searchByUdp } from '../udp-search.ts'
import { failed } from '../verified-device.ts'

const CONNECT_WITHIN_MS = 15_000
const SEARCH_TARGET = 'urn:dmtf-org:service:redfish-rest:1'

export const setup: DeviceSetup = {
  name: 'bmc',
  login: {
    variable: 'BMC_PASSWORD',
    usernameVariable: 'BMC_USERNAME',
    secret: 'password',
    needed: 'with-username',
    hint: 'Name a user of the BMC with --username.',
  },
  async section({ address, port, username, secret, overrides }) {
    if ((username ?? overrides.username) === undefined) return failed('credentials-refused', 'Redfish needs a login.')
    // A bad address is left to the schema.
    const learns = overrides.tls === undefined && overrides.https !== false && isNetworkAddress(address)
    const pin = learns ? await learnPin(address, Number(overrides.port ?? port ?? 443)) : undefined
    if (pin?.ok === false) return pin
    const value = [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'username', value: username },
      { key: 'password', value: secret },
      { key: 'tls', value: pin?.value, comment: 'as first seen: compare it with the certificate in the BMC' },
    ]
    return { ok: true, value }
  },
  search,
}

/** Trust on first use. A certificate that a known authority has signed is not pinned, so that it can be renewed. */
async function learnPin(host: string, port: number): Promise<Outcome<{ fingerprint: string } | undefined>> {
  let socket: TLSSocket | undefined
  try {
    socket = connect({ host, port, servername: isIP(host) ? undefined : host, rejectUnauthorized: false })
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(CONNECT_WITHIN_MS) })
    return {
      ok: true,
      value: socket.authorized ? undefined : { fingerprint: socket.getPeerCertificate().fingerprint256 },
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    return failed(
      'unreachable',
      `No HTTPS connection to ${host} on port ${port} (${code === 'ABORT_ERR' ? 'timeout' : code}).`,
    )
  } finally {
    socket?.destroy()
  }
}

/** By SSDP, as rfSsdpServer.py of DMTF's Redfish-Mockup-Server 1.2.6 answers it. */
async function search({ bindAddress, ssdp, waitMs }: SearchedNetwork): Promise<Outcome<readonly FoundDevice[]>> {
  if (ssdp === undefined) return { ok: true, value: [] }
  const { address, port } = ssdp
  const question = `M-SEARCH * HTTP/1.1\r\nHOST: ${address}:${port}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ${SEARCH_TARGET}\r\n\r\n`
  return searchByUdp({
    what: 'Redfish services',
    bindAddress,
    address,
    waitMs,
    questions: [{ port, datagram: Buffer.from(question) }],
    read(datagram, from): FoundDevice[] {
      const header = (name: string) => new RegExp(`^${name}: *(.*)`, 'im').exec(datagram.toString())?.[1] ?? ''
      // Some televisions and bridges answer every search.
      if (!header('ST').startsWith(SEARCH_TARGET)) return []
      return [
        {
          address: from.address,
          model: 'BMC',
          protocol: 'Redfish',
          port: Number(URL.parse(header('AL'))?.port) || undefined,
        },
      ]
    },
  })
}
