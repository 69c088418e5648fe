import type { World } from '../types.ts'
import { haltGuest } from './guest-shutdown.ts'
import { appendJournal } from './journal.ts'
import type { Cluster, Guest, Node } from './types.ts'

const listRunningGuests = ({ guests }: Cluster, { name }: Node) =>
  guests.filter(({ node, running }) => running && node === name)

/** Returns the memory that a node's guests use. Each uses half of what it is configured with. */
export function guestMemoryUsedBytes(cluster: Cluster, node: Node): number {
  return listRunningGuests(cluster, node).reduce((sum, { memoryBytes }) => sum + memoryBytes / 2, 0)
}

export function memoryUsedBytes(cluster: Cluster, node: Node): number {
  const fullBytes = node.memoryBytes * 0.9801
  const usedBytes = node.ownMemoryBytes + guestMemoryUsedBytes(cluster, node)
  return Math.floor(node.health.memoryFull === true ? fullBytes : Math.min(fullBytes, usedBytes))
}

/** Kills the largest other guest if the node has no room for the guest that has just started. */
export function makeRoomFor(world: World, cluster: Cluster, node: Node, started: Guest): void {
  const limitBytes = node.health.guestMemoryLimitBytes
  if (limitBytes === undefined || guestMemoryUsedBytes(cluster, node) <= limitBytes) return
  const [victim = started] = listRunningGuests(cluster, node)
    .filter((guest) => guest !== started)
    .sort((a, b) => b.memoryBytes - a.memoryBytes)
  logOomKill(world, cluster, node, victim)
  haltGuest(world, victim)
}

export function logOomKill(world: World, cluster: Cluster, node: Node, guest: Guest): void {
  const [cgroup, task] =
    guest.type === 'qemu' ? [`/qemu.slice/${guest.vmid}.scope`, 'kvm'] : [`/lxc/${guest.vmid}/ns/init.scope`, 'systemd']
  const cause = 'constraint=CONSTRAINT_NONE,nodemask=(null),cpuset=/,mems_allowed=0,global_oom'
  appendJournal(world, cluster, node, 'kernel', `oom-kill:${cause},task_memcg=${cgroup},task=${task},pid=4711,uid=0`)
  appendJournal(world, cluster, node, 'kernel', `Out of memory: Killed process 4711 (${task}) total-vm:9876543kB`)
}
