import type { Cluster, ClusterNode, ClusterReadFailure, ClusterStorage } from '../../api/cluster.ts'
import {
  describeCeph,
  describeClusterState,
  describeHaStatus,
  describeQdeviceFailure,
  formatGuestCounts,
  isHaUnused,
} from '../../api/text/cluster.ts'
import { formatCount, formatDurationText, formatPercentage, formatUsage } from '../../api/text/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Paint, type Style, sanitizeLine } from '../text/paint.ts'
import { type Cell, renderTable } from '../text/table.ts'

/** Renders an overview of one cluster, with its problems first. */
export function renderCluster(cluster: Cluster, canvas: Canvas): string {
  const { paint } = canvas
  const sections: (readonly string[])[] = [
    [...problemLines(cluster, canvas), clusterHeading(cluster, canvas), ...summaryLines(cluster, canvas)],
    nodeTable(cluster, canvas),
    titledSection('Failed queries', readErrorLines(cluster.notRead, canvas), paint),
    titledSection('Storage', storageTable(cluster, canvas), paint),
    titledSection('Replication', replicationTable(cluster, canvas), paint),
    titledSection('Running tasks', taskTable(cluster, canvas), paint),
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

function problemLines({ troubles: problems }: Cluster, { paint, columns }: Canvas): string[] {
  return problems.map(({ severity, sentence }) =>
    paint(severity === 'critical' ? 'red' : 'yellow', wrap(sanitizeLine(sentence), columns, '  ')),
  )
}

function clusterHeading(cluster: Cluster, { paint, columns }: Canvas): string {
  const { name, onlyNode, nodes, trusted } = cluster
  if (onlyNode !== undefined)
    return `${paint('bold', sanitizeLine(onlyNode))} ${trusted ? paint('green', 'is responding') : paint('red', 'is NOT RESPONDING')}`
  if (nodes.length === 0) return paint('bold', sanitizeLine(`Cluster ${name}`))
  return wrap(
    `${paint('bold', sanitizeLine(`Cluster ${name}`))} ${describeClusterState(cluster, paint)}`,
    columns,
    '  ',
  )
}

function summaryLines({ quorum, ha, ceph, guests }: Cluster, { paint, columns }: Canvas): string[] {
  const hasQdeviceFailure = quorum !== undefined && quorum.qdevice !== 'none' && quorum.qdevice !== 'connected'
  const lines: (readonly [string, string])[] = [
    ...(hasQdeviceFailure ? [['QDevice', describeQdeviceFailure(quorum, paint)] as const] : []),
    ...(guests.total + guests.templates === 0 ? [] : [['Guests', formatGuestCounts(guests, paint)] as const]),
    ...(ha === undefined || isHaUnused(ha) ? [] : [['HA', describeHaStatus(ha, true, paint)] as const]),
    ...(ceph === undefined ? [] : [['Ceph', describeCeph(ceph, paint)] as const]),
  ]
  const width = Math.max(0, ...lines.map(([title]) => title.length))
  const indent = ' '.repeat(width + 4)
  return lines.map(([title, text]) => wrap(`  ${title.padEnd(width)}  ${text}`, columns, indent))
}

/**
 * The maximum number of failed API queries that are listed for one node. If more have failed, the node is probably
 * down, so only their number is shown.
 */
const MAX_LISTED_SECTIONS = 4

/**
 * Lists the data that could not be read, one line per node and error. Features that a node lacks, such as Ceph, are
 * left out.
 */
function readErrorLines(failures: readonly ClusterReadFailure[], { paint, columns }: Canvas): string[] {
  const readErrors = failures.filter(({ code }) => code !== 'not-supported')
  const grouped = Map.groupBy(readErrors, ({ node, code }) => `${node}\n${code}`)
  return [...grouped.values()].map((group) => {
    const [{ node, code, sentence } = { node: '', code: '', sentence: '' }] = group
    const sections = group.flatMap(({ section }) => section ?? [])
    const tooManyToList = sections.length > MAX_LISTED_SECTIONS
    const sectionsText =
      sections.length === 0 ? '' : ` (${tooManyToList ? `${sections.length} sections` : sections.join(', ')})`
    const ages = group.flatMap(({ lastReadAgeMs }) => lastReadAgeMs ?? [])
    const lastReadText = ages.length === 0 ? 'no data yet' : `last updated ${formatDurationText(Math.max(...ages))} ago`
    const text = `${sanitizeLine(node)}${sectionsText}: ${paint('yellow', code)}, ${lastReadText}: ${sanitizeLine(sentence)}`
    return `  ${wrap(text, columns === 0 ? 0 : columns - 2, '    ')}`
  })
}

function titledSection(title: string, lines: readonly string[], paint: Paint): string[] {
  return lines.length === 0 ? [] : [paint('bold', title), ...lines]
}

const COLUMNS = [
  { title: 'NODE' },
  { title: 'STATE' },
  { title: 'SEEN BY', dropPriority: 8 },
  { title: 'OWN VIEW', dropPriority: 7 },
  { title: 'UPTIME', alignRight: true, dropPriority: 3 },
  { title: 'VERSION', dropPriority: 5 },
  { title: 'CPU', alignRight: true, dropPriority: 1 },
  { title: 'MEMORY', alignRight: true, dropPriority: 2 },
  { title: 'ROOT', alignRight: true, dropPriority: 4 },
  { title: 'LRM', dropPriority: 6 },
  { title: 'REMARKS', isFreeText: true },
] as const

/**
 * Renders one row per node, offline nodes first. Each row shows the node's state as reported by the other nodes and by
 * the node itself.
 */
function nodeTable({ nodes }: Cluster, canvas: Canvas): string[] {
  const rank = ({ online }: ClusterNode) => (online === false ? 0 : online === null ? 1 : 2)
  const ordered = nodes.toSorted((a, b) => rank(a) - rank(b))
  return nodes.length === 0 ? [] : renderTable(COLUMNS, ordered.map(nodeRow), canvas)
}

function nodeRow(node: ClusterNode): Cell[] {
  return [
    node.name,
    nodeStateCell(node),
    peerVisibilityCell(node),
    dataFreshnessCell(node),
    node.uptimeS === undefined ? '' : formatDurationText(node.uptimeS * 1000),
    node.version ?? '',
    node.cpuRatio === undefined ? '' : formatPercentage(node.cpuRatio),
    usageCell(node.memoryBytes, node.memoryMaxBytes),
    usageCell(node.rootUsedBytes, node.rootTotalBytes),
    lrmStateCell(node),
    { text: nodeNotes(node).join('; '), style: 'yellow' },
  ]
}

function nodeStateCell({ online, inMaintenance }: ClusterNode): Cell {
  if (online === null) return { text: 'unknown', style: 'yellow' }
  if (!online) return { text: 'OFFLINE', style: 'red' }
  return inMaintenance ? { text: 'maintenance', style: 'yellow' } : { text: 'online', style: 'green' }
}

/** Lists which other nodes see this node as online and which do not. The cell is empty if all see it as online. */
function peerVisibilityCell({ seenBy: seenByNodes, notSeenBy }: ClusterNode): Cell {
  if (seenByNodes.length + notSeenBy.length === 0) return 'unknown'
  if (notSeenBy.length === 0) return ''
  return {
    text: seenByNodes.length === 0 ? 'none' : `${seenByNodes.join(', ')}; not by ${notSeenBy.join(', ')}`,
    style: seenByNodes.length === 0 ? 'red' : 'yellow',
  }
}

const DATA_FRESHNESS_STYLE: Readonly<Record<ClusterNode['standing'], Style | undefined>> = {
  fresh: undefined,
  'no-quorum': 'red',
  stale: 'yellow',
  silent: 'yellow',
}

function dataFreshnessCell({ standing, viewAgeMs }: ClusterNode): Cell {
  if (standing === 'fresh') return ''
  const age = viewAgeMs === undefined ? '' : formatDurationText(viewAgeMs)
  const text = standing === 'silent' ? 'no data yet' : standing === 'no-quorum' ? 'no quorum' : `stale ${age}`
  return { text, style: DATA_FRESHNESS_STYLE[standing] }
}

function usageCell(usedBytes: number | undefined, totalBytes: number | undefined): Cell {
  if (usedBytes === undefined || totalBytes === undefined || totalBytes === 0) return ''
  return { text: formatUsage(usedBytes, totalBytes), style: usedBytes / totalBytes > 0.9 ? 'red' : undefined }
}

function lrmStateCell({ lrm }: ClusterNode): Cell {
  if (lrm === undefined) return ''
  if (lrm.dead) return { text: `${lrm.state} (dead?)`, style: 'red' }
  return lrm.watchdog === 'active' ? `${lrm.state}, watchdog` : lrm.state === 'idle' ? '' : lrm.state
}

function nodeNotes(node: ClusterNode): string[] {
  return [
    node.losingCostsQuorum === true ? 'needed for quorum' : '',
    node.haState === undefined || node.haState === 'online' ? '' : `HA: ${node.haState}`,
    node.rebootRequired === true ? 'reboot required' : '',
    (node.updatesPending ?? 0) > 0 ? formatCount(node.updatesPending ?? 0, 'update') : '',
    Math.abs(node.clockOffsetS ?? 0) >= 1 ? `clock off by ${node.clockOffsetS?.toFixed(1)} s` : '',
  ].filter((text) => text !== '')
}

/** Renders the storages. A shared storage gets a single row that names the nodes on which it is inactive. */
function storageTable({ storages }: Cluster, canvas: Canvas): string[] {
  if (storages.length === 0) return []
  const columns = [
    { title: 'STORAGE' },
    { title: 'NODE' },
    { title: 'TYPE', dropPriority: 2 },
    { title: 'STATE' },
    { title: 'USED', alignRight: true, dropPriority: 1 },
    { title: '', alignRight: true },
  ]
  const groups = Map.groupBy(storages, ({ storage, node, shared }) => (shared ? storage : `${storage}\n${node}`))
  const hasInactiveNode = (group: readonly ClusterStorage[]) => group.some(({ active }) => active !== true)
  const ordered = [...groups.values()].toSorted(
    (a, b) => Number(hasInactiveNode(b)) - Number(hasInactiveNode(a)) || highestUsageBucket(b) - highestUsageBucket(a),
  )
  return renderTable(columns, ordered.map(storageRow), canvas)
}

/**
 * Returns the highest usage in a group of storages on a scale of 0 to 10. The scale is coarse so that storages with
 * similar usage keep their original order when sorted.
 */
function highestUsageBucket(group: readonly ClusterStorage[]): number {
  return Math.max(
    ...group.map(({ usedBytes, totalBytes }) => (totalBytes === 0 ? 0 : Math.round((10 * usedBytes) / totalBytes))),
  )
}

function storageRow(group: readonly ClusterStorage[]): Cell[] {
  const representative = group.find(({ active, totalBytes }) => active === true && totalBytes > 0) ?? group[0]
  if (representative === undefined) return []
  const { usedBytes, totalBytes } = representative
  const ratio = totalBytes === 0 ? 0 : usedBytes / totalBytes
  return [
    representative.storage,
    group.length === 1 ? representative.node : 'shared',
    representative.type,
    storageStateCell(group),
    totalBytes === 0 ? '' : formatUsage(usedBytes, totalBytes),
    totalBytes === 0
      ? ''
      : { text: `${Math.floor(ratio * 100)} %`, style: representative.full === true ? 'red' : undefined },
  ]
}

function storageStateCell(group: readonly ClusterStorage[]): Cell {
  if (group.some(({ away }) => away)) return 'expected to be away'
  const inactiveNodes = group.filter(({ active }) => active === false).map(({ node }) => node)
  if (inactiveNodes.length > 0) {
    return { text: group.length === 1 ? 'INACTIVE' : `INACTIVE on ${inactiveNodes.join(', ')}`, style: 'red' }
  }
  return group.every(({ active }) => active === null) ? { text: 'unknown', style: 'yellow' } : ''
}

function replicationTable({ replication }: Cluster, canvas: Canvas): string[] {
  if (replication.length === 0) return []
  const columns = [
    { title: 'JOB' },
    { title: 'FROM' },
    { title: 'TO' },
    { title: 'LAST' },
    { title: 'STATE', isFreeText: true },
  ]
  const rows = replication.map(({ id, source, target, lastSync, failures, error, idle }): Cell[] => [
    id,
    source,
    target,
    lastSync === undefined ? { text: 'never', style: 'yellow' } : `${formatDurationText(lastSync.agoMs)} ago`,
    idle !== undefined
      ? idle
      : failures === 0
        ? { text: 'ok', style: 'green' }
        : {
            text: `${failures === 1 ? 'failed' : `failed ${failures} times in a row`}${error === undefined ? '' : `: ${error}`}`,
            style: 'red',
          },
  ])
  return renderTable(columns, rows, canvas)
}

function taskTable({ tasks }: Cluster, canvas: Canvas): string[] {
  if (tasks.length === 0) return []
  const columns = [
    { title: 'NODE' },
    { title: 'TASK' },
    { title: 'TARGET' },
    { title: 'BY', dropPriority: 1 },
    { title: 'AGE', alignRight: true },
  ]
  const rows = tasks.map(({ node, type, id, user, started }) => [
    node,
    type,
    id,
    user,
    formatDurationText(started.agoMs),
  ])
  return renderTable(columns, rows, canvas)
}
