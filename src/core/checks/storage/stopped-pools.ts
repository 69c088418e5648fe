import { elapsedMs, type Instant } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import type { JournalReading } from '../frame/reading.ts'
import { buildMetricSamples } from '../frame/subjects.ts'
import {
  affectedSubjects,
  hasBootedSince,
  isNodeRemoved,
  keepFiringUntil,
  splitNodeSubject,
} from '../nodes/persistent-faults.ts'
import { zfsPoolsReading } from './zfs-pools.ts'

/**
 * The last mode that the kernel logged for a pool. The kernel identifies a thin pool only by its device number, such as
 * `252:4`.
 */
type PoolMode = { readonly pool: string; readonly mode: string; readonly at: Instant }

const MAX_POOLS = 32
/**
 * How long to ignore a ZFS pool's polled state after the pool is suspended. A response that arrives sooner may still
 * show the state from before the suspension.
 */
const MIN_READING_DELAY_AFTER_SUSPEND_MS = 2 * MINUTE

/** Matches the message that the kernel logs when a thin pool changes mode (Linux, drivers/md/dm-thin.c). */
const THIN_POOL_MODE_PATTERN = /thin: (\d+:\d+): switching pool to ([a-z-]+)/
/** Matches the message that ZFS logs when it suspends a pool (OpenZFS, module/zfs/zio.c). */
const ZFS_SUSPENDED_PATTERN = /Pool '([^']+)' has encountered an uncorrectable I\/O failure/

const MODE_DESCRIPTIONS: Readonly<Record<string, string>> = {
  suspended: 'is suspended after an uncorrectable I/O failure',
  'out-of-data-space': 'has run out of space',
  'read-only': 'has become read-only, usually because its metadata is full or damaged',
  fail: 'has failed',
}

const poolModesReading: JournalReading<readonly PoolMode[]> = {
  name: 'pool-modes',
  linePattern: /switching pool to|uncorrectable I\/O failure|Linux version /,
  update(before = [], { identifier, pid, message }, { now }) {
    if (identifier !== 'kernel' || pid !== undefined) return before
    if (message.startsWith('Linux version ')) return []
    const [, pool, mode = 'suspended'] =
      THIN_POOL_MODE_PATTERN.exec(message) ?? ZFS_SUSPENDED_PATTERN.exec(message) ?? []
    if (pool === undefined) return before
    return [...before.filter((entry) => entry.pool !== pool), { pool, mode, at: now }].slice(-MAX_POOLS)
  },
}

/** Thin pools are identified by a device number, whereas the name of a ZFS pool begins with a letter. */
const isThinPool = (pool: string) => /^\d/.test(pool)

/**
 * Reports whether a pool has resumed since it stopped at `stoppedAt`. ZFS logs nothing when it resumes a pool, so the
 * polled state of a ZFS pool is checked instead.
 */
function hasResumed(context: ClusterContext, node: string, pool: string, stoppedAt: Instant): boolean {
  if (hasBootedSince(context, node, stoppedAt) || isNodeRemoved(context, node)) return true
  if (isThinPool(pool))
    return context.journal(poolModesReading, node)?.find((entry) => entry.pool === pool)?.mode === 'write'
  const result = context.read(zfsPoolsReading, node)
  const last = result.state === 'unknown' ? result.last : result.state === 'known' ? result : undefined
  if (last === undefined || elapsedMs(stoppedAt, last.at) < MIN_READING_DELAY_AFTER_SUSPEND_MS) return false
  return last.value.every(({ name, health }) => name !== pool || health === 'ONLINE' || health === 'DEGRADED')
}

const formatPoolLabel = (node = '', pool = '') =>
  isThinPool(pool) ? `The LVM thin pool with device number ${pool} on ${node}` : `ZFS pool ${pool} on ${node}`

const poolStopped: CheckAlert = {
  severity: 'critical',
  stake: 'availability',
  subjectKind: ['node', 'pool'],
  description:
    'The kernel has suspended a ZFS pool, or an LVM thin pool has run out of space, become read-only or failed.',
  firstStep:
    'Run `zpool status` or `lvs -a` on the node. Reconnect the disks or free up space before you resume any guests.',
  forMs: 0,
  keepFiringMs: 0,
  summary: (_, { node, pool }) => `${formatPoolLabel(node, pool)} is not accepting writes`,
  findProblems: (context) =>
    context.model.nodes.flatMap(({ name: node }) =>
      (context.journal(poolModesReading, node) ?? [])
        .filter(({ pool, at }) => !hasResumed(context, node, pool, at))
        .map(({ pool, mode }) => ({
          subject: `${node}/${pool}`,
          sentence: `${formatPoolLabel(node, pool)} ${MODE_DESCRIPTIONS[mode] ?? `is in ${mode} mode`}. Guests cannot write to it.`,
        })),
    ),
  isKnown: keepFiringUntil('PvePoolStopped', (context, { subject, since }) =>
    hasResumed(context, ...splitNodeSubject(subject), since),
  ),
  describeResolution: (subject) => `${formatPoolLabel(...splitNodeSubject(subject))} is no longer reported as stopped.`,
}

export const stoppedPools: Check = {
  name: 'stopped-pools',
  title: 'Stopped pools in the kernel log',
  area: 'storage',
  journals: [poolModesReading],
  alerts: { PvePoolStopped: poolStopped },
  metrics: {
    proxmox_watchdog_cluster_pool_stopped: {
      help: 'Set to 1 for each ZFS or LVM thin pool that the kernel has reported as stopped; absent otherwise.',
      labels: ['node', 'pool'],
      samples: (context) =>
        buildMetricSamples(affectedSubjects(context, 'PvePoolStopped', poolStopped), (subject) => {
          const [node, pool] = splitNodeSubject(subject)
          return [{ node, pool }, 1]
        }),
    },
  },
}
