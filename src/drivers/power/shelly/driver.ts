import { z } from 'zod'
import { networkAddress, port, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../timing.ts'

const schema = z.strictObject({
  address: networkAddress().describe('Host name or IP address of the Shelly. A DHCP reservation is recommended.'),
  port: port().optional().describe('The TCP port of the device’s web interface. The default is 80, or 443 with https.'),
  https: z
    .boolean()
    .default(false)
    .describe('Always use HTTPS. If false, the watchdog starts with HTTP and follows a redirect to HTTPS.'),
  tls: tlsSchema().optional(),
  username: z
    .string()
    .min(1)
    .default('admin')
    .describe('The user name. Only Gen 1 devices allow a name other than admin.'),
  password: secret().optional().describe('The password of the device, if one is set.'),
  digestOnly: z
    .boolean()
    .default(false)
    .describe(
      'Use only digest authentication, so that the password itself is never sent. Gen 1 devices do not support this.',
    ),
  ...timingSchemaFields(),
})

export type ShellySettings = z.output<typeof schema>

const resolvePort = ({ port, https }: ShellySettings): number => port ?? (https ? 443 : 80)

/** The power driver for Shelly plugs and relays of every generation, using their local HTTP API. */
export const shellyDriver = {
  driver: 'shelly',
  schema,
  getAddressing: () => ({ outlet: 'required' }),
  endpoint: (settings) => `${settings.address}:${resolvePort(settings)}`,
  listServers: ({ address }) => [address],
  secretInClear: ({ address, password, https, digestOnly }) =>
    password === undefined || https || digestOnly
      ? undefined
      : {
          to: address,
          how: 'over plain HTTP if the Shelly is a Gen 1 model',
          remedy: 'For Gen 2 and later, set `digestOnly: true`. For Gen 1, do not reuse this password anywhere else.',
        },
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) =>
    (await import('./device.ts')).createShellyDevice(name, { ...settings, port: resolvePort(settings) }),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<ShellySettings>
