import { z } from 'zod'
import { pastTimeSchema } from './values.ts'

const instance = z.object({
  name: z.string(),
  role: z.enum(['leader', 'follower', 'detached', 'observer', 'not-responding', 'unknown']),
  version: z.string(),
  url: z.string().optional(),
  heard: pastTimeSchema.describe('when the instance was last seen in etcd'),
  hostsUp: z
    .int()
    .optional()
    .describe('the number of hosts that the instance sees as up; missing without a recent report'),
  problems: z.array(z.string()),
  differences: z.array(z.string()).describe('the settings in which its configuration differs from this instance’s'),
})
export type Instance = z.infer<typeof instance>

export const instancePairSchema = z.object({
  name: z.string().describe('the name of this instance'),
  role: z.enum(['leader', 'follower', 'detached']),
  leader: z.object({ name: z.string(), url: z.string().optional(), since: pastTimeSchema.optional() }).optional(),
  etcdError: z.string().optional().describe('why etcd cannot be used'),
  instances: z.array(instance),
})
export type Pair = z.infer<typeof instancePairSchema>
