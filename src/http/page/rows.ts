import type { Cluster, ClusterStorage } from '../../api/cluster.ts'
import {
  type AlertRow,
  buildSilenceMatchers,
  type ClusterRow,
  type DeviceRow,
  type HostRow,
  type OutletRow,
  type StatusMessage,
  type Tone,
} from '../../api/page.ts'
import type { Outlet } from '../../api/power.ts'
import type { AlertingSummary, Status } from '../../api/status.ts'
import {
  type Colorizer,
  describeCeph,
  describeHaStatus,
  describeMargin,
  describeQdeviceFailure,
  describeStanding,
  describeVotes,
  formatGuestCounts,
  isHaUnused,
} from '../../api/text/cluster.ts'
import { formatUsage } from '../../api/text/format.ts'
import { describeDeviceState, formatOutletNotes } from '../../api/text/power.ts'
import { listDeliveryProblems } from '../../api/text/status.ts'
import { compareSeverity } from '../../core/alert-catalog/severity.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { getAlertSummary } from '../../core/alerts/incidents/incident.ts'
import { findIgnorableSubject } from '../../core/alerts/routing/ignoring.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { capitalize } from '../../core/format.ts'
import { findSingleNodeCluster, wordForSingleNode } from '../../core/state/single-node.ts'
import type { State } from '../../core/state/types.ts'
import { findFailingSubjects, toClusterView } from '../views/cluster.ts'
import { compareByTone } from '../views/row-values.ts'

export function buildDeviceRows({ devices }: Status, outlets: readonly Outlet[]): DeviceRow[] {
  const outletsByDevice = Map.groupBy(outlets, ({ device }) => device)
  const rows = devices.map((device): DeviceRow => {
    const replaced = device.identityOk === false
    const stale = device.reachable === false
    return {
      id: device.name,
      driver: device.driver,
      model: device.pinned?.model,
      tone: replaced || stale || device.faults !== undefined ? 'warning' : device.reachable === null ? 'unknown' : 'ok',
      sentence: replaced
        ? 'A different device is now responding at this address.'
        : [describeDeviceState(device), ...(device.faults ?? []).map(({ sentence }) => sentence)].join(' · '),
      replaced,
      stale,
      outlets: (outletsByDevice.get(device.name) ?? []).map(toOutletRow),
    }
  })
  return rows.sort(compareByTone)
}

function toOutletRow(source: Outlet): OutletRow {
  const { device, outlet, host, state, watts, overLimit } = source
  const names = { outlet, target: `${device}/${outlet}`, label: source.label ?? source.alias, host }
  // During a power cycle, the power device may run its own timer as a fallback for turning the outlet back on. Hide
  // that timer, so that the page shows only one countdown.
  const remarks = formatOutletNotes({ ...source, deviceTimer: undefined })
  return { ...names, state, watts, overLimit, protected: source.protected, remarks }
}

/** `wasSingleNode` is what the state remembers. It decides until a node has responded. */
export function buildClusterRow(model: ClusterModel, hosts: readonly HostRow[], wasSingleNode = false): ClusterRow {
  const cluster = toClusterView(model)
  const { name, trusted, nodes, ha, ceph } = cluster
  const plannedOffNodes = new Set(
    hosts.flatMap((host) => (host.cluster === name && host.tone === 'info' ? [host.node?.name] : [])),
  )
  const unrecoverableIds = cluster.quorum?.unrecoverableGuests && findFailingSubjects(model, 'PveHaUnrecoverable')
  const unrecoverableGuestNode = unrecoverableIds && model.guests.find(({ id }) => unrecoverableIds.has(id))?.node
  return {
    id: name,
    trusted,
    isStandalone: nodes.length === 0 ? wasSingleNode : isStandalone(model),
    tone: cluster.troubles[0]?.severity ?? 'ok',
    // Do not show a loss of quorum as an error while nodes are intentionally off, because the power failure plan gives
    // up quorum on purpose.
    quorum:
      plannedOffNodes.size > 0 && !trusted ? { ...toQuorumStatus(cluster), tone: 'unknown' } : toQuorumStatus(cluster),
    weakHost:
      unrecoverableGuestNode &&
      hosts.find((host) => host.cluster === name && host.node?.name === unrecoverableGuestNode)?.id,
    qdevice: toQdeviceStatus(cluster),
    ha: ha === undefined || isHaUnused(ha) ? undefined : toHaStatus(ha),
    ceph: ceph && { tone: CEPH_TONES[ceph.health] ?? 'critical', sentence: describeCeph(ceph, plain) },
    guests: formatGuestCounts({ ...cluster.guests, locked: [], notBackedUp: undefined }, plain),
    nodes: nodes.map(({ name, online }) => {
      if (!trusted || online === null) return { name, online: null, tone: 'unknown' }
      return { name, online, tone: online ? 'ok' : plannedOffNodes.has(name) ? 'info' : 'critical' }
    }),
    storages: buildStorageRows(cluster.storages),
  }
}

/** A node whose corosync is down also reports no cluster, so an endpoint that has never responded leaves a doubt. */
function isStandalone({ ownName, nodes, unreachableEndpointErrors }: ClusterModel): boolean {
  return ownName === undefined && nodes.length === 1 && Object.keys(unreachableEndpointErrors).length === 0
}

