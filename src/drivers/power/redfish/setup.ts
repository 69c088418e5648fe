import { isNetworkAddress } from '../../../config/values.ts'
import type {
  DeviceOutcome,
  DeviceSetup,
  DiscoveredPowerDevice,
  DiscoveryNetwork,
} from '../../../ports/power-device.ts'
import { fetchCertificatePin } from '../certificate-pin.ts'
import { searchByUdp } from '../udp-search.ts'
import { failed } from '../verified-device.ts'

const SEARCH_TARGET = 'urn:dmtf-org:service:redfish-rest:1'

export const setup: DeviceSetup = {
  name: 'bmc',
  login: {
    secretVariable: 'BMC_PASSWORD',
    usernameVariable: 'BMC_USERNAME',
    secretKind: 'password',
    credentialsPolicy: 'with-username',
    hint: 'Specify a BMC user with --username.',
  },
  async buildConfigSection({ address, port, username, secret, overrides }) {
    if ((username ?? overrides.username) === undefined)
      return failed('credentials-refused', 'Redfish requires a username and password.')
    // An invalid address is reported later, by schema validation.
    const shouldFetchPin = overrides.tls === undefined && overrides.https !== false && isNetworkAddress(address)
    const pin = shouldFetchPin ? await fetchCertificatePin(address, Number(overrides.port ?? port ?? 443)) : undefined
    if (pin?.ok === false) return pin
    const value = [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'username', value: username },
      { key: 'password', value: secret },
      {
        key: 'tls',
        value: pin?.value,
        comment: 'trusted on first use: compare this fingerprint with the BMC certificate',
      },
    ]
    return { ok: true, value }
  },
  search,
}

/** Searches by SSDP, based on rfSsdpServer.py in DMTF's Redfish-Mockup-Server 1.2.6. */
async function search({
  bindAddress,
  ssdp,
  waitMs,
}: DiscoveryNetwork): Promise<DeviceOutcome<readonly DiscoveredPowerDevice[]>> {
  if (ssdp === undefined) return { ok: true, value: [] }
  const { address, port } = ssdp
  const request = `M-SEARCH * HTTP/1.1\r\nHOST: ${address}:${port}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ${SEARCH_TARGET}\r\n\r\n`
  return searchByUdp({
    targetDescription: 'Redfish services',
    bindAddress,
    address,
    waitMs,
    queries: [{ port, datagram: Buffer.from(request) }],
    read(datagram, from): DiscoveredPowerDevice[] {
      const header = (name: string) => new RegExp(`^${name}: *(.*)`, 'im').exec(datagram.toString())?.[1] ?? ''
      // Some televisions and bridges respond to every SSDP search, regardless of the search target.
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
