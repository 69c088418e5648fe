import { memoizeByIdentity } from '../state/memoize.ts'
import { MINUTE_MS } from '../time.ts'
import { type GuestRun, type GuestRuns, wasStoppedAlone } from './guest-runs.ts'
import { indexGuestsById } from './guest-state.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { STATUS_EXPIRY_S } from './node-times.ts'

// Two guests are lookalikes if both claim something that usually belongs to one. This file records which of them run side
// by side nevertheless, as they can on separate networks or with a pool of devices, and finds those that have run in turn.

export type Claim = { readonly kind: 'identity' | 'address' | 'device'; readonly key: string }

/** A claim of more running guests than this is common, so that they are not compared in pairs. */
const MAX_CLAIMANTS = 50

const listClaims = memoizeByIdentity(
  ({ node, macs = [], uuid, fixedAddresses = [], devices = [] }: GuestModel): readonly Claim[] => [
    ...macs.concat(uuid ?? []).map((key): Claim => ({ kind: 'identity', key })),
    ...fixedAddresses.map((key): Claim => ({ kind: 'address', key })),
    ...devices.map((device): Claim => ({ kind: 'device', key: `${node} ${device}` })),
  ],
)

const groupClaimants = memoizeByIdentity((guests: readonly GuestModel[]) => {
  const claims = guests.flatMap((guest) => listClaims(guest).map(({ key }) => ({ key, guest })))
  return Map.groupBy(claims, ({ key }) => key)
})

/** Returns the other guests that share a claim with `guest`, other than a common one, each with its kind. */
export function listLookalikes(guest: GuestModel, guests: readonly GuestModel[], commonClaims: readonly string[] = []) {
  const claims = listClaims(guest).filter(({ key }) => !commonClaims.includes(key))
  return claims.flatMap(({ kind, key }) =>
    (groupClaimants(guests).get(key) ?? []).flatMap(({ guest: other }) =>
      other.id === guest.id ? [] : { other, kind },
    ),
  )
}

const groupFormerClaimants = memoizeByIdentity((runs: GuestRuns) => {
  const missed = Object.entries(runs).filter(([, run]) => run?.missedMs !== undefined)
  const claims = missed.flatMap(([id, run]) => (run?.claims ?? []).map((key) => ({ key, id })))
  return Map.groupBy(claims, ({ key }) => key)
})

/**
 * Returns the guests that have run in place of a stopped one and have then gone down too, each with the claim's kind. A
 * guest that has only taken its turn at a device is not one of them.
 */
export function listFormerStandIns(guest: GuestModel, guests: readonly GuestModel[], runs: GuestRuns) {
  const { missedMs, lookalikes = [], commonClaims = [] } = runs[guest.id] ?? {}
  if (missedMs === undefined) return []
  const hasRunLater = ({ id }: GuestModel) => !lookalikes.includes(id) && (runs[id]?.missedMs ?? 0) > missedMs
  const mayStillClaim = (other: GuestModel, key: string) =>
    other.onboot === undefined || listKeys(listClaims(other)).includes(key)
  const claims = listClaims(guest).filter(({ kind, key }) => kind !== 'device' && !commonClaims.includes(key))
  return claims.flatMap(({ kind, key }) =>
    (groupFormerClaimants(runs).get(key) ?? [])
      .flatMap(({ id }) => indexGuestsById(guests).get(id) ?? [])
      .filter((other) => hasRunLater(other) && mayStillClaim(other, key))
      .map((other) => ({ other, kind })),
  )
}

/** Updates `lookalikes` and the claims in the records of the running guests. Returns `runs` itself if nothing has changed. */
export function recordLookalikes(runs: GuestRuns, { guests, at }: ClusterModel): GuestRuns {
  // The cause of a stop is known only once its task has been listed.
  const isPutAside = ({ id }: GuestModel) =>
    wasStoppedAlone(runs[id]) && at.wallMs - (runs[id]?.stoppedMs ?? 0) > MINUTE_MS
  const isRunning = ({ id, frozen }: GuestModel) => runs[id]?.upMs !== undefined && frozen === undefined
  const changed: Record<string, GuestRun> = {}
  const running = guests.filter(isRunning)
  const isCommon = ({ key }: Claim) => (groupClaimants(running).get(key)?.length ?? 0) > MAX_CLAIMANTS
  for (const guest of running) {
    const run = runs[guest.id]
    if (run === undefined) continue
    // A guest whose configuration has not been read keeps its record.
    const isUnread = guest.onboot === undefined
    const claims = isUnread ? (run.claims ?? []) : listKeys(listClaims(guest))
    const commonClaims = isUnread ? (run.commonClaims ?? []) : listKeys(listClaims(guest).filter(isCommon))
    const known = run.lookalikes ?? []
    const ids = new Set(known.filter((id) => runs[id] !== undefined))
    for (const { kind, other } of listLookalikes(guest, guests, commonClaims)) {
      if (isRunning(other) && areStatusesConcurrent(guest, other)) ids.add(other.id)
      // An owner who has started a copy by mistake stops it again, and may later use it as a stand-in.
      else if (kind !== 'device' && isPutAside(other)) ids.delete(other.id)
    }
    const lookalikes = [...ids]
    const isSame =
      isSameList(lookalikes, known) && isSameList(claims, run.claims) && isSameList(commonClaims, run.commonClaims)
    if (!isSame) changed[guest.id] = { ...run, lookalikes, claims, commonClaims }
  }
  return Object.keys(changed).length === 0 ? runs : { ...runs, ...changed }
}

const listKeys = (claims: readonly Claim[]) => claims.map(({ key }) => key)
const isSameList = (list: readonly string[], stored: readonly string[] = []) => list.join() === stored.join()

/** The guests of a node that hangs can still be listed as running when a copy starts on another node. */
function areStatusesConcurrent(a: GuestModel, b: GuestModel): boolean {
  return a.node === b.node || Math.min(a.row.uptimeS, b.row.uptimeS) > STATUS_EXPIRY_S
}
