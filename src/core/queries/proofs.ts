import { outletKey } from '../state/features/power.ts'
import type { OutletTestProgress, RecoveryProof, RecoveryTimes } from '../state/features/proofs.ts'
import type { OffCause, StartResult } from '../state/features/starts.ts'
import type { HostUpdate, UpdateRun } from '../state/features/updates.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'
import { type Instant, isReached } from '../time.ts'
import { activeUpdateRun, currentHost } from './active-update.ts'

/** Returns the outlets that recovery tries first, as `DEVICE/OUTLET`. */
export function getPrimaryOutletKeys({ levels }: HostPolicy): readonly string[] {
  return (levels[0] ?? []).map(outletKey)
}

/** Reports whether a test or a successful recovery has confirmed that the host is powered by its primary outlets. */
export function arePrimaryOutletsProven(state: State, host: HostPolicy): boolean {
  return areOutletsProven(state, host, getPrimaryOutletKeys(host))
}

/**
 * Reports whether a load test has confirmed the outlets that are configured now. That shows the cabling, but not that
 * the host boots after a cut.
 */
export function hasPassedLoadTest(state: State, { name, mappingHash }: HostPolicy): boolean {
  const { loadTestedMapping, mappingSuspect } = state.hosts[name] ?? {}
  return mappingSuspect === undefined && loadTestedMapping === mappingHash
}

export function areOutletsProven(state: State, { name }: HostPolicy, outlets: readonly string[]): boolean {
  const { provenOutlets = [], mappingSuspect } = state.hosts[name] ?? {}
  return mappingSuspect === undefined && outlets.length > 0 && outlets.every((key) => provenOutlets.includes(key))
}

/**
 * Returns the host's newest valid recovery proof. A proof records that a power cycle recovered the host. It becomes
 * invalid if:
 * - the host is moved to other outlets,
 * - the host stayed off after its last cut,
 * - the host's outlet mapping is marked as suspect, or
 * - the power device is replaced.
 */
export function findLatestRecoveryProof(state: State, host: HostPolicy): RecoveryProof | undefined {
  const { proofs } = state.hosts[host.name] ?? {}
  if (proofs === undefined || findFailedStart(state, host.name, 'cut') !== undefined) return undefined
  return proofs.findLast(({ outlets }) => areOutletsInUseAndProven(state, host, outlets))
}

/** Returns the time of the host's last successful test, unless the host has been moved to other outlets since. */
export function findMappingVerifiedAt(state: State, host: HostPolicy): Instant | undefined {
  const { proofs, mappingVerifiedAt } = state.hosts[host.name] ?? {}
  // Later recoveries may have pushed the test out of the list.
  const outlets = proofs?.findLast(({ by }) => by === 'test')?.outlets ?? getPrimaryOutletKeys(host)
  return areOutletsInUseAndProven(state, host, outlets) ? mappingVerifiedAt : undefined
}

function areOutletsInUseAndProven(state: State, host: HostPolicy, outlets: readonly string[]): boolean {
  return (
    areOutletsProven(state, host, outlets) &&
    host.levels.some((level) => level.length > 0 && level.every((ref) => outlets.includes(outletKey(ref))))
  )
}

/**
 * Reports whether a host failed to boot by itself in a recovery test. Returns false if a later power cycle has proven
 * that the host can be recovered.
 */
export function hasFailedToBootInTest(state: State, name: string): boolean {
  const provedAt = state.hosts[name]?.proofs?.at(-1)?.at
  return Object.values(state.updateRuns).some(({ hosts }) => {
    const outcome = hosts.find(({ host }) => host === name)?.proof?.outcome
    return outcome?.code === 'no-boot' && (provedAt === undefined || isReached(provedAt, outcome.at))
  })
}

/** Returns the last attempt to start a host after a cut or a shutdown, if the host stayed off. */
export function findFailedStart(state: State, name: string, after: OffCause): StartResult | undefined {
  const result = state.hosts[name]?.starts?.[after]
  return result?.startedBy === undefined ? result : undefined
}

/** Returns the latest measurement of a duration, such as `bootMs`, from the host's tests and recoveries. */
export function lastMeasuredMs(state: State, host: string, time: keyof RecoveryTimes): number | undefined {
  return state.hosts[host]?.proofs?.findLast((proof) => proof[time] !== undefined)?.[time]
}

/**
 * Returns the recovery test or load test that is in progress, if any, with its update run and host. A finished test is
 * still returned until the host is back in service.
 */
export function findActiveOutletTest(
  state: State,
): { run: UpdateRun; host: HostUpdate; proof: OutletTestProgress } | undefined {
  const run = activeUpdateRun(state)
  const host = run && currentHost(run)
  return run && host?.proof && { run, host, proof: host.proof }
}

/** Returns the name that messages use for an update run: `update`, `drain`, `recovery test` or `load test`. */
export function getRunDisplayName(run: UpdateRun): string {
  return run.kind.replace('-', ' ')
}

/**
 * Describes the current stage of a host's recovery test or load test. Returns undefined if the host is at an ordinary
 * update step.
 */
export function describeOutletTestStage({ step, proof }: HostUpdate): string | undefined {
  if (proof === undefined) return undefined
  if (proof.kind === 'timer-test') return step === 'booting' ? 'testing the timer' : undefined
  if (step === 'booting') return proof.cut?.onAt === undefined && !proof.outcome ? 'cutting the power' : 'booting'
  if (proof.outcome !== undefined || (step !== 'rebooting' && step !== 'observing')) return undefined
  return proof.load === undefined ? 'preparing the power cut' : 'load-testing the outlet'
}

const LOAD_TEST_POLL_INTERVAL_MS = 10_000

/** Returns the interval at which power devices are polled. It is shorter during a load test, which reads the meters. */
export function deviceCheckIntervalMs(state: State): number {
  const { deviceCheckMs } = state.policy
  return findActiveOutletTest(state)?.proof.load === undefined
    ? deviceCheckMs
    : Math.min(deviceCheckMs, LOAD_TEST_POLL_INTERVAL_MS)
}
