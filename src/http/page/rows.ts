import type { AlertingSummary } from '../../api/alerts.ts'
import type { Cluster, ClusterStorage } from '../../api/cluster.ts'
import {
  type AlertRow,
  type ClusterRow,
  compareTones,
  type DeviceRow,
  type HostRow,
  matchersOf,
  type OutletRow,
  type ServerTimeMs,
  type StatusMessage,
  type Tone,
} from '../../api/page.ts'
import type { Outlet } from '../../api/power.ts'
import type { Status } from '../../api/status.ts'
import type { FutureTime, PastTime } from '../../api/values.ts'
import {
  type Colorizer,
  describeCeph,
  describeClusterState,
  describeHa,
  describeQdeviceFailure,
  guestsLine,
  isHaUnused,
} from '../../api/words/cluster.ts'
import { formatUsage } from '../../api/words/format.ts'
import { deviceState, outletRemarks } from '../../api/words/power.ts'
import { deliveryProblems } from '../../api/words/status.ts'
import { ALERT_SEVERITIES, type Incident } from '../../core/alert-catalog/types.ts'
import { summaryOf } from '../../core/alerts/incidents/incident.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import type { At } from '../../core/time.ts'
import { clusterOf } from '../views/cluster.ts'
import { mapDefined } from '../views/moments.ts'

const CLOCK_STEP_MS = 2_000

/**
 * Converts a time to a timestamp that is stable between refreshes, but still gives the true age after the wall clock
 * was changed.
 */
export function toStableTimestamp(time: PastTime | FutureTime, now: At): ServerTimeMs {
  const measured = now.wallMs + ('inMs' in time ? time.inMs : -time.agoMs)
  const recorded = Date.parse(time.at)
  return recorded + Math.round((measured - recorded) / CLOCK_STEP_MS) * CLOCK_STEP_MS
}

export function compareByTone(one: { readonly tone: Tone }, other: { readonly tone: Tone }): number {
  return compareTones(one.tone, other.tone)
}

/** Returns a ratio in steps of one per cent, so that a row does not change with every poll. */
export function roundedRatio(part: number, whole: number): number | undefined {
  return whole > 0 ? Math.round((100 * part) / whole) / 100 : undefined
}

export function deviceRows({ devices }: Status, outlets: readonly Outlet[]): DeviceRow[] {
  const ofDevice = Map.groupBy(outlets, ({ device }) => device)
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
        : [deviceState(device), ...(device.faults ?? []).map(({ sentence }) => sentence)].join(' · '),
      replaced,
      stale,
      outlets: (ofDevice.get(device.name) ?? []).map(outletRow),
    }
  })
  return rows.sort(compareByTone)
}

function outletRow(of: Outlet): OutletRow {
  const { device, outlet, host, state, watts, overLimit } = of
  const names = { outlet, target: `${device}/${outlet}`, label: of.label ?? of.alias, host }
  // The device's own timer is only a fallback, and would be a second countdown for the same power cycle.
  const remarks = outletRemarks({ ...of, deviceTimer: undefined })
  return { ...names, state, watts, overLimit, protected: of.protected, remarks }
}

export function clusterRow(model: ClusterModel, hosts: readonly HostRow[]): ClusterRow {
  const cluster = clusterOf(model)
  const { name, trusted, nodes, ha, ceph } = cluster
  const planned = new Set(
    hosts.flatMap((host) => (host.cluster === name && host.tone === 'info' ? [host.node?.name] : [])),
  )
  const [weakGuest] = cluster.quorum?.unrecoverableGuests ?? []
  const weakNode = model.guests.find(({ vmid }) => weakGuest?.endsWith(`(${vmid})`))?.node
  return {
    id: name,
    trusted,
    tone: cluster.troubles?.[0]?.severity ?? 'ok',
    // The power failure plan gives up quorum on purpose.
    quorum: planned.size > 0 && !trusted ? { ...quorumOf(cluster), tone: 'unknown' } : quorumOf(cluster),
    weakHost: weakNode && hosts.find((host) => host.cluster === name && host.node?.name === weakNode)?.id,
    qdevice: qdeviceOf(cluster),
    ha: ha === undefined || isHaUnused(ha) ? undefined : renderWithTone((paint) => describeHa(ha, false, paint)),
    ceph: mapDefined(ceph, (health) => renderWithTone((paint) => describeCeph(health, paint))),
    guests: renderWithTone((paint) => guestsLine(cluster.guests, paint)).sentence,
    nodes: nodes.map(({ name, online }) => {
      if (!trusted || online === null) return { name, online: null, tone: 'unknown' }
      return { name, online, tone: online ? 'ok' : planned.has(name) ? 'info' : 'critical' }
    }),
    storages: storagesOf(cluster.storages),
  }
}

