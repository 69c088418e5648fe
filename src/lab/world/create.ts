import { createCluster } from './cluster/create.ts'
import { scheduleClusterSteps } from './cluster/schedule.ts'
import { isHostPowered } from './hosts.ts'
import type { Host, Outlet, Strip } from './machines.ts'
import { updateHostMeters, updateOutletMeter } from './meter.ts'
import { DEFAULT_WATTS, type HostSpec, type StripSpec, type WorldSpec } from './spec.ts'
import type { World } from './types.ts'
import { createUps } from './ups/create.ts'

/**
 * Creates the simulated world, with its clock set to `spec.startMs` (by default 0). Throws a `RangeError` if the spec
 * is inconsistent.
 */
export function createWorld(spec: WorldSpec): World {
  const world: World = {
    nowMs: spec.startMs ?? 0,
    hosts: [],
    strips: [],
    upses: [],
    clusters: [],
    gatewayUp: true,
    mainsOn: true,
    isWatchdogIsolated: false,
    queue: [],
    cuts: [],
    relayChanges: [],
    droppedRecordCount: 0,
    armedTimerCount: 0,
  }
  for (const strip of spec.strips) world.strips.push(createStrip(world, strip))
  for (const ups of spec.upses ?? []) world.upses.push(createUps(world, ups))
  for (const host of spec.hosts) world.hosts.push(createHost(world, host))
  for (const strip of world.strips) for (const outlet of strip.outlets) updateOutletMeter(world, outlet)
  for (const host of world.hosts) updateHostMeters(world, host)
  for (const cluster of spec.clusters ?? []) world.clusters.push(createCluster(world, cluster))
  scheduleClusterSteps(world)
  return world
}

function createStrip(world: World, spec: StripSpec): Strip {
  const strip: Strip = {
    name: spec.name,
    deviceId: spec.deviceId,
    outlets: [],
    powerRestorePolicy: spec.powerRestorePolicy ?? 'last',
    bootDurationMs: spec.bootDurationMs ?? 15_000,
    meterIntervalMs: spec.meterIntervalMs,
    hasTimers: spec.hasTimers ?? true,
    online: true,
    powered: true,
    rebooting: false,
    bootCount: 0,
    bootedAtMs: 0,
  }
  for (let index = 0; index < (spec.outletCount ?? 6); index += 1) {
    strip.outlets.push({
      strip,
      index,
      alias: spec.aliases?.[index] ?? `Outlet ${index + 1}`,
      on: spec.relays?.[index] ?? true,
      onSinceMs: world.nowMs,
      hosts: [],
      watts: 0,
      measuredWatts: 0,
      energyWattMs: 0,
      meteredAtMs: world.nowMs,
    })
  }
  return strip
}

function createHost(world: World, spec: HostSpec): Host {
  const bootMs = spec.bootMs ?? 90_000
  const host: Host = {
    name: spec.name,
    cluster: spec.cluster ?? 'main',
    supplies: spec.supplies.map((supply) => requireOutlet(world, supply.strip, supply.outlet)),
    bootMs,
    kernelBootMs: spec.kernelBootMs ?? Math.round((bootMs * 2) / 3),
    shutdownDurationMs: spec.shutdownDurationMs ?? 20_000,
    watts: { ...DEFAULT_WATTS, ...spec.watts },
    powerRestorePolicy: spec.powerRestorePolicy ?? 'on',
    forgetsWakeOnLan: spec.forgetsWakeOnLan ?? false,
    isWakeOnLanArmed: true,
    guestShutdownMs: 0,
    state: spec.initialState ?? 'up',
    sinceMs: world.nowMs,
    powered: true,
    wasOnAtPowerLoss: spec.initialState !== 'standby',
    isNetworkDown: false,
    remainingBootFailures: 0,
    loadWatts: 0,
    bootAfterShutdown: false,
    epoch: 0,
  }
  for (const outlet of host.supplies) outlet.hosts.push(host)
  if (!isHostPowered(world, host)) {
    host.powered = false
    host.state = 'off'
  }
  return host
}

function requireOutlet(world: World, strip: string, index: number): Outlet {
  const outlet = world.strips.find((candidate) => candidate.name === strip)?.outlets[index]
  if (outlet === undefined) throw new RangeError(`the lab has no outlet ${strip}/${index}`)
  return outlet
}
