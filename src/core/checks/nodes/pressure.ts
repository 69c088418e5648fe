import { describeFreeSpace } from '../../alert-catalog/worsening.ts'
import type { NodeModel } from '../../cluster/model-types.ts'
import { asRows, maybeNumber } from '../../lenient-parse.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { type Reading, tryGet } from '../frame/reading.ts'
import { buildMetricSamples, findingsPerNode, findNodeByName, nodeResolutionMessage } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

const NODE_MEMORY_THRESHOLD: Threshold = {
  key: 'nodeMemory',
  unit: 'percent',
  default: 95,
  scope: ['node'],
  description: 'PveNodeMemoryHigh fires when a node’s memory usage stays above this percentage for 20 minutes.',
}
const ROOT_DISK_FULL_THRESHOLD: Threshold = {
  key: 'rootDiskFull',
  unit: 'percent',
  default: 90,
  scope: ['node'],
  description:
    "PveNodeRootDiskFull fires when a node's root file system usage stays above this percentage for 15 minutes.",
}

/** By default, ZFS never shrinks its cache below this fraction of total memory (`zfs_arc_min`). */
const MIN_ARC_SHARE = 1 / 32

/**
 * Reads the size of the ZFS cache in bytes. Linux counts the cache as used memory, although ZFS releases it on demand.
 * Proxmox reports the size only in the node's RRD data, and only since version 9. An unknown size is returned as 0, so
 * nothing is subtracted from the used memory.
 */
export const zfsCacheReading: Reading<number> = {
  name: 'zfs-cache',
  description: 'the size of the ZFS cache',
  scope: 'node',
  intervalMs: 10 * MINUTE,
  requiredPrivileges: [],
  *read({ node, clusters }) {
    const nodeStatus = clusters[0]?.nodes.find(({ name }) => name === node)?.own?.value
    if (nodeStatus === undefined || nodeStatus.memoryBytes <= nodeStatus.memoryMaxBytes / 2) return 0
    const history = yield* tryGet('/nodes/{node}/rrddata', { node, timeframe: 'hour' })
    const sizes = (history.ok ? asRows(history.value) : undefined)?.map(({ arcsize }) => maybeNumber(arcsize))
    return sizes?.findLast((size) => size !== undefined) ?? 0
  },
}

function memoryUsageRatio({ name, own }: NodeModel, context: ClusterContext): number | undefined {
  if (own?.fresh !== true || own.value.memoryMaxBytes <= 0) return undefined
  const cache = context.read(zfsCacheReading, name)
  const cacheRatio = cache.state === 'known' ? cache.value / own.value.memoryMaxBytes : 0
  return Math.max(0, own.value.memoryBytes / own.value.memoryMaxBytes - Math.max(0, cacheRatio - MIN_ARC_SHARE))
}

function rootDiskUsageRatio({ own }: NodeModel): number | undefined {
  return own?.fresh === true && own.value.rootTotalBytes > 0
    ? own.value.rootUsedBytes / own.value.rootTotalBytes
    : undefined
}

const formatPercent = (ratio = 0) => `${Math.floor(ratio * 100)} %`

function createHasRatioPredicate(getRatio: typeof memoryUsageRatio): NonNullable<CheckAlert['isKnown']> {
  return (context, subject) => {
    const node = findNodeByName(context.model, subject)
    return node === undefined ? context.model.trusted : getRatio(node, context) !== undefined
  }
}

const memoryHigh: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description: 'A node’s memory usage has been above `thresholds.nodeMemory` for 20 minutes.',
  firstStep: 'Migrate a guest, reduce its memory or limit the ZFS cache before the kernel starts killing guests.',
  forMs: 20 * MINUTE,
  keepFiringMs: 10 * MINUTE,
  summary: (subjectName) => `${subjectName} is low on memory`,
  findProblems: (context) =>
    findingsPerNode(context.model.nodes, (node) => {
      const limit = context.threshold(NODE_MEMORY_THRESHOLD, { node: node.name })
      const isHigh = (memoryUsageRatio(node, context) ?? 0) * 100 > limit
      return isHigh ? `${node.name} is using more than ${limit} % of its memory.` : undefined
    }),
  isKnown: createHasRatioPredicate(memoryUsageRatio),
  describeResolution: nodeResolutionMessage(
    (node, context) => `${node.name} is now using ${formatPercent(memoryUsageRatio(node, context))} of its memory.`,
  ),
}

