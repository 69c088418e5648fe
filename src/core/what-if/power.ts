import { peersView } from '../cluster/feeds.ts'
import type { ClusterViews, NodeView } from '../cluster/types.ts'
import type { GuardCode } from '../codes.ts'
import { hostNowOf, observeReferences, REFERENCE_PREFIX } from '../evidence/observe.ts'
import { refusalsFor } from '../guards/evaluate.ts'
import { BLOCKED_BECAUSE } from '../guards/reasons.ts'
import { isAlive } from '../guards/storm.ts'
import { durationText, list } from '../phrase.ts'
import { firstUsableDeviceLevel } from '../power/level.ts'
import { hasFailedToBootInTest, lastMeasuredMs, lastProofOf } from '../queries/proofs.ts'
import { Draft } from '../state/draft.ts'
import type { Evidence, ProbeOutcome } from '../state/features/evidence.ts'
import { outletKey } from '../state/features/power.ts'
import { feedsOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type At, later } from '../time.ts'
import type { RecoveryOutlook, Statement, WhatIfCluster, WhatIfInput } from './types.ts'

/** A hypothetical host failure, including everything that is unavailable while the host is down. */
export type Failure = {
  readonly host: HostPolicy
  readonly place?: { readonly cluster: WhatIfCluster; readonly node: string; readonly keepsQuorum: boolean }
  readonly isLost: (address: string) => boolean
  /** Whether the watchdog runs in a guest of the host, and HA restarts that guest on another node. */
  readonly movesWatchdog: boolean
}

/** The guards that clear by themselves, and therefore only delay a power cycle. */
const TEMPORARY_GUARDS: readonly GuardCode[] = [
  'startup-grace',
  'boot-grace',
  'cycle-in-flight',
  'ha-transition',
  'former-leader',
]

/** Predicts the recovery of a host by evaluating the guards against a copy of the state in which the host is down. */
export function predictRecovery(input: WhatIfInput, failure: Failure): RecoveryOutlook {
  const { state, now } = input
  const { host } = failure
  const measured = (time: 'noticeMs' | 'readyMs' | 'bootMs') => lastMeasuredMs(state, host.name, time)
  const noticeMs = measured('noticeMs') ?? state.policy.failureThreshold * state.policy.intervalMs
  const bootMs = measured('readyMs') ?? measured('bootMs')
  const verdict = state.hostsNow[host.name]?.verdict
  const isDown = verdict === 'down' || verdict === 'wedged'
  const after = isDown ? state : stateAfter(input, failure, noticeMs)
  const holds = refusalsFor(after, host, 'recovery', now)
  const level = firstUsableDeviceLevel(after, host, 0, 'recovery') ?? 0
  const isBlocked = holds.some(({ code }) => !TEMPORARY_GUARDS.includes(code))
  const isDelayed = holds.length > 0 || failure.movesWatchdog
  const outcome = isDown ? 'already-down' : isBlocked ? 'blocked' : isDelayed ? 'delayed' : 'power-cycle'
  const backMs = noticeMs + (host.rescueWaitMs ?? 0) + host.offHoldMs + (bootMs ?? host.bootGraceMs)
  return {
    outcome,
    noticeMs,
    backMs: outcome === 'power-cycle' ? backMs : undefined,
    isMeasured: bootMs !== undefined,
    outlets: (host.levels[level] ?? []).map(outletKey),
    holds,
  }
}

/**
 * Returns the state as it would be once the watchdog has noticed the failure. The failure is backdated instead of
 * advancing the clock.
 */
