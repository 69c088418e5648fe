import type { Cluster, ClusterNode, ClusterReadFailure, ClusterStorage } from '../../api/cluster.ts'
import {
  describeCeph,
  describeClusterState,
  describeHa,
  describeQdeviceFailure,
  guestsLine,
  isHaUnused,
} from '../../api/words/cluster.ts'
import { count, durationText, formatPercentage, formatUsage } from '../../api/words/format.ts'
import { wrap } from '../../core/layout.ts'
import type { Canvas } from '../text/canvas.ts'
import { type Paint, type Style, sanitizeLine } from '../text/paint.ts'
import { type Cell, table } from '../text/table.ts'

/** Renders an overview of one cluster, with its problems first. */
export function renderCluster(cluster: Cluster, canvas: Canvas): string {
  const { paint } = canvas
  const sections: (readonly string[])[] = [
    [...problemLines(cluster, canvas), headline(cluster, canvas), ...summaryLines(cluster, canvas)],
    nodeTable(cluster, canvas),
    titledSection('Not read', readErrorLines(cluster.notRead, canvas), paint),
    titledSection('Storage', storageTable(cluster, canvas), paint),
    titledSection('Replication', replicationTable(cluster, canvas), paint),
    titledSection('Running tasks', taskTable(cluster, canvas), paint),
  ]
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n')
}

function problemLines({ troubles: all = [] }: Cluster, { paint, columns }: Canvas): string[] {
  return all.map(({ severity, sentence }) =>
    paint(severity === 'critical' ? 'red' : 'yellow', wrap(sanitizeLine(sentence), columns, '  ')),
  )
}

function headline(cluster: Cluster, { paint, columns }: Canvas): string {
  const { name, nodes } = cluster
  if (nodes.length === 0) return paint('bold', sanitizeLine(`Cluster ${name}`))
  return wrap(
    `${paint('bold', sanitizeLine(`Cluster ${name}`))} ${describeClusterState(cluster, paint)}`,
    columns,
    '  ',
  )
}

