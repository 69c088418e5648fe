import { z } from 'zod'
import { duration } from '../../config/values.ts'
import type { ProbeDriver } from '../../ports/probe.ts'
import type { ProbeDeps } from './deps.ts'

const schema = z.strictObject({
  timeout: duration(200)
    .prefault('3s')
    .describe(
      'How long to wait for a reply, across all attempts. If ICMP targets have different timeouts, the longest one applies to all of them.',
    ),
  retries: z
    .int()
    .min(1)
    .max(5)
    .default(1)
    .describe('How many more pings to send if the first gets no reply. The attempts share the timeout.'),
})

export type IcmpSettings = z.output<typeof schema>

/**
 * The ICMP probe. It runs fping once per probe round, and a second time for the targets that did not reply. It falls
 * back to `ping` if fping is missing. A reply proves that the kernel is alive. Every round also pings the loopback
 * addresses as a self-test (see `interpretEchoReport`).
 */
export const icmp: ProbeDriver<IcmpSettings, ProbeDeps> = {
  kind: 'icmp',
  schema,
  getLivenessLevel: () => 'kernel',
  maxDurationMs: ({ timeout }) => timeout,
  async create(deps = {}) {
    const { IcmpProbe } = await import('./echo/probe.ts')
    return new IcmpProbe(deps)
  },
}
