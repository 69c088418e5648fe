import type { World } from '../types.ts'
import { listPciDevices } from './guest-options.ts'
import { haltGuest } from './guest-shutdown.ts'
import { appendJournal } from './journal.ts'
import type { Cluster, Guest, Node } from './types.ts'

const listRunningGuests = ({ guests }: Cluster, { name }: Node) =>
  guests.filter(({ node, running }) => running && node === name)

/** Returns the memory that a running guest uses, as its own operating system sees it. */
export const memoryUsedInsideBytes = (guest: Guest) => guest.usedMemoryBytes ?? Math.floor(guest.memoryBytes / 2)

/** Returns the memory that a running guest takes from its node. A PCI device pins all of a VM's memory. */
export function memoryHeldBytes(guest: Guest): number {
  const hasPciDevice = guest.hasPassthrough || guest.mapping !== undefined || listPciDevices(guest).length > 0
  return guest.type === 'qemu' && hasPciDevice ? guest.memoryBytes : memoryUsedInsideBytes(guest)
}

/** Returns the memory that a node's guests hold. */
export function guestMemoryUsedBytes(cluster: Cluster, node: Node): number {
  return listRunningGuests(cluster, node).reduce((sum, guest) => sum + memoryHeldBytes(guest), 0)
}

export function memoryUsedBytes(cluster: Cluster, node: Node): number {
  const fullBytes = node.memoryBytes * 0.9801
  const usedBytes = node.ownMemoryBytes + guestMemoryUsedBytes(cluster, node)
  return Math.floor(node.health.memoryFull === true ? fullBytes : Math.min(fullBytes, usedBytes))
}

/**
 * Kills the largest guests until the one that has just started or grown fits, and returns the other guests among them.
 * That guest counts with as much as it could take before the memory ran out.
 */
export function makeRoomFor(world: World, cluster: Cluster, node: Node, growing: Guest): Guest[] {
  const limitBytes = node.health.guestMemoryLimitBytes ?? node.memoryBytes - node.ownMemoryBytes
  const others = listRunningGuests(cluster, node)
    .filter((guest) => guest !== growing)
    .sort((a, b) => memoryHeldBytes(b) - memoryHeldBytes(a))
  const victims: Guest[] = []
  while (growing.running && guestMemoryUsedBytes(cluster, node) > limitBytes) {
    const takenBytes = limitBytes - guestMemoryUsedBytes(cluster, node) + memoryHeldBytes(growing)
    const largest = others.shift()
    const victim = largest !== undefined && memoryHeldBytes(largest) >= takenBytes ? largest : growing
    logOomKill(world, cluster, node, victim)
    haltGuest(world, victim)
    if (victim !== growing) victims.push(victim)
  }
  return victims
}

export function logOomKill(world: World, cluster: Cluster, node: Node, guest: Guest): void {
  const [cgroup, task] =
    guest.type === 'qemu' ? [`/qemu.slice/${guest.vmid}.scope`, 'kvm'] : [`/lxc/${guest.vmid}/ns/init.scope`, 'systemd']
  const cause = 'constraint=CONSTRAINT_NONE,nodemask=(null),cpuset=/,mems_allowed=0,global_oom'
  appendJournal(world, cluster, node, 'kernel', `oom-kill:${cause},task_memcg=${cgroup},task=${task},pid=4711,uid=0`)
  appendJournal(world, cluster, node, 'kernel', `Out of memory: Killed process 4711 (${task}) total-vm:9876543kB`)
}
