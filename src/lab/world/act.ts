import { actOnHost } from './act-on-host.ts'
import { actOnSite } from './act-on-site.ts'
import { actOnStrip } from './act-on-strip.ts'
import { type Action, actionRefused, type LabActionResult } from './actions.ts'
import { actOnCluster } from './cluster/act-on-cluster.ts'
import { isClusterAction } from './cluster/cluster-actions.ts'
import { stepCluster } from './cluster/step.ts'
import { findHost, findStrip } from './find.ts'
import type { World } from './types.ts'
import { actOnUps } from './ups/act-on-ups.ts'

/** Applies an action to the world immediately. An impossible action returns an error and changes nothing. */
export function applyLabAction(world: World, action: Action): LabActionResult {
  const result = dispatchAction(world, action)
  for (const cluster of world.clusters) stepCluster(world, cluster)
  return result
}

function dispatchAction(world: World, action: Action): LabActionResult {
  if (isClusterAction(action)) return actOnCluster(world, action)
  if ('host' in action) {
    const host = findHost(world, action.host)
    return host === undefined
      ? actionRefused('no-such-host', `there is no host ${action.host} in the lab`)
      : actOnHost(world, host, action)
  }
  if ('strip' in action) {
    const strip = findStrip(world, action.strip)
    return strip === undefined
      ? actionRefused('no-such-strip', `there is no strip ${action.strip} in the lab`)
      : actOnStrip(world, strip, action)
  }
  if ('ups' in action) {
    const ups = world.upses.find(({ name }) => name === action.ups)
    return ups === undefined
      ? actionRefused('no-such-ups', `there is no UPS ${action.ups} in the lab`)
      : actOnUps(world, ups, action)
  }
  return actOnSite(world, action)
}
