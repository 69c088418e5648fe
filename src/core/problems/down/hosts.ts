import type { AlertNames } from '../../alert-catalog/names.ts'
import { getDependencies, listLostServices, listServices } from '../../dependencies/queries.ts'
import { MAX_STOP_DURATION_MS } from '../../power/presence/presence.ts'
import { activeUpdateRun, currentHost } from '../../queries/active-update.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { hostsShutDownByPlan } from '../../queries/plan-progress.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { getRoundState } from '../../state/initial.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex } from '../../state/policy-index.ts'
import { listRequests } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import type { ProblemAlert, Site } from '../types.ts'
import {
  assessRecovery,
  findHostStanding,
  type HostFailure,
  type HostStanding,
  isRepairExpected,
  isWakingAfterBlackout,
  measureRebootMs,
} from './host-standing.ts'
import { isSelfFenceHandled } from './self-fence.ts'
import type { DownIndex, Observation } from './types.ts'

// This file finds the hosts that are down.

type Finding = Pick<Observation, 'sinceMs'> & Partial<Pick<Observation, 'by' | 'repair' | 'excusedMs'>>

const HOST_DOWN_ALERTS: AlertNames = ['ProxmoxHostDown', 'ProxmoxHostWedged', 'PveNodeOffline']
/** A ring is sent within this time of its deadline. */
const RING_DELAY_MS = 30_000

export function observeHosts(site: Site, alerts: readonly ProblemAlert[], known: DownIndex): readonly Observation[] {
  const { state } = site
  const alertsByHost = Map.groupBy(
    alerts.filter(({ name }) => HOST_DOWN_ALERTS.includes(name)),
    ({ labels }) => labels.host ?? nodeToHostName(state, labels.cluster, labels.node ?? ''),
  )
  return state.policy.hosts.flatMap((host): Observation[] => {
    const key = `host/${host.name}`
    // A node that is about to reset itself needs no further confirmation.
    const isConfirmed = ({ isPending }: ProblemAlert) => !isPending || isSelfFenceHandled(site, host.name)
    const reports = alertsByHost.get(host.name)?.filter(isConfirmed) ?? []
    if (isResponding(site, host.name) && reports.length === 0) return []
    const finding = examineHost(site, host, known.get(key)?.sinceMs ?? reports[0]?.startsMs)
    if (finding === undefined) return []
    const alerts = reports.map(({ fingerprint }) => fingerprint)
    return [{ key, kind: 'host', host: host.name, by: 'failure', repair: 'expected', alerts, ...finding }]
  })
}

const isResponding = ({ state }: Site, host: string) => state.liveHosts[host]?.verdict === 'up'

/** `knownMs` is set if the host is already known to be down. It then stays so until it responds and is in its cluster. */
function examineHost(site: Site, host: HostPolicy, knownMs: number | undefined): Finding | undefined {
  const { state, now } = site
  const requests = listHostRequests(site, host.name)
  if (hostsShutDownByPlan(state)?.has(host.name))
    return { by: 'plan', sinceMs: now.wallMs, repair: hasHungWithOwnHub(site, host) ? 'none' : 'expected' }
  if (requests.some(({ purpose }) => purpose === 'update')) return findFailedUpdateReboot(site, host.name)
  const standing = findHostStanding(site, host, requests)
  if (standing?.kind === 'failed') {
    const repair = mayComeBack(site, host, standing) ? 'expected' : 'none'
    return { sinceMs: standing.sinceMs, repair, excusedMs: -measureHeadStartMs(site, standing) }
  }
  if (standing?.kind === 'booting' && isWakingAfterBlackout(state, host.name)) return { sinceMs: standing.sinceMs }
  return knownMs === undefined || isWork(standing) ? undefined : { sinceMs: knownMs }
}

/** The clock of a reboot starts when its services stop, which can be minutes before the probes call the host wedged. */
function measureHeadStartMs(site: Site, { liveHost, sinceMs }: HostFailure): number {
  const rebootMs = measureRebootMs(site, liveHost) ?? Infinity
  return rebootMs < MAX_STOP_DURATION_MS ? Math.max(0, rebootMs + RING_DELAY_MS - measureSinceMs(site, sinceMs)) : 0
}

const isWork = (standing: HostStanding | undefined) =>
  standing !== undefined && standing.kind !== 'failed' && standing.kind !== 'booting'

function findFailedUpdateReboot({ state }: Site, name: string): Finding | undefined {
  const run = activeUpdateRun(state)
  const current = run && currentHost(run)
  const hasFailed = current?.host === name && current.step === 'booting' && (current.reboot?.cycles ?? 0) > 0
  return hasFailed ? { sinceMs: current.since.wallMs } : undefined
}

function mayComeBack(site: Site, host: HostPolicy, { liveHost }: HostFailure): boolean {
  if (isCutOff(site, host.name)) return true
  // Recovery leaves the host to the plan, which will start it after the power failure if it can switch its outlet.
  if (listHostRequests(site, host.name).some(({ purpose }) => purpose === 'ups')) return !hasHungWithOwnHub(site, host)
  return isRepairExpected(assessRecovery(site, host, liveHost), liveHost)
}

/** Reports whether a host fell silent on battery without a shutdown, and took down the hub that could switch it. */
export function hasHungWithOwnHub({ state }: Site, { name, levels }: HostPolicy): boolean {
  const outage = activePowerOutage(state)
  const shutdown = outage?.hosts[name]?.shutdownAt ?? outage?.urgent ?? state.hosts[name]?.stop
  if (outage?.phase !== 'on-battery' || shutdown !== undefined || state.liveHosts[name]?.verdict !== 'down')
    return false
  const lost = listLostServices(getDependencies(state), ({ host }) => host === name)
  const isLost = (device: string) =>
    [...lost.keys()].some(({ kind, name }) => kind === 'power-device' && name === device)
  return levels.length > 0 && levels.every((outlets) => outlets.some(({ device }) => isLost(device)))
}

/** Reports whether the owner, or an update, is working on a host. */
export function isBeingWorkedOn(site: Site, name: string): boolean {
  const host = getPolicyIndex(site.state.policy).host(name)
  const requests = listHostRequests(site, name)
  if (requests.some(({ purpose }) => purpose === 'update')) return true
  const standing = host && findHostStanding(site, host, requests)
  // HA's maintenance mode stops no guest, so it does not explain one that stays down.
  return isWork(standing) && standing?.kind !== 'ha-maintenance'
}

/**
 * Reports whether a host may only be out of reach, because the watchdog has lost its network. That rings by itself, and
 * the host must not be overdue in the moment when the network returns. A router that is down with its node is no excuse.
 */
export function isCutOff(site: Site, host: string | undefined): boolean {
  const { state } = site
  if (getRoundState(state).isolatedSince === undefined || host === undefined || isResponding(site, host)) return false
  const providers = listServices(getDependencies(state), 'reference').flatMap((service) => service.providers)
  return providers.every(
    (provider) => provider.host === undefined || (isResponding(site, provider.host) && !provider.guest?.isStopped),
  )
}

export const groupRequests = memoizeByIdentity((requests: State['requests']) =>
  Map.groupBy(listRequests(requests), ({ target }) => target),
)

const listHostRequests = ({ state }: Site, host: string) => groupRequests(state.requests).get(host) ?? []
