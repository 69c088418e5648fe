import type { DeviceSetup } from '../../ports/device-setup.ts'
import { searchMdns } from '../mdns.ts'

export const setup: DeviceSetup = {
  name: 'shelly',
  login: {
    variable: 'SHELLY_PASSWORD',
    secret: 'password',
    needed: 'on-demand',
    hint: 'Put its password into SHELLY_PASSWORD.',
  },
  numbering: 'Outlets count from 0: a plug, or output O1 of a relay, is outlet 0.',
  section: async ({ address, port, username, secret }) => ({
    ok: true,
    value: [
      { key: 'address', value: address },
      { key: 'port', value: port },
      { key: 'username', value: username },
      { key: 'password', value: secret, example: '{ env: SHELLY_PASSWORD }' },
    ],
  }),
  // Every generation announces its web server as shellyMODEL-ID; only Gen 2 and later say `gen`.
  search: (network) =>
    searchMdns(network, '_http._tcp.local', ({ instance, txt }) => {
      const model = /^(shelly.*)-[0-9a-f]+$/i.exec(instance)?.[1]
      return model === undefined ? undefined : { model, alias: instance, protocol: `Gen ${txt.get('gen') ?? 1}` }
    }),
}
