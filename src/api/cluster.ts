import { z } from 'zod'
import { HISTORY_METRICS } from '../core/history/metrics.ts'
import { TIMEFRAMES } from '../core/history/timeframe.ts'
import type { Route } from './route.ts'
import { isoTimestampSchema, onlyNodeSchema, pastTimeSchema, siteProblemSchema } from './values.ts'

export const guestSummarySchema = z.object({
  total: z.int().describe('the number of guests, excluding templates'),
  running: z.int(),
  frozen: z.int().optional().describe('the number of paused or frozen VMs; missing if there are none'),
  stopped: z.int(),
  unknown: z.int().describe('the number of guests in an unknown state because their node is offline or has no quorum'),
  templates: z.int(),
  down: z
    .array(z.string())
    .describe(
      'IDs (such as `qemu/100`) of stopped guests that should be running, except those exempted by a tag or by planned work',
    ),
  locked: z.array(z.string()),
  notBackedUp: z
    .int()
    .optional()
    .describe('the number of guests that are not in any enabled backup job; missing if the jobs could not be fetched'),
})
export type GuestCountSummary = z.infer<typeof guestSummarySchema>

export const guestSchema = z.object({
  id: z.string().describe('the guest ID, such as `qemu/100` or `lxc/101`'),
  vmid: z.int(),
  type: z.enum(['qemu', 'lxc']),
  name: z.string(),
  node: z.string(),
  state: z
    .string()
    .describe(
      'the state as the page shows it: `running`, `starting`, `hung`, `frozen`, `down`, `stopped`, `shut down`, `node off`, `unknown`, `template`, or the name of a lock or of a QEMU run state',
    ),
  running: z.boolean().nullable().describe('whether the guest is running; false for a frozen VM, null if unknown'),
  frozen: z.string().optional().describe('the QEMU run state of a paused or frozen VM, such as `paused` or `io-error`'),
  shouldRun: z
    .boolean()
    .nullable()
    .describe('whether onboot or HA requires the guest to run; null if its settings are unknown'),
  down: z
    .boolean()
    .describe('true if the guest is stopped but should be running, unless it is exempted by a tag or by planned work'),
  template: z.boolean(),
  tags: z.array(z.string()),
  lock: z.string().optional(),
  haState: z.string().optional(),
  haRequested: z.string().optional(),
  onboot: z.boolean().optional(),
  order: z.number().optional().describe('the guest’s position in the startup order'),
  agent: z.boolean().optional(),
  watchdog: z.string().optional(),
  addresses: z.array(z.string()),
  task: z.string().optional().describe('the type of the task that is running on the guest'),
  uptimeS: z.number(),
  cpuRatio: z.number(),
  cpus: z.number(),
  memoryBytes: z.number(),
  memoryMaxBytes: z.number(),
  backedUp: z.boolean().optional().describe('whether an enabled backup job covers the guest'),
  lastBackup: pastTimeSchema.optional().describe('the time of the last successful backup in the Proxmox task history'),
  ageMs: z.number().describe('the age of the guest’s data in milliseconds'),
})
export type Guest = z.infer<typeof guestSchema>

export const guestListSchema = z.object({
  cluster: z.string(),
  trusted: z
    .boolean()
    .describe('true if the data is recent and comes from a node with quorum; false if it is only the last known state'),
  guests: z.array(guestSchema),
})
export type GuestsResponse = z.infer<typeof guestListSchema>

const ratioSchema = z.number().describe('0 to 1')
const nodeDataFreshnessSchema = z
  .enum(['fresh', 'no-quorum', 'stale', 'silent'])
  .describe(
    'how reliable the node’s data is. `no-quorum`: the node has no quorum, so its information about other nodes may be outdated. `silent`: the node has never responded',
  )

