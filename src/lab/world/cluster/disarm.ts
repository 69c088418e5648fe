import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import type { Cluster } from './types.ts'

/** Starts disarming HA. The nodes release their HA watchdogs once no service is being fenced, recovered or migrated. */
export function disarmHa(world: World, cluster: Cluster, mode: 'freeze' | 'ignore'): LabActionResult {
  const { ha } = cluster
  if (!cluster.disarmsHa) {
    return actionRefused('not-possible-now', `HA of Proxmox ${cluster.version} cannot be disarmed`)
  }
  if (ha.armed !== 'armed') return actionRefused('not-possible-now', `HA in cluster ${cluster.name} is ${ha.armed}`)
  ha.armed = ha.services.length === 0 ? 'disarmed' : 'disarming'
  ha.mode = mode
  ha.armedSinceMs = world.nowMs
  return actionSucceeded(`HA in cluster ${cluster.name} is being disarmed (${mode})`)
}

export function armHa(world: World, cluster: Cluster): LabActionResult {
  const { ha } = cluster
  if (ha.armed === 'armed') return actionRefused('not-possible-now', `HA in cluster ${cluster.name} is armed`)
  ha.armed = 'armed'
  ha.mode = undefined
  ha.armedSinceMs = world.nowMs
  for (const service of ha.services) {
    if (service.state === 'ignored' && service.requestedState !== 'ignored') service.state = service.requestedState
  }
  return actionSucceeded(`HA in cluster ${cluster.name} is armed`)
}
