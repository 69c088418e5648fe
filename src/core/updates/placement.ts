import type { Hold } from '../codes.ts'
import { asClause, guestTitle, list } from '../phrase.ts'
import { acceptsGuests, availableMemoryBytes, memoryShortage, storageShortage } from '../placement/fit.ts'
import type { MigrationConstraints, UpdateGuest, UpdateNode } from '../state/features/update-observation.ts'
import type { GuestHandling, Placement, UpdatesPolicy } from '../state/features/updates.ts'
import { groupByShutdownOrder } from '../ups/guests/progress.ts'
import type { HostContext } from './host-context.ts'
import { guestsOn, runningGuestsOnNode } from './site.ts'
import { volumeRefusal } from './volumes.ts'

export type Placements = { readonly placements: readonly Placement[]; readonly objections: readonly Hold[] }

/**
 * Decides what happens to each running guest of a host, and lists them in Proxmox's shutdown order. Each guest goes to
 * the node with the most remaining memory.
 */
export function placeGuests(policy: UpdatesPolicy, context: HostContext, reboots: boolean): Placements {
  const { site, node } = context
  const guests = runningGuestsOnNode(site, node.node)
  const available = (each: UpdateNode) =>
    availableMemoryBytes(each, totalMemoryBytes(runningGuestsOnNode(site, each.node)), policy.maxMemoryPercent)
  const freeBytes = new Map(site.nodes.map((each) => [each, available(each)]))
  const free = (target: UpdateNode) => freeBytes.get(target) ?? 0
  const haBytes = totalMemoryBytes(guests.filter(({ ha }) => ha))
  const budgets = new Map(freeBytes)
  const services = new Map(site.nodes.map((each) => [each, guestsOn(site, each.node).filter(({ ha }) => ha).length]))
  const servicesOn = (target: UpdateNode) => services.get(target) ?? 0
  const placed = new Map<UpdateGuest, Placement>()
  const objections: Hold[] = []
  for (const guest of guests.toSorted((a, b) => Number(b.ha) - Number(a.ha) || b.memoryBytes - a.memoryBytes)) {
    const mobility = context.mobility[guest.guest]
    if (mobility?.ok !== true) {
      const why = mobility === undefined ? 'Proxmox did not list it as running' : asClause(mobility.sentence)
      objections.push({
        code: 'guest-unknown',
        sentence: `The migration targets of ${guest.name} could not be determined: ${why}.`,
      })
      continue
    }
    const others = site.nodes.filter((other) => other.node !== node.node)
    const refusal = (target: UpdateNode) => whyNotMigrationTarget(guest, mobility.value, target, free(target))
    const [target] = others.filter((other) => refusal(other) === undefined).sort((a, b) => free(b) - free(a))
    const tie = whyUnmovable(policy, guest, mobility.value, context)
    if (tie !== undefined || target === undefined) {
      const why = tie ?? list(others.map((other) => `${other.node} ${refusal(other)}`))
      const placement = unmovablePlacement(policy, context, guest, why, reboots)
      placed.set(guest, placement)
      // The obstacle is only temporary if a node is offline, because that node may have room for the guest once it is
      // back.
      const lasting = tie !== undefined || others.every(acceptsGuests)
      if (placement.handling === 'blocked')
        objections.push({ code: 'guest-unmovable', sentence: placement.sentence, lasting })
      continue
    }
    // HA's default scheduler only counts services, and ignores memory, storage and replication.
    const allowed = others.filter((other) => mobility.value.confinedTo?.includes(other.node) !== false)
    const isGood = (other: UpdateNode) => refusal(other) === undefined && (budgets.get(other) ?? 0) >= haBytes
    const byHa = guest.ha && allowed.every(isGood)
    const chosen = byHa ? allowed.reduce((best, each) => (servicesOn(each) < servicesOn(best) ? each : best)) : target
    if (guest.ha) services.set(chosen, servicesOn(chosen) + 1)
    freeBytes.set(chosen, free(chosen) - guest.memoryBytes)
    placed.set(guest, migrationPlacement(guest, chosen.node, byHa))
  }
  const inOrder = groupByShutdownOrder(guests).flat()
  return { placements: inOrder.flatMap((guest) => placed.get(guest) ?? []), objections }
}

function totalMemoryBytes(guests: readonly UpdateGuest[]): number {
  return guests.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0)
}

function localStorages({ storages }: MigrationConstraints, { node }: HostContext): readonly string[] {
  return storages.filter((name) => !node.storages.some(({ storage, shared }) => storage === name && shared))
}

