import { z } from 'zod'
import { HISTORY_METRICS } from '../core/history/metrics.ts'
import { TIMEFRAMES } from '../core/history/timeframe.ts'
import type { Route } from './route.ts'
import { instant, past, trouble } from './values.ts'

export const guestsBrief = z.object({
  total: z.int().describe('without templates'),
  running: z.int(),
  stopped: z.int(),
  unknown: z.int().describe('state unknown: their node is offline or has no quorum'),
  templates: z.int(),
  down: z.array(z.string()).describe('stopped although onboot or HA wants them to run, as `qemu/100`'),
  locked: z.array(z.string()),
  notBackedUp: z.int().optional().describe('in no backup job that is enabled; missing where that could not be read'),
})
export type GuestsBrief = z.infer<typeof guestsBrief>

export const guest = z.object({
  id: z.string().describe('`qemu/100`, `lxc/101`'),
  vmid: z.int(),
  type: z.enum(['qemu', 'lxc']),
  name: z.string(),
  node: z.string(),
  running: z.boolean().nullable().describe('null if unknown'),
  shouldRun: z.boolean().nullable().describe('onboot, or started by HA; null where its settings are not known'),
  template: z.boolean(),
  tags: z.array(z.string()),
  lock: z.string().optional(),
  haState: z.string().optional(),
  haRequested: z.string().optional(),
  onboot: z.boolean().optional(),
  order: z.number().optional().describe('in which it starts'),
  agent: z.boolean().optional(),
  watchdog: z.string().optional(),
  addresses: z.array(z.string()),
  task: z.string().optional().describe('what runs on it now'),
  uptimeS: z.number(),
  cpuRatio: z.number(),
  cpus: z.number(),
  memoryBytes: z.number(),
  memoryMaxBytes: z.number(),
  backedUp: z.boolean().optional().describe('whether a backup job that is enabled covers it'),
  lastBackup: past.optional().describe('the last successful one in the task lists'),
  ageMs: z.number().describe('how old this is'),
})
export type Guest = z.infer<typeof guest>

export const guests = z.object({
  cluster: z.string(),
  trusted: z.boolean().describe('based on a fresh view with quorum; otherwise this is the last known state'),
  guests: z.array(guest),
})
export type Guests = z.infer<typeof guests>

const ratio = z.number().describe('0 to 1')
const standing = z
  .enum(['fresh', 'no-quorum', 'stale', 'silent'])
  .describe('what its own view is worth: `no-quorum`: what it says of others may be long past; `silent`: never read')

export const clusterNode = z.object({
  name: z.string(),
  online: z.boolean().nullable().describe('by the view that is believed; null if unknown'),
  standing,
  viewAgeMs: z.number().optional().describe('how old its own view is'),
  sees: z.array(z.string()).describe('the nodes that it sees as members'),
  seenBy: z.array(z.string()).describe('the nodes whose own view, read lately, sees it as a member'),
  notSeenBy: z.array(z.string()).describe('those whose own view does not'),
  losingCostsQuorum: z.boolean().optional(),
  uptimeS: z.number().optional(),
  version: z.string().optional(),
  kernel: z.string().optional(),
  cpuRatio: ratio.optional(),
  cpus: z.number().optional(),
  memoryBytes: z.number().optional(),
  memoryMaxBytes: z.number().optional(),
  rootUsedBytes: z.number().optional(),
  rootTotalBytes: z.number().optional(),
  loads: z.array(z.number()).optional().describe('over 1, 5 and 15 minutes'),
  haState: z.string().optional().describe('as the HA manager sees it'),
  lrm: z
    .object({ state: z.string(), watchdog: z.enum(['active', 'standby', 'unknown']), dead: z.boolean() })
    .optional()
    .describe('its local resource manager'),
  inMaintenance: z.boolean(),
  updatesPending: z.int().optional(),
  rebootRequired: z.boolean().optional(),
  clockOffsetS: z.number().optional().describe('its clock minus the watchdog’s, seconds'),
})
export type ClusterNode = z.infer<typeof clusterNode>

export const quorum = z.object({
  quorate: z.boolean(),
  votesPresent: z.int(),
  votesNeeded: z.int(),
  votesExpected: z.int(),
  survivesFailures: z
    .int()
    .describe('how many more nodes may fail, whichever they are; 0: the next failure can cost quorum'),
  qdevice: z.enum(['none', 'connected', 'failed', 'unknown']),
  qdeviceVotes: z.int(),
  qdeviceWords: z.string().optional().describe('the QDevice status as the node reports it'),
})
export type Quorum = z.infer<typeof quorum>

export const ha = z.object({
  ageMs: z.number(),
  armed: z.enum(['armed', 'standby', 'disarming', 'disarmed', 'unknown']).describe('reported since Proxmox VE 9.2'),
  master: z.string().optional(),
  services: z.array(
    z.object({
      sid: z.string(),
      node: z.string(),
      state: z.string(),
      requested: z.string().optional().describe('the requested state'),
    }),
  ),
})
export type Ha = z.infer<typeof ha>

export const clusterStorage = z.object({
  storage: z.string(),
  node: z.string(),
  type: z.string(),
  content: z.string(),
  shared: z.boolean(),
  active: z.boolean().nullable().describe('null if unknown'),
  usedBytes: z.number(),
  totalBytes: z.number(),
})
export type ClusterStorage = z.infer<typeof clusterStorage>

