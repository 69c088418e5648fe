import { actionDone, actionRefused, type HostAction, type LabActionResult } from './actions.ts'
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
      host.netCut = true
      return actionDone(`${host.name} is cut off from the network`)
    case 'heal':
      return healHost(world, host)
    case 'shutdown':
    case 'reboot':
      return stopCleanly(world, host, action.kind === 'reboot')
    case 'press-power-button':
      return pressPowerButton(world, host)
    case 'hold-power-button':
      return holdPowerButton(world, host)
    case 'break-boot':
      host.failingBoots = action.boots
      return actionDone(`the next ${action.boots === 1 ? 'boot' : `${action.boots} boots`} of ${host.name} will hang`)
    case 'set-boot-time':
      host.kernelMs = Math.round((action.bootMs * host.kernelMs) / host.bootMs)
      host.bootMs = action.bootMs
      return actionDone(`${host.name} boots in ${action.bootMs / 1000} s from its next boot on`)
    case 'set-load':
      host.loadWatts = action.watts
      if (action.forMs !== undefined) enqueue(world, world.nowMs + action.forMs, { kind: 'load-ends', host })
      updateHostMeters(world, host)
      return actionDone(`${host.name} draws ${action.watts} W more while it runs`)
    case 'stay-off':
      host.afterPowerLoss = host.afterPowerLoss === 'stay-off' ? 'on' : 'stay-off'
      return actionDone(`${host.name} ${host.afterPowerLoss === 'on' ? 'starts' : 'stays off'} when its power returns`)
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
  const runs = host.state === 'up' || host.state === 'wedged' || host.state === 'shutting-down'
  const boots = host.state === 'booting' && action.kind !== 'wedge'
  if (!runs && !boots) return refuseInCurrentState(host)
  setHostState(world, host, action.kind === 'wedge' ? 'wedged' : 'hung')
  if (action.kind === 'panic' && action.rebootsAfterMs !== undefined) {
    enqueue(world, world.nowMs + action.rebootsAfterMs, { kind: 'panic-reboot', host, epoch: host.epoch })
  }
  return actionDone(`${host.name} is ${host.state}`)
}

function healHost(world: World, host: Host): LabActionResult {
  host.netCut = false
  host.failingBoots = 0
  if (host.state === 'hung' || host.state === 'wedged') setHostState(world, host, 'up')
  return actionDone(`${host.name} is healed; it is ${host.state}`)
}

function stopCleanly(world: World, host: Host, bootAfterwards: boolean): LabActionResult {
  if (host.state !== 'up') return refuseInCurrentState(host)
  beginShutdown(world, host, bootAfterwards)
  return actionDone(`${host.name} is ${bootAfterwards ? 'rebooting' : 'shutting down'}`)
}

function pressPowerButton(world: World, host: Host): LabActionResult {
  if (host.state === 'up') return stopCleanly(world, host, false)
  if (host.state !== 'standby') return refuseInCurrentState(host)
  bootHost(world, host)
  return actionDone(`${host.name} is booting`)
}

function holdPowerButton(world: World, host: Host): LabActionResult {
  if (host.state === 'off' || host.state === 'standby') return refuseInCurrentState(host)
  setHostState(world, host, 'standby')
  return actionDone(`${host.name} is off, in standby`)
}

function swapPlugs(world: World, host: Host): LabActionResult {
  const at = world.hosts.indexOf(host)
  const other = world.hosts[at === 0 ? 1 : at - 1]
  if (other === undefined) return actionRefused('no-such-host', `${host.name} has no neighbour`)
  const outletsOf = ({ supplies }: Host) => supplies.map(({ strip, index }) => ({ strip: strip.name, outlet: index }))
  const [own, others] = [outletsOf(host), outletsOf(other)]
  moveToOutlets(world, host, others)
  moveToOutlets(world, other, own)
  return actionDone(`${host.name} and ${other.name} have swapped their outlets`)
}

function moveToOutlets(world: World, host: Host, supplies: readonly OutletAddress[]): LabActionResult {
  const outlets: Outlet[] = []
  for (const supply of supplies) {
    const outlet = findOutlet(world, supply.strip, supply.outlet)
    if (outlet === undefined)
      return actionRefused('no-such-outlet', `there is no outlet ${supply.strip}/${supply.outlet}`)
    outlets.push(outlet)
  }
  const before = host.supplies
  for (const outlet of before) outlet.hosts = outlet.hosts.filter((other) => other !== host)
  for (const outlet of outlets) outlet.hosts.push(host)
  host.supplies = outlets
  for (const outlet of before) updateOutletMeter(world, outlet)
  updateHostPower(world, host, 'replugged')
  return actionDone(
    `${host.name} is plugged into ${supplies.map((s) => `${s.strip}/${s.outlet}`).join(' and ') || 'the wall'}`,
  )
}

function refuseInCurrentState(host: Host): LabActionResult {
  return actionRefused('not-possible-now', `${host.name} is ${host.state}, so this action is not possible now`)
}