function shutDownTag(policy: UpdatesPolicy, { tags }: UpdateGuest): string | undefined {
  return tags.find((tag) => policy.shutDownTags.includes(tag))
}

/** Returns why a guest cannot migrate to any node, or undefined if it can. */
function whyUnmovable(
  policy: UpdatesPolicy,
  guest: UpdateGuest,
  mobility: MigrationConstraints,
  context: HostContext,
): string | undefined {
  const tag = shutDownTag(policy, guest)
  if (tag !== undefined) return `it has the tag ${tag}`
  if (context.site.nodes.length === 1) return 'there is no other node'
  if (mobility.ties.length > 0) return `it uses ${list(mobility.ties)}`
  const [refusal] = (mobility.volumes ?? []).flatMap((volume) => volumeRefusal(guest, volume, context.node) ?? [])
  if (refusal !== undefined) return refusal
  const local = localStorages(mobility, context)
  if (local.length === 0 || guest.replicatedTo.length > 0 || policy.localDisks === 'copy') return undefined
  return `it has disks on local storage (${list(local)}), which are moved only if updates.localDisks is set to copy`
}

/** Returns why a guest cannot migrate to this node, as text that follows the node's name. */
function whyNotMigrationTarget(
  guest: UpdateGuest,
  mobility: MigrationConstraints,
  target: UpdateNode,
  freeBytes: number,
): string | undefined {
  const { replicatedTo, memoryBytes } = guest
  if (!acceptsGuests(target)) return 'is not in service'
  if (guest.ha && mobility.confinedTo?.includes(target.node) === false) return 'is excluded by an HA rule'
  if (replicatedTo.length > 0 && !replicatedTo.includes(target.node))
    return 'is not a replication target for this guest'
  // For a VM, Proxmox also enforces jobs that are disabled or being removed (`prepare` in PVE/QemuMigrate.pm).
  const jobs = guest.guest.startsWith('qemu/') ? (guest.replicationJobs ?? []) : []
  const job = jobs.find((each) => each.target === target.node)
  if (job === undefined && jobs.length > 0) return 'is not a replication target for this guest'
  if (job?.isRemoved) return 'is the target of a replication job that is marked for removal'
  return (
    storageShortage(mobility.storages, target) ??
    memoryShortage(memoryBytes, freeBytes) ??
    mobility.refusedBy[target.node]
  )
}

function placement({ guest, name }: UpdateGuest, way: GuestHandling, words: string): Placement {
  return { guest, name, handling: way, sentence: `${guestTitle(name, guest)} ${words}.` }
}

function migrationPlacement(guest: UpdateGuest, target: string, byHa: boolean): Placement {
  const how = guest.guest.startsWith('lxc/') ? 'with a restart' : 'live'
  if (byHa) return { ...placement(guest, 'ha', `is migrated ${how} by HA, to a node of its choice`), target }
  return { ...placement(guest, 'migrate', `is migrated ${how} to ${target}`), target }
}

function unmovablePlacement(
  policy: UpdatesPolicy,
  context: HostContext,
  guest: UpdateGuest,
  why: string,
  reboots: boolean,
): Placement {
  // An HA guest cannot stay on the node, because HA would keep trying to move the guest while the node is in
  // maintenance.
  if (!reboots && !guest.ha) return placement(guest, 'stay', `keeps running, since there is no reboot and ${why}`)
  const comesBack = guest.onboot && !guest.ha
  if (guest.runsWatchdog && !comesBack) {
    return placement(
      guest,
      'blocked',
      `runs the watchdog and cannot move: ${why}. Enable onboot for it, and remove it from HA`,
    )
  }
  if (!guest.runsWatchdog && policy.unmovableGuests === 'refuse' && shutDownTag(policy, guest) === undefined) {
    const tag = policy.shutDownTags[0] === undefined ? '' : `tag it ${policy.shutDownTags[0]} or `
    const advice = `To shut it down during the update, ${tag}set updates.unmovableGuests: shut-down`
    return placement(guest, 'blocked', `cannot be moved off ${context.host}: ${why}. ${advice}`)
  }
  // On the watchdog's own host, any guest may be the one that runs the watchdog. If that guest were shut down, nothing
  // would start it again.
  if ((guest.runsWatchdog || context.runsWatchdog) && comesBack) {
    return placement(guest, 'with-host', `stops and starts with the reboot: ${why}`)
  }
  return placement(guest, 'shut-down', `is shut down, and started again afterwards: ${why}`)
}
