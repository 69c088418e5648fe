import { z } from 'zod'
import { duration, secret } from '../../../config/values.ts'
import type { PowerDriver } from '../../../ports/power-device.ts'
import { findUnencryptedSecret } from './secret-in-clear.ts'

const ONE_LINE = /^[^\r\n\0]*$/
const OPTION_NAME = /^[a-z][a-z0-9_-]*$/i

/** The configuration of a `fence` power device. Outlet labels and limits are configured outside the driver. */
export const schema = z.strictObject({
  agent: z
    .string()
    .regex(
      /^(?:fence_[a-z0-9_]+|\/[^\r\n\0]+)$/,
      'the name of an agent such as fence_ipmilan, or its full path, is expected',
    )
    .describe(
      'The ClusterLabs fence agent to run: a name such as fence_ipmilan (looked up in PATH, /usr/sbin and /sbin), or a full path.',
    ),
  options: z
    .record(
      z
        .string()
        .regex(OPTION_NAME, 'a name such as ip, username or lanplus is expected')
        .refine((name) => !['action', 'option'].includes(name), 'the action is set by the watchdog'),
      z.union([z.string().regex(ONE_LINE, 'one line of text is expected'), z.number(), z.boolean(), secret()]),
    )
    .default({})
    .describe(
      'The options for the agent, named as in `man AGENT` under "stdin parameters", such as ip, username, password, lanplus. ' +
        'Give passwords as secrets. They are passed to the agent only on standard input.',
    ),
  plugOption: z
    .string()
    .regex(OPTION_NAME)
    .default('plug')
    .describe('The option that passes the outlet to the agent. It is omitted if the outlet is empty, as for a BMC.'),
  timeout: duration(1000)
    .default(60_000)
    .describe(
      'How long one run of the agent may take; OFF and ON each take two runs, the command and the verification. ' +
        "Make it longer than the agent's own power_timeout, so that the agent can report its own timeout.",
    ),
})

export type FenceSettings = z.output<typeof schema>

/** The time needed to stop an agent that timed out: SIGTERM, then SIGKILL, then reading its remaining output. */
const KILL_MARGIN_MS = 3000

/**
 * The power driver for ClusterLabs fence agents, which cover about 80 kinds of BMC, power strip, hypervisor and cloud.
 */
export const fenceDriver = {
  driver: 'fence',
  schema,
  // The outlet is optional because only the agent knows whether the device is a BMC or a strip with several plugs.
  addressing: () => ({ outlet: 'optional' }),
  // The address option is called `ip`, or `ipaddr` in older agents.
  endpoint: ({ agent, options }) => `${agent} ${options.ip ?? options.ipaddr ?? ''}`.trim(),
  secretInClear: findUnencryptedSecret,
  slowestCommandMs: (settings) => 2 * (settings.timeout + KILL_MARGIN_MS),
  async create(name, settings) {
    const { FenceDevice } = await import('./device.ts')
    return new FenceDevice(name, settings)
  },
  setup: async () => (await import('./setup.ts')).setup,
} satisfies PowerDriver<FenceSettings>
