import { z } from 'zod'

export const riskIdSchema = z.string().regex(/^[a-z][\w./-]{0,200}$/)

export const riskSchema = z.object({
  id: z.string().describe('the name under which the risk can be accepted'),
  code: z.string().describe('a stable code'),
  severity: z.enum(['info', 'warning', 'critical']),
  subjects: z.array(z.string()).describe('the hosts, guests, UPSes or clusters that it concerns'),
  sentence: z.string().describe('what would happen'),
  remedy: z.string().optional(),
  command: z.string().optional().describe('the command that removes the risk'),
  isLimit: z.boolean().optional().describe('true if it takes more hardware, another layout or act mode to remove it'),
  accepted: z.boolean().optional().describe('true if the owner has accepted it'),
})
export type RiskResponse = z.infer<typeof riskSchema>
