import { guestMemoryUsedBytes, memoryHeldBytes } from '../../../../src/lab/world/cluster/memory.ts'
import type { ClusterNode, Guest } from '../../../../src/lab/world/index.ts'
import type { Site } from '../site.ts'
import { isApplicationDown } from './applications.ts'
import type { Chronicle } from './chronicle.ts'
import { isMappedWrongly, type SiteSpec } from './traits.ts'

/**
 * How a night has ended when the owner gets up. It is `whole` if everything runs that the owner has not stopped, and
 * nobody had to help. It is `impossible` if no program could have brought some node or guest back.
 */
export type Outcome = { readonly kind: 'whole' } | { readonly kind: 'impossible' | 'broken'; readonly reason: string }

type Morning = { readonly site: Site; readonly spec: SiteSpec; readonly chronicle: Chronicle }

export function findOutcome(morning: Morning, isStorageUp: boolean): Outcome {
  const { site, chronicle } = morning
  const isMissing = (subject: ClusterNode | Guest) => (chronicle.absenceOf(subject)?.by ?? 'owner') !== 'owner'
  const nodes = site.cluster.nodes.filter(
    (node) => isMissing(node) || chronicle.isLeftToPlan(node) || node.host.isNetworkDown,
  )
  const [obstacle] = nodes.flatMap((node) => findPhysicalObstacle(morning, node) ?? [])
  if (obstacle !== undefined) return { kind: 'impossible', reason: obstacle }
  if (nodes[0] !== undefined) return { kind: 'broken', reason: explainNode(morning, nodes[0]) }

  // Only the nodes that the owner has stopped are missing now. They may have taken the quorum or a storage with them.
  const isOwnersDoing = (guest: Guest) =>
    site.cluster.nodes.some((node) => chronicle.absenceOf(node) !== undefined) &&
    (!site.cluster.nodes.some(({ name, quorate }) => name === guest.node && quorate) ||
      (guest.storage === 'shared' && !isStorageUp))
  const guests = site.cluster.guests.filter(
    (guest) => isMissing(guest) && !isOwnersDoing(guest) && !chronicle.findRunningCopy(guest),
  )
  if (guests.length > 0 && guests.every((guest) => lacksRoom(morning, guest)))
    return { kind: 'impossible', reason: 'a node has no room for all of its guests' }
  const guest = guests.find(({ onboot }) => onboot) ?? guests[0]
  const reason = guest === undefined ? (chronicle.repairs[0] ?? findRemainder(morning)) : explainGuest(morning, guest)
  return reason === undefined ? { kind: 'whole' } : { kind: 'broken', reason }
}

function lacksRoom({ site: { cluster } }: Morning, guest: Guest): boolean {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (node === undefined || guest.running) return false
  return node.ownMemoryBytes + guestMemoryUsedBytes(cluster, node) + memoryHeldBytes(guest) > node.memoryBytes
}

function findRemainder({ site: { cluster }, spec, chronicle }: Morning): string | undefined {
  if (cluster.guests.some((guest) => !chronicle.absenceOf(guest) && isApplicationDown(spec, chronicle.choices, guest)))
    return 'an application is dead'
  if (cluster.ha.mode !== undefined) return 'HA is still disarmed'
  return cluster.cephFlags?.has('noout') ? 'the flag noout is still set' : undefined
}

function findPhysicalObstacle({ site, spec, chronicle }: Morning, node: ClusterNode): string | undefined {
  const { host } = node
  if (host.remainingBootFailures > 1) return 'a board is dead'
  const isFailed = host.state !== 'standby' && host.state !== 'off'
  if (isFailed && spec.outlets === 'none') return 'a node has failed, and has no outlet'
  if (isFailed && site.watchdogs.every(({ guest }) => guest?.node === node.name))
    return 'the node of the only watchdog has failed'
  if (isFailed && site.surroundings.devices.some(({ address }) => !site.network.reaches(address)))
    return 'a node has failed, and the hub of its outlet is down'
  if (site.watchdogs.some(({ isRunning }) => isRunning)) return undefined
  if (site.cluster.nodes.some((other) => chronicle.absenceOf(other)?.by === 'owner'))
    return 'the owner has stopped a node that the watchdog needs'
  const hasLostPower = site.world.cuts.some((cut) => cut.host === node.name && cut.by !== 'command')
  if (host.powerRestorePolicy !== 'on' && hasLostPower)
    return 'the firmware stays off, and no watchdog runs to start it'
  return undefined
}

/** The guards come from the diary's last refusal. They explain the outcome, but do not decide it. */
function explainNode({ site, spec, chronicle }: Morning, node: ClusterNode): string {
  const { state } = node.host
  if (!site.watchdogs.some(({ isRunning }) => isRunning)) return 'the watchdog stayed off'
  if (isMappedWrongly(spec, node.name)) return 'a node is mapped to the wrong outlet'
  if (state === 'wedged' && spec.onWedged !== 'cycle') return 'a node is wedged, and `onWedged` is `alert`'
  if (chronicle.absenceOf(node)?.by === 'watchdog') return 'the watchdog did not start a node that it had stopped'
  if (chronicle.isLeftToPlan(node)) return 'the watchdog did not start a node that was shut down on battery'
  if (state === 'standby') return 'the firmware stays off, and nothing woke the node'
  const guards = site.refusals.findLast(({ host }) => host === node.name)?.guards
  return guards === undefined
    ? 'a failed node was left to a plan or an update'
    : `a failed node was held by ${guards.join(' and ')}`
}

function explainGuest({ site, chronicle }: Morning, guest: Guest): string {
  if (site.cluster.ha.services.some((each) => each.guest === guest.id && each.state === 'error'))
    return 'HA has given up on a guest'
  if (chronicle.isStuck(guest)) return 'a VM is stuck in its boot'
  const { by, isWithNode, isOnBattery } = chronicle.absenceOf(guest) ?? {}
  if (by === 'watchdog' && (isOnBattery || !isWithNode)) return 'the watchdog did not start a guest that it had stopped'
  return guest.onboot ? 'a guest missed its start at boot' : 'a guest without "start at boot" went down with its node'
}
