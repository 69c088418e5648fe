import type { DeviceSetup } from '../../../ports/power-device.ts'
import { broadcastDiscover } from './broadcast.ts'
import { discoverKasa } from './discover.ts'
import type { KasaSettings } from './driver.ts'

export const setup: DeviceSetup<KasaSettings> = {
  name: 'strip',
  login: {
    secretVariable: 'KASA_PASSWORD',
    usernameVariable: 'KASA_USERNAME',
    secretKind: 'password',
    credentialsPolicy: 'with-username',
    hint: 'Use --username to specify the TP-Link account that the device is linked to.',
  },
  outletNumberingHint: 'Outlet numbers start at 0, so the socket labelled 1 on the strip is outlet 0.',
  label: (outlet) => `Plug ${Number(outlet) + 1}`,
  buildConfigSection: async ({ address, port, username, secret }) => ({
    ok: true,
    value: [
      { key: 'address', value: address },
      { key: 'port', value: port },
      {
        key: 'username',
        value: username,
        example: 'ME@EXAMPLE.COM',
        comment: 'the TP-Link account, if the strip is linked to one',
      },
      { key: 'password', value: secret, example: '{ env: KASA_PASSWORD }' },
    ],
  }),
  inspect: ({ address, ...options }) => discoverKasa(address, options),
  search: broadcastDiscover,
}
