import type { State } from '../state/types.ts'
import { isReached } from '../time.ts'
import { isGuestPending, isHeldByPlan, isIdle } from './plan-progress.ts'
import { activePowerOutage } from './supply.ts'

/** What the power failure plan has taken out of service in one cluster. The checks raise no alerts about it. */
export type PowerPlanImpact = {
  /**
   * True while the plan is taking nodes down or bringing them back, which disturbs quorum, storage and jobs on all
   * nodes. It ends when the plan has reported that it waits in vain.
   */
  readonly isClusterDisturbed: boolean
  readonly nodes: ReadonlySet<string>
  /** The IDs of the guests, such as `qemu/100`. */
  readonly guests: ReadonlySet<string>
}

export function findPowerPlanImpact(state: State, cluster: string): PowerPlanImpact | undefined {
  const outage = activePowerOutage(state)
  if (outage === undefined || outage.dryRun) return undefined
  const hosts = Object.values(outage.hosts).filter((host) => host.cluster === cluster && isHeldByPlan(host))
  const guests = Object.values(outage.guests).filter((guest) => guest.cluster === cluster && isGuestPending(guest))
  const isStartingGuests = guests.some(
    ({ host = '', heldUp }) => outage.hosts[host]?.step === 'on' && heldUp !== 'start',
  )
  // A cluster that is still without quorum is waiting for its battery to charge, or for a node that comes later.
  const isOverdue = outage.notBackReported === true && state.powerSites[cluster]?.trusted === true
  const nodes = new Set(hosts.map(({ node }) => node))
  const guestsOnNodes = state.powerSites[cluster]?.guests.filter(({ node }) => nodes.has(node)) ?? []
  return {
    isClusterDisturbed: !isOverdue && (isStartingGuests || hosts.some(({ lateReported }) => lateReported !== true)),
    nodes,
    guests: new Set([...guests, ...guestsOnNodes].map(({ guest }) => guest)),
  }
}

/**
 * Reports whether the plan is shutting a node down before HA has released its watchdog. The last nodes then lose quorum
 * and their locks. An LRM without active services still closes its watchdog when it stops (PVE/HA/LRM.pm).
 */
export function isHaLockLossExpected(state: State, name = ''): boolean {
  const outage = activePowerOutage(state)
  const host = outage?.hosts[name]
  if (host === undefined || outage?.clusters[host.cluster]?.ha !== 'quieting') return false
  return host.step === 'shutting-down' || (host.ready === true && outage.stages[host.stage]?.committedAt !== undefined)
}

/**
 * Reports whether a host is in service although the plan has a lease on it. On battery, the plan leases all of its
 * hosts, which explains nothing that goes wrong on them.
 */
export function isMerelyLeased(state: State, host: string): boolean {
  const outage = activePowerOutage(state)
  const progress = outage?.phase === 'on-battery' ? outage.hosts[host] : undefined
  const live = state.liveHosts[host]
  if (outage === undefined || progress === undefined || live === undefined || !isIdle(progress)) return false
  // A host that turns wedged on battery may be shutting down for upsmon.
  const wasWedgedBefore = live.verdict === 'wedged' && isReached(live.verdictSince, outage.startedAt)
  if (live.verdict !== 'up' && live.guestReply === undefined && !wasWedgedBefore) return false
  return !Object.values(state.requests).some(
    ({ target, purpose }) => target === host && (purpose === 'maintenance' || purpose === 'update'),
  )
}
