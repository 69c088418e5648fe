import { formatList } from '../format.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import { elapsedMs } from '../time.ts'
import { isUninterruptible } from './critical-tasks.ts'
import type { ClusterModel, GuestModel, StorageModel } from './model-types.ts'
import { isRunning } from './tasks.ts'
import type { ClusterViews } from './types.ts'

/**
 * Matches the Ceph health checks that make it unsafe to cut power: unavailable data, damaged data and full storage.
 *
 * OSD_DOWN, OSD_HOST_DOWN, MON_DOWN and PG_DEGRADED are left out. Ceph raises them whenever a host dies, so they would
 * always block the recovery of that host. Harmless checks are left out too: flags such as noout, clock skew, versions
 * and crashes.
 */
const BLOCKING_CEPH_CHECK_PATTERN =
  /^(?:PG_AVAILABILITY|PG_DAMAGED|PG_RECOVERY_FULL|PG_BACKFILL_FULL|OSD_FULL|OSD_BACKFILLFULL|POOL_FULL|OBJECT_UNFOUND|OSD_SCRUB_ERRORS|OSD_OUT_OF_ORDER_FULL|FS_DEGRADED|MDS_ALL_DOWN|MDS_DAMAGE)\b/

/** Matches those of the blocking checks that a host's failure does not raise within minutes, and that do not pass. */
const LASTING_CEPH_CHECK_PATTERN =
  /^(?:PG_DAMAGED|PG_RECOVERY_FULL|PG_BACKFILL_FULL|OSD_FULL|OSD_BACKFILLFULL|POOL_FULL|OSD_SCRUB_ERRORS|OSD_OUT_OF_ORDER_FULL|MDS_DAMAGE)\b/

/** Reports whether a health check, or an entry of `listStorageTroubleCauses`, says that Ceph is full or damaged. */
export function isLastingCephProblem(check: string): boolean {
  return LASTING_CEPH_CHECK_PATTERN.test(check)
}

/**
 * Ceph cannot be read without quorum, or just after the node that reported it has failed. If it was full or damaged at
 * the last reading, the returned model treats that as current.
 */
export function withLastingCephProblems(model: ClusterModel, { views }: ClusterViews): ClusterModel {
  if (model.ceph?.fresh === true) return model
  const [newest] = Object.values(views)
    .flatMap(({ node, ceph }) => (ceph === undefined ? [] : { ...ceph, node, ageMs: elapsedMs(ceph.at, model.at) }))
    .toSorted((a, b) => a.ageMs - b.ageMs)
  const checks = newest?.value.checks.filter(isLastingCephProblem) ?? []
  if (newest === undefined || checks.length === 0) return model
  return { ...model, ceph: { ...newest, fresh: true, value: { ...newest.value, checks } } }
}

/**
 * Describes a storage problem that makes it unsafe to cut power, or returns undefined if there is none. Two problems
 * qualify: a shared guest storage is inactive on every node, or Ceph is unhealthy.
 */
export function findBlockingStorageProblem({
  storages,
  ceph,
}: Pick<ClusterModel, 'storages' | 'ceph'>): string | undefined {
  const inactiveStorages = listInactiveStorages(storages)
  if (inactiveStorages.length > 0) {
    const isPlural = inactiveStorages.length > 1
    return `Shared ${isPlural ? 'storages' : 'storage'} ${formatList(inactiveStorages)} ${isPlural ? 'are' : 'is'} inactive on every node.`
  }
  return ceph?.fresh === true ? findBlockingCephProblem(ceph.value) : undefined
}

function listInactiveStorages(storages: readonly StorageModel[]): readonly string[] {
  return [...groupSharedGuestStorages(storages)]
    .filter(([, nodeStorages]) => isInactiveEverywhere(nodeStorages))
    .map(([storage]) => storage)
}

