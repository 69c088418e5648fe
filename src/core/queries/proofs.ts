import { outletKey } from '../state/features/power.ts'
import type { ProofKind, ProofProgress, RecoveryProof, RecoveryTimes } from '../state/features/proofs.ts'
import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { isReached } from '../time.ts'
import { activeUpdateRun, currentHost } from './active-update.ts'

/** Returns the outlets that recovery tries first, as `DEVICE/OUTLET`. */
export function getPrimaryOutletKeys({ levels }: HostPolicy): readonly string[] {
  return (levels[0] ?? []).map(outletKey)
}

/** Reports whether a test or a recovery has confirmed that the host's primary outlets power it. */
export function arePrimaryOutletsProven(state: State, host: HostPolicy): boolean {
  return areOutletsProven(state, host, getPrimaryOutletKeys(host))
}

function areOutletsProven(state: State, { name }: HostPolicy, outlets: readonly string[]): boolean {
  const { provenOutlets = [], mappingSuspect } = state.hosts[name] ?? {}
  return mappingSuspect === undefined && outlets.length > 0 && outlets.every((key) => provenOutlets.includes(key))
}

/**
 * Returns the newest proof of a host's recovery that still applies. A proof no longer applies once the host is moved to
 * other outlets, its outlet mapping is in doubt, or its power device was replaced.
 */
export function findLatestProof(state: State, host: HostPolicy): RecoveryProof | undefined {
  const { proofs, mappingVerifiedAt } = state.hosts[host.name] ?? {}
  if (proofs === undefined && mappingVerifiedAt === undefined) return undefined
  const applies = ({ outlets }: RecoveryProof) =>
    areOutletsProven(state, host, outlets) &&
    host.levels.some((level) => level.length > 0 && level.every((ref) => outlets.includes(outletKey(ref))))
  // Older versions stored only the time of `outlets verify`.
  const legacyProofs: RecoveryProof[] =
    mappingVerifiedAt === undefined ? [] : [{ at: mappingVerifiedAt, by: 'test', outlets: getPrimaryOutletKeys(host) }]
  return [...legacyProofs, ...(proofs ?? [])].findLast(applies)
}

/** Reports whether a host has failed to boot by itself in a test, and has no newer proof of recovery. */
export function hasFailedToBootInTest(state: State, name: string): boolean {
  const provedAt = state.hosts[name]?.proofs?.at(-1)?.at
  return Object.values(state.updateRuns).some(({ hosts }) => {
    const outcome = hosts.find(({ host }) => host === name)?.proof?.outcome
    return outcome?.code === 'no-boot' && (provedAt === undefined || isReached(provedAt, outcome.at))
  })
}

/** Returns the newest measurement of one duration, from any test or recovery of the host. */
export function lastMeasuredMs(state: State, host: string, time: keyof RecoveryTimes): number | undefined {
  return state.hosts[host]?.proofs?.findLast((proof) => proof[time] !== undefined)?.[time]
}

/**
 * Returns the test of the active run's current host, if there is one. A finished test is still returned until the host
 * is back in service.
 */
export function findActiveProof(state: State): { run: UpdateRun; host: HostUpdate; proof: ProofProgress } | undefined {
  const run = activeUpdateRun(state)
  const host = run && currentHost(run)
  return run && host?.proof && { run, host, proof: host.proof }
}

export function getRunKind({ isProof, hosts }: UpdateRun): 'update' | ProofKind {
  return (isProof && hosts[0]?.proof?.kind) || 'update'
}

/** Returns what a run is called in messages: `update`, `recovery test` or `load test`. */
export function getRunDisplayName(run: UpdateRun): string {
  return getRunKind(run).replace('-', ' ')
}

/** Describes what a host's test is doing, or returns undefined if the host is at an ordinary step of an update. */
export function describeProofStage({ step, proof }: HostUpdate): string | undefined {
  if (proof === undefined) return undefined
  if (step === 'booting') return proof.cut?.onAt === undefined && !proof.outcome ? 'cutting the power' : 'booting'
  if (proof.outcome !== undefined || (step !== 'rebooting' && step !== 'observing')) return undefined
  return proof.load === undefined ? 'preparing the power cut' : 'load-testing the outlet'
}

const LOAD_TEST_CHECK_MS = 10_000

/** Returns the interval at which power devices are polled. It is shorter during a load test, which reads the meters. */
export function deviceCheckIntervalMs(state: State): number {
  const { deviceCheckMs } = state.policy
  return findActiveProof(state)?.proof.load === undefined ? deviceCheckMs : Math.min(deviceCheckMs, LOAD_TEST_CHECK_MS)
}
