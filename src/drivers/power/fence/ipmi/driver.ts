import { z } from 'zod'
import { networkAddress, port, secret } from '../../../../config/values.ts'
import type { PowerDriver } from '../../../../ports/power-device.ts'
import { maxCommandDurationMs, timingSchemaFields } from '../../timing.ts'

/**
 * Paths must not contain spaces or quotes, because the fence agent would misparse them when it splits its command line.
 */
const programPathSchema = () => z.string().regex(/^\/[^\s'"\\\0]+$/, 'expected a full path without spaces or quotes')

const schema = z.strictObject({
  address: networkAddress().describe('Host name or IP address of the BMC, not of the server that it manages.'),
  port: port().default(623).describe('The UDP port for IPMI over LAN.'),
  username: z
    .string()
    .regex(/^[ -~]{1,16}$/, 'expected a username of 1 to 16 ASCII characters')
    .describe('A BMC user that is allowed to use IPMI over LAN.'),
  password: secret().describe('The password of the BMC user, at most 20 bytes long.'),
  privilege: z
    .enum(['operator', 'administrator'])
    .default('operator')
    .describe('The privilege level to request for the session. Operator is enough to control power.'),
  cipher: z
    .int()
    .min(1)
    .max(17)
    .optional()
    .describe('The IPMI 2.0 cipher suite. By default, suites 3 and 17 are tried.'),
  agent: programPathSchema()
    .default('/usr/sbin/fence_ipmilan')
    .describe('The path of fence_ipmilan, which switches the power.'),
  ipmitool: programPathSchema()
    .default('/usr/bin/ipmitool')
    .describe('The path of ipmitool, which reads the power state and is also run by the agent.'),
  ...timingSchemaFields('15s', '30s'),
})

export type IpmiSettings = z.output<typeof schema>

/** The power driver for one server over IPMI 2.0. It runs `fence_ipmilan` with the options that most BMCs need. */
export const ipmiDriver = {
  driver: 'ipmi',
  schema,
  getAddressing: () => ({ outlet: 'none' }),
  endpoint: ({ address, port }) => `${address}:${port}`,
  listServers: ({ address }) => [address],
  slowestCommandMs: maxCommandDurationMs,
  create: async (name, settings) => (await import('./device.ts')).createIpmiDevice(name, settings),
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<IpmiSettings>
