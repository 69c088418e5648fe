import { toRecordKey } from '../../alert-catalog/names.ts'
import { CLEAN_SHUTDOWN_GRACE_MS } from '../../cluster/clean-stops.ts'
import type { GuardCode } from '../../codes.ts'
import { initialLiveHostState } from '../../evidence/observe.ts'
import { isLastingGuard, isPassingGuard } from '../../guards/remedies.ts'
import { findTargetOperation } from '../../power/arbiter.ts'
import { isHubMoving } from '../../power/moving-hub.ts'
import { isKeptOffOnRequest } from '../../power/outlets.ts'
import { getPresence } from '../../power/presence/presence.ts'
import { elapsedSinceMs } from '../../state/elapsed.ts'
import type { PowerOperation, PowerRequest } from '../../state/features/power.ts'
import { getClusterFeeds, getRoundState } from '../../state/initial.ts'
import type { HostPolicy } from '../../state/policy.ts'
import { getPolicyIndex, listHostOutlets } from '../../state/policy-index.ts'
import type { LiveHostState, State } from '../../state/types.ts'
import { elapsedMs, type Instant, isReached } from '../../time.ts'
import type { Site } from '../types.ts'
import { isServiceRetryExpected } from './closed-port.ts'
import { isSelfFenceHandled } from './self-fence.ts'

// This file tells a host that has failed from one that its owner is working on, and says how its recovery stands.

export type HostFailure = { readonly kind: 'failed'; readonly liveHost: LiveHostState; readonly sinceMs: number }

export type HostStanding =
  | HostFailure
  | { readonly kind: 'maintenance'; readonly request: PowerRequest }
  | { readonly kind: 'off-request' | 'operation' }
  | { readonly kind: 'booting' | 'kept-off' | 'ha-maintenance'; readonly sinceMs: number }
  | { readonly kind: 'clean-stop'; readonly hasReturned: boolean }

/**
 * `waiting` has guards that may pass, `held` has guards that have failed to pass, and `blocked` has lasting ones. With
 * `firmware`, an overdue reboot is left alone for too long to keep that from the owner.
 */
export type Recovery =
  | { readonly kind: 'switching'; readonly operation: PowerOperation }
  | { readonly kind: 'booting'; readonly sinceMs: number }
  | { readonly kind: 'firmware'; readonly untilMs: number }
  | { readonly kind: 'waking' | 'responding' | 'rebooting' | 'self-reset' | 'self-fence' | 'service-retry' }
  | { readonly kind: 'waiting' | 'held'; readonly codes: readonly GuardCode[] }
  | { readonly kind: 'blocked'; readonly codes: readonly GuardCode[]; readonly lasting: readonly GuardCode[] }

/** Other nodes and instances need this long to notice a failure, so their objections may pass until then. */
const GUARD_SETTLE_MS = 90_000

/** Returns undefined for a host that simply runs, or whose state is unknown. `requests` are those for this host. */
export function findHostStanding(
  site: Site,
  host: HostPolicy,
  requests: readonly PowerRequest[],
): HostStanding | undefined {
  const request = requests.find(({ purpose }) => purpose === 'maintenance')
  if (request !== undefined) return { kind: 'maintenance', request }
  if (requests.some(({ goal }) => goal === 'off')) return { kind: 'off-request' }
  // An operator may power-cycle or reboot a host that has already failed. That remains a failure, rather than planned
  // work, as long as an alert reports the host as down or hung.
  const isReported = (['ProxmoxHostDown', 'ProxmoxHostWedged'] as const).some((name) => {
    const record = site.state.alerts[toRecordKey(name, host.name)]
    return record?.state === 'firing' && record.overSince === undefined
  })
  const work = isReported ? undefined : (findRequestedOperation(site, host) ?? findCleanStop(site, host))
  return work ?? findHostFailure(site, host.name)
}

function findHostFailure(site: Site, host: string): HostFailure | undefined {
  const liveHost = withVerdictOfRecovery(site, host)
  if (liveHost?.verdict !== 'down' && liveHost?.verdict !== 'wedged') return undefined
  const outage = site.state.hosts[host]?.outage
  return {
    kind: 'failed',
    liveHost,
    sinceMs: (outage?.relapsedAt ?? outage?.startedAt ?? liveHost.verdictSince).wallMs,
  }
}

/** After a restart, a host whose recovery or reboot is under way keeps its stored verdict until the probes have a new one. */
function withVerdictOfRecovery(site: Site, host: string): LiveHostState | undefined {
  const { state, now } = site
  const { outage, bootGraceUntil = now } = state.hosts[host] ?? {}
  const liveHost = state.liveHosts[host]
  if (outage === undefined || outage.recoveredAt !== undefined || (liveHost?.verdict ?? 'unknown') !== 'unknown')
    return liveHost
  const stored = { ...(liveHost ?? initialLiveHostState(host, now)), verdict: outage.verdict }
  const isUnderWay = findTargetOperation(state, host) !== undefined || !isReached(bootGraceUntil, now)
  return isUnderWay || isRebooting(site, stored) ? stored : liveHost
}

/** Finds a power operation that an operator requested, or the boot or the time without power that follows it. */
function findRequestedOperation(site: Site, host: HostPolicy): HostStanding | undefined {
  const { state, now } = site
  const operation = findTargetOperation(state, host.name)
  if (operation !== undefined && operation.purpose !== 'recovery') return { kind: 'operation' }
  const outage = state.hosts[host.name]?.outage
  const isRecovery = outage !== undefined && outage.cycles > 0 && outage.recoveredAt === undefined
  const poweredMs = findBootStartMs(site, host)
  if (poweredMs !== undefined && !isRecovery) return { kind: 'booting', sinceMs: poweredMs }
  const { verdict, verdictSince = now } = state.liveHosts[host.name] ?? {}
  if (verdict === 'wedged' || !isKeptOffOnRequest(state, host)) return undefined
  return { kind: 'kept-off', sinceMs: verdictSince.wallMs }
}

