import { z } from 'zod'
import { networkAddress, port, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../timing.ts'

const schema = z
  .strictObject({
    address: networkAddress().describe('Host name or IP address of the BMC, not of the server that it manages.'),
    port: port()
      .optional()
      .describe('The TCP port of the BMC’s web interface. The default is 443, or 80 without https.'),
    https: z
      .boolean()
      .default(true)
      .describe('Use HTTPS. If false, the password is sent unencrypted, which is intended only for virtual BMCs.'),
    tls: tlsSchema().optional(),
    username: z
      .string()
      .regex(/^[^:]+$/, 'expected a username without a colon')
      .describe('A BMC user that is allowed to control power, for example one with the Operator role.'),
    password: secret().describe('The password of the BMC user.'),
    system: z
      .union([z.string().min(1), z.int()])
      .transform(String)
      .optional()
      .describe('The Redfish system ID, such as System.Embedded.1. Required only if the BMC manages several systems.'),
    ...timingSchemaFields('15s', '30s'),
  })
  .refine(({ https, tls }) => https || tls === undefined, { error: 'tls has no effect without https', path: ['tls'] })

export type RedfishSettings = z.output<typeof schema>

const resolvePort = ({ port, https }: RedfishSettings): number => port ?? (https ? 443 : 80)

/** The power driver for one server, using the Redfish API of its BMC. */
export const redfishDriver = {
  driver: 'redfish',
  schema,
  getAddressing: () => ({ outlet: 'none' }),
  endpoint: (settings) => `${settings.address}:${resolvePort(settings)} ${settings.system ?? ''}`.trim(),
  listServers: ({ address }) => [address],
  secretInClear: ({ address, https }) =>
    https ? undefined : { to: address, how: 'over plain HTTP', remedy: 'Remove `https: false`.' },
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) =>
    (await import('./device.ts')).createRedfishDevice(name, { ...settings, port: resolvePort(settings) }),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<RedfishSettings>
