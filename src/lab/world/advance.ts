import { stepCluster } from './cluster/step.ts'
import { bootHost, finishBoot, finishShutdown } from './hosts.ts'
import type { Host } from './machines.ts'
import { updateHostMeters } from './meter.ts'
import { fireTimer, setRelay } from './strips.ts'
import type { ScheduledEvent, World } from './types.ts'
import { emptyBattery } from './ups/supply.ts'

/**
 * Runs all events that are due by `nowMs` in order, and sets the world's time to `nowMs`. Returns the number of events.
 * Throws if `nowMs` is in the past.
 */
export function advanceTo(world: World, nowMs: number): number {
  if (nowMs < world.nowMs) throw new RangeError(`the lab's time cannot go back from ${world.nowMs} to ${nowMs}`)
  let happened = 0
  for (;;) {
    const next = world.queue[0]
    if (next === undefined || next.atMs > nowMs) break
    world.queue.shift()
    world.nowMs = next.atMs
    runEvent(world, next.due)
    happened += 1
  }
  world.nowMs = nowMs
  return happened
}

function runEvent(world: World, due: ScheduledEvent): void {
  switch (due.kind) {
    case 'relay-lands':
      setRelay(world, due.outlet, due.on, due.by)
      break
    case 'timer-fires':
      fireTimer(world, due.outlet, due.timer)
      break
    case 'load-ends':
      due.host.loadWatts = 0
      updateHostMeters(world, due.host)
      break
    case 'strip-started':
      if (due.strip.boots === due.boots) due.strip.rebooting = false
      break
    case 'battery-empty':
      if (due.ups.epoch === due.epoch) emptyBattery(world, due.ups)
      break
    case 'cluster-step':
      // Skip this event if the cluster's next step has since been rescheduled.
      if (due.cluster.nextMs === due.atMs) stepCluster(world, due.cluster)
      break
    default:
      // Ignore events that were scheduled for an earlier state of the host.
      if (due.host.epoch === due.epoch) runHostEvent(world, due.kind, due.host)
  }
}

function runHostEvent(world: World, kind: 'boot-done' | 'shutdown-done' | 'panic-reboot', host: Host): void {
  if (kind === 'boot-done') finishBoot(world, host)
  else if (kind === 'shutdown-done') finishShutdown(world, host)
  else bootHost(world, host)
}
