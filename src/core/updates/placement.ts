import type { Hold } from '../codes.ts'
import { groupByShutdownOrder, rankGuests } from '../dependencies/order.ts'
import { formatGuestName, formatList, stripFinalPeriod } from '../format.ts'
import {
  acceptsGuests,
  availableMemoryBytes,
  describeMemoryShortage,
  describeStorageShortage,
} from '../placement/fit.ts'
import { isNodeAllowed } from '../placement/ha-rules.ts'
import type { GuestForUpdate, MigrationConstraints, NodeForUpdate } from '../state/features/update-observation.ts'
import type { GuestHandling, Placement, UpdatesPolicy } from '../state/features/updates.ts'
import { guestsOnNode, runningGuestsOnNode } from './cluster-state.ts'
import type { HostContext } from './host-context.ts'
import { findVolumeMigrationBlocker } from './volumes.ts'

export type PlacementResult = { readonly placements: readonly Placement[]; readonly objections: readonly Hold[] }

/**
 * Decides what happens to each running guest of a host, and returns the placements in order: first the guests that
 * migrate and that others need, then the rest in shutdown order. Unless HA chooses the target, a guest migrates to the
 * eligible node with the most free memory.
 */
export function placeGuests(policy: UpdatesPolicy, context: HostContext, willReboot: boolean): PlacementResult {
  const { clusterState, node } = context
  const guests = runningGuestsOnNode(clusterState, node.node)
  const computeFreeBytes = (candidate: NodeForUpdate) =>
    availableMemoryBytes(
      candidate,
      totalMemoryBytes(runningGuestsOnNode(clusterState, candidate.node)),
      policy.maxMemoryPercent,
    )
  const freeBytes = new Map(clusterState.nodes.map((candidate) => [candidate, computeFreeBytes(candidate)]))
  const freeBytesOn = (target: NodeForUpdate) => freeBytes.get(target) ?? 0
  const haBytes = totalMemoryBytes(guests.filter(({ ha }) => ha))
  const initialFreeBytes = new Map(freeBytes)
  const haServiceCounts = new Map(
    clusterState.nodes.map((candidate) => [
      candidate,
      guestsOnNode(clusterState, candidate.node).filter(({ ha }) => ha).length,
    ]),
  )
  const countHaServices = (target: NodeForUpdate) => haServiceCounts.get(target) ?? 0
  const placementByGuest = new Map<GuestForUpdate, Placement>()
  const objections: Hold[] = []
  const byRank = (a: GuestForUpdate, b: GuestForUpdate) => rankForMigration(context, b) - rankForMigration(context, a)
  for (const guest of guests.toSorted(
    (a, b) => byRank(a, b) || Number(b.ha) - Number(a.ha) || b.memoryBytes - a.memoryBytes,
  )) {
    const constraints = context.migrationConstraints[guest.guest]
    if (constraints?.ok !== true || constraints.value.haUnknownRuleReason !== undefined) {
      const reason =
        constraints === undefined
          ? 'Proxmox did not list it as running'
          : constraints.ok
            ? constraints.value.haUnknownRuleReason
            : stripFinalPeriod(constraints.sentence)
      objections.push({
        code: 'guest-unknown',
        sentence: `The migration targets of ${guest.name} could not be determined: ${reason}.`,
      })
      continue
    }
    const otherNodes = clusterState.nodes.filter((other) => other.node !== node.node)
    const findRejection = (target: NodeForUpdate) =>
      findMigrationTargetProblem(guest, constraints.value, target, freeBytesOn(target))
    const [target] = otherNodes
      .filter((other) => findRejection(other) === undefined)
      .sort((a, b) => freeBytesOn(b) - freeBytesOn(a))
    const unmovableReason = findUnmovableReason(policy, guest, constraints.value, context)
    if (unmovableReason !== undefined || target === undefined) {
      const reason = unmovableReason ?? formatList(otherNodes.map((other) => `${other.node} ${findRejection(other)}`))
      const placement = placeUnmovableGuest(policy, context, guest, reason, willReboot)
      placementByGuest.set(guest, placement)
      // If another node is out of service, treat the lack of a migration target as temporary. That node may have room
      // for the guest once it is back in service.
      const lasting = unmovableReason !== undefined || otherNodes.every(acceptsGuests)
      if (placement.handling === 'blocked')
        objections.push({ code: 'guest-unmovable', sentence: placement.sentence, lasting })
      continue
    }
    // HA's default scheduler only counts services, and ignores memory, storage and replication. So let HA choose the
    // target only if all allowed nodes are suitable.
    const allowedNodes = otherNodes.filter((other) => isNodeAllowed(constraints.value, other.node))
    const isSafeHaTarget = (other: NodeForUpdate) =>
      findRejection(other) === undefined && (initialFreeBytes.get(other) ?? 0) >= haBytes
    const byHa = guest.ha && allowedNodes.every(isSafeHaTarget)
    const chosenNode = byHa
      ? allowedNodes.reduce((best, candidate) =>
          countHaServices(candidate) < countHaServices(best) ? candidate : best,
        )
      : target
    if (guest.ha) haServiceCounts.set(chosenNode, countHaServices(chosenNode) + 1)
    freeBytes.set(chosenNode, freeBytesOn(chosenNode) - guest.memoryBytes)
    placementByGuest.set(guest, createMigrationPlacement(guest, chosenNode.node, byHa))
  }
  const { cluster, dependencies } = clusterState
  const entries = guests.map((item) => {
    const placement = placementByGuest.get(item)
    const rank = placement?.target === undefined ? 0 : rankForMigration(context, item)
    return { cluster, guest: item.guest, order: item.order, placement, rank }
  })
  const ordered = groupByShutdownOrder(dependencies, entries)
    .flat()
    .sort((a, b) => b.rank - a.rank)
  return { placements: ordered.flatMap(({ placement }) => placement ?? []), objections }
}

