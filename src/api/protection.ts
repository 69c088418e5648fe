import { z } from 'zod'

/** `area` and `state` are not enums, because released clients would reject a new value. */
export const protectionSchema = z.object({
  area: z.string().describe('`guests`, `applications`, `services`, `hosts` or `power`'),
  state: z
    .string()
    .describe('`on`, `partial`, `watched` (only reported), `dry-run`, `paused`, `blocked`, `off` or `unknown`'),
  sentence: z.string(),
  command: z.string().optional().describe('the command that turns on what is missing, or explains what blocks it'),
  omission: z
    .object({ sentence: z.string(), command: z.string().optional() })
    .optional()
    .describe('why a further repair, such as the reset of hung VMs, would not be made'),
})
export type Protection = z.infer<typeof protectionSchema>