/** Lists the inactive storages and the Ceph health checks behind a blocking problem, if there are any. */
export function listStorageTroubleCauses({
  storages,
  ceph,
}: Pick<ClusterModel, 'storages' | 'ceph'>): readonly string[] | undefined {
  const { health, checks = [] } = ceph?.fresh === true ? ceph.value : {}
  const cephCauses = checks.flatMap((check) => BLOCKING_CEPH_CHECK_PATTERN.exec(check)?.[0] ?? [])
  if (cephCauses.length === 0 && health === 'HEALTH_ERR') cephCauses.push(health)
  const causes = [...listInactiveStorages(storages), ...cephCauses]
  return causes.length > 0 ? causes : undefined
}

/** Reports whether an entry of `listStorageTroubleCauses` is about Ceph's health, and is not the name of a storage. */
export function isCephHealthCause(cause: string): boolean {
  return cause === 'HEALTH_ERR' || BLOCKING_CEPH_CHECK_PATTERN.test(cause)
}

/**
 * Returns, for each node, the causes of a storage problem that may affect its guests or tasks. The result is undefined
 * if there is no problem, or if the guests or tasks have not been read recently.
 */
export function listStorageTroubleByNode(model: ClusterModel): Readonly<Record<string, readonly string[]>> | undefined {
  const { nodes, guests, tasks, storages, sections } = model
  const causes = listStorageTroubleCauses(model)
  if (causes === undefined || sections.resources?.fresh !== true || sections.tasks?.fresh !== true) return undefined
  const cephStorages = storages.filter(({ type }) => type === 'rbd' || type === 'cephfs').map(({ storage }) => storage)
  const listCauses = (node: string) => {
    // Proxmox does not say which storage a running backup, restore or disk move uses.
    if (tasks.some((task) => task.node === node && isRunning(task) && isUninterruptible(task))) return causes
    const ownGuests = guests.filter((guest) => guest.node === node && !guest.template)
    if (ownGuests.some(({ needs, hostPaths }) => needs === undefined || hostPaths !== undefined)) return causes
    const used = new Set(ownGuests.flatMap(({ needs = [] }) => needs))
    const usesCeph = cephStorages.some((storage) => used.has(storage))
    return causes.filter((cause) => used.has(cause) || (usesCeph && isCephHealthCause(cause)))
  }
  return Object.fromEntries(nodes.map(({ name }) => [name, listCauses(name)]))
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

/** Writes can already fail at this usage, because ext4 and ZFS reserve up to 5 % of the space. */
const STORAGE_FULL_RATIO = 0.95

const groupByNode = memoizeByIdentity((storages: readonly StorageModel[]) => Map.groupBy(storages, ({ node }) => node))

export function listNodeStorages(node: string, { storages }: ClusterModel): readonly StorageModel[] {
  return groupByNode(storages).get(node) ?? []
}

function listNeededStorages({ node, needs = [] }: GuestModel, model: ClusterModel): readonly StorageModel[] {
  return listNodeStorages(node, model).filter(({ storage }) => needs.includes(storage))
}

/** Returns a storage of the guest that is known to be inactive. */
export function findMissingStorage(guest: GuestModel, model: ClusterModel): string | undefined {
  return listNeededStorages(guest, model).find(({ active }) => active === false)?.storage
}

/**
 * Describes a storage of the guest that is not known to be active. If the guest's storages are unknown, every storage of
 * its node that can hold disks counts.
 */
export function describeInactiveStorage({ node, needs = [] }: GuestModel, model: ClusterModel): string | undefined {
  const nodeStorages = listNodeStorages(node, model)
  const required = needs.length > 0 ? needs : nodeStorages.filter(storesGuestDisks).map(({ storage }) => storage)
  if (required.length === 0) return `No storage information is available for ${node}.`
  const inactive = required.find((name) => !nodeStorages.some(({ storage, active }) => storage === name && active))
  return inactive && `Storage ${inactive} is not active on ${node}.`
}

export function describeFullStorage(guest: GuestModel, model: ClusterModel): string | undefined {
  const full = listNeededStorages(guest, model).find(
    ({ usedBytes, totalBytes }) => totalBytes > 0 && usedBytes / totalBytes >= STORAGE_FULL_RATIO,
  )
  return (
    full &&
    `Storage ${full.storage} on ${guest.node} is ${Math.floor((100 * full.usedBytes) / full.totalBytes)} % full.`
  )
}