function stateAfter({ state, now, path }: WhatIfInput, failure: Failure, noticeMs: number): State {
  const { host, isLost } = failure
  const draft = new Draft(state, now)
  // Hosts that are guests of the failed host fail with it. Hosts that merely share its address, for example behind a
  // proxy, are not assumed to fail.
  const dead = state.policy.hosts.filter(
    (each) => each === host || (each.address !== host.address && isLost(each.address)),
  )
  for (const each of dead) markDown(draft, each)
  for (const { what, name, addresses } of path.relied) {
    const device = what === 'power-device' ? state.devicesNow[name] : undefined
    if (device === undefined || !addresses.some(isLost)) continue
    const lastError = { code: 'unreachable', sentence: `it would fail together with ${host.name}` }
    draft.put('devicesNow', name, { ...device, reachable: false, lastError })
  }
  const round = roundOf(state)
  const survivor = state.policy.hosts.find((each) => !dead.includes(each) && isAlive(state.hostsNow[each.name]))
  const replies = [
    ...dead.map(({ name }) => [name, false] as const),
    ...(survivor === undefined ? [] : [[survivor.name, true] as const]),
    ...state.policy.references.map(
      ({ name, address }) => [REFERENCE_PREFIX + name, round.referencesAnswer !== false && !isLost(address)] as const,
    ),
  ]
  const evidence = replies.map(
    ([name, replies]) => [name, [probe(name, '', replies ? 'life' : 'silence', now)]] as const,
  )
  observeReferences(draft, round.round, new Map(evidence))
  draft.putRound({ graceFrom: later(round.graceFrom, -noticeMs) })
  if (round.pair !== undefined) {
    const vantages = Object.entries(round.pair.vantages).map(([instance, hosts]) => {
      const seen = hosts[host.name]
      return [instance, seen === undefined ? hosts : { ...hosts, [host.name]: { ...seen, verdict: 'down' } }]
    })
    // A follower predicts what the leader would do.
    draft.putRound({
      pair: {
        ...round.pair,
        refusal: round.pair.role === 'follower' ? undefined : round.pair.refusal,
        vantages: Object.fromEntries(vantages),
      },
    })
  }
  removeFromCluster(draft, failure)
  return draft.state
}

function probe(host: string, channel: string, says: ProbeOutcome, at: At): Evidence {
  return { host, channel, says, vantage: '', round: 0, proves: 'none', sentAt: at, receivedAt: at, detail: '' }
}

function markDown(draft: Draft, { name, channels, rescueWaitMs = 0 }: HostPolicy): void {
  const { now, state } = draft
  const { failureThreshold, intervalMs } = state.policy
  const before = hostNowOf(draft, name)
  const lastLifeAt = later(now, -failureThreshold * intervalMs)
  const latest = channels.map(({ name: channel }) => {
    const last = before.latest[channel]
    // A probe that is currently broken is assumed to stay broken, so it gives no evidence that the host is down.
    return [channel, last?.says === 'probe-broken' ? last : probe(name, channel, 'silence', now)]
  })
  draft.put('hostsNow', name, {
    ...before,
    ...{ lastLifeAt, lastUserlandLifeAt: lastLifeAt, latest: Object.fromEntries(latest) },
    ...{ verdict: 'down', verdictSince: later(now, -rescueWaitMs), failures: failureThreshold },
  })
}

/** Replaces the nodes' reports with what they would report after the host has failed. */
function removeFromCluster(draft: Draft, { host, place, movesWatchdog }: Failure): void {
  const feeds = feedsOf(draft.state)
  const before = feeds.peers[host.cluster]
  if (place === undefined || before === undefined) return
  const { views, model } = place.cluster
  const hosts = before.nodes.map((name) => ({ name, address: '', node: before.nodeNames?.[name] ?? name }))
  const rest = viewsWithout(views, place.node, place.keepsQuorum)
  const after = peersView(rest, hosts, [], draft.now, { pollMs: model.pollMs })
  const view = {
    ...before,
    // If no other node is left to report, the last report becomes stale and nothing confirms the failure.
    ...(after ?? { words: { [host.name]: { quorate: false, seenBy: [] } }, tasks: {} }),
    ...{ unmatched: before.unmatched, cleanStops: before.cleanStops, inMaintenance: before.inMaintenance },
    carriesUs: movesWatchdog ? [] : before.carriesUs,
  }
  draft.put('feeds', 'feeds', { ...feeds, key: 'feeds', peers: { ...feeds.peers, [host.cluster]: view } })
}

