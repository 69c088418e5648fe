import { z } from 'zod'
import { pastTimeSchema } from './values.ts'

const instanceSchema = z.object({
  name: z.string(),
  role: z.enum(['leader', 'follower', 'detached', 'observer', 'not-responding', 'unknown']),
  version: z.string(),
  url: z.string().optional(),
  heard: pastTimeSchema.describe('when the instance was last seen in etcd'),
  hostsUp: z
    .int()
    .optional()
    .describe('the number of hosts that the instance reports as up; missing if it has not reported recently'),
  problems: z.array(z.string()),
  differences: z
    .array(z.string())
    .describe('the settings that differ between this instance and the one that served the request'),
})
export type Instance = z.infer<typeof instanceSchema>

export const instancePairSchema = z.object({
  name: z.string().describe('the name of the instance that served the request'),
  role: z.enum(['leader', 'follower', 'detached']),
  leader: z.object({ name: z.string(), url: z.string().optional(), since: pastTimeSchema.optional() }).optional(),
  etcdError: z.string().optional().describe('why etcd is unavailable'),
  instances: z.array(instanceSchema),
})
export type InstancePair = z.infer<typeof instancePairSchema>
