import { z } from 'zod'
import { networkAddress, port, secret } from '../../../config/values.ts'
import { tlsSchema } from '../../../io/tls/pinning.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../timing.ts'

const { timeout, verifyWithin } = timingSchemaFields('5s', '60s')

const schema = z.strictObject({
  server: networkAddress().describe(
    'The address of the upsd server. upsd must not run on a host whose power it controls.',
  ),
  port: port().default(3493).describe('The TCP port that upsd listens on.'),
  upsName: z
    .string()
    .regex(/^[\w.-]{1,64}$/, 'expected a NUT device name, such as pdu')
    .describe('The name of the PDU or UPS on the NUT server, as listed by `upsc -l`.'),
  username: z
    .string({ error: 'expected a username from upsd.users' })
    .regex(/^[^\p{Cc}]+$/u, 'expected a single line of text')
    .describe('A user defined in upsd.users whose `instcmds` allow `outlet.N.load.off` and `outlet.N.load.on`.'),
  password: secret().describe('The password of the NUT user.'),
  checkLogin: z
    .boolean()
    .default(true)
    .describe(
      'Log in during every device check, so that a wrong password is detected before a power cycle is needed. The user needs `upsmon secondary`.',
    ),
  timer: z
    .boolean()
    .default(false)
    .describe(
      'Use `outlet.N.load.on.delay` as the device’s built-in power-on timer. Enable this only if the model accepts the delay in seconds and cancels the timer when the delay is -1.',
    ),
  tls: tlsSchema().optional(),
  timeout,
  verifyWithin: verifyWithin.describe(
    "How long to wait for upsd to report an outlet's new state, or to report that the device is not responding. Set this higher than the NUT driver's `pollfreq`.",
  ),
})

export type NutOutletSettings = z.output<typeof schema>

/** The power driver for the switched outlets of a PDU or UPS, using the instant commands of Network UPS Tools. */
export const nutDriver = {
  driver: 'nut',
  schema,
  getAddressing: ({ server }) => ({ outlet: 'required', hub: String(server) }),
  endpoint: ({ upsName, server, port }) => `${upsName}@${server}:${port}`,
  listServers: ({ server }) => [server],
  secretInClear: ({ server, tls }) =>
    tls
      ? undefined
      : {
          to: server,
          how: 'to upsd without TLS',
          remedy: 'Configure a certificate for upsd, and set `tls` for this device.',
        },
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) => (await import('./device.ts')).createNutDevice(name, settings),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<NutOutletSettings>