function viewsWithout(views: ClusterViews, node: string, keepsQuorum: boolean): ClusterViews {
  const without = (view: NodeView): NodeView => {
    const { status, endpoint, errors, votes, qdevice } = view
    // The failed node's view of the cluster is dropped. Its vote data is kept, because the votes may have been read
    // from this node only.
    if (view.node === node) return { node, endpoint, errors, votes, qdevice }
    if (status === undefined) return view
    const members = status.value.members.map((each) => (each.name === node ? { ...each, online: false } : each))
    return {
      ...view,
      status: { ...status, value: { ...status.value, members, quorate: status.value.quorate && keepsQuorum } },
    }
  }
  return {
    ...views,
    views: Object.fromEntries(Object.entries(views.views).map(([name, view]) => [name, without(view)])),
  }
}

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

/** Formats an estimated duration. From two minutes upwards, it is rounded to whole minutes. */
export function roughly(ms: number): string {
  return durationText(ms < 2 * MINUTE_MS ? ms : Math.round(ms / MINUTE_MS) * MINUTE_MS)
}

export function describeRecovery({ state, now }: WhatIfInput, failure: Failure, outlook: RecoveryOutlook): Statement {
  const { host, movesWatchdog } = failure
  const { outcome, noticeMs, backMs = 0, isMeasured, outlets, holds } = outlook
  const say = (severity: Statement['severity'], sentence: string, brief: string): Statement => ({
    ...{ topic: 'power', severity, sentence, brief },
  })
  if (outcome === 'already-down') {
    return say('warning', `${host.name} is already down. Run proxmox-watchdog explain ${host.name}.`, 'already down')
  }
  const noticed = `The failure would be detected after ${durationText(noticeMs)}`
  if (outcome === 'blocked') {
    const lasting = holds.filter(({ code }) => !TEMPORARY_GUARDS.includes(code))
    if (lasting.some(({ code }) => code === 'runs-here')) {
      return say('warning', 'The host would not be power-cycled, because this watchdog runs on it.', 'not power-cycled')
    }
    if (lasting.some(({ code }) => code === 'unmapped')) {
      return say(
        'info',
        `${noticed}, but the host would not be power-cycled, because it has no power device.`,
        'not power-cycled',
      )
    }
    const why = list([...new Set(lasting.map(({ code }) => BLOCKED_BECAUSE[code]))])
    return say('warning', `${noticed}, but the host would not be power-cycled, because ${why}.`, 'not power-cycled')
  }
  const proof = lastProofOf(state, host)
  const isProved = proof !== undefined && outlets.every((outlet) => proof.outlets.includes(outlet))
  const agoMs = now.wallMs - (proof?.at.wallMs ?? 0)
  const ago = agoMs < 2 * DAY_MS ? roughly(agoMs) : `${Math.floor(agoMs / DAY_MS)} days`
  const cycled = `the host would be power-cycled via ${list(outlets)} (${isProved ? `verified ${ago} ago` : 'never verified'})`
  if (hasFailedToBootInTest(state, host.name))
    return say(
      'warning',
      `${noticed}, and ${cycled}. However, it did not boot by itself in its last test.`,
      'may not boot',
    )
  if (outcome === 'delayed') {
    const waits = holds.map(({ code }) => BLOCKED_BECAUSE[code])
    const why = list([...(movesWatchdog ? ['HA has to restart the watchdog first'] : []), ...waits])
    return say('info', `${noticed}, and ${cycled}, but later than usual, because ${why}.`, 'power-cycled with a delay')
  }
  const back = isMeasured ? `back after about ${roughly(backMs)}` : `back within ${roughly(backMs)}`
  return say(isProved ? 'ok' : 'info', `${noticed}, and ${cycled}. It would be ${back}.`, back)
}
