import { NODE_SERVICES, startService } from '../../world/cluster/services.ts'
import type { ClusterNode } from '../../world/index.ts'
import { type ApiCall, isVersion9, type RouteHandler } from './api-call.ts'
import { PveHttpError } from './http-error.ts'
import { startTask } from './power-handlers.ts'

/** These services are masked or not installed on a typical node. */
const INACTIVE_SERVICES = ['ksmtuned', 'syslog', 'systemd-timesyncd']

const listServiceNames = (call: ApiCall) => NODE_SERVICES.filter((name) => name !== 'qmeventd' || isVersion9(call))

export const listServices: RouteHandler = (call) => listServiceNames(call).map((name) => buildServiceRow(call, name))

export const getServiceState: RouteHandler = (call) => buildServiceRow(call, requireService(call))

function buildServiceRow(call: ApiCall, name: string) {
  const [state, active, unit] = serviceState(call, name)
  return { service: name, name, desc: name, state, 'active-state': active, 'unit-state': unit }
}

function requireService(call: ApiCall): string {
  const { service = '' } = call.parameters
  if (listServiceNames(call).includes(service)) return service
  const errors = { service: `value '${service}' does not have a value in the enumeration` }
  throw new PveHttpError(400, 'Parameter verification failed.', { errors })
}

function serviceState({ node, cluster }: ApiCall, name: string): readonly string[] {
  if (INACTIVE_SERVICES.includes(name)) return ['dead', 'inactive', 'not-found']
  const stop = node.health.stoppedServices.get(name)
  // corosync is enabled on every node, but starts only if there is a corosync.conf.
  if (stop === 'on-purpose' || (name === 'corosync' && cluster.standalone)) return ['dead', 'inactive', 'enabled']
  return stop === undefined ? ['running', 'active', 'enabled'] : ['failed', 'failed', 'enabled']
}

/** The request succeeds even if the start fails. Only the task shows that. */
export const handleServiceStart: RouteHandler = (call) => {
  const service = requireService(call)
  const isRunning = startService(call.world, call.cluster, call.node, service)
  const status = isRunning ? 'OK' : `command 'systemctl start ${service}' failed: exit code 1`
  return startTask(call, 'srvstart', service, 1_000, status)
}

export function requireClusterFileSystem({ health }: ClusterNode): void {
  if (!health.stoppedServices.has('pve-cluster')) return
  throw new PveHttpError(
    500,
    'RPCEnvironment init request failed: Unable to load access control list: Connection refused',
  )
}

export function requirePvedaemon({ health }: ClusterNode): void {
  if (health.stoppedServices.has('pvedaemon')) throw new PveHttpError(595, 'Connection refused')
}
