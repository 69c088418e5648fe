import { toRecordKey } from '../alert-catalog/names.ts'
import { isLetRing } from '../assessment/assess.ts'
import type { GuestRun } from '../cluster/guest-runs.ts'
import { indexGuestsById } from '../cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../cluster/model-types.ts'
import { getNodeTimes, STATUS_LAG_S } from '../cluster/node-times.ts'
import type { Application, GuestApplications } from '../state/features/applications.ts'
import { type GuestRepair, getLostS } from '../state/features/guest-repairs.ts'
import {
  type GuestRecord,
  LIFE_SIGNS,
  type LifeSign,
  type LifeSigns,
  measurePausesS,
  type SignWait,
} from '../state/features/guests.ts'
import type { State } from '../state/types.ts'
import { elapsedMs, type Instant, MINUTE_MS, MINUTE_S } from '../time.ts'
import { findAllowanceMs } from './applications/allowances.ts'
import { listWatched } from './applications/health.ts'

// This file decides which signs of life a guest has, and whether it has yet to show one after a failure or a reported stop.

/** A sign that has been missing for this long without an explanation is no longer expected. */
const EXPIRY_MS = 10 * MINUTE_MS

/** By this time after a guest's start, the leader of a pair has either ended the wait for it or reported it. */
const LEADER_VERDICT_S = 16 * MINUTE_S

export type MissingSigns = Readonly<Partial<Record<LifeSign, Instant>>>

export function countResets({ counts }: GuestRecord): number {
  return counts.recovery + counts.watchdog
}

export function isSilentSinceReset(record: GuestRecord): boolean {
  return record.signs !== undefined && countResets(record) > record.signs.resetCount
}

/** An application that was only found may have been removed, so it can end a wait but not begin one. */
export function isWorthAwaiting(kinds: readonly LifeSign[]): boolean {
  return kinds.some((kind) => kind !== 'found-application')
}

export function findSignWait({ signs }: GuestRecord, run: GuestRun | undefined): SignWait | undefined {
  if (signs === undefined || !isWorthAwaiting(signs.kinds)) return undefined
  const { failedS = 0, broughtBackS = 0 } = run ?? {}
  const failureS = signs.resetS ?? (failedS > signs.atS ? failedS : undefined)
  const sinceS = failureS ?? (broughtBackS > signs.atS ? broughtBackS : undefined)
  const { pausedS, countedFromS, owesApplication } = signs
  const kinds = owesApplication ? (['application'] as const) : signs.kinds
  return sinceS === undefined ? undefined : { sinceS, kinds, pausedS, countedFromS, isRoutine: failureS === undefined }
}

/** Reports whether a guest that has signs of life has shown none since this time. */
export function isSilentSince({ guestRecords }: State, key: string, sinceS: number): boolean {
  const { signs } = guestRecords[key] ?? {}
  return signs !== undefined && isWorthAwaiting(signs.kinds) && signs.atS < sinceS
}

/** Reports whether a guest that the watchdog has started is not back yet, because it owes a sign of life. */
export function isSignAwaited(state: State, repair: GuestRepair): boolean {
  return isSilentSince(state, `${repair.cluster}/${repair.guest}`, getLostS(repair))
}

/** Pauses a wait while none of the signs is being probed, and resumes it afterwards. */
export function followPause(signs: LifeSigns, wait: SignWait, isProbed: boolean, nowS: number): LifeSigns {
  if (!isProbed) return { ...signs, pausedS: signs.pausedS ?? nowS }
  if (signs.pausedS === undefined) return signs
  return { ...signs, pausedS: undefined, countedFromS: wait.sinceS + measurePausesS(wait, nowS) }
}

/**
 * Infers the leader's wait from its stored records. Each instance dates a failure by its own polls, so any sign since the
 * guest's start counts as the end of the wait.
 */
