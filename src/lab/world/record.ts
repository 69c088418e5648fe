import type { PowerCut, RelayChange, World } from './types.ts'

/** The maximum number of entries in each log. The oldest entries are dropped first. */
export const MAX_LOG_ENTRIES = 2000

export function recordPowerCut(world: World, cut: PowerCut): void {
  appendBounded(world, world.cuts, cut)
}

export function recordRelayChange(world: World, switching: RelayChange): void {
  appendBounded(world, world.switchings, switching)
}

function appendBounded<T>(world: World, record: T[], entry: T): void {
  if (record.length >= MAX_LOG_ENTRIES) {
    record.shift()
    world.forgotten += 1
  }
  record.push(entry)
}
