import type { Cluster, ClusterStorage } from '../../api/cluster.ts'
import {
  type AlertRow,
  type ClusterRow,
  type DeviceRow,
  type GuestRow,
  HISTORY_BAR_ROUNDS,
  type HostRow,
  matchersOf,
  type OutletRow,
  ROUND_SYMBOLS,
  type ServerTimeMs,
  type StatusMessage,
  type TimedSentence,
  type Tone,
} from '../../api/page.ts'
import type { Outlet } from '../../api/power.ts'
import type { Host, Status } from '../../api/status.ts'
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
import { hostRemarks, hostSortRank } from '../../api/words/status.ts'
import { ALERT_SEVERITIES, type Incident } from '../../core/alert-catalog/types.ts'
import { summaryOf } from '../../core/alerts/incidents/incident.ts'
import { hostsByNode, matchedHosts } from '../../core/cluster/matching.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { hostOf } from '../../core/power/arbiter.ts'
import { hostWatts } from '../../core/queries/host-watts.ts'
import type { State } from '../../core/state/types.ts'
import type { At } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { clusterOf, guestCountSummaryOf } from '../views/cluster.ts'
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

const TONES_BY_SEVERITY: readonly Tone[] = ['critical', 'warning', 'unknown', 'ok']

export function compareByTone(one: { readonly tone: Tone }, other: { readonly tone: Tone }): number {
  return TONES_BY_SEVERITY.indexOf(one.tone) - TONES_BY_SEVERITY.indexOf(other.tone)
}

export function hostRows(daemon: Daemon, status: Status, models: readonly ClusterModel[], now: At): HostRow[] {
  const state = daemon.state()
  const nodes = nodesByHost(state, models)
  const handsOff = status.requests.filter(({ goal }) => goal === 'hands-off')
  const held = new Set(handsOff.map(({ purpose, target }) => `${purpose} ${target}`))
  return status.hosts
    .map((host) => ({ host, remarks: hostRemarks(host) }))
    .sort((one, other) => hostSortRank(one.host, one.remarks) - hostSortRank(other.host, other.remarks))
    .map(({ host, remarks }) => ({
      id: host.name,
      address: host.address,
      cluster: host.cluster,
      verdict: host.verdict,
      tone: toneOf(host),
      since: mapDefined(host.since, (since) => toStableTimestamp(since, now)),
      answers: (daemon.histories?.replies(host.name, HISTORY_BAR_ROUNDS) ?? [])
        .map((replies) => ROUND_SYMBOLS[replies])
        .join(''),
      watts: mapDefined(hostOf(state, host.name), (policy) => hostWatts(state, policy)),
      cycles: host.outage?.cycles ?? 0,
      maxCycles: host.maxCycles,
      watchedOnly: host.watchedOnly,
      lockedOut: host.lockout !== undefined,
      paused: held.has(`operator ${host.name}`),
      inMaintenance: held.has(`maintenance ${host.name}`),
      remarks,
      next: nextStepOf(host, now),
      node: nodes.get(host.name),
    }))
}

export function nextStepOf({ next }: Host, now: At): TimedSentence | undefined {
  return mapDefined(next, ({ sentence, due }) => ({
    sentence,
    due: mapDefined(due, (at) => toStableTimestamp(at, now)),
  }))
}

function toneOf({ verdict, failures, lockout, mapping }: Host): Tone {
  if (verdict !== 'up') return verdict === 'unknown' ? 'unknown' : 'critical'
  return failures > 0 || lockout !== undefined || mapping.suspect !== undefined ? 'warning' : 'ok'
}

function nodesByHost(state: State, models: readonly ClusterModel[]): Map<string, string> {
  const pairs = models.flatMap(({ cluster, nodes }) => [...hostsByNode(nodes, matchedHosts(state, cluster))])
  return new Map(pairs.map(([node, host]) => [host, node]))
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
        ? 'not the pinned device'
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
  return { ...names, state, watts, overLimit, protected: of.protected, remarks: outletRemarks(of) }
}

export function clusterRow(model: ClusterModel): ClusterRow {
  const cluster = clusterOf(model)
  const { name, trusted, nodes, ha, ceph } = cluster
  const troubles = (cluster.troubles ?? []).map(({ severity, sentence }) => ({ tone: severity, sentence }))
  return {
    id: name,
    trusted,
    tone: troubles[0]?.tone ?? 'ok',
    quorum: quorumOf(cluster),
    qdevice: qdeviceOf(cluster),
    ha: ha === undefined || isHaUnused(ha) ? undefined : renderWithTone((paint) => describeHa(ha, false, paint)),
    ceph: mapDefined(ceph, (health) => renderWithTone((paint) => describeCeph(health, paint))),
    guests: renderWithTone((paint) => guestsLine(cluster.guests, paint)).sentence,
    nodes: nodes.map((node) => ({ name: node.name, online: trusted ? node.online : null })),
    storages: storagesOf(cluster.storages),
    troubles,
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
  return renderWithTone((paint) => describeClusterState(cluster, paint))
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
  return rows.sort(compareByTone)
}

export function guestRows(model: ClusterModel): GuestRow[] {
  const { cluster, guests } = model
  const down = new Set(guestCountSummaryOf(model).down)
  return guests
    .filter(({ id }) => down.has(id))
    .map(({ id, vmid, name, node }) => ({ id: `${cluster}/${id}`, cluster, vmid, name, node }))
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
