import { z } from 'zod'
import { ALERT_SEVERITIES } from '../core/alert-catalog/types.ts'
import { CHECK_AREAS, CHECK_STATES } from '../core/checks/frame/check.ts'
import type { Route } from './route.ts'

const checkStateSchema = z.enum(CHECK_STATES).describe('`unknown` means that the data is missing or too old')
const severitySchema = z.enum(ALERT_SEVERITIES)
const subjectSchema = z
  .string()
  .describe(
    'the object that was checked, such as `pve1/tank`; empty if the check applies to the whole cluster or server',
  )

const labelledValueSchema = z.object({
  label: z.string(),
  text: z.string().optional().describe('exactly one of `text`, `ratio`, `bytes` and `timeMs` is set'),
  ratio: z.number().optional().describe('0 to 1'),
  bytes: z.number().optional(),
  timeMs: z.number().optional().describe('Unix time in milliseconds'),
})

export const checkResultSchema = z.object({
  source: z.string().describe('the configured name of the cluster or Backup Server'),
  sourceKind: z.enum(['cluster', 'backup-server']),
  name: z.string().describe('the stable name of the check'),
  title: z.string(),
  area: z.enum(CHECK_AREAS),
  state: checkStateSchema,
  findings: z
    .array(
      z.object({
        alert: z.string().describe('the alert that will fire if the problem persists'),
        severity: severitySchema,
        subject: subjectSchema,
        sentence: z.string(),
        firstStep: z.string().describe('the recommended first troubleshooting step'),
        suppressedBy: z.string().optional().describe('why the alert for this problem is currently suppressed'),
      }),
    )
    .describe('the problems that the check found'),
  unwatched: z
    .array(z.object({ node: z.string().optional(), what: z.string(), why: z.string() }))
    .describe('what the check is unable to monitor, and why'),
  rows: z
    .array(
      z.object({
        subject: subjectSchema,
        name: z.string(),
        state: checkStateSchema,
        severity: severitySchema.optional(),
        values: z.array(labelledValueSchema),
      }),
    )
    .describe('the objects that were checked'),
})
export type CheckResult = z.infer<typeof checkResultSchema>

export const checkResultListSchema = z.object({ checks: z.array(checkResultSchema) })

export const CHECK_ROUTES = {
  checks: {
    method: 'GET',
    path: '/api/v1/checks',
    on: 'both',
    description: 'Returns the health check results and measured values for each cluster and Backup Server.',
    response: checkResultListSchema,
  },
} as const satisfies Record<string, Route>
