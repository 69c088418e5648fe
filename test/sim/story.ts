import type { World } from '../../src/lab/world/index.ts'
import type { TimedEvent } from './watch.ts'

/** Formats the latest events together with the outlet switchings, to help diagnose a failure. */
export function storyOf(world: World, events: readonly TimedEvent[], lines: number): string {
  const words = events.map(({ trueMs, code, sentence }) => ({ atMs: trueMs, text: `${code}: ${sentence}` }))
  const switched = world.relayChanges.map(({ atMs, strip, outlet, on, by }) => {
    return { atMs, text: `   (${strip}/${outlet} ${on ? 'ON' : 'OFF'} by ${by})` }
  })
  return [...words, ...switched]
    .sort((a, b) => a.atMs - b.atMs)
    .slice(-lines)
    .map(({ atMs, text }) => `${(atMs / 1000).toFixed(1).padStart(9)} s  ${text}`)
    .join('\n')
}
