import {
  type HostHistory,
  type HostRow,
  type NodeSummary,
  PROBE_HISTORY_LENGTH,
  PROBE_RESULT_SYMBOLS,
  type ServerTimeMs,
} from '../../api/page.ts'
import type { Host, Status } from '../../api/status.ts'
import { hostSortRank, listHostWarnings } from '../../api/text/status.ts'
import { listHostsWithNodes, matchNodesToHosts } from '../../core/cluster/host-matching.ts'
import type { ClusterModel, NodeModel } from '../../core/cluster/model-types.ts'
import { nodesHoldingWatchdog } from '../../core/node-watchdog/lrm.ts'
import { findHostPolicy } from '../../core/power/arbiter.ts'
import { hostWatts } from '../../core/queries/host-watts.ts'
import { hostsShutDownByPlan } from '../../core/queries/plan-progress.ts'
import type { State } from '../../core/state/types.ts'
import { elapsedMs, HOUR_MS, type Instant } from '../../core/time.ts'
import type { Daemon } from '../../ports/daemon.ts'
import type { ArchivedSample } from '../../ports/host-archive.ts'
import { computeAvailability } from '../views/availability.ts'
import { roundedRatio, toStableTimestamp } from '../views/row-values.ts'
import { mapDefined } from '../views/timestamps.ts'

export { computeAvailability }

export function buildHostRows(
  daemon: Daemon,
  status: Status,
  models: readonly ClusterModel[],
  now: Instant,
): HostRow[] {
  const state = daemon.state()
  const nodes = nodesByHost(state, models)
  const plannedOffHosts = findPlannedOffHosts(state, status)
  const handsOffRequests = status.requests.filter(({ goal }) => goal === 'hands-off')
  const handsOffKeys = new Set(handsOffRequests.map(({ purpose, target }) => `${purpose} ${target}`))
  return status.hosts
    .map((host) => ({ host, remarks: listSetupWarnings(host) }))
    .sort((a, b) => hostSortRank(a.host, a.remarks) - hostSortRank(b.host, b.remarks))
    .map(({ host, remarks }) => {
      const node = nodes.get(host.name)
      return {
        id: host.name,
        address: host.address,
        cluster: host.cluster,
        verdict: host.verdict,
        ...getHostDisplayState(host, plannedOffHosts.has(host.name)),
        since: computeStateStartTime(daemon, host, node?.lastBoot, now),
        answers: (daemon.hostHistories?.replies(host.name, PROBE_HISTORY_LENGTH) ?? [])
          .map((replies) => PROBE_RESULT_SYMBOLS[replies])
          .join(''),
        availability: computeAvailability(daemon.archive?.days(host.name) ?? [], now),
        watts: mapDefined(findHostPolicy(state, host.name), (policy) => hostWatts(state, policy)),
        watchedOnly: host.watchedOnly,
        proved: host.recoveryProof && toStableTimestamp(host.recoveryProof.proved, now),
        lockedOut: host.lockout !== undefined,
        paused: handsOffKeys.has(`operator ${host.name}`),
        inMaintenance: handsOffKeys.has(`maintenance ${host.name}`),
        remarks: host.selfReset === undefined ? remarks : [...remarks, host.selfReset],
        next: mapDefined(host.next, ({ sentence, due }) => ({
          sentence,
          // Omit the countdown while a safety guard blocks the host's recovery. The guards are re-evaluated in every
          // probe round, so a countdown would be meaningless.
          due: host.holds.length > 0 && host.verdict !== 'up' ? undefined : due && toStableTimestamp(due, now),
        })),
        // Omit the node's statistics unless the host is responding, because Proxmox keeps reporting the load of a dead
        // node for a while.
        node:
          node &&
          (host.verdict === 'up' && host.failures === 0
            ? node.summary
            : { name: node.summary.name, fencing: 'unknown' }),
      }
    })
}

/**
 * Returns the warnings about a host's setup. Warnings about an outage are omitted, because the problem list and the
 * host's detail screen already show them.
 */
function listSetupWarnings(host: Host): string[] {
  return listHostWarnings({ ...host, lockout: undefined, outlets: [], holds: [], bootGraceUntil: undefined })
}

/** Returns the hosts that may be down on purpose, because of planned work or the power failure plan. */
function findPlannedOffHosts(state: State, { problems }: Status): ReadonlySet<string | undefined> {
  const planned = problems.filter(({ planned, kind }) => planned && kind !== 'pause').map(({ host }) => host)
  const failedHosts = new Set(
    problems.filter(({ planned, kind }) => !planned && kind === 'host').map(({ host }) => host),
  )
  return new Set([...planned, ...(hostsShutDownByPlan(state) ?? [])].filter((host) => !failedHosts.has(host)))
}