export const clusterNodeSchema = z.object({
  name: z.string(),
  online: z
    .boolean()
    .nullable()
    .describe('whether the node is online according to a node with quorum; null if unknown'),
  standing: nodeDataFreshnessSchema,
  viewAgeMs: z.number().optional().describe('the time since the node was last polled successfully'),
  sees: z.array(z.string()).describe('the cluster members according to this node'),
  seenBy: z.array(z.string()).describe('the recently polled nodes that report this node as a cluster member'),
  notSeenBy: z.array(z.string()).describe('the recently polled nodes that do not report this node as a cluster member'),
  losingCostsQuorum: z.boolean().optional(),
  uptimeS: z.number().optional(),
  version: z.string().optional(),
  kernel: z.string().optional(),
  cpuRatio: ratioSchema.optional(),
  cpus: z.number().optional(),
  memoryBytes: z.number().optional(),
  memoryMaxBytes: z.number().optional(),
  rootUsedBytes: z.number().optional(),
  rootTotalBytes: z.number().optional(),
  loads: z.array(z.number()).optional().describe('the load averages over 1, 5 and 15 minutes'),
  haState: z.string().optional().describe('the state of the node according to the HA manager'),
  lrm: z
    .object({ state: z.string(), watchdog: z.enum(['active', 'standby', 'unknown']), dead: z.boolean() })
    .optional()
    .describe('the node’s local resource manager'),
  inMaintenance: z.boolean(),
  updatesPending: z.int().optional(),
  rebootRequired: z.boolean().optional(),
  clockOffsetS: z
    .number()
    .optional()
    .describe('the node’s clock offset in seconds; positive if it is ahead of the watchdog’s clock'),
})
export type ClusterNode = z.infer<typeof clusterNodeSchema>

export const quorumSchema = z.object({
  quorate: z.boolean(),
  votesPresent: z.int(),
  votesNeeded: z.int(),
  votesExpected: z.int(),
  survivesFailures: z
    .int()
    .describe(
      'how many more node failures the cluster can tolerate in the worst case; 0 means that it may lose quorum on the next failure',
    ),
  unrecoverableGuests: z
    .array(z.string())
    .optional()
    .describe('the guests that HA could not restart if their node failed, even if the cluster kept quorum'),
  qdevice: z.enum(['none', 'connected', 'failed', 'unknown']),
  qdeviceVotes: z.int(),
  qdeviceWords: z.string().optional().describe('the QDevice status text reported by the node'),
})
export type Quorum = z.infer<typeof quorumSchema>

export const haStatusSchema = z.object({
  ageMs: z.number(),
  armed: z
    .enum(['armed', 'standby', 'disarming', 'disarmed', 'unknown'])
    .describe('whether HA is armed; reported since Proxmox VE 9.2'),
  master: z.string().optional(),
  services: z.array(
    z.object({
      sid: z.string(),
      node: z.string(),
      state: z.string(),
      requested: z.string().optional().describe('the requested state of the HA service'),
    }),
  ),
})
export type HaStatusResponse = z.infer<typeof haStatusSchema>

export const clusterStorageSchema = z.object({
  storage: z.string(),
  node: z.string(),
  type: z.string(),
  content: z.string(),
  shared: z.boolean(),
  active: z.boolean().nullable().describe('whether the storage is active; null if unknown'),
  away: z
    .boolean()
    .optional()
    .describe('true if the storage is inactive because its server or disk is expected to be away'),
  full: z.boolean().optional().describe('true if storage usage exceeds its threshold'),
  usedBytes: z.number(),
  totalBytes: z.number(),
})
export type ClusterStorage = z.infer<typeof clusterStorageSchema>

export const replicationJobSchema = z.object({
  id: z.string(),
  guest: z.int(),
  source: z.string(),
  target: z.string(),
  lastSync: pastTimeSchema.optional().describe('the time of the last successful sync; missing if there was none'),
  failures: z.int().describe('the number of consecutive failures'),
  durationS: z.number(),
  error: z.string().optional(),
  idle: z.enum(['disabled', 'being removed']).optional().describe('why the replication job is inactive'),
})
export type ReplicationJob = z.infer<typeof replicationJobSchema>

export const runningTaskSchema = z.object({
  node: z.string(),
  type: z.string(),
  id: z.string().describe('the guest or other object that the task acts on'),
  user: z.string(),
  started: pastTimeSchema,
})
export type RunningTask = z.infer<typeof runningTaskSchema>

export const readFailureSchema = z.object({
  node: z.string().describe('the node name, or the API endpoint if the node has never responded'),
  section: z.string().optional(),
  code: z.string().describe('a stable error code'),
  sentence: z.string(),
  lastReadAgeMs: z.number().optional().describe('the time since the last successful query; missing if there was none'),
})
export type ClusterReadFailure = z.infer<typeof readFailureSchema>

