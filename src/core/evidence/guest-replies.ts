import { runsWatchdog } from '../dependencies/queries.ts'
import { getPresence } from '../power/presence/presence.ts'
import { getRescueWaitMs } from '../queries/network-rescue.ts'
import type { Draft } from '../state/draft.ts'
import type { Evidence } from '../state/features/evidence.ts'
import type { GuestReply, NodeWitnesses } from '../state/features/witnesses.ts'
import { getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { Input, LiveHostState, State } from '../state/types.ts'
import { DAY_MS, elapsedMs, type Instant } from '../time.ts'
import { isRouteToHostInDoubt } from './own-network.ts'

// This file decides when the guests of a silent node are asked, and what their replies mean for it.

const RENEW_AFTER_MS = DAY_MS
/** After this long without a reply, their addresses may belong to other machines. */
const EXPIRY_MS = 2 * DAY_MS

export const isRenewalDue = ({ confirmedAt }: NodeWitnesses, now: Instant) =>
  elapsedMs(confirmedAt, now) >= RENEW_AFTER_MS

export function recordWitnesses(draft: Draft, { host, node, list }: Extract<Input, { kind: 'witnesses-found' }>): void {
  draft.updateHostRecord(host, { witnesses: list.length === 0 ? undefined : { node, list, confirmedAt: draft.now } })
}

/** Keeps the witnesses of a node that stays out of reach for days, for as long as they respond. */
export function renewWitnesses(draft: Draft, host: string): void {
  const witnesses = draft.state.hosts[host]?.witnesses
  if (witnesses !== undefined && isRenewalDue(witnesses, draft.now))
    draft.updateHostRecord(host, { witnesses: { ...witnesses, confirmedAt: draft.now } })
}

/**
 * Returns the witnesses of a host whose last round was silent. Those of a host that is left off are asked only by a final
 * probe. The watchdog's own host needs none, and its guests would reply even through a dead network card.
 */
export function findWitnessesToAsk(
  state: State,
  host: HostPolicy,
  isFinalProbe: boolean,
  now: Instant,
): NodeWitnesses | undefined {
  if (!state.liveHosts[host.name]?.failures) return undefined
  const witnesses = state.hosts[host.name]?.witnesses
  if (witnesses === undefined || elapsedMs(witnesses.confirmedAt, now) >= EXPIRY_MS) return undefined
  if (runsWatchdog(state, host.name) === 'yes') return undefined
  const { excuse, stop, power } = getPresence(state, host, now)
  const isOff = excuse === 'left-off' && (stop !== undefined || power.shows !== 'running')
  return isOff && !isFinalProbe ? undefined : witnesses
}

export function toGuestReply(evidence: Evidence | undefined): GuestReply | undefined {
  const title = evidence?.guests?.replied
  return title === undefined ? undefined : { title, missedRounds: 0 }
}

/** Follows the replies through a round in which the node was silent. Like the node, its guests may miss a few rounds. */
export function followGuestReply(
  before: GuestReply | undefined,
  evidence: Evidence | undefined,
  threshold: number,
): GuestReply | undefined {
  const reply = toGuestReply(evidence)
  if (reply !== undefined || before === undefined) return reply
  const missedRounds = before.missedRounds + 1
  return missedRounds < threshold ? { ...before, missedRounds } : undefined
}

/**
 * Reports whether a silent node whose guests reply counts as wedged, which calls its owner. That waits while the node may
 * restore its address by itself, and while the fault may lie in the watchdog's own network.
 */
export function isWedgedBehindGuests(state: State, host: HostPolicy, before: LiveHostState, now: Instant): boolean {
  const { outage } = state.hosts[host.name] ?? {}
  // The stored verdict keeps a restart of the watchdog from beginning that wait again.
  if (before.verdict === 'wedged' || (outage?.verdict === 'wedged' && outage.recoveredAt === undefined)) return true
  if (getRoundState(state).isolatedSince !== undefined || isRouteToHostInDoubt(state, host, now)) return false
  const downMs = before.verdict === 'down' ? elapsedMs(before.verdictSince, now) : 0
  return downMs >= getRescueWaitMs(state, host)
}

/** Returns a clause that follows "it" or the name of the node. */
export function describeGuestReply({ title }: GuestReply): string {
  return `does not respond at its address, but its guest ${title} does`
}
