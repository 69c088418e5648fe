import type { GuardCode, Hold } from '../codes.ts'
import { decide } from '../decide.ts'
import { formatDurationText, formatList } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import { findHostPolicy, findTargetOperation } from '../power/arbiter.ts'
import { cachedUnresponsiveHosts, type Explanation, explainHost } from '../recovery/explain.ts'
import { describeAction } from '../state/features/cluster-actions.ts'
import type { Verdict } from '../state/features/evidence.ts'
import { type Command, outletKey } from '../state/features/power.ts'
import type { Effect, Event, State } from '../state/types.ts'
import { elapsedMs, type Instant } from '../time.ts'
import type { StateSnapshot } from './snapshot.ts'

/** A preview of what the watchdog would do and why. It is computed by the real decision code, without side effects. */
export type Plan = {
  readonly at: Instant
  readonly mode: 'dry-run' | 'act'
  readonly hosts: readonly HostPlan[]
  /** The events that the next decision would report. */
  readonly events: readonly Event[]
  /** Descriptions of the side effects that the next decision would trigger. */
  readonly does: readonly string[]
  /**
   * Milliseconds until the next scheduled decision, or undefined if the watchdog would wait for the next probe round.
   */
  readonly againInMs?: number
}

export type HostPlan = {
  readonly host: string
  readonly verdict: Verdict
  readonly sentence: string
  /** The safety guards that block a power cycle. The list is empty for a healthy host. */
  readonly refusals: readonly Hold<GuardCode>[]
  readonly next: Explanation['next']
}

/** Runs one decision on a saved state, without changing or sending anything. */
export function previewNextDecision({ state, at }: StateSnapshot): Plan {
  const decision = decide(state, { kind: 'wake' }, at)
  const againInMs = decision.wakeAt === undefined ? undefined : elapsedMs(at, decision.wakeAt)
  return {
    at,
    mode: state.policy.mode,
    hosts: state.policy.hosts.map(({ name }) => planHost(state, name, at)),
    events: decision.events,
    does: decision.effects.map(describeEffect),
    againInMs,
  }
}

function planHost(state: State, name: string, at: Instant): HostPlan {
  const explanation = explainHost(state, name, at) as Explanation
  const host = findHostPolicy(state, name)
  const liveHost = state.liveHosts[name]
  const isDead = liveHost?.verdict === 'down' || liveHost?.verdict === 'wedged'
  const shouldCheckGuards = host !== undefined && isDead && findTargetOperation(state, name) === undefined
  return {
    host: name,
    verdict: explanation.verdict,
    sentence: explanation.sentence,
    refusals: shouldCheckGuards
      ? listPowerCutHolds(state, host, 'recovery', at, undefined, cachedUnresponsiveHosts(state))
      : [],
    next: explanation.next,
  }
}

function describeEffect(effect: Effect): string {
  switch (effect.kind) {
    case 'command':
      return describeCommand(effect.command)
    case 'probe':
      return `probe ${formatList(effect.hosts)} again, in addition to the regular checks`
    case 'wake-on-lan':
      return `send a Wake-on-LAN packet to ${effect.host} (${effect.mac})`
    case 'breadcrumb-remove':
      return `remove the record of the outlets that ${effect.operation} turned off, because they no longer need to be turned back on`
    case 'action':
      return describeAction(effect.action)
    case 'update-action':
      return `${effect.action.work.do} for the update of ${effect.action.host}`
    case 'repair-action':
      if (effect.action.request.do === 'start-service')
        return describeAction({ ...effect.action.request, cluster: effect.action.cluster })
      return `${effect.action.request.do} on ${effect.action.request.node}, to bring a lost guest back`
    case 'answer':
      return `answer: ${effect.sentence}`
  }
}

function describeCommand({ op, ref, armSeconds }: Command): string {
  const key = outletKey(ref)
  switch (op) {
    case 'identify':
      return `identify ${ref.device} and read outlet ${ref.outlet}`
    case 'read':
      return `read outlet ${key}`
    case 'arm':
      return `arm the built-in timer on ${ref.device} to turn outlet ${ref.outlet} on after ${formatDurationText((armSeconds ?? 0) * 1000)}`
    case 'disarm':
      return `disarm the built-in timer on ${ref.device} for outlet ${ref.outlet}`
    case 'off':
      return `turn outlet ${key} OFF`
    case 'on':
      return `turn outlet ${key} ON`
  }
}