export const clusterSchema = z.object({
  name: z.string().describe('the configured cluster name'),
  ownName: z.string().optional().describe('the cluster name reported by Proxmox'),
  onlyNode: onlyNodeSchema,
  trusted: z
    .boolean()
    .describe('true if the data is recent and comes from a node with quorum; false if it is only the last known state'),
  believed: z.string().optional().describe('the node used as the source of the cluster-wide state'),
  viewsAgree: z
    .boolean()
    .nullable()
    .describe('whether the nodes agree on the cluster state; null if fewer than two responded'),
  differences: z.array(z.string()).describe('the differences between the cluster states that the nodes report'),
  quorum: quorumSchema.optional(),
  nodes: z.array(clusterNodeSchema),
  ha: haStatusSchema.optional(),
  guests: guestSummarySchema,
  storages: z.array(clusterStorageSchema),
  replication: z.array(replicationJobSchema),
  tasks: z.array(runningTaskSchema).describe('the running tasks'),
  ceph: z.object({ health: z.string(), checks: z.array(z.string()) }).optional(),
  notRead: z.array(readFailureSchema).describe('the Proxmox API queries that failed'),
  troubles: z.array(siteProblemSchema).describe('the cluster’s problems, most severe first'),
})
export type Cluster = z.infer<typeof clusterSchema>

export const clusterListSchema = z.object({ clusters: z.array(clusterSchema) })
export type ClustersResponse = z.infer<typeof clusterListSchema>

export const historyQuery = z
  .strictObject({
    cluster: z.string().min(1).max(253).optional().describe('the cluster name; required if there are several clusters'),
    target: z
      .string()
      .min(1)
      .max(253)
      .optional()
      .describe(
        'a node, a guest (by VMID, name, or an ID such as `qemu/100`) or `storage/NODE/NAME`; the default is the whole cluster',
      ),
    metric: z.enum(HISTORY_METRICS),
    from: z.iso
      .datetime({ offset: true })
      .optional()
      .describe('the start of the range; the default is one hour before `to`'),
    to: z.iso.datetime({ offset: true }).optional().describe('the end of the range; the default is now'),
    cf: z
      .enum(['AVERAGE', 'MAX'])
      .default('AVERAGE')
      .describe('whether to return the average or the maximum of each interval'),
  })
  .refine(({ from, to }) => from === undefined || to === undefined || Date.parse(from) < Date.parse(to), {
    path: ['from'],
    message: '`from` must be before `to`',
  })
export type HistoryQuery = z.infer<typeof historyQuery>

export const historySeriesSchema = z.object({
  name: z.string(),
  unit: z.enum(['ratio', 'bytes-per-second', 'load']),
  min: z.number().optional().describe('`min`, `avg` and `max` are missing if nothing was recorded'),
  avg: z.number().optional(),
  max: z.number().optional(),
  points: z.array(
    z.object({
      timeS: z.number().describe('Unix time'),
      value: z.number().nullable().describe('the recorded value, or null if there is none'),
    }),
  ),
})
export type HistorySeriesResponse = z.infer<typeof historySeriesSchema>

export const historySchema = z.object({
  cluster: z.string(),
  target: z.string().describe('`node/pve1`, `qemu/100`, `storage/pve1/local`, or `cluster`'),
  title: z.string().describe('the display name of the target'),
  metric: z.enum(HISTORY_METRICS),
  cf: z.enum(['AVERAGE', 'MAX']),
  from: isoTimestampSchema,
  to: isoTimestampSchema,
  timeframe: z.enum(TIMEFRAMES.map(([name]) => name)).describe('the Proxmox RRD timeframe that was queried'),
  resolutionS: z
    .number()
    .nullable()
    .describe('the interval between data points in seconds; null if there are fewer than two'),
  reaches: z.boolean().describe('false if the range starts before the oldest available data'),
  firstDataS: z.number().optional().describe('the Unix time of the first non-null data point'),
  lines: z.array(historySeriesSchema),
  missing: z.array(z.string()).describe('a message for each node that has no data or could not be queried'),
})
export type History = z.infer<typeof historySchema>

/** The API routes for Proxmox clusters. All routes except `history` return data from the last poll. */
export const CLUSTER_ROUTES = {
  clusters: {
    method: 'GET',
    path: '/api/v1/clusters',
    on: 'both',
    description:
      'Lists each Proxmox cluster with its nodes, quorum margin, HA status, storage, disagreements between nodes, and failed queries.',
    response: clusterListSchema,
  },
  guests: {
    method: 'GET',
    path: '/api/v1/clusters/:cluster/guests',
    on: 'both',
    description: 'Lists the guests in a cluster.',
    response: guestListSchema,
  },
  history: {
    method: 'GET',
    path: '/api/v1/history',
    on: 'both',
    description: 'Returns the history of a metric from the Proxmox RRD data.',
    query: historyQuery,
    response: historySchema,
  },
} as const satisfies Record<string, Route>
