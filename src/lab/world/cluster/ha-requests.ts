import type { World } from '../types.ts'
import { addTask } from './tasks.ts'
import type { Cluster, Guest, Service, Task } from './types.ts'

/** Returns the service through which HA manages a guest. No guest is managed while HA is disarmed in `ignore` mode. */
export function findManagingService({ ha }: Cluster, guest: Guest): Service | undefined {
  if (ha.mode === 'ignore') return undefined
  return ha.services.find((service) => service.guest === guest.id && service.requestedState !== 'ignored')
}

/** Returns the error for a request that HA refuses (`check_service_state` in PVE/API2/HA/Resources.pm). */
export function findHaRefusal({ sid, state }: Service, requestedState: string | undefined): string | undefined {
  if (state !== 'error' || requestedState === 'disabled') return undefined
  return `service '${sid}' in error state, must be disabled and fixed first`
}

/** Runs a `hastart` or `hastop` task, which only passes the request to HA and does not wait for the guest. */
export function requestHaState(
  world: World,
  cluster: Cluster,
  service: Service,
  state: 'started' | 'stopped',
  user?: string,
): Task {
  const [kind = '', id = ''] = service.sid.split(':')
  const verb = state === 'started' ? 'start' : 'stop'
  const task = { node: service.node, type: `ha${verb}`, id, user, forMs: 0 }
  const lines = [`Requesting HA ${verb} for ${kind.toUpperCase()} ${id}`]
  const refusal = findHaRefusal(service, state)
  if (refusal !== undefined) {
    const finalStatus = `command 'ha-manager set ${service.sid} --state ${state}' failed: exit code 255`
    return addTask(world, cluster, { ...task, lines: [...lines, refusal], finalStatus })
  }
  service.requestedState = state
  if (state === 'started' && service.state === 'stopped') service.state = 'started'
  return addTask(world, cluster, { ...task, lines })
}