/** Returns 0 for a guest that nothing needs. Guests with a higher rank migrate first. */
export function rankForMigration({ clusterState }: HostContext, { guest }: GuestForUpdate): number {
  return rankGuests(clusterState.dependencies).get(`${clusterState.cluster}/${guest}`) ?? 0
}

function totalMemoryBytes(guests: readonly GuestForUpdate[]): number {
  return guests.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
}

function listLocalStorages({ storages }: MigrationConstraints, { node }: HostContext): readonly string[] {
  return storages.filter((name) => !node.storages.some(({ storage, shared }) => storage === name && shared))
}

function findShutdownTag(policy: UpdatesPolicy, { tags }: GuestForUpdate): string | undefined {
  return tags.find((tag) => policy.shutDownTags.includes(tag))
}

/** Returns why a guest cannot migrate to any node, or undefined if it can. */
function findUnmovableReason(
  policy: UpdatesPolicy,
  guest: GuestForUpdate,
  constraints: MigrationConstraints,
  context: HostContext,
): string | undefined {
  const tag = findShutdownTag(policy, guest)
  if (tag !== undefined) return `it has the tag ${tag}`
  if (context.clusterState.nodes.length === 1) return 'there is no other node'
  if (constraints.localResources.length > 0) return `it uses ${formatList(constraints.localResources)}`
  const [refusal] = (constraints.volumes ?? []).flatMap(
    (volume) => findVolumeMigrationBlocker(guest, volume, context.node) ?? [],
  )
  if (refusal !== undefined) return refusal
  const localNames = listLocalStorages(constraints, context)
  if (localNames.length === 0 || guest.replicatedTo.length > 0 || policy.localDisks === 'copy') return undefined
  return `it has disks on local storage (${formatList(localNames)}), which are moved only if updates.localDisks is set to copy`
}

/**
 * Returns why a guest cannot migrate to `target`, or undefined if it can. The text is meant to follow the node's name,
 * for example "is not in service".
 */
