import { z } from 'zod'
import { duration, secret } from '../../../config/values.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { findUnencryptedSecret } from './unencrypted-secret.ts'

const SINGLE_LINE_PATTERN = /^[^\r\n\0]*$/
const OPTION_NAME = /^[a-z][a-z0-9_-]*$/i

/** The driver-specific settings of a `fence` power device. Outlet labels and limits are not part of this schema. */
export const schema = z.strictObject({
  agent: z
    .string()
    .regex(/^(?:fence_[a-z0-9_]+|\/[^\r\n\0]+)$/, 'expected a fence agent name such as fence_ipmilan, or a full path')
    .describe(
      'The ClusterLabs fence agent to run: a name such as fence_ipmilan (looked up in PATH, /usr/sbin and /sbin), or a full path.',
    ),
  options: z
    .record(
      z
        .string()
        .regex(OPTION_NAME, 'expected an option name such as ip, username or lanplus')
        .refine(
          (name) => !['action', 'option'].includes(name),
          'this option is not allowed, because the watchdog sets the action itself',
        ),
      z.union([
        z.string().regex(SINGLE_LINE_PATTERN, 'expected a single line of text'),
        z.number(),
        z.boolean(),
        secret(),
      ]),
    )
    .default({})
    .describe(
      'Fence agent options, such as ip, username, password and lanplus. See "stdin parameters" in `man AGENT` for the names. ' +
        'Specify passwords as secrets. They are passed to the agent only on standard input.',
    ),
  plugOption: z
    .string()
    .regex(OPTION_NAME)
    .default('plug')
    .describe(
      'The fence agent option that selects the outlet. The option is omitted if no outlet is specified, for example for a BMC.',
    ),
  timeout: duration(1000)
    .default(60_000)
    .describe(
      'The timeout for each run of the fence agent. Switching the power takes two runs: one to switch and one to verify. ' +
        "Make it longer than the agent's own power_timeout, so that the agent can report its own timeout.",
    ),
})

export type FenceSettings = z.output<typeof schema>

/** The time needed to stop a timed-out fence agent. It covers SIGTERM, SIGKILL and reading the remaining output. */
const KILL_MARGIN_MS = 3000

/**
 * The power driver for ClusterLabs fence agents, which cover about 80 kinds of BMC, power strip, hypervisor and cloud.
 */
export const fenceDriver = {
  driver: 'fence',
  schema,
  // The outlet is optional because only the agent knows whether the device is a BMC or a strip with several plugs.
  getAddressing: () => ({ outlet: 'optional' }),
  // The address option is called `ip`, or `ipaddr` in older agents.
  endpoint: ({ agent, options }) => `${agent} ${options.ip ?? options.ipaddr ?? ''}`.trim(),
  listServers: ({ options }) => [options.ip, options.ipaddr].filter((value) => typeof value === 'string'),
  secretInClear: findUnencryptedSecret,
  slowestCommandMs: (settings) => 2 * (settings.timeout + KILL_MARGIN_MS),
  async create(name, settings) {
    const { FenceDevice } = await import('./device.ts')
    return new FenceDevice(name, settings)
  },
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<FenceSettings>
