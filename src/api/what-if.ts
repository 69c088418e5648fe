import { z } from 'zod'
import { GUEST_OUTCOMES, RECOVERY_OUTCOMES, WHAT_IF_SEVERITIES, WHAT_IF_TOPICS } from '../core/what-if/types.ts'
import { riskSchema } from './risks.ts'
import type { Route } from './route.ts'

const sentencesSchema = z.array(z.string()).readonly()
const severitySchema = z.enum(WHAT_IF_SEVERITIES)

const dryRunRecordSchema = z.object({
  watchedMs: z.number().describe('the time in dry-run mode that the event history covers, less known stops'),
  summary: z.string().describe('the days watched, and a count of what the watchdog would have done'),
  decisions: sentencesSchema.describe('the latest decisions, each with what happened instead, oldest first'),
})

export const whatIfSchema = z.object({
  host: z.string(),
  severity: severitySchema.describe('the highest severity in `lines`'),
  summary: z.string().describe('a one-line summary for use in host lists'),
  lines: z.array(
    z.object({
      topic: z.enum(WHAT_IF_TOPICS),
      severity: severitySchema,
      sentence: z.string(),
      risk: z.string().optional().describe('the code of the risk that the line describes'),
    }),
  ),
  risks: z.array(riskSchema).describe('the other risks of the host, accepted or not'),
  unseen: z.array(z.string()).describe('information that was unavailable for the prediction'),
  recovery: z.object({
    outcome: z.enum(RECOVERY_OUTCOMES),
    noticeMs: z.number().describe('the time from the failure until the host is considered down'),
    backMs: z
      .number()
      .optional()
      .describe(
        'the time from the failure until the host is back online, assuming that nothing delays the power cycle',
      ),
    isMeasured: z
      .boolean()
      .describe('true if the boot time was measured, false if the configured limit was used instead'),
    outlets: z.array(z.string()),
    holds: z
      .array(z.object({ code: z.string(), sentence: z.string() }))
      .describe('the safety guards that would block the power cycle'),
  }),
  quorum: z
    .enum(['holds', 'lost', 'unknown'])
    .optional()
    .describe('whether the cluster would keep quorum; omitted unless the host is part of a multi-node cluster'),
  ceph: z.enum(['writable', 'blocked', 'unknown']).optional(),
  guests: z.array(
    z.object({
      id: z.string(),
      name: z.string(),
      outcome: z
        .enum(GUEST_OUTCOMES)
        .describe(
          'what would happen to the guest; without HA, this is `waits` (down until its node is back) or `stays-off` (neither Proxmox nor the watchdog would start it)',
        ),
      target: z.string().optional().describe('the node on which HA would start the guest, if that can be predicted'),
      reason: z.string().optional(),
      replicaAgeMs: z.number().optional().describe('the age of the replica from which the guest would start'),
    }),
  ),
})
export type WhatIfResponse = z.infer<typeof whatIfSchema>

export const whatIfQuery = z.strictObject({
  fresh: z
    .enum(['true', 'false'])
    .optional()
    .describe(
      'read the HA rules, bridges and guest configurations again, instead of using the data from the last poll',
    ),
})

/**
 * The API routes that predict the effects of a host failure. Their responses reveal weak points of the installation, so
 * these routes are not part of the public read-only API.
 */
export const WHAT_IF_ROUTES = {
  whatIfAll: {
    method: 'GET',
    path: '/api/v1/what-if',
    on: 'socket',
    description:
      'Predicts what would happen if each host failed now, with the most severe results first. Nothing is changed.',
    query: whatIfQuery,
    response: z.object({ hosts: z.array(whatIfSchema) }),
  },
  report: {
    method: 'GET',
    path: '/api/v1/report',
    on: 'socket',
    description: 'The weekly report as of now. Nothing is sent or changed.',
    response: z.object({
      title: z.string(),
      attention: sentencesSchema.describe('what needs attention, the most severe first'),
      unknown: sentencesSchema.describe('what could not be checked'),
      riskIds: sentencesSchema.describe('the names of the risks under `attention`'),
      risks: z
        .array(z.object({ id: z.string(), sentence: z.string() }))
        .describe('the entries of `attention` that are risks, each with its name'),
      ignored: sentencesSchema.describe(
        'the alerts that are ignored, silenced or disabled, but whose cause is present',
      ),
      summary: sentencesSchema.describe('lines about recovery, batteries, backups, updates and the last seven days'),
    }),
  },
  dryRunRecord: {
    method: 'GET',
    path: '/api/v1/dry-run',
    on: 'both',
    description: 'How long the watchdog has watched in dry-run mode, and what it would have done.',
    response: z.object({ record: dryRunRecordSchema.optional().describe('missing if the configured mode is `act`') }),
  },
  cutWarnings: {
    method: 'GET',
    path: '/api/v1/what-if/:host/cut',
    on: 'socket',
    description: 'Names the guests that would lose power with a host. Nothing is changed.',
    query: z.object({ test: z.enum(['true', 'false']).optional().describe('also recommend a test of the outlet') }),
    response: z.object({ warnings: sentencesSchema }),
  },
  whatIf: {
    method: 'GET',
    path: '/api/v1/what-if/:host',
    on: 'socket',
    description:
      'Predicts what would happen to a host, its cluster and its guests if it failed now. Nothing is changed.',
    query: whatIfQuery,
    response: whatIfSchema,
  },
} as const satisfies Record<string, Route>
