import { buildPeerView } from '../cluster/peer-view.ts'
import type { ClusterViews, NodeView } from '../cluster/types.ts'
import { findHostSubnet, getDependencies, listServices } from '../dependencies/queries.ts'
import { ROUTED } from '../dependencies/subnets.ts'
import { getLiveHostState, observeReferences } from '../evidence/observe.ts'
import { REFERENCE_PREFIX } from '../evidence/own-network.ts'
import { formatDurationText, formatList } from '../format.ts'
import { listPowerCutHolds } from '../guards/evaluate.ts'
import { GUARD_REASON_CLAUSES } from '../guards/reasons.ts'
import { getRecoveryOffTimeMs } from '../operations/first-cut.ts'
import { firstUsableDeviceLevel } from '../power/level.ts'
import { isAlive, METER_SETTLE_MS } from '../power/presence/presence.ts'
import { getRestartWaitMs } from '../queries/boot-time.ts'
import { describeSelfReset, getSelfResetWaitMs } from '../queries/hardware-timer.ts'
import { getRescueWaitMs } from '../queries/network-rescue.ts'
import { findLatestRecoveryProof, lastMeasuredMs } from '../queries/proofs.ts'
import { predictStartAfterCut } from '../start/start.ts'
import { Draft } from '../state/draft.ts'
import type { ServiceKind } from '../state/features/dependencies.ts'
import type { Evidence, ProbeOutcome } from '../state/features/evidence.ts'
import { outletKey } from '../state/features/power.ts'
import { getClusterFeeds, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import type { State } from '../state/types.ts'
import { addMs, DAY_MS, type Instant, MINUTE_MS } from '../time.ts'
import { getGuardPersistence } from './guard-persistence.ts'
import type { PredictionLine, RecoveryPrediction, SimulatedFailure, WhatIfInput } from './types.ts'

/**
 * Predicts how the watchdog would recover a host. It marks the host as down in a copy of the state, then evaluates the
 * safety guards.
 */
export function predictRecovery(input: WhatIfInput, failure: SimulatedFailure): RecoveryPrediction {
  const { state, now } = input
  const { host } = failure
  const measured = (time: 'noticeMs' | 'readyMs' | 'bootMs') => lastMeasuredMs(state, host.name, time)
  const noticeMs = measured('noticeMs') ?? state.policy.failureThreshold * state.policy.intervalMs
  const bootMs = measured('readyMs') ?? measured('bootMs')
  const verdict = state.liveHosts[host.name]?.verdict
  const isDown = verdict === 'down' || verdict === 'wedged'
  const simulatedState = isDown ? state : simulateFailure(input, failure, noticeMs)
  // If the watchdog carries on elsewhere, it no longer runs on the failed host.
  const hasMoved = !isDown && (failure.watchdog === 'restarts' || failure.watchdog === 'is-replaced')
  const holds = listPowerCutHolds(simulatedState, host, 'recovery', now).filter(
    ({ code }) => code !== 'runs-here' || !hasMoved,
  )
  const level = firstUsableDeviceLevel(simulatedState, host, 0, 'recovery') ?? 0
  const isBlocked = failure.watchdog === 'stops' || listBlockingHolds(state, host, holds).length > 0
  const isDelayed = holds.length > 0 || listDelays(state, failure).length > 0
  const outcome = isDown ? 'already-down' : isBlocked ? 'blocked' : isDelayed ? 'delayed' : 'power-cycle'
  const offMs = getRecoveryOffTimeMs(state, host, now)
  const backMs = noticeMs + getWaitMs(state, host) + offMs + (bootMs ?? host.bootGraceMs)
  return {
    outcome,
    noticeMs,
    backMs: outcome === 'power-cycle' ? backMs : undefined,
    isMeasured: bootMs !== undefined,
    outlets: (host.levels[level] ?? []).map(outletKey),
    holds,
  }
}

function listBlockingHolds(state: State, host: HostPolicy, holds: RecoveryPrediction['holds']) {
  return holds.filter(({ code }) => getGuardPersistence(state, host, code).kind !== 'brief')
}

/** Lists what the failure interrupts and the power cycle has to wait for. The guards see the state after that wait. */
function listDelays(state: State, { host, watchdog, fencedNodes, interrupted }: SimulatedFailure): string[] {
  const services = [...interrupted.keys()]
  const devices = listHostOutlets(host).map(({ device }) => device)
  const isRouted = findHostSubnet(getDependencies(state), host) === ROUTED
  const delays = [
    fencedNodes.length > 0 && `${formatList(fencedNodes)} would reset and boot first`,
    watchdog === 'restarts' && fencedNodes.length === 0 && 'HA has to restart the watchdog first',
    watchdog === 'is-replaced' && 'another instance has to take over first',
    services.some(({ kind, name }) => kind === 'power-device' && devices.includes(name)) &&
      'its power device would fail with it',
    isRouted && services.some(({ kind }) => kind === 'gateway') && 'HA has to restart the router first',
    services.some(({ kind }) => kind === 'upsd') && 'the NUT server would fall silent, as in a power failure',
    // A task counts as running until the node's own last report of it has become stale.
    getClusterFeeds(state).peers[host.cluster]?.tasks[host.name] !== undefined && GUARD_REASON_CLAUSES['task-running'],
  ]
  return delays.filter((delay) => delay !== false)
}

/**
 * Returns the state as it would be once the watchdog has detected the failure. Instead of advancing the clock, it moves
 * the time of the failure into the past.
 */
function simulateFailure({ state, now }: WhatIfInput, failure: SimulatedFailure, noticeMs: number): State {
  const { host, lost, lostAddresses } = failure
  const draft = new Draft(state, now)
  const map = getDependencies(state)
  const isLost = (kind: ServiceKind, name?: string) =>
    [...lost.keys()].some((service) => service.kind === kind && (name ?? service.name) === service.name)
  // A monitored host may itself be a guest on the failed host, or be behind its router, in which case it fails too.
  const losesGateway = isLost('gateway')
  const failedHosts = state.policy.hosts.filter(
    (other) =>
      other === host || lostAddresses.has(other.address) || (losesGateway && findHostSubnet(map, other) === ROUTED),
  )
  for (const other of failedHosts) markDown(draft, other)
  forgetStoppedGuests(draft, host)
  // The other hosts and the power devices matter only as proof that the network works without the reference targets.
  const needsProof = isLost('reference') || listServices(map, 'gateway').some(({ providers }) => providers.length > 0)
  for (const service of needsProof ? listServices(map, 'power-device') : lost.keys()) {
    const device = service.kind === 'power-device' ? state.liveDevices[service.name] : undefined
    if (device === undefined) continue
    const lastError = { code: 'unreachable', sentence: `it would fail together with ${host.name}` }
    const readings = Object.fromEntries(
      Object.entries(device.readings).map(([key, last]) => [key, { ...last, at: now }]),
    )
    draft.put(
      'liveDevices',
      service.name,
      lost.has(service) ? { ...device, reachable: false, lastError } : { ...device, readings },
    )
  }
  removeFromCluster(draft, failure, failedHosts)
  const round = getRoundState(state)
  const isSurvivor = (other: HostPolicy) => !failedHosts.includes(other) && isAlive(state.liveHosts[other.name])
  const survivors = needsProof
    ? state.policy.hosts.filter(isSurvivor)
    : [state.policy.hosts.find(isSurvivor) ?? []].flat()
  const replies = [
    ...failedHosts.map(({ name }) => [name, false] as const),
    ...(round.failedReferenceCarrier === undefined ? [] : [[round.failedReferenceCarrier, false] as const]),
    ...survivors.map(({ name }) => [name, true] as const),
    ...state.policy.references.map(
      ({ name }) => [REFERENCE_PREFIX + name, round.referencesAnswer !== false && !isLost('reference', name)] as const,
    ),
  ]
  const evidence = replies.map(
    ([name, replies]) => [name, [buildEvidence(name, '', replies ? 'life' : 'silence', now)]] as const,
  )
  observeReferences(draft, round.round, new Map(evidence))
  draft.updateProbeRound({ graceFrom: addMs(round.graceFrom, -noticeMs) })
  if (round.pair !== undefined) {
    // The instance that takes over is no longer a witness.
    const witnesses = Object.entries(round.pair.vantages).slice(failure.watchdog === 'is-replaced' ? 1 : 0)
    const vantages = witnesses.map(([instance, hosts]) => {
      const observation = hosts[host.name]
      return [
        instance,
        observation === undefined ? hosts : { ...hosts, [host.name]: { ...observation, verdict: 'down' } },
      ]
    })
    // In a watchdog pair, the follower does not act. Ignore that restriction here, to predict what the leader would do.
    draft.updateProbeRound({
      pair: {
        ...round.pair,
        refusal: round.pair.role === 'follower' ? undefined : round.pair.refusal,
        vantages: Object.fromEntries(vantages),
      },
    })
  }
  return draft.state
}

/** A failed node no longer shows that its guests are stopped, so the watchdog may be in one of them. */
function forgetStoppedGuests(draft: Draft, { name }: HostPolicy): void {
  const map = getDependencies(draft.state)
  const [own] = listServices(map, 'watchdog')
  if (!own?.idleHosts?.includes(name)) return
  const services = map.services.with(map.services.indexOf(own), { ...own, unknownHosts: [...own.unknownHosts, name] })
  draft.put('dependencies', map.key, { ...map, services })
}

function buildEvidence(host: string, channel: string, outcome: ProbeOutcome, at: Instant): Evidence {
  return { host, channel, says: outcome, vantage: '', round: 0, proves: 'none', sentAt: at, receivedAt: at, detail: '' }
}

/** Returns how long recovery waits for a host to help itself, or for the meter of a spare to show that it has failed. */
function getWaitMs(state: State, host: HostPolicy): number {
  return Math.max(
    getRescueWaitMs(state, host),
    getSelfResetWaitMs(state, host),
    getRestartWaitMs(state, host),
    host.mayBeOff ? METER_SETTLE_MS : 0,
  )
}

function markDown(draft: Draft, host: HostPolicy): void {
  const { name, channels } = host
  const { now, state } = draft
  const { failureThreshold, intervalMs } = state.policy
  const before = getLiveHostState(draft, name)
  const lastLifeAt = addMs(now, -failureThreshold * intervalMs)
  const latest = channels.map(({ name: channel }) => {
    const last = before.latest[channel]
    // A probe that is currently broken is assumed to stay broken, so it gives no evidence that the host is down.
    return [channel, last?.says === 'probe-broken' ? last : buildEvidence(name, channel, 'silence', now)]
  })
  draft.put('liveHosts', name, {
    ...before,
    ...{ lastLifeAt, lastUserlandLifeAt: lastLifeAt, latest: Object.fromEntries(latest) },
    ...{ verdict: 'down', verdictSince: addMs(now, -getWaitMs(state, host)), failures: failureThreshold },
    healthySince: undefined,
    guestReply: undefined,
  })
}

/** Replaces the cluster status with what the remaining nodes would report after the host has failed. */
function removeFromCluster(draft: Draft, { host, membership }: SimulatedFailure, silent: readonly HostPolicy[]): void {
  const feeds = getClusterFeeds(draft.state)
  const before = feeds.peers[host.cluster]
  if (membership === undefined || before === undefined) return
  const { views, model } = membership.cluster
  const hosts = before.nodes.map((name) => ({ name, address: '', node: before.nodeNames?.[name] ?? name }))
  const silentNodes = hosts.filter(({ name }) => silent.some((other) => other.name === name)).map(({ node }) => node)
  const rest = viewsAfterNodeFailure(views, membership, silentNodes, draft.now)
  const after = buildPeerView(rest, hosts, [], draft.now, { pollMs: model.pollMs })
  const view = {
    ...before,
    // `after` is undefined if no remaining node reports the cluster status. In that case, keep the old status but clear
    // the peer reports, so that no node confirms the failure.
    ...(after ?? { words: { [host.name]: { quorate: false, seenBy: [] } }, tasks: {} }),
    ...{ unmatched: before.unmatched, cleanStops: before.cleanStops, inMaintenance: before.inMaintenance },
    watchdogHosts: before.watchdogHosts,
    storageTroubleByHost: before.storageTroubleByHost,
    // The failure has been moved into the past, but a storage that is down now has still failed first.
    storageTroubleSince: undefined,
  }
  draft.put('feeds', 'feeds', { ...feeds, key: 'feeds', peers: { ...feeds.peers, [host.cluster]: view } })
}

function viewsAfterNodeFailure(
  views: ClusterViews,
  { node, keepsQuorum }: NonNullable<SimulatedFailure['membership']>,
  silentNodes: readonly string[],
  now: Instant,
): ClusterViews {
  const updateView = (view: NodeView): NodeView => {
    const { status, endpoint, errors, votes, qdevice } = view
    // Drop the cluster status of the nodes that fail or can no longer be reached. Keep the vote counts, because the
    // other nodes might not have reported them.
    if (silentNodes.includes(view.node)) return { node: view.node, endpoint, errors, votes, qdevice }
    if (status === undefined) return view
    const members = status.value.members.map((member) => (member.name === node ? { ...member, online: false } : member))
    const value = { ...status.value, members, quorate: status.value.quorate && keepsQuorum }
    // A node that left long before quorum was lost is taken to be off, so the time of that loss matters.
    const since = value.quorate === status.value.quorate ? status.since : { ...status.since, quorum: now }
    return { ...view, status: { ...status, value, since } }
  }
  return {
    ...views,
    views: Object.fromEntries(Object.entries(views.views).map(([name, view]) => [name, updateView(view)])),
  }
}

/** Formats an estimated duration. From two minutes upwards, it is rounded to whole minutes. */
export function formatApproximateDuration(ms: number): string {
  return formatDurationText(ms < 2 * MINUTE_MS ? ms : Math.round(ms / MINUTE_MS) * MINUTE_MS)
}

export function describeRecovery(...[input, failure, outlook]: Parameters<typeof describePowerCycle>): PredictionLine {
  const line = describePowerCycle(input, failure, outlook)
  const { name } = failure.host
  const brief = describeSelfReset(input.state, name, input.now.wallMs)
  if (brief === undefined || outlook.outcome === 'already-down') return line
  const hasNoOutlet = outlook.holds.some(({ code }) => code === 'unmapped' || code === 'runs-here')
  const sentence = `If it hangs, ${name} ${brief}. If it stayed down: ${line.sentence}`
  return { ...line, severity: hasNoOutlet ? 'ok' : line.severity, sentence, brief }
}

const START_NOTES = {
  firmware: '',
  bmc: ' Its firmware stays off when power returns, so its BMC would start it.',
  wake: ' Its firmware has stayed off before, so Wake-on-LAN would start it.',
  'failed-test': ' However, the host did not boot automatically in its last recovery test.',
  'stayed-off': ' However, the host stayed off after its last power cycle.',
} as const

function describePowerCycle(
  { state, now }: WhatIfInput,
  failure: SimulatedFailure,
  outlook: RecoveryPrediction,
): PredictionLine {
  const { host } = failure
  const { outcome, noticeMs, backMs = 0, isMeasured, outlets, holds } = outlook
  const buildLine = (severity: PredictionLine['severity'], sentence: string, brief: string): PredictionLine => ({
    ...{ topic: 'power', severity, sentence, brief },
  })
  if (outcome === 'already-down') {
    return buildLine(
      'warning',
      `${host.name} is already down. Run \`proxmox-watchdog explain ${host.name}\`.`,
      'already down',
    )
  }
  const noticedText = `The failure would be detected after ${formatDurationText(noticeMs)}`
  if (outcome === 'blocked') {
    const permanentHolds = listBlockingHolds(state, host, holds)
    if (permanentHolds.some(({ code }) => code === 'runs-here')) {
      return buildLine(
        'warning',
        'The host would not be power-cycled, because this watchdog runs on it.',
        'not power-cycled',
      )
    }
    if (failure.watchdog === 'stops') {
      return buildLine(
        'warning',
        `The host would not be power-cycled, because this watchdog would stop too. Nothing would come back until a person restarts ${host.name}.`,
        'not power-cycled',
      )
    }
    if (permanentHolds.some(({ code }) => code === 'unmapped')) {
      return buildLine(
        'info',
        `${noticedText}, but the host would not be power-cycled, because it has no power device.`,
        'not power-cycled',
      )
    }
    if (host.mayBeOff && permanentHolds.every(({ code }) => code === 'shut-down')) {
      return buildLine(
        'warning',
        'The host would not be power-cycled, because it may be off or asleep, unless its journal shows a crash or a meter shows more than it could draw asleep.',
        'not power-cycled',
      )
    }
    const reason = formatList([...new Set(permanentHolds.map(({ code }) => GUARD_REASON_CLAUSES[code]))])
    return buildLine(
      'warning',
      `${noticedText}, but the host would not be power-cycled, because ${reason}.`,
      'not power-cycled',
    )
  }
  const proof = findLatestRecoveryProof(state, host)
  const isProved = proof !== undefined && outlets.every((outlet) => proof.outlets.includes(outlet))
  const agoMs = now.wallMs - (proof?.at.wallMs ?? 0)
  const ago = agoMs < 2 * DAY_MS ? formatApproximateDuration(agoMs) : `${Math.floor(agoMs / DAY_MS)} days`
  const cycledText = `the host would be power-cycled via ${formatList(outlets)} (${isProved ? `verified ${ago} ago` : 'never verified'})`
  const start = predictStartAfterCut(state, host)
  if (start === 'failed-test' || start === 'stayed-off')
    return buildLine('warning', `${noticedText}, and ${cycledText}.${START_NOTES[start]}`, 'may not boot')
  if (outcome === 'delayed') {
    const delayReasons = holds.map(({ code }) => GUARD_REASON_CLAUSES[code])
    const reason = formatList([...listDelays(state, failure), ...delayReasons])
    return buildLine(
      'info',
      `${noticedText}, and ${cycledText}, but later than usual, because ${reason}.`,
      'power-cycled with a delay',
    )
  }
  const recoveryText = isMeasured
    ? `back after about ${formatApproximateDuration(backMs)}`
    : `back within ${formatApproximateDuration(backMs)}`
  return buildLine(
    isProved ? 'ok' : 'info',
    `${noticedText}, and ${cycledText}. It would be ${recoveryText}.${START_NOTES[start]}`,
    recoveryText,
  )
}
