import { outletKey } from '../state/features/power.ts'
import type { RecoveryProof, RecoveryTimes } from '../state/features/proofs.ts'
import type { HostPolicy } from '../state/policy.ts'
import type { State } from '../state/types.ts'

/** Returns the outlets that recovery tries first, as `DEVICE/OUTLET`. */
export function primaryOutletsOf({ levels }: HostPolicy): readonly string[] {
  return (levels[0] ?? []).map(outletKey)
}

/** Reports whether a test or a recovery has shown that the outlets which recovery tries first power the host. */
export function arePrimaryOutletsProven(state: State, host: HostPolicy): boolean {
  return areProven(state, host, primaryOutletsOf(host))
}

function areProven(state: State, { name }: HostPolicy, outlets: readonly string[]): boolean {
  const { provenOutlets = [], mappingSuspect } = state.hosts[name] ?? {}
  return mappingSuspect === undefined && outlets.length > 0 && outlets.every((key) => provenOutlets.includes(key))
}

/**
 * Returns the newest proof of a host's recovery that still applies. A proof no longer applies once the host is
 * configured on other outlets, its mapping is suspected, or its power device was replaced.
 */
export function lastProofOf(state: State, host: HostPolicy): RecoveryProof | undefined {
  const { proofs, mappingVerifiedAt } = state.hosts[host.name] ?? {}
  if (proofs === undefined && mappingVerifiedAt === undefined) return undefined
  const applies = ({ outlets }: RecoveryProof) =>
    areProven(state, host, outlets) &&
    host.levels.some((level) => level.length > 0 && level.every((ref) => outlets.includes(outletKey(ref))))
  // Older versions stored only the time of `outlets verify`.
  const older: RecoveryProof[] =
    mappingVerifiedAt === undefined ? [] : [{ at: mappingVerifiedAt, by: 'test', outlets: primaryOutletsOf(host) }]
  return [...older, ...(proofs ?? [])].findLast(applies)
}

/** Returns the newest measurement of one duration, from any test or recovery of the host. */
export function lastMeasuredMs(state: State, host: string, time: keyof RecoveryTimes): number | undefined {
  return state.hosts[host]?.proofs?.findLast((proof) => proof[time] !== undefined)?.[time]
}
