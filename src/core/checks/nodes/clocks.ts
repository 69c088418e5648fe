import { formatDurationText } from '../../format.ts'
import { type Check, type CheckAlert, MINUTE, SECOND } from '../frame/check.ts'
import { buildMetricSamples, findingsPerNode, findNodeByName, nodeResolutionMessage } from '../frame/subjects.ts'
import type { Threshold } from '../frame/thresholds.ts'

/**
 * The default allows a few seconds of skew. A smaller skew cannot be measured, because nodes report their time in whole
 * seconds and requests add latency.
 */
const CLOCK_SKEW_THRESHOLD: Threshold = {
  key: 'clockSkew',
  unit: 'duration',
  default: 3 * SECOND,
  scope: ['node'],
  description:
    'How far a node’s clock may drift from the other nodes before PveTimeSkew fires. A lone node is compared with the watchdog, and may drift by at least a minute.',
}

/** A lone node is compared with the watchdog. It has no peers that a few seconds could confuse. */
const MIN_LONE_NODE_SKEW_MS = MINUTE

const timeSkew: CheckAlert = {
  severity: 'warning',
  subjectKind: 'node',
  description: 'A node’s clock is out of sync with the other nodes, or a lone node’s with the watchdog.',
  firstStep: 'Check the node’s time service (chrony).',
  forMs: 5 * MINUTE,
  keepFiringMs: 5 * MINUTE,
  summary: (subjectName) => `The clock on ${subjectName} is out of sync`,
  findProblems({ model, threshold }) {
    const reportingNodes = model.nodes.filter(({ clockOffsetS }) => clockOffsetS !== undefined)
    if (model.nodes.length === 1) {
      return findingsPerNode(reportingNodes, ({ name, clockOffsetS = 0 }) => {
        const limitMs = Math.max(MIN_LONE_NODE_SKEW_MS, threshold(CLOCK_SKEW_THRESHOLD, { node: name }))
        if (Math.abs(clockOffsetS) * SECOND <= limitMs) return undefined
        return `The clock on ${name} is ${clockOffsetS > 0 ? 'ahead of' : 'behind'} the watchdog’s clock by more than ${formatDurationText(limitMs)}. Either of them may be wrong.`
      })
    }
    if (reportingNodes.length < 2) return []
    // Include the watchdog's own clock (offset 0) in the median, so that it breaks the tie in a two-node cluster.
    const medianOffsetS = median([0, ...reportingNodes.map(({ clockOffsetS = 0 }) => clockOffsetS)])
    return findingsPerNode(reportingNodes, ({ name, clockOffsetS = 0 }) => {
      const skewS = clockOffsetS - medianOffsetS
      const limitMs = threshold(CLOCK_SKEW_THRESHOLD, { node: name })
      if (Math.abs(skewS) * SECOND <= limitMs) return undefined
      return `The clock on ${name} is ${skewS > 0 ? 'ahead of' : 'behind'} the others by more than ${formatDurationText(limitMs)}.`
    })
  },
  isKnown: ({ model }, subject) => {
    const node = findNodeByName(model, subject)
    if (node === undefined) return model.trusted
    // Keep the alert open if none of the other nodes reports a clock to compare with.
    const others = model.nodes.filter((other) => other !== node)
    return (
      node.clockOffsetS !== undefined &&
      (others.length === 0 || others.some(({ clockOffsetS }) => clockOffsetS !== undefined))
    )
  },
  describeResolution: nodeResolutionMessage(({ name }) => `The clock on ${name} is back in sync.`),
}

function median(numbers: readonly number[]): number {
  const sorted = numbers.toSorted((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  if (sorted.length % 2 === 1) return sorted[middle] ?? 0
  return ((sorted[middle - 1] ?? 0) + (sorted[middle] ?? 0)) / 2
}

export const clocks: Check = {
  name: 'clocks',
  title: 'Clocks',
  area: 'nodes',
  sections: ['node'],
  alerts: { PveTimeSkew: timeSkew },
  metrics: {
    proxmox_watchdog_cluster_time_skew_seconds: {
      help: 'Offset of the node’s clock from the watchdog’s clock; positive if the node is ahead.',
      labels: ['node'],
      samples: ({ model }) =>
        buildMetricSamples(model.nodes, ({ name, clockOffsetS }) => [{ node: name }, clockOffsetS]),
    },
  },
  thresholds: [CLOCK_SKEW_THRESHOLD],
}