function summaryLines({ quorum, ha, ceph, guests, troubles: listed }: Cluster, { paint, columns }: Canvas): string[] {
  const isOdd = quorum !== undefined && quorum.qdevice !== 'none' && quorum.qdevice !== 'connected'
  const lines: (readonly [string, string])[] = [
    ...(isOdd ? [['QDevice', describeQdeviceFailure(quorum, paint)] as const] : []),
    ...(guests.total + guests.templates === 0 ? [] : [['Guests', guestsLine(guests, paint)] as const]),
    ...(ha === undefined || isHaUnused(ha) ? [] : [['HA', describeHa(ha, listed !== undefined, paint)] as const]),
    ...(ceph === undefined ? [] : [['Ceph', describeCeph(ceph, paint)] as const]),
  ]
  const width = Math.max(0, ...lines.map(([title]) => title.length))
  const indent = ' '.repeat(width + 4)
  return lines.map(([title, words]) => wrap(`  ${title.padEnd(width)}  ${words}`, columns, indent))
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
function readErrorLines(all: readonly ClusterReadFailure[], { paint, columns }: Canvas): string[] {
  const missed = all.filter(({ code }) => code !== 'not-supported')
  const grouped = Map.groupBy(missed, ({ node, code }) => `${node}\n${code}`)
  return [...grouped.values()].map((those) => {
    const [{ node, code, sentence } = { node: '', code: '', sentence: '' }] = those
    const sections = those.flatMap(({ section }) => section ?? [])
    const isMost = sections.length > MAX_LISTED_SECTIONS
    const parts = sections.length === 0 ? '' : ` (${isMost ? `${sections.length} parts` : sections.join(', ')})`
    const ages = those.flatMap(({ lastReadAgeMs }) => lastReadAgeMs ?? [])
    const last = ages.length === 0 ? 'never read' : `last read ${durationText(Math.max(...ages))} ago`
    const text = `${sanitizeLine(node)}${parts}: ${paint('yellow', code)}, ${last}: ${sanitizeLine(sentence)}`
    return `  ${wrap(text, columns === 0 ? 0 : columns - 2, '    ')}`
  })
}

function titledSection(title: string, lines: readonly string[], paint: Paint): string[] {
  return lines.length === 0 ? [] : [paint('bold', title), ...lines]
}

const COLUMNS = [
  { title: 'NODE' },
  { title: 'STATE' },
  { title: 'SEEN BY', spare: 8 },
  { title: 'OWN VIEW', spare: 7 },
  { title: 'UPTIME', right: true, spare: 3 },
  { title: 'VERSION', spare: 5 },
  { title: 'CPU', right: true, spare: 1 },
  { title: 'MEMORY', right: true, spare: 2 },
  { title: 'ROOT', right: true, spare: 4 },
  { title: 'LRM', spare: 6 },
  { title: 'REMARKS', prose: true },
] as const

/**
 * Renders one row per node, offline nodes first. Each row shows the node's state as reported by the other nodes and by
 * the node itself.
 */
function nodeTable({ nodes }: Cluster, canvas: Canvas): string[] {
  const rank = ({ online }: ClusterNode) => (online === false ? 0 : online === null ? 1 : 2)
  const ordered = nodes.toSorted((a, b) => rank(a) - rank(b))
  return nodes.length === 0 ? [] : table(COLUMNS, ordered.map(nodeRow), canvas)
}

function nodeRow(node: ClusterNode): Cell[] {
  return [
    node.name,
    nodeStateCell(node),
    seenByCell(node),
    ownViewCell(node),
    node.uptimeS === undefined ? '' : durationText(node.uptimeS * 1000),
    node.version ?? '',
    node.cpuRatio === undefined ? '' : formatPercentage(node.cpuRatio),
    usageCell(node.memoryBytes, node.memoryMaxBytes),
    usageCell(node.rootUsedBytes, node.rootTotalBytes),
    lrmStateCell(node),
    { text: nodeRemarks(node).join('; '), style: 'yellow' },
  ]
}

function nodeStateCell({ online, inMaintenance }: ClusterNode): Cell {
  if (online === null) return { text: 'unknown', style: 'yellow' }
  if (!online) return { text: 'OFFLINE', style: 'red' }
  return inMaintenance ? { text: 'maintenance', style: 'yellow' } : { text: 'online', style: 'green' }
}

/** Lists which other nodes see this node as online and which do not. The cell is empty if all of them do. */
function seenByCell({ seenBy: seers, notSeenBy }: ClusterNode): Cell {
  if (seers.length + notSeenBy.length === 0) return 'unknown'
  if (notSeenBy.length === 0) return ''
  return {
    text: seers.length === 0 ? 'none' : `${seers.join(', ')}; not by ${notSeenBy.join(', ')}`,
    style: seers.length === 0 ? 'red' : 'yellow',
  }
}

const OWN_VIEW_STYLE: Readonly<Record<ClusterNode['standing'], Style | undefined>> = {
  fresh: undefined,
  'no-quorum': 'red',
  stale: 'yellow',
  silent: 'yellow',
}

function ownViewCell({ standing, viewAgeMs }: ClusterNode): Cell {
  if (standing === 'fresh') return ''
  const age = viewAgeMs === undefined ? '' : durationText(viewAgeMs)
  const text = standing === 'silent' ? 'never read' : standing === 'no-quorum' ? 'no quorum' : `stale ${age}`
  return { text, style: OWN_VIEW_STYLE[standing] }
}

function usageCell(part: number | undefined, whole: number | undefined): Cell {
  if (part === undefined || whole === undefined || whole === 0) return ''
  return { text: formatUsage(part, whole), style: part / whole > 0.9 ? 'red' : undefined }
}

function lrmStateCell({ lrm }: ClusterNode): Cell {
  if (lrm === undefined) return ''
  if (lrm.dead) return { text: `${lrm.state} (dead?)`, style: 'red' }
  return lrm.watchdog === 'active' ? `${lrm.state}, watchdog` : lrm.state === 'idle' ? '' : lrm.state
}

function nodeRemarks(node: ClusterNode): string[] {
  return [
    node.losingCostsQuorum === true ? 'needed for quorum' : '',
    node.haState === undefined || node.haState === 'online' ? '' : `HA: ${node.haState}`,
    node.rebootRequired === true ? 'reboot required' : '',
    (node.updatesPending ?? 0) > 0 ? count(node.updatesPending ?? 0, 'update') : '',
    Math.abs(node.clockOffsetS ?? 0) >= 1 ? `clock ${node.clockOffsetS?.toFixed(1)} s off` : '',
  ].filter((text) => text !== '')
}

/** Renders the storages. A shared storage gets a single row that names the nodes on which it is inactive. */
function storageTable({ storages }: Cluster, canvas: Canvas): string[] {
  if (storages.length === 0) return []
  const columns = [
    { title: 'STORAGE' },
    { title: 'NODE' },
    { title: 'TYPE', spare: 2 },
    { title: 'STATE' },
    { title: 'USED', right: true, spare: 1 },
    { title: '', right: true },
  ]
  const groups = Map.groupBy(storages, ({ storage, node, shared }) => (shared ? storage : `${storage}\n${node}`))
  const odd = (those: readonly ClusterStorage[]) => those.some(({ active }) => active !== true)
  const ordered = [...groups.values()].toSorted(
    (a, b) => Number(odd(b)) - Number(odd(a)) || usageInTenths(b) - usageInTenths(a),
  )
  return table(columns, ordered.map(storageRow), canvas)
}

/**
 * Returns the storage usage rounded to tenths, so that sorting keeps storages with similar usage in their original
 * order.
 */
function usageInTenths(those: readonly ClusterStorage[]): number {
  return Math.max(
    ...those.map(({ usedBytes, totalBytes }) => (totalBytes === 0 ? 0 : Math.round((10 * usedBytes) / totalBytes))),
  )
}

function storageRow(those: readonly ClusterStorage[]): Cell[] {
  const known = those.find(({ active, totalBytes }) => active === true && totalBytes > 0) ?? those[0]
  if (known === undefined) return []
  const { usedBytes, totalBytes } = known
  const ratio = totalBytes === 0 ? 0 : usedBytes / totalBytes
  return [
    known.storage,
    those.length === 1 ? known.node : 'shared',
    known.type,
    storageState(those),
    totalBytes === 0 ? '' : formatUsage(usedBytes, totalBytes),
    totalBytes === 0 ? '' : { text: `${Math.floor(ratio * 100)} %`, style: known.full === true ? 'red' : undefined },
  ]
}

function storageState(those: readonly ClusterStorage[]): Cell {
  const missing = those.filter(({ active }) => active === false).map(({ node }) => node)
  if (missing.length > 0) {
    return { text: those.length === 1 ? 'INACTIVE' : `INACTIVE on ${missing.join(', ')}`, style: 'red' }
  }
  return those.every(({ active }) => active === null) ? { text: 'unknown', style: 'yellow' } : ''
}

function replicationTable({ replication }: Cluster, canvas: Canvas): string[] {
  if (replication.length === 0) return []
  const columns = [
    { title: 'JOB' },
    { title: 'FROM' },
    { title: 'TO' },
    { title: 'LAST' },
    { title: 'STATE', prose: true },
  ]
  const rows = replication.map(({ id, source, target, lastSync, failures, error, idle }): Cell[] => [
    id,
    source,
    target,
    lastSync === undefined ? { text: 'never', style: 'yellow' } : `${durationText(lastSync.agoMs)} ago`,
    idle !== undefined
      ? idle
      : failures === 0
        ? { text: 'ok', style: 'green' }
        : {
            text: `${failures === 1 ? 'failed' : `failed ${failures} times in a row`}${error === undefined ? '' : `: ${error}`}`,
            style: 'red',
          },
  ])
  return table(columns, rows, canvas)
}

function taskTable({ tasks }: Cluster, canvas: Canvas): string[] {
  if (tasks.length === 0) return []
  const columns = [
    { title: 'NODE' },
    { title: 'TASK' },
    { title: 'ABOUT' },
    { title: 'BY', spare: 1 },
    { title: 'FOR', right: true },
  ]
  const rows = tasks.map(({ node, type, id, user, started }) => [node, type, id, user, durationText(started.agoMs)])
  return table(columns, rows, canvas)
}