const rootDiskFull: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description: "A node's root file system usage has been above `thresholds.rootDiskFull` for 15 minutes.",
  firstStep: 'Find the cause with `du -xh /` on the node. Common causes are backups, ISO images, logs and old kernels.',
  forMs: 15 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName, _labels, { isFull }) => `The root disk of ${subjectName} is ${isFull ? '' : 'nearly '}full`,
  findProblems: (context) =>
    context.model.nodes.flatMap((node) => {
      const ratio = rootDiskUsageRatio(node) ?? 0
      if (ratio * 100 <= context.threshold(ROOT_DISK_FULL_THRESHOLD, { node: node.name })) return []
      const sentence = `The root disk of ${node.name} is ${formatPercent(ratio)} full. If it fills up, Proxmox will not be able to save its configuration or start tasks.`
      return { subject: node.name, sentence, facts: describeFreeSpace(ratio) }
    }),
  isKnown: createHasRatioPredicate(rootDiskUsageRatio),
  describeResolution: nodeResolutionMessage(
    (node) => `The root disk of ${node.name} is now ${formatPercent(rootDiskUsageRatio(node))} full.`,
  ),
}

const OUT_OF_SPACE_RATIO = 0.995
/** Half a percent of a very large disk is still plenty. */
const OUT_OF_SPACE_BYTES = 500 * 2 ** 20

function isRootDiskOutOfSpace(node: NodeModel): boolean {
  if (node.own === undefined || (rootDiskUsageRatio(node) ?? 0) < OUT_OF_SPACE_RATIO) return false
  const { rootTotalBytes, rootUsedBytes, rootAvailableBytes = rootTotalBytes - rootUsedBytes } = node.own.value
  return rootAvailableBytes < OUT_OF_SPACE_BYTES
}

const rootDiskOutOfSpace: CheckAlert = {
  severity: 'critical',
  stake: 'data',
  subjectKind: 'node',
  description:
    "A node's root file system has been at least 99.5 % full, with less than 500 MiB available, for five minutes.",
  firstStep: rootDiskFull.firstStep,
  forMs: 5 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName) => `The root disk of ${subjectName} is full`,
  findProblems: (context) =>
    findingsPerNode(context.model.nodes, (node) =>
      isRootDiskOutOfSpace(node)
        ? `The root disk of ${node.name} has no space left, so Proxmox may be unable to save its configuration, start tasks or let you log in.`
        : undefined,
    ),
  isKnown: rootDiskFull.isKnown,
  describeResolution: nodeResolutionMessage((node) => `The root disk of ${node.name} has some space again.`),
}

export const nodePressure: Check = {
  name: 'node-pressure',
  title: 'Memory and root disks',
  area: 'nodes',
  sections: ['node'],
  readings: [zfsCacheReading],
  thresholds: [NODE_MEMORY_THRESHOLD, ROOT_DISK_FULL_THRESHOLD],
  alerts: {
    PveNodeMemoryHigh: memoryHigh,
    PveNodeRootDiskFull: rootDiskFull,
    PveNodeRootDiskOutOfSpace: rootDiskOutOfSpace,
  },
  metrics: {
    proxmox_watchdog_cluster_node_memory_used_ratio: {
      help: 'Fraction of the node’s memory that is in use, from 0 to 1, excluding the ZFS cache if Proxmox reports its size.',
      labels: ['node'],
      samples: (context) =>
        buildMetricSamples(context.model.nodes, (node) => [{ node: node.name }, memoryUsageRatio(node, context)]),
    },
    proxmox_watchdog_cluster_node_root_disk_used_ratio: {
      help: "How full the node's root file system is, from 0 to 1.",
      labels: ['node'],
      samples: ({ model }) =>
        buildMetricSamples(model.nodes, (node) => [{ node: node.name }, rootDiskUsageRatio(node)]),
    },
  },
}
