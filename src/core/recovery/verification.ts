import { findHostPolicy } from '../power/arbiter.ts'
import { markMappingSuspect } from '../power/outlets.ts'
import { areOutletsProven, findFailedStart, getPrimaryOutletKeys, hasPassedLoadTest } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { outletKey } from '../state/features/power.ts'
import type { RecoveryProof } from '../state/features/proofs.ts'
import { getClusterFeeds, getHostRecord, getRoundState } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { listHostOutlets } from '../state/policy-index.ts'
import type { HostRecord, LiveHostState, Outage } from '../state/types.ts'
import { addMs, elapsedMs, type Instant, isReached } from '../time.ts'

type MappingVerification = NonNullable<HostRecord['verifying']>

const MAX_STORED_PROOFS = 8

/**
 * Evaluates a test power cycle, which verifies a host's outlet mapping. The mapping is verified if the host went down
 * and came back, and no other host was affected. Normally, a missed probe shows that the host went down. If the host
 * missed no probe, its uptime shows whether it rebooted between two probe rounds.
 */
export function advanceMappingVerification(draft: Draft, host: HostPolicy, liveState: LiveHostState): void {
  const verifying = draft.state.hosts[host.name]?.verifying
  if (verifying === undefined) return
  const hasReplied = liveState.lastLifeAt !== undefined && isReached(verifying.since, liveState.lastLifeAt)
  const alive = liveState.verdict === 'up' && liveState.failures === 0 && hasReplied
  if (alive) return finishVerification(draft, host, verifying)
  if (isReached(verifying.until, draft.now)) {
    draft.updateHostRecord(host.name, { verifying: undefined })
    const sentence = `${host.name} did not boot in time, so its outlet mapping could not be verified. Check the host.`
    return draft.report('mapping-unproven', sentence, { host: host.name, operation: verifying.operation })
  }
  if (!verifying.stoppedResponding && isUnresponsiveSince(liveState, verifying)) {
    draft.updateHostRecord(host.name, { verifying: { ...verifying, stoppedResponding: true } })
  }
  draft.scheduleWakeAt(verifying.until)
}

/**
 * Records that `outlets` are known to power `host`. Such outlets are trusted even if their names on the power device do
 * not match the host's name.
 */
function markOutletsProven(draft: Draft, host: string, outlets: readonly string[]): void {
  const { provenOutlets = [] } = getHostRecord(draft.state, host)
  if (outlets.every((outlet) => provenOutlets.includes(outlet))) return
  draft.updateHostRecord(host, { provenOutlets: [...new Set([...provenOutlets, ...outlets])] })
}

/**
 * Removes outlets from a host's `provenOutlets` if they are no longer configured for that host. Otherwise, the watchdog
 * would trust them without a new test if an old configuration were restored.
 *
 * Call this after a power cycle has shown that `outlets` power `provenHost`. It cleans up the record of `provenHost`
 * and every other record whose `provenOutlets` contains one of `outlets`.
 */
function removeStaleProvenOutlets(draft: Draft, provenHost: string, outlets: readonly string[]): void {
  for (const { host, provenOutlets = [] } of Object.values(draft.state.hosts)) {
    if (host !== provenHost && !provenOutlets.some((key) => outlets.includes(key))) continue
    const policy = findHostPolicy(draft.state, host)
    const configuredOutlets = policy === undefined ? [] : listHostOutlets(policy).map(outletKey)
    const remainingOutlets = provenOutlets.filter((key) => configuredOutlets.includes(key))
    if (remainingOutlets.length < provenOutlets.length)
      draft.updateHostRecord(host, { provenOutlets: remainingOutlets })
  }
}

/** Records that a power cycle brought the host back, and adds the switched outlets to the host's `provenOutlets`. */
export function storeRecoveryProof(draft: Draft, host: string, proof: RecoveryProof): void {
  removeStaleProvenOutlets(draft, host, proof.outlets)
  markOutletsProven(draft, host, proof.outlets)
  const { proofs = [] } = getHostRecord(draft.state, host)
  const verifiedFields = proof.by === 'test' ? { mappingSuspect: undefined, mappingVerifiedAt: proof.at } : {}
  draft.updateHostRecord(host, { ...verifiedFields, proofs: [...proofs, proof].slice(-MAX_STORED_PROOFS) })
}

/** Records that an automatic power cycle has just brought the host back. Each power cycle is recorded at most once. */
export function recordRecoveryProof(draft: Draft, host: string, outage: Outage): void {
  const { cycledBy: outlets, onAt, noticeMs, relapsedAt, startedAt } = outage
  const lastProof = getHostRecord(draft.state, host).proofs?.at(-1)
  if (outlets === undefined || (lastProof !== undefined && onAt !== undefined && isReached(onAt, lastProof.at))) return
  if (outage.hasStayedOff || findFailedStart(draft.state, host, 'cut') !== undefined) return
  if (outage.shortCutAt !== undefined && !isCablingKnown(draft, host, outlets)) return
  const deadMs = measureElapsedMs(draft, relapsedAt ?? startedAt)
  const downMs = deadMs === undefined ? undefined : deadMs + (noticeMs ?? 0)
  const bootMs = measureElapsedMs(draft, onAt)
  storeRecoveryProof(draft, host, { at: draft.now, by: 'recovery', outlets, noticeMs, bootMs, downMs })
}

