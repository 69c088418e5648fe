import { scheduleClusterSteps } from './cluster/schedule.ts'
import type { Host, HostState, Outlet, PowerChangeCause } from './machines.ts'
import { updateHostMeters } from './meter.ts'
import { recordPowerCut } from './power-log.ts'
import { enqueue } from './queue.ts'
import type { World } from './types.ts'

export function setHostState(world: World, host: Host, state: HostState): void {
  host.state = state
  host.sinceMs = world.nowMs
  host.epoch += 1
  host.bootAfterShutdown = false
  host.webPortOpensAtMs = undefined
  host.guestShutdownMs = 0
  if (state === 'up') host.isWakeOnLanArmed = true
  if (state === 'booting') host.resetsAfterMs = undefined
  else if (state !== 'up') host.wasResetByTimer = false
  if ((state === 'hung' || state === 'wedged') && host.resetsAfterMs !== undefined)
    enqueue(world, world.nowMs + host.resetsAfterMs, { kind: 'panic-reboot', host, epoch: host.epoch })
  updateHostMeters(world, host)
  if (world.clusters.length > 0) scheduleClusterSteps(world)
}

export function bootHost(world: World, host: Host): void {
  setHostState(world, host, 'booting')
  enqueue(world, world.nowMs + host.bootMs, { kind: 'boot-done', host, epoch: host.epoch })
}

export function finishBoot(world: World, host: Host): void {
  if (host.remainingBootFailures > 0) {
    host.remainingBootFailures -= 1
    setHostState(world, host, 'hung')
  } else {
    setHostState(world, host, 'up')
  }
}

export function beginShutdown(world: World, host: Host, bootAfterwards: boolean): void {
  setHostState(world, host, 'shutting-down')
  host.bootAfterShutdown = bootAfterwards
  enqueue(world, world.nowMs + host.shutdownDurationMs, { kind: 'shutdown-done', host, epoch: host.epoch })
}

export function finishShutdown(world: World, host: Host): void {
  const doneAtMs = host.sinceMs + host.guestShutdownMs + host.shutdownDurationMs
  if (world.nowMs < doneAtMs) enqueue(world, doneAtMs, { kind: 'shutdown-done', host, epoch: host.epoch })
  else if (host.bootAfterShutdown) bootHost(world, host)
  else setHostState(world, host, 'standby')
}

/** Reports whether a Wake-on-LAN packet would start the host. */
export function canBeWoken(host: Host): boolean {
  return host.state === 'standby' && host.isWakeOnLanArmed
}

/** Reports whether a running host refuses connections to its web port. */
export function isWebPortClosed(host: Host): boolean {
  return host.webPortOpensAtMs !== undefined || host.isWebServiceBroken === true
}

/**
 * Reports whether any of the host's outlets has power. A host without outlets is powered by its UPS or by the mains.
 */
export function isHostPowered(world: World, host: Host): boolean {
  if (host.supplies.length === 0) {
    return world.upses.find(({ hosts }) => hosts.includes(host.name))?.output ?? world.mainsOn
  }
  return host.supplies.some((outlet) => outlet.on && outlet.strip.powered)
}

/**
 * Updates the state of a host that may have lost or regained power. `through` is the outlet that was switched, if any.
 */
export function updateHostPower(world: World, host: Host, by: PowerChangeCause, through?: Outlet): void {
  const powered = isHostPowered(world, host)
  if (powered === host.powered) {
    updateHostMeters(world, host)
    return
  }
  host.powered = powered
  if (powered) regainPower(world, host)
  else losePower(world, host, by, through)
}

function losePower(world: World, host: Host, by: PowerChangeCause, through?: Outlet): void {
  const byOutlet = through === undefined ? undefined : `${through.strip.name}/${through.index}`
  recordPowerCut(world, {
    atMs: world.nowMs,
    host: host.name,
    by,
    previousHostState: host.state,
    byOutlet,
  })
  host.wasOnAtPowerLoss = host.state !== 'standby'
  if (host.forgetsWakeOnLan) host.isWakeOnLanArmed = false
  setHostState(world, host, 'off')
}

function regainPower(world: World, host: Host): void {
  const shouldBoot = host.powerRestorePolicy === 'on' || (host.powerRestorePolicy === 'last' && host.wasOnAtPowerLoss)
  if (shouldBoot) bootHost(world, host)
  else setHostState(world, host, 'standby')
}