export const replicationJob = z.object({
  id: z.string(),
  guest: z.int(),
  source: z.string(),
  target: z.string(),
  lastSync: past.optional().describe('missing before the first'),
  failures: z.int().describe('in a row'),
  durationS: z.number(),
  error: z.string().optional(),
  idle: z.enum(['disabled', 'being removed']).optional().describe('why it does not run, on purpose'),
})
export type ReplicationJob = z.infer<typeof replicationJob>

export const runningTask = z.object({
  node: z.string(),
  type: z.string(),
  id: z.string().describe('the guest or what else it is about'),
  user: z.string(),
  started: past,
})
export type RunningTask = z.infer<typeof runningTask>

export const unread = z.object({
  node: z.string().describe('the node, or the endpoint that gave no view yet'),
  section: z.string().optional(),
  code: z.string().describe('stable'),
  sentence: z.string(),
  lastReadAgeMs: z.number().optional().describe('how old what is shown of it is; missing where it was never read'),
})
export type Unread = z.infer<typeof unread>

export const cluster = z.object({
  name: z.string().describe('as hosts carry it in the configuration'),
  ownName: z.string().optional().describe('as it calls itself'),
  trusted: z.boolean().describe('based on a fresh view with quorum; otherwise this is the last known state'),
  believed: z.string().optional().describe('the node whose view is believed'),
  viewsAgree: z.boolean().nullable().describe('null where there are not two views to compare'),
  differences: z.array(z.string()).describe('who disagrees with whom'),
  quorum: quorum.optional(),
  nodes: z.array(clusterNode),
  ha: ha.optional(),
  guests: guestsBrief,
  storages: z.array(clusterStorage),
  replication: z.array(replicationJob),
  tasks: z.array(runningTask).describe('that run now'),
  ceph: z.object({ health: z.string(), checks: z.array(z.string()) }).optional(),
  notRead: z.array(unread).describe('what could not be read'),
  troubles: z.array(trouble).optional().describe('what is wrong with it, the worst first'),
})
export type Cluster = z.infer<typeof cluster>

export const clusters = z.object({ clusters: z.array(cluster) })
export type Clusters = z.infer<typeof clusters>

export const historyQuery = z
  .strictObject({
    cluster: z.string().min(1).max(253).optional().describe('needed where there are several'),
    target: z
      .string()
      .min(1)
      .max(253)
      .optional()
      .describe('a node, a guest by number, id or name, or `storage/NODE/NAME`; without it the whole cluster'),
    metric: z.enum(HISTORY_METRICS),
    from: z.iso.datetime({ offset: true }).optional().describe('an hour before `to` without it'),
    to: z.iso.datetime({ offset: true }).optional().describe('now without it'),
    cf: z.enum(['AVERAGE', 'MAX']).default('AVERAGE').describe('the average of each interval, or its highest value'),
  })
  .refine(({ from, to }) => from === undefined || to === undefined || Date.parse(from) < Date.parse(to), {
    path: ['from'],
    message: '`from` must be before `to`',
  })
export type HistoryQuery = z.infer<typeof historyQuery>

export const historyLine = z.object({
  name: z.string(),
  unit: z.enum(['ratio', 'bytes-per-second', 'load']),
  min: z.number().optional().describe('this and `avg` and `max` are missing where nothing was recorded'),
  avg: z.number().optional(),
  max: z.number().optional(),
  points: z.array(
    z.object({ timeS: z.number().describe('Unix time'), value: z.number().nullable().describe('null: not recorded') }),
  ),
})
export type HistoryLine = z.infer<typeof historyLine>

export const history = z.object({
  cluster: z.string(),
  target: z.string().describe('`node/pve1`, `qemu/100`, `storage/pve1/local`, or `cluster`'),
  title: z.string().describe('for people'),
  metric: z.enum(HISTORY_METRICS),
  cf: z.enum(['AVERAGE', 'MAX']),
  from: instant,
  to: instant,
  timeframe: z.enum(TIMEFRAMES.map(([name]) => name)).describe('of the round-robin data of Proxmox'),
  resolutionS: z.number().nullable().describe('seconds from one point to the next; null where there are not two'),
  reaches: z.boolean().describe('false: it begins before what is kept or was recorded'),
  firstDataS: z.number().optional().describe('the first point that has a value'),
  lines: z.array(historyLine),
  missing: z.array(z.string()).describe('a sentence for each node whose data could not be fetched, or is not there'),
})
export type History = z.infer<typeof history>

/** The API routes for Proxmox clusters. Except for the history, they respond with the results of the last poll. */
export const CLUSTER_ROUTES = {
  clusters: {
    method: 'GET',
    path: '/api/v1/clusters',
    on: 'both',
    says: 'Each Proxmox cluster: nodes, quorum and its margin, HA, storages, who disagrees, and what could not be read.',
    answer: clusters,
  },
  guests: {
    method: 'GET',
    path: '/api/v1/clusters/:cluster/guests',
    on: 'both',
    says: 'The guests of one cluster.',
    answer: guests,
  },
  history: {
    method: 'GET',
    path: '/api/v1/history',
    on: 'both',
    says: 'The history of a metric, fetched from the round-robin data of Proxmox.',
    query: historyQuery,
    answer: history,
  },
} as const satisfies Record<string, Route>