/**
 * A host on another outlet replies during a long cut if it was only rebooting or out of reach. It returns after a short
 * one just as it would have booted, so that cut says nothing about the cabling.
 */
function isCablingKnown({ state }: Draft, name: string, outlets: readonly string[]): boolean {
  const host = findHostPolicy(state, name)
  if (host === undefined) return false
  const isPrimary = outlets.every((key) => getPrimaryOutletKeys(host).includes(key))
  return areOutletsProven(state, host, outlets) || (isPrimary && hasPassedLoadTest(state, host))
}

/**
 * Returns the time elapsed since `at`. Returns undefined if the watchdog has restarted since then, because its own
 * downtime could distort the measurement.
 */
export function measureElapsedMs({ state, now }: Draft, at: Instant | undefined): number | undefined {
  const isSameProcess = at?.bootId === now.bootId && isReached(getRoundState(state).startedAt, at)
  return isSameProcess ? Math.round(elapsedMs(at, now)) : undefined
}

/** Reports whether the host has missed a probe that was sent after its outlet was turned back on. */
function isUnresponsiveSince({ failures, latest }: LiveHostState, { since }: MappingVerification): boolean {
  return (
    failures > 0 && Object.values(latest).some(({ says, sentAt }) => says === 'silence' && isReached(since, sentAt))
  )
}

function finishVerification(draft: Draft, host: HostPolicy, verifying: MappingVerification): void {
  const eventFields = { host: host.name, operation: verifying.operation }
  const boot = verifying.stoppedResponding ? 'new' : detectRebootSincePowerCut(draft, host, verifying)
  if (boot === 'unknown' && !isReached(verifying.until, draft.now)) return draft.scheduleWakeAt(verifying.until)
  if (boot === 'new') {
    draft.updateHostRecord(host.name, { verifying: undefined })
    const { outlets, onAt, offAt } = verifying
    const times = { bootMs: measureElapsedMs(draft, onAt), downMs: measureElapsedMs(draft, offAt) }
    const hasStayedOff = findFailedStart(draft.state, host.name, 'cut') !== undefined
    storeRecoveryProof(draft, host.name, { at: draft.now, by: 'test', outlets, ...(!hasStayedOff && times) })
    if (hasStayedOff) {
      const sentence = `${host.name} went down with its outlet, so the mapping is verified. Recovery is not proved, because the host stayed in standby when its power returned. Set its firmware to power on after AC loss, and run the test again.`
      return draft.report('mapping-verified', sentence, { ...eventFields, severity: 'warning' })
    }
    const outcomeText = verifying.stoppedResponding
      ? 'went down and came back when its outlet was power-cycled'
      : 'booted when its outlet was turned on'
    return draft.report('mapping-verified', `${host.name} ${outcomeText}: the mapping is verified.`, eventFields)
  }
  draft.updateHostRecord(host.name, { verifying: undefined })
  if (boot === 'old') {
    return markMappingSuspect(draft, host.name, `${host.name} kept running while its outlet was off.`)
  }
  const sentence = `${host.name} is responding, but the watchdog did not see it go down while its outlet was off, so the outlet mapping could not be verified. Try again.`
  draft.report('mapping-unproven', sentence, eventFields)
}

/**
 * A host on another outlet that was only out of reach would reply during a long cut. After a short one, its return looks
 * like a boot, and only its uptime shows that the outlet is wrong.
 */
export function checkRestartAfterShortCut(draft: Draft, host: HostPolicy): void {
  const { outage, bootGraceUntil } = getHostRecord(draft.state, host.name)
  // The proof of this cycle is recorded when its boot grace ends, and depends on `shortCutAt`.
  if (bootGraceUntil !== undefined) return
  // A time from another boot or instance may come from a wrong clock.
  if (outage?.recoveredAt === undefined || outage.shortCutAt?.bootId !== draft.now.bootId) return
  const boot = detectRebootSincePowerCut(draft, host, { since: outage.recoveredAt, offAt: outage.shortCutAt })
  if (boot === 'unknown' || boot === 'none') return
  draft.updateHostRecord(host.name, { outage: { ...outage, shortCutAt: undefined } })
  // An aborted cut may have been too brief to stop the host.
  if (boot === 'old' && outage.cycledBy !== undefined)
    markMappingSuspect(draft, host.name, `${host.name} kept running while its outlet was off.`)
}

/** The tolerance for boot times, because uptime is reported in whole seconds and API calls take time. */
const UPTIME_TOLERANCE_MS = 5_000

/**
 * Uses the node's uptime to determine whether the node has rebooted since its outlet was turned off. Returns:
 * - `new` if the node has rebooted.
 * - `old` if it has not rebooted.
 * - `unknown` if the uptime has not been read since the power cycle.
 * - `none` if no uptime is available.
 */
function detectRebootSincePowerCut(
  { state }: Draft,
  { name, cluster }: HostPolicy,
  { since, offAt }: Pick<MappingVerification, 'since' | 'offAt'>,
) {
  const peers = getClusterFeeds(state).peers[cluster]
  if (offAt === undefined || peers?.boots === undefined || !peers.nodes.includes(name)) return 'none'
  const boot = peers.boots[name]
  if (boot === undefined || !isReached(since, boot.readAt)) return 'unknown'
  return elapsedMs(addMs(offAt, -UPTIME_TOLERANCE_MS), boot.at) >= 0 ? 'new' : 'old'
}
