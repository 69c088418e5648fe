import { z } from 'zod'
import { GUEST_OUTCOMES, RECOVERY_OUTCOMES, WHAT_IF_SEVERITIES, WHAT_IF_TOPICS } from '../core/what-if/types.ts'
import type { Route } from './route.ts'

const severity = z.enum(WHAT_IF_SEVERITIES)

export const whatIf = z.object({
  host: z.string(),
  severity: severity.describe('that of the worst line'),
  summary: z.string().describe('one line for a list of hosts'),
  lines: z.array(z.object({ topic: z.enum(WHAT_IF_TOPICS), severity, sentence: z.string() })),
  unseen: z.array(z.string()).describe('what the prediction could not see'),
  recovery: z.object({
    outcome: z.enum(RECOVERY_OUTCOMES),
    noticeMs: z.number().describe('from the failure until the host counts as down'),
    backMs: z
      .number()
      .optional()
      .describe('from the failure until the host is back, if nothing holds up its power cycle'),
    isMeasured: z.boolean().describe('whether the time to boot was measured; otherwise it is the configured limit'),
    outlets: z.array(z.string()),
    holds: z.array(z.object({ code: z.string(), sentence: z.string() })).describe('the guards that would object'),
  }),
  quorum: z.enum(['holds', 'lost', 'unknown']).optional().describe('absent unless the host is one of several nodes'),
  ceph: z.enum(['writable', 'blocked', 'unknown']).optional(),
  guests: z.array(
    z.object({
      id: z.string(),
      name: z.string(),
      outcome: z
        .enum(GUEST_OUTCOMES)
        .describe('without HA, a guest `waits` for its node, or `stays-off` because it does not start at boot'),
      target: z.string().optional().describe('the node on which HA starts it, if that can be predicted'),
      reason: z.string().optional(),
      replicaAgeMs: z.number().optional().describe('the age of the replica from which it starts'),
    }),
  ),
})
export type WhatIf = z.infer<typeof whatIf>

export const whatIfQuery = z.strictObject({
  fresh: z
    .enum(['true', 'false'])
    .optional()
    .describe('read the HA rules, bridges and guest configurations again, instead of using the last poll'),
})

/** Like the audit, these routes reveal weak points, so they are not part of the public read-only API. */
export const WHAT_IF_ROUTES = {
  whatIfAll: {
    method: 'GET',
    path: '/api/v1/what-if',
    on: 'socket',
    says: 'Predicts what would happen if each host failed now, the worst first. Nothing is changed.',
    query: whatIfQuery,
    answer: z.object({ hosts: z.array(whatIf) }),
  },
  whatIf: {
    method: 'GET',
    path: '/api/v1/what-if/:host',
    on: 'socket',
    says: 'Predicts what would happen to a host, its cluster and its guests if it failed now. Nothing is changed.',
    query: whatIfQuery,
    answer: whatIf,
  },
} as const satisfies Record<string, Route>
