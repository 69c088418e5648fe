import type { PowerCut, RelayChange, World } from './types.ts'

/** The maximum length of the power cut log and of the relay change log. The oldest entries are dropped first. */
export const MAX_LOG_ENTRIES = 2000

export function recordPowerCut(world: World, cut: PowerCut): void {
  appendBounded(world, world.cuts, cut)
}

export function recordRelayChange(world: World, change: RelayChange): void {
  appendBounded(world, world.relayChanges, change)
}

function appendBounded<T>(world: World, log: T[], entry: T): void {
  if (log.length >= MAX_LOG_ENTRIES) {
    log.shift()
    world.droppedRecordCount += 1
  }
  log.push(entry)
}
