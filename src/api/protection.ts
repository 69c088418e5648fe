import { z } from 'zod'

/** `area` and `state` are not enums, because released clients would reject a new value. */
export const protectionSchema = z.object({
  area: z.string().describe('`guests`, `applications`, `services`, `hosts` or `power`'),
  state: z
    .string()
    .describe('`on`, `partial`, `watched` (only reported), `dry-run`, `paused`, `blocked`, `off` or `unknown`'),
  sentence: z.string(),
  command: z.string().optional().describe('the command that turns on what is missing, or explains what blocks it'),
})
export type Protection = z.infer<typeof protectionSchema>
