import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import type { ApplicationAction } from './cluster-actions.ts'
import { getGuestSystem } from './guest-system.ts'
import { isGuestServing } from './serving.ts'
import { isStorageActive } from './storage.ts'
import type { Application, ApplicationFailure, Cluster, Guest } from './types.ts'

export function actOnApplication(world: World, guest: Guest, action: ApplicationAction): LabActionResult {
  const isChosen = ({ port }: Application) => port === (action.port ?? port)
  const others = guest.applications.filter((application) => !isChosen(application))
  if (action.kind === 'application-install') {
    const { port, protocol, startMs, status } = action
    guest.applications = [...others, { port, protocol, startMs, status }]
    return actionSucceeded(`${guest.id} has an application on port ${port}`)
  }
  const ports = guest.applications.filter(isChosen).map(({ port }) => port)
  if (ports.length === 0) return actionRefused('not-possible-now', `${guest.id} has no such application`)
  const subject = `${guest.webPage?.name ?? 'the application'} on port ${ports.join(' and ')} of ${guest.id}`
  const setFault = (fault: Application['fault']) => {
    guest.applications = guest.applications.map((each) => (isChosen(each) ? { ...each, fault } : each))
  }
  switch (action.kind) {
    case 'application-die': {
      const { how = 'refuse', survivesRestart = false } = action
      setFault({ how, survivesRestart, sinceMs: world.nowMs })
      return actionSucceeded(`${subject} is dead${action.how === undefined ? '' : ` (${how})`}`)
    }
    case 'application-revive':
      setFault(undefined)
      return actionSucceeded(`${subject} works again`)
    case 'application-remove':
      guest.applications = others
      return actionSucceeded(`${subject} is removed`)
  }
}

/** Returns how an application has died, unless a boot of its guest has cured it since. */
export function findOwnFailure(guest: Guest, { fault }: Application): ApplicationFailure | undefined {
  if (fault === undefined) return undefined
  return fault.survivesRestart || getGuestSystem(guest).bootedMs <= fault.sinceMs ? fault.how : undefined
}

/** Returns how an application fails a request for any reason, or undefined if it works. */
export function findApplicationFailure(
  world: World,
  cluster: Cluster,
  guest: Guest,
  application: Application,
): ApplicationFailure | undefined {
  if (!isGuestServing(cluster, guest)) return 'drop'
  const isStarting = world.nowMs < getGuestSystem(guest).bootedMs + (application.startMs ?? 0)
  if (isStarting || guest.stopsAtMs !== undefined) return 'refuse'
  const node = cluster.nodes.find(({ name }) => name === guest.node)
  const storage = cluster.storages.find(({ name }) => name === guest.storage)
  if (node !== undefined && storage !== undefined && !isStorageActive(world, storage, node)) return 'timeout'
  return findOwnFailure(guest, application)
}
