import { hostOf } from '../power/arbiter.ts'
import { markMappingSuspect } from '../power/outlets.ts'
import { primaryOutletsOf } from '../queries/proofs.ts'
import type { Draft } from '../state/draft.ts'
import { outletKey } from '../state/features/power.ts'
import type { RecoveryProof } from '../state/features/proofs.ts'
import { feedsOf, hostRecordOf, metaOf, roundOf } from '../state/initial.ts'
import type { HostPolicy } from '../state/policy.ts'
import { allOutlets } from '../state/policy-index.ts'
import type { HostRecord, LiveHostState, Outage } from '../state/types.ts'
import { type At, elapsedMs, later, reached } from '../time.ts'

type MappingVerification = NonNullable<HostRecord['verifying']>

const MAX_STORED_PROOFS = 8

/**
 * Evaluates a test power cycle. The outlet is proven to power the host if the host went down and came back, and no
 * other host was affected. Missed probes show that the host went down. If it came back between two probe rounds, its
 * uptime is used instead.
 */
export function watchVerification(draft: Draft, host: HostPolicy, now: LiveHostState): void {
  const verifying = draft.state.hosts[host.name]?.verifying
  if (verifying === undefined) return
  const answeredSince = now.lastLifeAt !== undefined && reached(verifying.since, now.lastLifeAt)
  const alive = now.verdict === 'up' && now.failures === 0 && answeredSince
  if (alive) return finishVerification(draft, host, verifying)
  if (reached(verifying.until, draft.now)) {
    draft.putRecord(host.name, { verifying: undefined })
    const sentence = `${host.name} did not boot in time, so its outlet mapping could not be verified. Check the host.`
    return draft.report('mapping-unproven', sentence, { host: host.name, operation: verifying.operation })
  }
  if (!verifying.stoppedResponding && isUnresponsiveSince(now, verifying)) {
    draft.putRecord(host.name, { verifying: { ...verifying, stoppedResponding: true } })
  }
  draft.wakeBy(verifying.until)
}

/**
 * Records that these outlets are proven to power a host. Their names on the device are then no longer checked against
 * the host's name.
 */
function markOutletsProven(draft: Draft, host: string, outlets: readonly string[]): void {
  const { provenOutlets = [] } = hostRecordOf(draft.state, host)
  if (outlets.every((outlet) => provenOutlets.includes(outlet))) return
  draft.putRecord(host, { provenOutlets: [...new Set([...provenOutlets, ...outlets])] })
}

/**
 * Removes the proven outlets that a new proof contradicts: the host's former outlets, and its current outlets if they
 * were proven for another host. They would otherwise count as evidence again if an old configuration were restored.
 */
function forgetFormerOutlets(draft: Draft, proved: string, outlets: readonly string[]): void {
  for (const { host, provenOutlets = [] } of Object.values(draft.state.hosts)) {
    if (host !== proved && !provenOutlets.some((key) => outlets.includes(key))) continue
    const policy = hostOf(draft.state, host)
    const configured = policy === undefined ? [] : allOutlets(policy).map(outletKey)
    const kept = provenOutlets.filter((key) => configured.includes(key))
    if (kept.length < provenOutlets.length) draft.putRecord(host, { provenOutlets: kept })
  }
}

/** Stores a proof of a host's recovery, which also proves its outlets. */
export function recordProof(draft: Draft, host: string, proof: RecoveryProof): void {
  forgetFormerOutlets(draft, host, proof.outlets)
  markOutletsProven(draft, host, proof.outlets)
  const { proofs = [] } = hostRecordOf(draft.state, host)
  const verified = proof.by === 'test' ? { mappingSuspect: undefined, mappingVerifiedAt: proof.at } : {}
  draft.putRecord(host, { ...verified, proofs: [...proofs, proof].slice(-MAX_STORED_PROOFS) })
}

/** Stores the proof for a host that has just come back after a recovery cycle. Each cycle counts once. */
export function recordRecoveryProof(draft: Draft, host: string, outage: Outage): void {
  const { cycledBy: outlets, onAt, noticeMs, relapsedAt, startedAt } = outage
  const last = hostRecordOf(draft.state, host).proofs?.at(-1)
  if (outlets === undefined || (last !== undefined && onAt !== undefined && reached(onAt, last.at))) return
  const deadMs = measuredSince(draft, relapsedAt ?? startedAt)
  const downMs = deadMs === undefined ? undefined : deadMs + (noticeMs ?? 0)
  const bootMs = measuredSince(draft, onAt)
  recordProof(draft, host, { at: draft.now, by: 'recovery', outlets, noticeMs, bootMs, downMs })
}