export function inferSignWait(
  state: State,
  model: ClusterModel,
  id: string,
  run: GuestRun | undefined,
): SignWait | undefined {
  const key = `${model.cluster}/${id}`
  const record = state.guestRecords[key]
  const guest = indexGuestsById(model.guests).get(id)
  if (record?.signs === undefined || guest === undefined) return undefined
  const { kinds, atS, resetS } = record.signs
  const wait = findSignWait(record, run)
  if (state.alerts[toRecordKey('PveGuestStuck', key)]?.raised?.holds)
    return { sinceS: atS, kinds, ...wait, isInferred: true }
  if (wait === undefined) return undefined
  const { nowS } = getNodeTimes(model, guest.node)
  const startedS = resetS ?? nowS - guest.ageMs / 1000 - guest.row.uptimeS - STATUS_LAG_S
  const waitedS = nowS - startedS - measurePausesS(wait, nowS)
  const isRecent = waitedS < LEADER_VERDICT_S && startedS - wait.sinceS < LEADER_VERDICT_S
  return isRecent && atS < startedS ? { ...wait, isInferred: true } : undefined
}

/** Adds the signs that a guest shows now to the known ones, and drops those that have expired. */
export function followSigns(
  known: readonly LifeSign[],
  shown: readonly LifeSign[],
  before: MissingSigns,
  now: Instant,
): { readonly kinds: readonly LifeSign[]; readonly missing: MissingSigns } {
  const kept = known.filter((kind) => !shown.includes(kind) && elapsedMs(before[kind] ?? now, now) < EXPIRY_MS)
  return {
    kinds: LIFE_SIGNS.filter((kind) => shown.includes(kind) || kept.includes(kind)),
    missing: Object.fromEntries(kept.map((kind) => [kind, before[kind] ?? now])),
  }
}

/** Lists the signs that a guest's applications show. Replies from before its boot or older than `maxAgeMs` do not count. */
export function listApplicationSigns(guest: GuestApplications, maxAgeMs = Infinity): LifeSign[] {
  const { health, excuse, checkedAt } = guest.observations
  const isCurrent = checkedAt !== undefined && elapsedMs(checkedAt, guest.now) < Math.min(guest.uptimeMs, maxAgeMs)
  if (!isCurrent || excuse !== undefined) return []
  return listWatched(guest)
    .filter(({ id }) => health[id]?.reply.outcome === 'answered')
    .map((application) => toSign(guest, application))
}

/** Reports whether the latest round has probed one of a guest's applications, whether or not it answered. */
export function wereApplicationsProbed(guest: GuestApplications): boolean {
  const { health, excuse } = guest.observations
  return (
    excuse === undefined && listWatched(guest).some(({ id }) => (health[id]?.reply.outcome ?? 'unknown') !== 'unknown')
  )
}

/** The silence of an application that may be off says as little about its guest as that of one that was only found. */
function toSign(guest: GuestApplications, application: Application): LifeSign {
  return isLetRing(application) && findAllowanceMs(guest, application.id) === undefined
    ? 'application'
    : 'found-application'
}

/** Leaves out the signs that the owner has turned off since they worked. */
export function listEnabledSigns(kinds: readonly LifeSign[], guest: GuestApplications, hasAgent = true): LifeSign[] {
  const hasApplication = listWatched(guest).some((application) => toSign(guest, application) === 'application')
  return kinds.filter((kind) => (kind !== 'agent' || hasAgent) && (kind !== 'application' || hasApplication))
}

/** A passed-through card cannot be told from a tunnel or a bridge, so all addresses count if a guest has no other card. */
export function listOwnAddresses({ macs, addresses, cardAddresses = [] }: GuestModel): readonly string[] {
  return macs?.length === 0 ? addresses : cardAddresses
}

/** Returns the stored address of a guest, if that is known to be its own. Applications are probed only at such an address. */
export function recallOwnAddress(
  signs: LifeSigns | undefined,
  guest: GuestModel,
  { record }: GuestApplications,
): string | undefined {
  if (signs?.address === undefined) return undefined
  const { address, isOwnAddress } = signs
  const isListed = address === record.address || listOwnAddresses(guest).includes(address)
  return isOwnAddress || isListed || guest.macs?.length === 0 ? address : undefined
}

/** Returns the stored signs, without a ping whose address has turned out to be that of a tunnel or a bridge. */
export function listValidSigns(signs: LifeSigns | undefined, guest: GuestModel): readonly LifeSign[] {
  const { kinds = [], address = '' } = signs ?? {}
  const isForeign = guest.addresses.includes(address) && !listOwnAddresses(guest).includes(address)
  return isForeign ? kinds.filter((kind) => kind !== 'ping') : kinds
}