/** Returns undefined unless the host is within its time to boot. */
function findBootStartMs({ state, now }: Site, { name, bootGraceMs }: HostPolicy): number | undefined {
  const until = state.hosts[name]?.bootGraceUntil
  return until === undefined || isReached(until, now) ? undefined : toWallMs(until, now) - bootGraceMs
}

function toWallMs(at: Instant, now: Instant): number {
  return at.bootId === now.bootId ? now.wallMs + at.monoMs - now.monoMs : at.wallMs
}

/**
 * Finds a reboot, a shutdown or maintenance that an operator started in Proxmox, or the absence of a host that may be
 * off. Unless the owner has left the host off, a stop is planned work only until its grace period expires.
 */
function findCleanStop({ state, now }: Site, host: HostPolicy): HostStanding | undefined {
  const { name, cluster } = host
  const peers = getClusterFeeds(state).peers[cluster]
  const liveHost = state.liveHosts[name]
  const { stop, excuse, rebootsUntil } = getPresence(state, host, now)
  const isPlannedShutdown =
    stop?.kind === 'shut-down' && stop.by !== 'owner' && elapsedMs(stop.at, now) < CLEAN_SHUTDOWN_GRACE_MS
  const hasReturned = liveHost?.verdict === 'up' && peers?.cleanStops[name] !== undefined && excuse !== undefined
  if (rebootsUntil !== undefined || isPlannedShutdown || hasReturned || excuse === 'left-off')
    return { kind: 'clean-stop', hasReturned }
  if (liveHost?.verdict !== 'up' || peers?.inMaintenance.includes(name) !== true) return undefined
  return { kind: 'ha-maintenance', sinceMs: liveHost.verdictSince.wallMs }
}

/** Reads what the real recovery and its guards have decided about a failed host. */
export function assessRecovery(site: Site, host: HostPolicy, liveHost: LiveHostState): Recovery {
  const { state, now } = site
  const operation = findTargetOperation(state, host.name)
  if (operation !== undefined) return { kind: 'switching', operation }
  if (isWakingAfterBlackout(state, host.name)) return { kind: 'waking' }
  const poweredMs = findBootStartMs(site, host)
  if (poweredMs !== undefined) return { kind: 'booting', sinceMs: poweredMs }
  if (liveHost.verdict === 'down' && liveHost.failures === 0) return { kind: 'responding' }
  if (isRebooting(site, liveHost)) return { kind: 'rebooting' }
  const codes = [...new Set(liveHost.refusals.map(({ code }) => code))]
  // An instance that is not the leader evaluates no guards.
  if (getRoundState(state).pair?.role === 'detached') codes.push('not-leader')
  const { firmwareUntil } = getPresence(state, host, now)
  const isCutDue = codes.every((code) => isPassingGuard(code) && code !== 'maintenance')
  if (firmwareUntil !== undefined && codes.includes('rebooting') && isCutDue)
    return { kind: 'firmware', untilMs: toWallMs(firmwareUntil, now) }
  if (codes.includes('self-reset')) return { kind: 'self-reset' }
  if (isSelfFenceHandled(site, host.name)) return { kind: 'self-fence' }
  if (isServiceRetryExpected(site, host, liveHost)) return { kind: 'service-retry' }
  const lasting =
    state.hosts[host.name]?.lockout === undefined ? codes.filter(isLastingGuard) : ['cycle-limit' as const]
  if (lasting.length > 0) return { kind: 'blocked', codes, lasting }
  const awaitsHub = listHostOutlets(host).some(({ device }) => isHubMoving(state, state.liveDevices[device], now))
  const mayPass =
    codes.includes('host-alive') ||
    codes.every((code) => isPassingGuard(code) || (code === 'power-device-unreachable' && awaitsHub)) ||
    elapsedMs(liveHost.refusedSince ?? now, now) < GUARD_SETTLE_MS
  return { kind: mayPass ? 'waiting' : 'held', codes }
}

/** Reports whether a wedged host has announced a reboot, and still has time to finish it. */
function isRebooting(site: Site, liveHost: LiveHostState): boolean {
  const { bootGraceMs = 0 } = getPolicyIndex(site.state.policy).host(liveHost.host) ?? {}
  return (measureRebootMs(site, liveHost) ?? Infinity) < bootGraceMs
}

/** Returns the time since the services of a wedged host stopped, if it had announced a reboot. */
export function measureRebootMs({ state, now }: Site, { host, verdict }: LiveHostState): number | undefined {
  const since = verdict === 'wedged' ? state.hosts[host]?.rebootingSince : undefined
  return since && elapsedSinceMs(state, since, now)
}

export function isRepairExpected({ kind }: Recovery, { refusals }: LiveHostState): boolean {
  if (kind === 'rebooting') return true
  if (kind === 'firmware' || kind === 'blocked' || kind === 'held') return false
  return refusals.every(({ code }) => code !== 'maintenance')
}

export function isWakingAfterBlackout({ hosts }: State, host: string): boolean {
  const { purpose, sentAt } = hosts[host]?.waking ?? {}
  return purpose === 'blackout' && sentAt !== undefined
}
