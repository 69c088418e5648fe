import { z } from 'zod'

export const protectionSchema = z.object({
  area: z.enum(['guests', 'applications', 'services', 'hosts', 'power']),
  state: z
    .enum(['on', 'partial', 'watched', 'dry-run', 'paused', 'blocked', 'off', 'unknown'])
    .describe('`watched` means that a failure is only reported'),
  sentence: z.string(),
  command: z.string().optional().describe('the command that turns on what is missing, or explains what blocks it'),
  omission: z
    .object({ sentence: z.string(), command: z.string().optional() })
    .optional()
    .describe('why a further repair, such as the reset of hung VMs, would not be made'),
})
export type Protection = z.infer<typeof protectionSchema>
