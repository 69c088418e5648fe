import { z } from 'zod'
import { DAY_MS } from '../core/time.ts'
import type { Route } from './route.ts'
import { futureTimeSchema, onlyNodeSchema, pastTimeSchema } from './values.ts'

export const auditFindingSchema = z.object({
  code: z.string().describe('a stable code, listed in docs/audit.md'),
  severity: z.enum(['info', 'warning', 'critical']),
  cluster: z.string().optional(),
  node: z.string().optional(),
  sentence: z.string(),
  title: z.string().optional(),
  accepted: z.boolean().optional().describe('true if the owner has accepted the risk'),
  why: z.string(),
  remedy: z.string().describe('the recommended fix'),
})
export type AuditFinding = z.infer<typeof auditFindingSchema>

const auditResponse = z.object({
  findings: z.array(auditFindingSchema).describe('the audit findings, most severe first'),
  note: z.string().optional().describe('how many other risks the status lists, if any'),
})

const clusterParameter = z
  .string()
  .min(1)
  .optional()
  .describe('the cluster name; required if several clusters have a node with the same name')

export const nodeWatchdogQuery = z.strictObject({ cluster: clusterParameter })

export const disarmRequest = z.strictObject({
  cluster: clusterParameter,
  by: z.string().min(1).max(200),
  reason: z.string().max(500).optional(),
  forMs: z
    .number()
    .min(60_000)
    .max(30 * DAY_MS)
    .optional()
    .describe(
      'the delay in milliseconds before automatic re-arming, which happens even after a crash; if omitted, the node’s watchdog stays disarmed',
    ),
  mode: z.enum(['freeze', 'ignore']).default('freeze').describe('how HA treats its services while it is disarmed'),
  acceptsQuorumLoss: z.boolean().default(false),
})

export const armRequest = z.strictObject({ cluster: clusterParameter, by: z.string().min(1).max(200) })

const nodeWatchdogResponse = z.object({
  ok: z.boolean(),
  code: z.string().describe('a stable code, listed in docs/audit.md'),
  sentence: z.string(),
})

const disarmStateSchema = z.object({
  goal: z.enum(['disarmed', 'armed']),
  forGood: z.boolean(),
  by: z.string(),
  reason: z.string().optional(),
  since: pastTimeSchema,
  rearm: futureTimeSchema.optional().describe('when the node’s watchdog will be re-armed automatically'),
  settled: z.boolean(),
  note: z.string(),
})

export const armingProgressSchema = z.object({
  request: disarmStateSchema.optional().describe('the current request to arm or disarm, if there is one'),
  working: z.boolean().describe('whether the request is still in progress'),
  steps: z.array(z.object({ id: z.int(), at: pastTimeSchema, sentence: z.string() })).describe('oldest first'),
})
export type ArmingProgressResponse = z.infer<typeof armingProgressSchema>

const watchdogClientStateSchema = z.enum(['active', 'closed', 'unknown'])

const nodeWatchdogStatusSchema = armingProgressSchema.extend({
  cluster: z.string(),
  onlyNode: onlyNodeSchema,
  node: z.string(),
  armed: z.string().describe('the cluster-wide HA state: armed, standby, disarming, disarmed or unknown'),
  online: z.boolean().optional(),
  lrm: z.object({ state: z.string(), watchdog: z.string() }).optional(),
  journal: z
    .object({
      mux: z.enum(['running', 'ended', 'unknown']),
      driver: z.string().optional(),
      lrm: watchdogClientStateSchema,
      crm: watchdogClientStateSchema,
      clients: z
        .array(z.int())
        .describe('the PIDs of the processes that connected to watchdog-mux; disconnects are not logged'),
    })
    .optional()
    .describe('information from the node’s journal for the current boot'),
  inside: z
    .object({
      root: z.boolean(),
      marker: z.boolean().describe('whether any client is connected to watchdog-mux'),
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
    .describe('information collected from the node over SSH'),
  trouble: z.array(z.string()).describe('the checks that could not be run, and why'),
  findings: z.array(auditFindingSchema),
})
export type NodeWatchdogStatusResponse = z.infer<typeof nodeWatchdogStatusSchema>

/**
 * The API routes for the audit and for node watchdogs. Their responses reveal weak points of the installation, so these
 * routes are not part of the public read-only API.
 */
export const AUDIT_ROUTES = {
  audit: {
    method: 'GET',
    path: '/api/v1/audit',
    on: 'socket',
    description: 'Audits the node watchdogs, cluster fault tolerance and alerting dependencies. Takes a few seconds.',
    response: auditResponse,
  },
  nodeWatchdog: {
    method: 'GET',
    path: '/api/v1/nodes/:node/watchdog',
    on: 'socket',
    description: 'Inspects a Proxmox node’s watchdog. Takes a few seconds.',
    query: nodeWatchdogQuery,
    response: nodeWatchdogStatusSchema,
  },
  nodeWatchdogWork: {
    method: 'GET',
    path: '/api/v1/nodes/:node/watchdog/work',
    on: 'socket',
    description: 'Returns the progress of arming or disarming a node’s watchdog, without contacting the node.',
    query: nodeWatchdogQuery,
    response: armingProgressSchema,
  },
  disarmNodeWatchdog: {
    method: 'POST',
    path: '/api/v1/nodes/:node/watchdog/disarm',
    on: 'socket',
    description:
      'Temporarily disarms HA in the node’s cluster, or permanently disarms the node’s watchdog. Responds as soon as the operation starts or is refused.',
    body: disarmRequest,
    response: nodeWatchdogResponse,
    refusalStatus: 409,
  },
  armNodeWatchdog: {
    method: 'POST',
    path: '/api/v1/nodes/:node/watchdog/arm',
    on: 'socket',
    description: 'Re-arms a node’s watchdog. Responds once the operation has started.',
    body: armRequest,
    response: nodeWatchdogResponse,
    refusalStatus: 409,
  },
} as const satisfies Record<string, Route>