function getHostDisplayState(
  { verdict, failures, lockout, mapping }: Host,
  isPlanned: boolean,
): Pick<HostRow, 'state' | 'tone'> {
  if (verdict === 'unknown') return { state: verdict, tone: 'unknown' }
  if (isPlanned && (verdict !== 'up' || failures > 0)) return { state: 'offline', tone: 'info' }
  if (verdict !== 'up') return { state: verdict, tone: 'critical' }
  if (failures > 0) return { state: 'no reply', tone: 'warning' }
  return { state: verdict, tone: lockout !== undefined || mapping.suspect !== undefined ? 'warning' : 'ok' }
}

type BootTime = { readonly wallMs: ServerTimeMs; readonly readAt: Instant }

/**
 * Returns the time at which a host entered the state shown on the page. If the host is up and its boot time is known,
 * the boot time is returned.
 */
function computeStateStartTime(
  daemon: Daemon,
  host: Host,
  booted: BootTime | undefined,
  now: Instant,
): ServerTimeMs | undefined {
  const since = mapDefined(host.since, (at) => toStableTimestamp(at, now))
  if (host.verdict !== 'up') return since
  if (host.failures > 0) return mapDefined(host.lastLife, (at) => toStableTimestamp(at, now))
  // Use the boot time only if it was read after the host came back up. An earlier reading may be from the previous
  // boot.
  const isCurrentBoot = booted !== undefined && elapsedMs(booted.readAt, now) <= (host.since?.agoMs ?? 0)
  return isCurrentBoot ? booted.wallMs : (daemon.archive?.upSinceMs(host.name) ?? since)
}

function nodesByHost(state: State, models: readonly ClusterModel[]) {
  const found = new Map<string, { summary: NodeSummary; lastBoot?: BootTime }>()
  for (const model of models) {
    const hosts = matchNodesToHosts(model.nodes, listHostsWithNodes(state, model.cluster))
    const runningGuestsByNode = Map.groupBy(
      model.guests.filter((guest) => guest.running && guest.frozen === undefined),
      ({ node }) => node,
    )
    const nodesWithWatchdog = new Set(nodesHoldingWatchdog(model))
    for (const node of model.nodes) {
      const host = hosts.get(node.name)
      if (host === undefined) continue
      const { name, own, resourceRow, online } = node
      const load = own?.fresh === true ? own.value : resourceRow
      const summary: NodeSummary = {
        name,
        cpuRatio: load && roundedRatio(load.cpuRatio, 1),
        memoryRatio: load && roundedRatio(load.memoryBytes, load.memoryMaxBytes),
        guests: online === true ? (runningGuestsByNode.get(name)?.length ?? 0) : undefined,
        fencing: getFencingState(node, model, nodesWithWatchdog.has(name)),
      }
      found.set(host, {
        summary,
        lastBoot: own && { wallMs: own.at.wallMs - own.value.uptimeS * 1000, readAt: own.at },
      })
    }
  }
  return found
}

function getFencingState(
  { name, online }: NodeModel,
  { ha }: ClusterModel,
  holdsWatchdog: boolean,
): NodeSummary['fencing'] {
  if (online !== true || ha?.fresh !== true) return 'unknown'
  // The node that runs the HA manager also has an armed watchdog, even if it runs no HA services.
  if (
    holdsWatchdog ||
    (ha.value.armed !== 'disarmed' && ha.value.armed !== 'standby' && ha.value.master?.node === name)
  )
    return 'armed'
  return ha.value.armed === 'disarmed' || ha.value.armed === 'disarming' ? 'disarmed' : 'idle'
}

/**
 * Returns a host's response times and power readings for the last `spanMs`. If the span is an hour or less, there is
 * one sample per probe round. Otherwise the samples are 30-minute averages. Averages are also used for the time before
 * the watchdog started.
 */
export function buildHostHistory(daemon: Daemon, host: string, spanMs: number): HostHistory {
  const now = daemon.now()
  // Derive each sample's time from its age, so that the samples stay in order even if the wall clock was changed.
  const rounds = (spanMs > HOUR_MS ? [] : (daemon.hostHistories?.samples(host) ?? [])).map(({ at, ...values }) => ({
    ...values,
    wallMs: Math.round(now.wallMs - elapsedMs(at, now)),
  }))
  // After a watchdog restart, the last 30-minute average may overlap the first samples of the new process. Clear the
  // values of that average, so that the chart shows the restart as a gap.
  const firstMs = rounds[0]?.wallMs ?? Number.POSITIVE_INFINITY
  const archivedSamples = (daemon.archive?.samples(host) ?? [])
    .filter(({ wallMs }) => wallMs < Math.min(firstMs, now.wallMs))
    .map((sample): ArchivedSample => (sample.wallMs + HOUR_MS / 2 > firstMs ? { wallMs: sample.wallMs } : sample))
  const samples = [...archivedSamples, ...rounds].filter(({ wallMs }) => wallMs >= now.wallMs - spanMs)
  return {
    timesS: samples.map(({ wallMs }) => wallMs / 1000),
    answerMs: samples.map(({ responseTimeMs }) => responseTimeMs ?? null),
    watts: samples.map(({ watts }) => watts ?? null),
  }
}