const plain: Colorizer = (_colour, text) => text
const CEPH_TONES: Readonly<Record<string, Tone>> = { HEALTH_OK: 'ok', HEALTH_WARN: 'warning' }

function toHaStatus(ha: NonNullable<Cluster['ha']>): StatusMessage {
  const isDisarmed = ha.armed === 'disarmed' || ha.armed === 'disarming'
  const isUnsettled = ha.services.some(({ state, requested = 'started' }) => state !== requested)
  return { tone: isDisarmed || isUnsettled ? 'warning' : 'ok', sentence: describeHaStatus(ha, false, plain) }
}

function toQuorumStatus(cluster: Cluster): ClusterRow['quorum'] {
  if (cluster.nodes.length === 0) return { tone: 'unknown', sentence: 'has not responded yet' }
  // Skip the quorum margin for a single-node cluster. It can never survive a failure, so it would always look critical.
  if (cluster.nodes.length === 1 && cluster.trusted) return { tone: 'ok', sentence: 'has only one node' }
  const { quorum, trusted } = cluster
  const standing = describeStanding(cluster, plain, String)
  if (quorum === undefined) return { tone: trusted ? 'ok' : 'critical', sentence: standing }
  const votes = `${standing}: ${describeVotes(quorum)}`
  const margin = describeMargin(quorum, plain, String)
  const isWeakened = quorum.votesPresent < quorum.votesExpected || quorum.unrecoverableGuests !== undefined
  const tone = !trusted || quorum.survivesFailures === 0 ? 'critical' : isWeakened ? 'warning' : 'ok'
  return { tone, sentence: `${votes}; ${margin}`, ...(trusted && { votes, margin }) }
}

function toQdeviceStatus({ quorum }: Cluster): StatusMessage | undefined {
  if (quorum === undefined || quorum.qdevice === 'none') return undefined
  if (quorum.qdevice === 'connected') return { tone: 'ok', sentence: quorum.qdevice }
  return { tone: 'critical', sentence: describeQdeviceFailure(quorum, plain) }
}

function buildStorageRows(storages: readonly ClusterStorage[]): ClusterRow['storages'] {
  const groups = Map.groupBy(storages, ({ storage, node, shared }) => (shared ? storage : `${storage} on ${node}`))
  const rows = [...groups].map(([name, group]): ClusterRow['storages'][number] => {
    if (group.some(({ away }) => away)) return { name, tone: 'unknown', sentence: 'expected to be away' }
    if (group.some(({ active }) => active === false)) return { name, tone: 'critical', sentence: 'inactive' }
    const activeStorage = group.find(({ active, totalBytes }) => active === true && totalBytes > 0)
    if (activeStorage === undefined) return { name, tone: 'unknown', sentence: 'unknown' }
    const ratio = activeStorage.usedBytes / activeStorage.totalBytes
    const sentence = formatUsage(activeStorage.usedBytes, activeStorage.totalBytes)
    return {
      name,
      tone: activeStorage.full === true ? 'warning' : 'ok',
      sentence,
      usedRatio: Math.floor(ratio * 100) / 100,
    }
  })
  // The page shows only the first few storages, so sort unhealthy ones first and then by usage, highest first.
  const unhealthyRank = ({ tone }: StatusMessage) => Number(tone === 'critical' || tone === 'warning')
  return rows.sort((a, b) => unhealthyRank(b) - unhealthyRank(a) || (b.usedRatio ?? -1) - (a.usedRatio ?? -1))
}

/** Returns the alert rows. Alerts that are neither acknowledged nor muted come first, ordered by severity. */
export function buildAlertRows(
  firing: readonly Incident[],
  findRemedies: (incident: Incident) => Pick<AlertRow, 'remedy' | 'restart' | 'downAfterOffers'>,
): AlertRow[] {
  const handledRank = ({ acknowledged, muted }: Incident) => Number(acknowledged !== undefined || muted !== undefined)
  return firing
    .toSorted((a, b) => handledRank(a) - handledRank(b) || compareSeverity(a, b))
    .map((incident) => ({
      id: incident.id,
      severity: incident.severity,
      name: incident.labels.alertname ?? '',
      summary: getAlertSummary(incident),
      started: incident.startsMs,
      host: incident.labels.host,
      acknowledgedBy: incident.acknowledged?.by,
      muted: incident.muted?.ignored ? 'ignore' : incident.muted?.by,
      silenceId: incident.muted?.by === 'silence' && !incident.muted.ignored ? incident.muted.id : undefined,
      ...findRemedies(incident),
      ignorable: findIgnorableSubject(incident),
      matchers: buildSilenceMatchers(incident.labels),
    }))
}

/** Rewords the row of an alert if the site has only one node. */
export function fitToSingleNode(state: State, row: AlertRow): AlertRow {
  if (findSingleNodeCluster(state) === undefined) return row
  const ignorable = row.ignorable === 'cluster' ? 'node' : row.ignorable
  return { ...row, summary: wordForSingleNode(state, row.summary), ignorable }
}

/** Lists the problems with delivering notifications. They are critical if all configured channels are failing. */
export function listDeliveryWarnings(summary: AlertingSummary): StatusMessage[] {
  const tone = summary.channels > 0 && summary.failing.length >= summary.channels ? 'critical' : 'warning'
  return listDeliveryProblems(summary).map((text) => ({
    tone,
    sentence: `${capitalize(text)}.`,
  }))
}
