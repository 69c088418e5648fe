import type { World } from '../types.ts'
import { parseStartupOrder } from './guests.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Guest } from './types.ts'

/** Stops a guest immediately, and cancels a start or a shutdown that is under way. */
export function haltGuest(world: World, guest: Guest): void {
  if (guest.running) guest.sinceMs = world.nowMs
  guest.running = false
  guest.startsAtMs = undefined
  guest.stopsAtMs = undefined
}

/** Asks a guest to shut down. It keeps running for `forMs`, or until an earlier shutdown has finished. */
export function shutDownGuest(world: World, cluster: Cluster, guest: Guest, forMs = guest.shutdownMs): void {
  if (forMs === 0 || !guest.running) return haltGuest(world, guest)
  guest.stopsAtMs = Math.min(guest.stopsAtMs ?? Number.POSITIVE_INFINITY, world.nowMs + forMs)
  scheduleStepAt(world, cluster, guest.stopsAtMs)
}

/** Shuts guests down in the reverse of their `startup` order, as `stopall` does. Returns how many milliseconds it takes. */
export function shutDownInOrder(world: World, cluster: Cluster, guests: readonly Guest[]): number {
  const groups = [...Map.groupBy(guests, parseStartupOrder)].toSorted(([a], [b]) => b - a)
  let waitMs = 0
  for (const [, group] of groups) {
    for (const guest of group) shutDownGuest(world, cluster, guest, waitMs + guest.shutdownMs)
    waitMs = Math.max(waitMs, ...group.map(({ stopsAtMs = world.nowMs }) => stopsAtMs - world.nowMs))
  }
  return waitMs
}

/** Stops the guests whose shutdown has finished. */
export function stepGuestShutdowns(world: World, cluster: Cluster): void {
  for (const guest of cluster.guests) {
    if (guest.stopsAtMs === undefined) continue
    if (guest.running && world.nowMs < guest.stopsAtMs) scheduleStepAt(world, cluster, guest.stopsAtMs)
    else haltGuest(world, guest)
  }
}
