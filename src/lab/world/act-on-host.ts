import { actionRefused, actionSucceeded, type HostAction, type LabActionResult } from './actions.ts'
import { findOutlet } from './find.ts'
import { beginShutdown, bootHost, setHostState, updateHostPower } from './hosts.ts'
import type { Host, Outlet } from './machines.ts'
import { updateHostMeters, updateOutletMeter } from './meter.ts'
import { enqueue } from './queue.ts'
import type { OutletAddress } from './spec.ts'
import type { World } from './types.ts'

export function actOnHost(world: World, host: Host, action: HostAction): LabActionResult {
  switch (action.kind) {
    case 'hang':
    case 'wedge':
    case 'panic':
      return injectHostFailure(world, host, action)
    case 'cut-net':
      host.isNetworkDown = true
      return actionSucceeded(`${host.name} is cut off from the network`)
    case 'heal':
      return healHost(world, host)
    case 'shutdown':
    case 'reboot':
      return shutDownCleanly(world, host, action.kind === 'reboot')
    case 'press-power-button':
      return pressPowerButton(world, host)
    case 'hold-power-button':
      return holdPowerButton(world, host)
    case 'break-boot':
      host.remainingBootFailures = action.bootCount
      return actionSucceeded(
        `the next ${action.bootCount === 1 ? 'boot' : `${action.bootCount} boots`} of ${host.name} will hang`,
      )
    case 'set-boot-time':
      host.kernelBootMs = Math.round((action.bootMs * host.kernelBootMs) / host.bootMs)
      host.bootMs = action.bootMs
      return actionSucceeded(`${host.name} boots in ${action.bootMs / 1000} s from its next boot on`)
    case 'set-load':
      host.loadWatts = action.watts
      if (action.forMs !== undefined) enqueue(world, world.nowMs + action.forMs, { kind: 'load-ends', host })
      updateHostMeters(world, host)
      return actionSucceeded(`${host.name} draws ${action.watts} W more while it runs`)
    case 'stay-off':
      host.powerRestorePolicy = host.powerRestorePolicy === 'stay-off' ? 'on' : 'stay-off'
      return actionSucceeded(
        `${host.name} ${host.powerRestorePolicy === 'on' ? 'starts' : 'stays off'} when its power returns`,
      )
    case 'swap-plug':
      return swapPlugs(world, host)
    case 'replug':
      return moveToOutlets(world, host, action.supplies)
  }
}

function injectHostFailure(
  world: World,
  host: Host,
  action: Extract<HostAction, { kind: 'hang' | 'wedge' | 'panic' }>,
): LabActionResult {
  const isRunning = host.state === 'up' || host.state === 'wedged' || host.state === 'shutting-down'
  const isBooting = host.state === 'booting' && action.kind !== 'wedge'
  if (!isRunning && !isBooting) return invalidHostStateFailure(host)
  setHostState(world, host, action.kind === 'wedge' ? 'wedged' : 'hung')
  if (action.kind === 'panic' && action.rebootsAfterMs !== undefined) {
    enqueue(world, world.nowMs + action.rebootsAfterMs, { kind: 'panic-reboot', host, epoch: host.epoch })
    return actionSucceeded(`${host.name} has crashed, and reboots in ${action.rebootsAfterMs / 1000} s`)
  }
  return actionSucceeded(`${host.name} is ${host.state}`)
}

function healHost(world: World, host: Host): LabActionResult {
  host.isNetworkDown = false
  host.remainingBootFailures = 0
  if (host.state === 'hung' || host.state === 'wedged') setHostState(world, host, 'up')
  return actionSucceeded(`${host.name} is healed; it is ${host.state}`)
}

function shutDownCleanly(world: World, host: Host, bootAfterwards: boolean): LabActionResult {
  if (host.state !== 'up') return invalidHostStateFailure(host)
  beginShutdown(world, host, bootAfterwards)
  return actionSucceeded(`${host.name} is ${bootAfterwards ? 'rebooting' : 'shutting down'}`)
}

function pressPowerButton(world: World, host: Host): LabActionResult {
  if (host.state === 'up') return shutDownCleanly(world, host, false)
  if (host.state !== 'standby') return invalidHostStateFailure(host)
  bootHost(world, host)
  return actionSucceeded(`${host.name} is booting`)
}

function holdPowerButton(world: World, host: Host): LabActionResult {
  if (host.state === 'off' || host.state === 'standby') return invalidHostStateFailure(host)
  setHostState(world, host, 'standby')
  return actionSucceeded(`${host.name} is off, in standby`)
}

function swapPlugs(world: World, host: Host): LabActionResult {
  const hostIndex = world.hosts.indexOf(host)
  const neighbour = world.hosts[hostIndex === 0 ? 1 : hostIndex - 1]
  if (neighbour === undefined) return actionRefused('no-such-host', `${host.name} has no neighbour`)
  const listOutletAddresses = ({ supplies }: Host) =>
    supplies.map(({ strip, index }) => ({ strip: strip.name, outlet: index }))
  const [hostOutlets, neighbourOutlets] = [listOutletAddresses(host), listOutletAddresses(neighbour)]
  moveToOutlets(world, host, neighbourOutlets)
  moveToOutlets(world, neighbour, hostOutlets)
  return actionSucceeded(`${host.name} and ${neighbour.name} have swapped their outlets`)
}

function moveToOutlets(world: World, host: Host, supplies: readonly OutletAddress[]): LabActionResult {
  const outlets: Outlet[] = []
  for (const supply of supplies) {
    const outlet = findOutlet(world, supply.strip, supply.outlet)
    if (outlet === undefined)
      return actionRefused('no-such-outlet', `there is no outlet ${supply.strip}/${supply.outlet}`)
    outlets.push(outlet)
  }
  const previousOutlets = host.supplies
  for (const outlet of previousOutlets) outlet.hosts = outlet.hosts.filter((other) => other !== host)
  for (const outlet of outlets) outlet.hosts.push(host)
  host.supplies = outlets
  for (const outlet of previousOutlets) updateOutletMeter(world, outlet)
  updateHostPower(world, host, 'replugged')
  return actionSucceeded(
    `${host.name} is plugged into ${supplies.map((s) => `${s.strip}/${s.outlet}`).join(' and ') || 'the wall'}`,
  )
}

function invalidHostStateFailure(host: Host): LabActionResult {
  return actionRefused('not-possible-now', `${host.name} is ${host.state}, so this action is not possible now`)
}
