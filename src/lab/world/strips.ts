import { updateHostPower } from './hosts.ts'
import type { Outlet, PowerChangeCause, Strip } from './machines.ts'
import { readMeter, updateOutletMeter } from './meter.ts'
import { recordRelayChange } from './power-log.ts'
import { enqueue } from './queue.ts'
import type { World } from './types.ts'

/**
 * Controls whether and when a command switches a relay. By default, the relay switches immediately.
 *
 * - `applies: false` drops the command.
 * - `appliesAtMs` delays the command until that simulated time.
 * - `repeatsAtMs` applies the command a second time at that simulated time.
 *
 * The options are plain data so that property tests can generate and shrink them.
 */
export type RelayCommandOptions = {
  readonly applies?: boolean
  readonly appliesAtMs?: number
  readonly repeatsAtMs?: number
}

/** Reports whether the watchdog can currently reach the strip. */
export function isStripReachable(world: World, strip: Strip): boolean {
  return strip.online && strip.powered && !strip.rebooting && !world.isWatchdogIsolated
}

/**
 * Sends a command to one outlet. The caller must first check that the power strip is reachable. A delayed command still
 * takes effect if the strip becomes unreachable after the command was sent.
 */
export function sendRelayCommand(world: World, outlet: Outlet, on: boolean, options: RelayCommandOptions = {}): void {
  if (options.applies !== false) {
    if (options.appliesAtMs === undefined || options.appliesAtMs <= world.nowMs) setRelay(world, outlet, on, 'command')
    else enqueue(world, options.appliesAtMs, { kind: 'relay-lands', outlet, on, cause: 'command' })
  }
  if (options.repeatsAtMs !== undefined) {
    enqueue(world, options.repeatsAtMs, { kind: 'relay-lands', outlet, on, cause: 'command' })
  }
}

export function setRelay(world: World, outlet: Outlet, on: boolean, by: PowerChangeCause): void {
  // These are latching relays, which can switch only while the power strip itself has power.
  if (!outlet.strip.powered || outlet.on === on) return
  outlet.on = on
  outlet.onSinceMs = world.nowMs
  recordRelayChange(world, { atMs: world.nowMs, strip: outlet.strip.name, outlet: outlet.index, on, by })
  updateOutletMeter(world, outlet)
  for (const host of outlet.hosts) updateHostPower(world, host, by, outlet)
}

export type TimerErrorCode = 'not-supported' | 'table-is-full'

/**
 * Starts an outlet's countdown timer. As on a real power strip, each outlet can store only one timer. Even a timer that
 * has already fired must be cleared before a new one can be set.
 */
export function armTimer(
  world: World,
  outlet: Outlet,
  delayMs: number,
  on: boolean,
  name = 'restore',
): { readonly ok: true; readonly id: string } | { readonly ok: false; readonly code: TimerErrorCode } {
  if (!outlet.strip.hasTimers) return { ok: false, code: 'not-supported' }
  if (outlet.timer !== undefined) return { ok: false, code: 'table-is-full' }
  world.armedTimerCount += 1
  const id = world.armedTimerCount.toString(16).toUpperCase().padStart(32, '0')
  const timer = { id, on, name, delayMs, dueMs: world.nowMs + delayMs, fired: false }
  outlet.timer = timer
  enqueue(world, timer.dueMs, { kind: 'timer-fires', outlet, timer })
  return { ok: true, id }
}

export function clearTimers(outlet: Outlet): void {
  delete outlet.timer
}

export function fireTimer(world: World, outlet: Outlet, timer: Outlet['timer']): void {
  // Ignore a timer that was cleared, replaced or lost in a restart of the strip.
  if (timer === undefined || outlet.timer !== timer) return
  timer.fired = true
  setRelay(world, outlet, timer.on, 'timer')
}

/** Restarts the strip, which loses its timers and does not respond for a while. */
export function restartStrip(world: World, strip: Strip): void {
  strip.bootCount += 1
  strip.bootedAtMs = world.nowMs
  strip.rebooting = true
  for (const outlet of strip.outlets) {
    clearTimers(outlet)
    outlet.onSinceMs = world.nowMs
  }
  enqueue(world, world.nowMs + strip.bootDurationMs, { kind: 'strip-started', strip, bootCount: strip.bootCount })
}

/** Switches all relays of a power strip on or off after a restart. Does nothing if `state` is `last`. */
export function resetRelays(world: World, strip: Strip, state: 'on' | 'off' | 'last', by: PowerChangeCause): void {
  if (state === 'last') return
  for (const outlet of strip.outlets) setRelay(world, outlet, state === 'on', by)
}

export type OutletView = {
  readonly outlet: number
  readonly alias: string
  readonly on: boolean
  readonly watts: number
  readonly totalWattHours: number
  readonly onDurationMs: number
  readonly timer?: {
    readonly id: string
    readonly on: boolean
    readonly name: string
    readonly delaySeconds: number
    readonly remainingMs: number
    readonly fired: boolean
  }
}

/** Returns the state of a strip's outlets, whether or not the watchdog can reach the strip. */
export function readOutlets(world: World, strip: Strip): OutletView[] {
  return strip.outlets.map((outlet) => readOutlet(world, outlet))
}

export function readOutlet(world: World, outlet: Outlet): OutletView {
  const { timer } = outlet
  const energyWattMs = outlet.energyWattMs + outlet.watts * (world.nowMs - outlet.meteredAtMs)
  const view = {
    outlet: outlet.index,
    alias: outlet.alias,
    on: outlet.on,
    watts: readMeter(world, outlet),
    totalWattHours: energyWattMs / 3_600_000,
    onDurationMs: outlet.on ? world.nowMs - outlet.onSinceMs : 0,
  }
  if (timer === undefined) return view
  const { id, on, name, delayMs, fired } = timer
  const remainingMs = Math.max(0, timer.dueMs - world.nowMs)
  return { ...view, timer: { id, on, name, delaySeconds: delayMs / 1000, remainingMs, fired } }
}
