import { type FindAlert, type OldProblem, upgradeProblem } from './problems.ts'

type OldButtonKey = { readonly offer: { readonly target?: object; readonly named?: readonly object[] } }
type OldIdentities = {
  readonly guests: Readonly<Record<string, { readonly identity?: object; readonly listedSinceMs?: number }>>
}
type OldDisk = { readonly size?: number; readonly used?: string }
type OldDiskList = { readonly disks: readonly OldDisk[]; readonly removed: readonly OldDisk[] }
type OldPool = { readonly details?: { readonly isDataIntact?: boolean } }

/** Converts a record of the alert store. A malformed one is returned as it is, and its reader ignores it. */
export function convertRecord(kind: string, key: string, value: unknown, findAlert: FindAlert): unknown {
  try {
    if (kind === 'problem' || kind === 'past-problem') return upgradeProblem(value as OldProblem, findAlert)
    if (kind === 'button') return upgradeButtonKey(value as OldButtonKey)
    if (kind === 'reading' && /^[^/]+\/identities$/.test(key)) return upgradeIdentities(value as OldIdentities)
    if (kind === 'reading' && /^[^/]+\/zfs\//.test(key)) return (value as OldPool[]).map(upgradePool)
    if (kind === 'reading' && /^[^/]+\/disks\//.test(key)) return upgradeDiskList(value as OldDiskList)
    return value
  } catch {
    return value
  }
}

/** The messages of 0.9.0 did not say what a remedy interrupts. */
function upgradeButtonKey(key: OldButtonKey): object {
  const { offer } = key
  return offer.target === undefined ? key : { ...key, offer: { ...offer, named: offer.named ?? [] } }
}

/** Version 0.4.0 did not store when a guest appeared, so its guests count as older than all later ones. */
function upgradeIdentities(identities: OldIdentities): object {
  const guests = Object.entries(identities.guests).map(([id, guest]) => [
    id,
    guest.identity === undefined ? guest : { ...guest, listedSinceMs: guest.listedSinceMs ?? 0 },
  ])
  return { ...identities, guests: Object.fromEntries(guests) }
}

/** Version 0.2.0 stored neither the size nor the use of a disk. Such a list is dated back, so that it is read again. */
function upgradeDiskList(list: OldDiskList): object {
  const complete = (disk: OldDisk) => ({ ...disk, size: disk.size ?? 0, used: disk.used ?? 'unknown' })
  const isOutdated = list.disks.some(({ used }) => used === undefined)
  return {
    ...list,
    disks: list.disks.map(complete),
    removed: list.removed.map(complete),
    ...(isOutdated && { listedAt: { wallMs: 0, bootId: '', monoMs: 0 } }),
  }
}

/** Up to 0.8.0, a pool did not say that its data is intact, and unknown is not healthy. */
function upgradePool(pool: OldPool): object {
  const { details } = pool
  return details === undefined
    ? pool
    : { ...pool, details: { ...details, isDataIntact: details.isDataIntact ?? false } }
}