/** Renders a command-line sentence as plain text, with the tone of the most severe colour in it. */
function renderWithTone(words: (paint: Colorizer) => string): StatusMessage {
  const colours = new Set<string>()
  const sentence = words((colour, text) => {
    colours.add(colour)
    return text
  })
  return { tone: colours.has('red') ? 'critical' : colours.has('yellow') ? 'warning' : 'ok', sentence }
}

function quorumOf(cluster: Cluster): StatusMessage {
  if (cluster.nodes.length === 0) return { tone: 'unknown', sentence: 'has not responded yet' }
  // A single-node cluster can never survive a failure, so its quorum margin would always be shown as critical.
  if (cluster.nodes.length === 1 && cluster.trusted) return { tone: 'ok', sentence: 'is a single node' }
  // The command line uses capitals for emphasis. The page has colours and icons for that.
  const { tone, sentence } = renderWithTone((paint) => describeClusterState(cluster, paint))
  return { tone, sentence: sentence.replace(/NO QUORUM|NOT RESPONDING|CANNOT/g, (word) => word.toLowerCase()) }
}

function qdeviceOf({ quorum }: Cluster): StatusMessage | undefined {
  if (quorum === undefined || quorum.qdevice === 'none') return undefined
  return renderWithTone((paint) =>
    quorum.qdevice === 'connected' ? quorum.qdevice : describeQdeviceFailure(quorum, paint),
  )
}

function storagesOf(all: readonly ClusterStorage[]): ClusterRow['storages'] {
  const groups = Map.groupBy(all, ({ storage, node, shared }) => (shared ? storage : `${storage} on ${node}`))
  const rows = [...groups].map(([name, those]): ClusterRow['storages'][number] => {
    if (those.some(({ active }) => active === false)) return { name, tone: 'critical', sentence: 'inactive' }
    const known = those.find(({ active, totalBytes }) => active === true && totalBytes > 0)
    if (known === undefined) return { name, tone: 'unknown', sentence: 'unknown' }
    const ratio = known.usedBytes / known.totalBytes
    const sentence = formatUsage(known.usedBytes, known.totalBytes)
    return {
      name,
      tone: known.full === true ? 'warning' : 'ok',
      sentence,
      usedRatio: Math.floor(ratio * 100) / 100,
    }
  })
  // The card shows only the first few storages, so unhealthy ones are sorted first, followed by the fullest.
  const hasTrouble = ({ tone }: StatusMessage) => Number(tone === 'critical' || tone === 'warning')
  return rows.sort(
    (one, other) => hasTrouble(other) - hasTrouble(one) || (other.usedRatio ?? -1) - (one.usedRatio ?? -1),
  )
}

/** Returns the alert rows. Alerts that are neither acknowledged nor muted come first, ordered by severity. */
export function alertRows(firing: readonly Incident[]): AlertRow[] {
  const seenTo = ({ acknowledged, muted }: Incident) => Number(acknowledged !== undefined || muted !== undefined)
  const loudness = ({ severity }: Incident) => ALERT_SEVERITIES.indexOf(severity)
  return firing
    .toSorted((one, other) => seenTo(one) - seenTo(other) || loudness(other) - loudness(one))
    .map((incident) => ({
      id: incident.id,
      severity: incident.severity,
      name: incident.labels.alertname ?? '',
      summary: summaryOf(incident),
      started: incident.startsMs,
      host: incident.labels.host,
      acknowledgedBy: incident.acknowledged?.by,
      muted: incident.muted?.by,
      matchers: matchersOf(incident.labels),
    }))
}

/** Lists the problems with delivering notifications. They are critical if all configured channels are failing. */
export function deliveryWarnings(brief: AlertingSummary): StatusMessage[] {
  const tone = brief.channels > 0 && brief.failing.length >= brief.channels ? 'critical' : 'warning'
  // Only known first words are capitalized, so that a server name keeps its spelling.
  const capital = (words: string) =>
    words.replace(/^(?:nobody|channel|the) /, (word) => word.charAt(0).toUpperCase() + word.slice(1))
  return deliveryProblems(brief).map((words) => ({ tone, sentence: `${capital(words)}.` }))
}
