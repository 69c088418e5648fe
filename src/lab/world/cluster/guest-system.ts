import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import { appendJournal } from './journal.ts'
import { scheduleStepAt } from './schedule.ts'
import type { Cluster, Guest, GuestSystem } from './types.ts'

export const GUEST_BOOT_MS = 20_000
export const GUEST_WATCHDOG_TIMEOUT_S = 30

/**
 * Returns the state of a guest's QEMU process and operating system. The state is created on first use. It is updated if
 * the guest has been restarted or migrated since the last call.
 */
export function getGuestSystem(guest: Guest): GuestSystem {
  guest.system ??= {
    os: 'debian',
    module: 'loads',
    feeder: guest.watchdog === undefined ? undefined : 'systemd',
    agent: 'running',
    startedMs: guest.sinceMs,
    node: guest.node,
    processStartCount: 0,
    bootCount: 0,
    bootedMs: guest.sinceMs,
    bootedByWatchdog: false,
    commands: {},
  }
  const { system } = guest
  const restarted = system.startedMs !== guest.sinceMs
  if (restarted || system.node !== guest.node) system.processStartCount += 1
  system.node = guest.node
  if (!restarted) return system
  if (system.pending !== undefined) guest.watchdog = system.pending.watchdog
  if (system.pendingDevices !== undefined) guest.devices = { ...guest.devices, ...system.pendingDevices }
  system.pendingDevices = undefined
  const boot = {
    bootCount: system.bootCount + 1,
    startedMs: guest.sinceMs,
    bootedMs: guest.sinceMs,
    bootedByWatchdog: false,
  }
  return Object.assign(system, boot, { frozen: undefined, haltReason: undefined, pending: undefined })
}

/** Reports whether a VM's QEMU process has hung, so that its monitor does not respond. */
export function isMonitorBlocked(guest: Guest): boolean {
  return guest.running && getGuestSystem(guest).haltReason === 'blocked'
}

export function hasWatchdogDriver(guest: Guest): boolean {
  const { module, os } = getGuestSystem(guest)
  return module === 'loads' && os !== 'mswindows' && guest.watchdog?.includes('ib700') === false
}

/** Hangs a VM. `panicS` is the kernel's `panic` setting in seconds; with 0 the kernel never reboots itself. */
export function hangGuest(world: World, guest: Guest, panicS = 0): LabActionResult {
  if (guest.type !== 'qemu' || !guest.running)
    return actionRefused('not-possible-now', `${guest.id} is not a running VM`)
  const system = getGuestSystem(guest)
  const isArmed = hasWatchdogDriver(guest) && system.feeder !== undefined
  system.frozen ??= {
    sinceMs: world.nowMs,
    expiresMs: isArmed ? world.nowMs + GUEST_WATCHDOG_TIMEOUT_S * 1000 : undefined,
    rebootsAtMs: panicS > 0 ? world.nowMs + panicS * 1000 : undefined,
  }
  return actionSucceeded(`${guest.id} hangs${isArmed ? `; its watchdog expires in ${GUEST_WATCHDOG_TIMEOUT_S} s` : ''}`)
}

/** Resets a VM. The QEMU process keeps its PID and uptime, and sends the RESET event more than once. */
export function resetGuest(world: World, cluster: Cluster, guest: Guest, byWatchdog = false): void {
  const system = getGuestSystem(guest)
  system.frozen = { sinceMs: system.frozen?.sinceMs ?? world.nowMs, upMs: world.nowMs + GUEST_BOOT_MS }
  system.bootedByWatchdog = byWatchdog
  // QEMU leaves a halted VM in `prelaunch` until it is resumed (`main_loop_should_exit` in system/runstate.c).
  if (system.haltReason !== undefined && system.haltReason !== 'blocked') system.haltReason = 'prelaunch'
  for (const event of ['RESET', 'RESET']) logQemuEvent(world, cluster, guest, event)
  scheduleStepAt(world, cluster, world.nowMs + GUEST_BOOT_MS)
}

export function stepGuestSystems(world: World, cluster: Cluster): void {
  const isDue = (atMs: number | undefined) => {
    if (atMs !== undefined && atMs > world.nowMs) scheduleStepAt(world, cluster, atMs)
    return atMs !== undefined && atMs <= world.nowMs
  }
  for (const guest of cluster.guests) {
    const system = guest.system && getGuestSystem(guest)
    const frozen = system?.frozen
    if (system === undefined || frozen === undefined || system.haltReason !== undefined) continue
    if (isDue(frozen.expiresMs)) {
      frozen.expiresMs = undefined
      runWatchdogAction(world, cluster, guest)
    } else if (isDue(frozen.rebootsAtMs)) resetGuest(world, cluster, guest)
    else if (isDue(frozen.upMs))
      Object.assign(system, { frozen: undefined, bootCount: system.bootCount + 1, bootedMs: world.nowMs })
  }
}

/**
 * Runs the configured action when a VM's watchdog device expires. The `shutdown` action has no effect, because a hung
 * guest ignores it. Proxmox does not record a task for any of the actions.
 */
function runWatchdogAction(world: World, cluster: Cluster, guest: Guest): void {
  logQemuEvent(world, cluster, guest, 'WATCHDOG')
  cluster.changed = true
  const action = /action=(\w+)/.exec(guest.watchdog ?? '')?.[1] ?? 'reset'
  if (action === 'reset') resetGuest(world, cluster, guest, true)
  if (action === 'pause') getGuestSystem(guest).haltReason = 'watchdog'
  if (action === 'poweroff') Object.assign(guest, { running: false, sinceMs: world.nowMs })
}

function logQemuEvent(world: World, cluster: Cluster, guest: Guest, event: string): void {
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  if (node?.logsQemuEvents === true)
    appendJournal(world, cluster, node, 'qmeventd', `${guest.vmid}: got QMP event: ${event}`)
}
