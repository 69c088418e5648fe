import type { DeviceSetup } from '../../../ports/power-device.ts'
import { searchMdns } from '../mdns.ts'

export const setup: DeviceSetup = {
  name: 'tasmota',
  login: {
    secretVariable: 'TASMOTA_PASSWORD',
    secretKind: 'password',
    credentialsPolicy: 'on-demand',
    hint: 'Set TASMOTA_PASSWORD to the web password of the device.',
  },
  outletNumberingHint: 'Outlet numbers start at 1, as in Tasmota: Power1 is outlet 1.',
  buildConfigSection: async ({ address, port, username, secret }) => ({
    ok: true,
    value: [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'username', value: username },
      { key: 'password', value: secret, example: '{ env: TASMOTA_PASSWORD }' },
    ],
  }),
  // Only firmware built with USE_DISCOVERY announces itself over mDNS (see MdnsAddServiceHttp in Tasmota).
  search: (network) =>
    searchMdns(network, '_http._tcp.local', ({ instance, txt }) =>
      txt.get('devicetype') === 'tasmota' ? { model: 'Tasmota', alias: instance, protocol: 'HTTP' } : undefined,
    ),
}
