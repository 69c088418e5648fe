import type { ScheduledEvent, World } from './types.ts'

/**
 * The maximum length of the event queue. A normal simulation stays far below it, so reaching it means that events are
 * being scheduled in an endless loop.
 */
const MAX_QUEUED_EVENTS = 10_000

/**
 * Schedules an event at `atMs`, or now if `atMs` is in the past. Events that are due at the same time run in the order
 * in which they were scheduled.
 */
export function enqueue(world: World, atMs: number, event: ScheduledEvent): void {
  if (world.queue.length >= MAX_QUEUED_EVENTS) throw new RangeError("the lab's event queue is full")
  const at = Math.max(atMs, world.nowMs)
  let index = world.queue.length
  while (index > 0 && (world.queue[index - 1]?.atMs ?? 0) > at) index -= 1
  world.queue.splice(index, 0, { atMs: at, event })
}

/** Returns the time of the next scheduled event in simulated milliseconds, or undefined if there is none. */
export function nextDueMs(world: World): number | undefined {
  return world.queue[0]?.atMs
}