function findMigrationTargetProblem(
  guest: GuestForUpdate,
  constraints: MigrationConstraints,
  target: NodeForUpdate,
  freeBytes: number,
): string | undefined {
  const { replicatedTo, memoryBytes } = guest
  if (!acceptsGuests(target)) return 'is not in service'
  if (guest.ha && !isNodeAllowed(constraints, target.node)) return 'is excluded by an HA rule'
  if (replicatedTo.length > 0 && !replicatedTo.includes(target.node))
    return 'is not a replication target for this guest'
  // A VM with replication jobs can migrate only to the target of one of those jobs. Proxmox enforces this even if the
  // jobs are disabled or being removed (`prepare` in PVE/QemuMigrate.pm).
  const jobs = guest.guest.startsWith('qemu/') ? (guest.replicationJobs ?? []) : []
  const job = jobs.find((candidate) => candidate.target === target.node)
  if (job === undefined && jobs.length > 0) return 'is not a replication target for this guest'
  if (job?.isRemoved) return 'is the target of a replication job that is marked for removal'
  return (
    describeStorageShortage(constraints.storages, target) ??
    describeMemoryShortage(memoryBytes, freeBytes) ??
    constraints.exclusionReasons[target.node]
  )
}

function createPlacement({ guest, name }: GuestForUpdate, way: GuestHandling, description: string): Placement {
  return { guest, name, handling: way, sentence: `${formatGuestName({ name, guest })} ${description}.` }
}

function createMigrationPlacement(guest: GuestForUpdate, target: string, byHa: boolean): Placement {
  const mode = guest.guest.startsWith('lxc/') ? 'with a restart' : 'live'
  if (byHa) return { ...createPlacement(guest, 'ha', `is migrated ${mode} by HA, to a node of its choice`), target }
  return { ...createPlacement(guest, 'migrate', `is migrated ${mode} to ${target}`), target }
}

function placeUnmovableGuest(
  policy: UpdatesPolicy,
  context: HostContext,
  guest: GuestForUpdate,
  reason: string,
  willReboot: boolean,
): Placement {
  // An HA guest cannot stay on the node, because HA would keep trying to move the guest while the node is in
  // maintenance.
  if (!willReboot && !guest.ha)
    return createPlacement(guest, 'stay', `keeps running, since there is no reboot and ${reason}`)
  const startsOnBoot = guest.onboot && !guest.ha
  if (guest.runsWatchdog && !startsOnBoot) {
    return createPlacement(
      guest,
      'blocked',
      `runs the watchdog and cannot move: ${reason}. Enable onboot for it, and remove it from HA`,
    )
  }
  if (!guest.runsWatchdog && policy.unmovableGuests === 'refuse' && findShutdownTag(policy, guest) === undefined) {
    const tag = policy.shutDownTags[0] === undefined ? '' : `tag it ${policy.shutDownTags[0]} or `
    const advice = `To shut it down during the update, ${tag}set updates.unmovableGuests: shut-down`
    return createPlacement(guest, 'blocked', `cannot be moved off ${context.host}: ${reason}. ${advice}`)
  }
  // The watchdog may be running in any guest on its own host. If it shut down its own guest, it could not start that
  // guest again. So if a guest starts at boot, let the host's reboot stop and restart it.
  if ((guest.runsWatchdog || context.mayRunWatchdog) && startsOnBoot) {
    return createPlacement(guest, 'with-host', `stops and starts with the reboot: ${reason}`)
  }
  if (context.mayRunWatchdog && !context.runsWatchdog) {
    const advice = 'Set runsIn to the ID of the watchdog’s guest, or to none if that guest is on none of the hosts'
    return createPlacement(guest, 'blocked', `may run the watchdog and cannot move: ${reason}. ${advice}`)
  }
  return createPlacement(guest, 'shut-down', `is shut down, and started again afterwards: ${reason}`)
}
