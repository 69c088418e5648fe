import type { StartStatus } from '../state/features/guest-repairs.ts'
import { memoizeByIdentity } from '../state/memoize.ts'
import type { ClusterModel, GuestModel } from './model-types.ts'
import { findMissingStorage } from './storage-problems.ts'
import type { ReplicationStatus } from './types.ts'

/**
 * Matches a `;`-separated tag list that contains `no-alert` or `maintenance`. Either tag silences a guest's alerts.
 * Metrics use the same list format, so Prometheus rules can reuse this pattern.
 */
export const SILENCING_TAGS_PATTERN = /^(?:.*;)?(?:no-alert|maintenance)(?:;.*)?$/

export function isSilenced({ tags }: Pick<GuestModel, 'tags'>): boolean {
  return SILENCING_TAGS_PATTERN.test(tags.join(';'))
}

/** Reports whether HA manages the guest, in which case only HA may start and stop it. */
export function isManagedByHa({ ha, row }: GuestModel): boolean {
  return ha !== undefined
    ? ha.state !== 'ignored' && ha.requestState !== 'ignored'
    : row.haState !== undefined && row.haState !== 'ignored'
}

/**
 * Reports whether a guest should be running. If HA manages the guest, this depends on its requested HA state. Otherwise
 * it depends on the `onboot` setting. Returns undefined if that information is not available.
 */
export function shouldRun(guest: GuestModel): boolean | undefined {
  if (guest.template) return false
  if (!isManagedByHa(guest)) return guest.onboot
  if (guest.ha === undefined) return guest.row.haState === 'started' ? true : undefined
  const { requestState, state } = guest.ha
  return requestState === undefined ? state === 'started' : requestState === 'started'
}

export function toStartStatus(guest: GuestModel, model: ClusterModel): StartStatus {
  return {
    node: guest.node,
    ha: isManagedByHa(guest),
    haState: guest.ha?.state,
    lock: guest.lock,
    isPaused: guest.frozen !== undefined,
    missingStorage: findMissingStorage(guest, model),
  }
}

/**
 * Returns the reason why a replication job is not expected to run now, or undefined if the job should be running.
 * `nodesExpectedDown` lists the nodes that are intentionally out of service.
 */
export function explainIdleReplication(
  { id, idle, source, target }: ReplicationStatus,
  { nodes }: Pick<ClusterModel, 'nodes'>,
  nodesExpectedDown: readonly string[] = [],
): string | undefined {
  const expectedDownNode = [source, target].find((node) => nodesExpectedDown.includes(node))
  if (expectedDownNode !== undefined) return `${expectedDownNode} is expected to be away.`
  if (idle !== undefined) return `Replication job ${id} is ${idle}.`
  const maintenanceNode = nodes.find(({ name, inMaintenance }) => inMaintenance && (name === target || name === source))
  return maintenanceNode === undefined ? undefined : `${maintenanceNode.name} is in maintenance.`
}

export const indexGuestsById = memoizeByIdentity(
  (guests: readonly GuestModel[]) => new Map(guests.map((guest) => [guest.id, guest])),
)

export function findGuestByVmid(guests: readonly GuestModel[], vmid: number | string): GuestModel | undefined {
  const byId = indexGuestsById(guests)
  return byId.get(`qemu/${vmid}`) ?? byId.get(`lxc/${vmid}`)
}

export const groupGuestsByNode = memoizeByIdentity((guests: readonly GuestModel[]) =>
  Map.groupBy(guests, ({ node }) => node),
)