/**
 * Returns the time elapsed since `at`, or undefined if the watchdog has restarted since then and may have missed the
 * event that is being timed.
 */
export function measuredSince({ state, now }: Draft, at: At | undefined): number | undefined {
  const isWatched = at?.bootId === now.bootId && reached(roundOf(state).startedAt, at)
  return isWatched ? Math.round(elapsedMs(at, now)) : undefined
}

/**
 * Migrates a state from before proven outlets were stored. The current outlets of a host count as proven if it was
 * verified or recovered by a cycle. This runs once, so outlets configured later still need proof.
 */
export function migrateProvenOutlets(draft: Draft): void {
  if (metaOf(draft.state).recordsProvenOutlets === true) return
  draft.putMeta({ recordsProvenOutlets: true })
  for (const { name, levels } of draft.state.policy.hosts) {
    const { cycleTimes, outage, mappingSuspect, mappingVerifiedAt } = hostRecordOf(draft.state, name)
    const cameBack = cycleTimes.length > 0 && (outage === undefined || outage.recoveredAt !== undefined)
    if (mappingSuspect !== undefined || (mappingVerifiedAt === undefined && !cameBack)) continue
    markOutletsProven(draft, name, levels.flat().map(outletKey))
  }
}

/** Reports whether the host has missed a probe that was sent after its outlet was turned back on. */
function isUnresponsiveSince({ failures, latest }: LiveHostState, { since }: MappingVerification): boolean {
  return failures > 0 && Object.values(latest).some(({ says, sentAt }) => says === 'silence' && reached(since, sentAt))
}

function finishVerification(draft: Draft, host: HostPolicy, verifying: MappingVerification): void {
  const about = { host: host.name, operation: verifying.operation }
  const boot = verifying.stoppedResponding ? 'new' : bootStatusSincePowerCut(draft, host, verifying)
  if (boot === 'unknown' && !reached(verifying.until, draft.now)) return draft.wakeBy(verifying.until)
  if (boot === 'new') {
    draft.putRecord(host.name, { verifying: undefined })
    // Older versions did not store the outlets of a verification, and always used the host's primary outlets.
    const { outlets = primaryOutletsOf(host), onAt, offAt } = verifying
    const times = { bootMs: measuredSince(draft, onAt), downMs: measuredSince(draft, offAt) }
    recordProof(draft, host.name, { at: draft.now, by: 'test', outlets, ...times })
    const how = verifying.stoppedResponding
      ? 'went down and came back when its outlet was power-cycled'
      : 'booted when its outlet was turned on'
    return draft.report('mapping-verified', `${host.name} ${how}: the mapping is verified.`, about)
  }
  draft.putRecord(host.name, { verifying: undefined })
  if (boot === 'old') {
    return markMappingSuspect(draft, host.name, `${host.name} kept running while its outlet was off.`)
  }
  const sentence = `${host.name} is responding, but was not seen to go down while its outlet was off, so the mapping could not be verified. Try again.`
  draft.report('mapping-unproven', sentence, about)
}

/** The tolerance for boot times, because uptime is reported in whole seconds and API calls take time. */
const UPTIME_SLACK_MS = 5_000

/**
 * Reports whether the node has rebooted since the OFF. Returns `unknown` until its uptime is read again, and `none` if
 * no uptime is available.
 */
function bootStatusSincePowerCut(
  { state }: Draft,
  { name, cluster }: HostPolicy,
  { since, offAt }: MappingVerification,
) {
  const peers = feedsOf(state).peers[cluster]
  if (offAt === undefined || peers?.boots === undefined || !peers.nodes.includes(name)) return 'none'
  const boot = peers.boots[name]
  if (boot === undefined || !reached(since, boot.readAt)) return 'unknown'
  return elapsedMs(later(offAt, -UPTIME_SLACK_MS), boot.at) >= 0 ? 'new' : 'old'
}
