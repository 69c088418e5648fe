import { z } from 'zod'
import type { Route } from './route.ts'
import { future, past } from './values.ts'

export const finding = z.object({
  code: z.string().describe('stable: docs/audit.md'),
  severity: z.enum(['info', 'warning', 'critical']),
  cluster: z.string().optional(),
  node: z.string().optional(),
  sentence: z.string(),
  why: z.string(),
  remedy: z.string().describe('what to do'),
})
export type AuditFinding = z.infer<typeof finding>

const auditAnswer = z.object({ findings: z.array(finding).describe('the worst first') })

const DAY_MS = 86_400_000

const inCluster = z.string().min(1).optional().describe('where several clusters have a node of this name')

export const nodeWatchdogQuery = z.strictObject({ cluster: inCluster })

export const disarmRequest = z.strictObject({
  cluster: inCluster,
  by: z.string().min(1).max(200),
  reason: z.string().max(500).optional(),
  forMs: z
    .number()
    .min(60_000)
    .max(30 * DAY_MS)
    .optional()
    .describe('armed again after this, even after a crash; without it permanently'),
  mode: z.enum(['freeze', 'ignore']).default('freeze').describe('what becomes of the services of HA meanwhile'),
  acceptsQuorumLoss: z.boolean().default(false),
})

export const armRequest = z.strictObject({ cluster: inCluster, by: z.string().min(1).max(200) })

const nodeWatchdogAnswer = z.object({
  ok: z.boolean(),
  code: z.string().describe('stable: docs/audit.md'),
  sentence: z.string(),
})

const request = z.object({
  goal: z.enum(['disarmed', 'armed']),
  forGood: z.boolean(),
  by: z.string(),
  reason: z.string().optional(),
  since: past,
  rearm: future.optional().describe('when it is armed again whatever happens'),
  settled: z.boolean(),
  note: z.string(),
})

export const nodeWatchdogWork = z.object({
  request: request.optional().describe('what is wanted of it; missing where nothing is'),
  working: z.boolean().describe('still in progress'),
  steps: z.array(z.object({ id: z.int(), at: past, sentence: z.string() })).describe('oldest first'),
})
export type NodeWatchdogWorkAnswer = z.infer<typeof nodeWatchdogWork>

const state = z.enum(['active', 'closed', 'unknown'])

const nodeWatchdogStatus = nodeWatchdogWork.extend({
  cluster: z.string(),
  node: z.string(),
  armed: z.string().describe('HA of the whole cluster: armed, standby, disarming, disarmed, unknown'),
  online: z.boolean().optional(),
  lrm: z.object({ state: z.string(), watchdog: z.string() }).optional(),
  journal: z
    .object({
      mux: z.enum(['running', 'ended', 'unknown']),
      driver: z.string().optional(),
      lrm: state,
      crm: state,
      clients: z.array(z.int()).describe('PIDs that connected; disconnects are not logged'),
    })
    .optional()
    .describe('from its journal since it booted'),
  inside: z
    .object({
      root: z.boolean(),
      marker: z.boolean().describe('clients of watchdog-mux are connected'),
      deviceNode: z.boolean(),
      holders: z.array(z.object({ device: z.string(), pid: z.int(), command: z.string() })),
      devices: z.array(
        z.object({
          name: z.string(),
          identity: z.string().optional(),
          timeoutS: z.number().optional(),
          state: z.string().optional(),
          nowayout: z.boolean().optional(),
        }),
      ),
      modules: z.array(z.string()),
      units: z.record(z.string(), z.object({ enabled: z.string(), active: z.string() })),
      configuredModule: z.string().optional(),
    })
    .optional()
    .describe('as SSH sees it'),
  trouble: z.array(z.string()).describe('what could not be looked at, and why'),
  findings: z.array(finding),
})
export type NodeWatchdogStatusAnswer = z.infer<typeof nodeWatchdogStatus>

/**
 * The routes for the audit and for node watchdogs. They reveal weak points of the site, so they are not part of the
 * public read-only API.
 */
export const AUDIT_ROUTES = {
  audit: {
    method: 'GET',
    path: '/api/v1/audit',
    on: 'socket',
    says: 'What would reset a node, what the next loss costs, and what alerting depends on. Takes a few seconds.',
    answer: auditAnswer,
  },
  nodeWatchdog: {
    method: 'GET',
    path: '/api/v1/nodes/:node/watchdog',
    on: 'socket',
    says: 'The watchdog of one Proxmox node, inspected now. Takes a few seconds.',
    query: nodeWatchdogQuery,
    answer: nodeWatchdogStatus,
  },
  nodeWatchdogWork: {
    method: 'GET',
    path: '/api/v1/nodes/:node/watchdog/work',
    on: 'socket',
    says: 'What is being done about the watchdog of one node, step by step. The node is not contacted.',
    query: nodeWatchdogQuery,
    answer: nodeWatchdogWork,
  },
  disarmNodeWatchdog: {
    method: 'POST',
    path: '/api/v1/nodes/:node/watchdog/disarm',
    on: 'socket',
    says: 'Disarms HA of its cluster for a time, or the node permanently. Answers once that has started or is refused.',
    body: disarmRequest,
    answer: nodeWatchdogAnswer,
    noWith: 409,
  },
  armNodeWatchdog: {
    method: 'POST',
    path: '/api/v1/nodes/:node/watchdog/arm',
    on: 'socket',
    says: 'Arms it again. Answers once that has started.',
    body: armRequest,
    answer: nodeWatchdogAnswer,
    noWith: 409,
  },
} as const satisfies Record<string, Route>
