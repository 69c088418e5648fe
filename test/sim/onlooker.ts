import type { Event } from '../../src/core/state/types.ts'
import { findHost, findOutlet, type World } from '../../src/lab/world/index.ts'
import { storyOf } from './story.ts'
import type { TimedEvent } from './watch.ts'

/** Gives tests a view of the simulated world and of the events that the watchdog reports. */
export class Onlooker {
  readonly world: World
  readonly events: TimedEvent[] = []

  constructor(world: World) {
    this.world = world
  }

  /** Whether the world's outlet is on. */
  isOn(strip: string, outlet: number): boolean {
    return findOutlet(this.world, strip, outlet)?.on === true
  }

  hostState(name: string): string {
    return findHost(this.world, name)?.state ?? 'none'
  }

  has(code: Event['code'], host?: string): boolean {
    return this.events.some((event) => event.code === code && (host === undefined || event.host === host))
  }

  count(code: Event['code'], host?: string): number {
    return this.events.filter((event) => event.code === code && (host === undefined || event.host === host)).length
  }

  story(lines = 60): string {
    return storyOf(this.world, this.events, lines)
  }
}
