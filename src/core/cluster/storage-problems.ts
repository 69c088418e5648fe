import { formatList } from '../format.ts'
import type { ClusterModel, StorageModel } from './model-types.ts'

/**
 * Matches the Ceph health checks that block cutting power: unavailable or damaged data, and full storage. Checks that
 * are raised because a host is down (OSD_DOWN, OSD_HOST_DOWN, MON_DOWN, PG_DEGRADED) are omitted, because they would
 * always block the recovery of that host. Harmless checks (flags such as noout, clock skew, versions, crashes) are also
 * omitted.
 */
const BLOCKING_CEPH_CHECK_PATTERN =
  /^(?:PG_AVAILABILITY|PG_DAMAGED|PG_RECOVERY_FULL|PG_BACKFILL_FULL|OSD_FULL|OSD_BACKFILLFULL|POOL_FULL|OBJECT_UNFOUND|OSD_SCRUB_ERRORS|OSD_OUT_OF_ORDER_FULL|FS_DEGRADED|MDS_ALL_DOWN|MDS_DAMAGE)\b/

/**
 * Returns the storage problem that blocks cutting power: a shared guest storage is down everywhere, or Ceph is
 * unhealthy.
 */
export function findBlockingStorageProblem({
  storages,
  ceph,
}: Pick<ClusterModel, 'storages' | 'ceph'>): string | undefined {
  const inactiveStorages = [...groupSharedGuestStorages(storages)]
    .filter(([, nodeStorages]) => isInactiveEverywhere(nodeStorages))
    .map(([storage]) => storage)
  if (inactiveStorages.length > 0) {
    const isPlural = inactiveStorages.length > 1
    return `Shared ${isPlural ? 'storages' : 'storage'} ${formatList(inactiveStorages)} ${isPlural ? 'are' : 'is'} inactive on every node.`
  }
  return ceph?.fresh === true ? findBlockingCephProblem(ceph.value) : undefined
}

/** Returns the Ceph problem that makes losing a host riskier than usual, or undefined if there is none. */
export function findBlockingCephProblem({
  health,
  checks,
}: NonNullable<ClusterModel['ceph']>['value']): string | undefined {
  const blocking = checks.filter((check) => BLOCKING_CEPH_CHECK_PATTERN.test(check))
  if (blocking.length > 0) return `Ceph reports ${health}: ${formatList(blocking.slice(0, 3))}.`
  if (health !== 'HEALTH_ERR') return undefined
  return `Ceph reports HEALTH_ERR${checks.length === 0 ? '' : `: ${formatList(checks.slice(0, 3))}`}.`
}

export function groupSharedGuestStorages(
  storages: readonly StorageModel[],
): ReadonlyMap<string, readonly StorageModel[]> {
  const shared = new Map<string, StorageModel[]>()
  for (const storage of storages) {
    if (!storage.shared || !storesGuestDisks(storage)) continue
    shared.set(storage.storage, [...(shared.get(storage.storage) ?? []), storage])
  }
  return shared
}

export function storesGuestDisks({ content }: StorageModel): boolean {
  return /(?:^|,)\s*(?:images|rootdir)\s*(?:,|$)/.test(content)
}

/** Reports whether a storage is inactive on every node that reports its state. */
function isInactiveEverywhere(nodeStorages: readonly StorageModel[]): boolean {
  const storagesWithStatus = nodeStorages.filter(({ active }) => active !== undefined)
  return storagesWithStatus.length > 0 && storagesWithStatus.every(({ active }) => active === false)
}
