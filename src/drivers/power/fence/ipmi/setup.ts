import type {
  DeviceOutcome,
  DeviceSetup,
  DiscoveredPowerDevice,
  DiscoveryNetwork,
} from '../../../../ports/power-device.ts'
import { searchByUdp } from '../../udp-search.ts'
import { failed } from '../../verified-device.ts'

/**
 * `PING` is an RMCP presence ping, which needs no login. `PONG` is the start of the expected reply. Both were tested
 * against OpenIPMI's ipmi_sim.
 */
const PING = Buffer.from('0600ff06000011be80000000', 'hex')
const PONG = Buffer.from('06000011be40', 'hex')
const SUPPORTED_ENTITIES_OFFSET = 20
const IPMI_SUPPORTED_FLAG = 0x80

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
      return failed('credentials-refused', 'IPMI requires a username and password.')
    const value = [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'username', value: username },
      { key: 'password', value: secret },
    ]
    return { ok: true, value }
  },
  search: pingBmcs,
}

export function pingBmcs(
  { bindAddress, broadcastAddress, waitMs }: Pick<DiscoveryNetwork, 'bindAddress' | 'broadcastAddress' | 'waitMs'>,
  port = 623,
): Promise<DeviceOutcome<readonly DiscoveredPowerDevice[]>> {
  return searchByUdp({
    targetDescription: 'BMCs',
    bindAddress,
    address: broadcastAddress,
    waitMs,
    queries: [{ port, datagram: PING }],
    read(datagram, { address }): DiscoveredPowerDevice[] {
      if (!datagram.subarray(3, 9).equals(PONG)) return []
      if ((datagram[SUPPORTED_ENTITIES_OFFSET] ?? 0) & IPMI_SUPPORTED_FLAG)
        return [{ address, model: 'BMC', protocol: 'IPMI' }]
      return [{ address, model: 'management controller', protocol: 'ASF', unusable: 'it does not support IPMI' }]
    },
  })
}
