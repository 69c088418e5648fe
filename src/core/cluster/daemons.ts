import type { ClusterModel, NodeModel } from './model-types.ts'
import type { ApiService, ReadError, ServiceState } from './types.ts'

// This file recognizes the failures of Proxmox's own daemons, by their state or by the errors of the API.

/** systemd does not restart these daemons, and the API can start them. Version 8 does not list qmeventd. */
export const STARTABLE_DAEMONS: readonly string[] = ['pvestatd', 'pvescheduler', 'qmeventd']

/** Matches the states of a systemd unit that is not installed or was disabled on purpose. */
export const DISABLED_UNIT_STATE = /^(?:not-found|masked|disabled)/

/** Reports whether a service is one of those daemons, and has crashed. After `systemctl stop`, its state is `dead`. */
export function isFailedDaemon(service: ServiceState): boolean {
  return service.state === 'failed' && isEnabledDaemon(service)
}

function isEnabledDaemon({ name, unitState }: ServiceState): boolean {
  return STARTABLE_DAEMONS.includes(name) && !DISABLED_UNIT_STATE.test(unitState)
}

/** Reports whether a journal line is systemd's report that one of those daemons has failed. */
export function reportsFailedDaemon(line: string): boolean {
  return STARTABLE_DAEMONS.some((name) => line.includes(`${name}.service: Failed with result`))
}

/**
 * Returns the daemons of a node that could be started safely after a failure. systemd also starts what a unit wants, which
 * includes corosync by way of pve-cluster. In a cluster, nothing is therefore started while corosync is stopped.
 */
export function listProtectedDaemons(services: readonly ServiceState[], isInCluster: boolean): readonly ServiceState[] {
  if (isInCluster && !services.some(({ name, state }) => name === 'corosync' && state === 'running')) return []
  return services.filter(isEnabledDaemon)
}

/** Returns those of them that have failed. */
export function listStartableDaemons(services: readonly ServiceState[], isInCluster: boolean): readonly string[] {
  return listProtectedDaemons(services, isInCluster)
    .filter(isFailedDaemon)
    .map(({ name }) => name)
}

/** Returns the error of the last request for the cluster status, which a node never forwards to another one. */
export function findStatusError(node: NodeModel, model: ClusterModel): ReadError | undefined {
  return node.errors.status ?? model.unreachableEndpointErrors[findUnreachableEndpoint(node, model) ?? '']
}

/**
 * Finds a node's unreachable endpoint. Endpoints are matched by address, because an endpoint's node name is unknown
 * until it responds.
 */
function findUnreachableEndpoint(
  { name, ip }: NodeModel,
  { unreachableEndpointErrors }: ClusterModel,
): string | undefined {
  return Object.keys(unreachableEndpointErrors).find((endpoint) => {
    const host = /^(?:\w+:\/\/)?\[?([^\]/]+?)\]?(?::\d+)?(?:\/|$)/.exec(endpoint)?.[1]
    return host !== undefined && (host === ip || host === name)
  })
}

/** Returns the service that keeps a node's API from working. An endpoint that is not in use says nothing about it. */
export function findDeadApiService(node: NodeModel, model: ClusterModel): ApiService | undefined {
  return (node.hasResponded ? node.errors.status : findStatusError(node, model))?.deadService
}

const API_SYMPTOMS: Readonly<Record<ApiService, string>> = {
  pveproxy: 'the port of its web interface and API is closed',
  pvedaemon: 'its API cannot pass requests on, so its guests cannot be managed',
  'pve-cluster': 'its API responds, but cannot read the configuration in /etc/pve',
}

export function describeDeadApiService(node: string, service: ApiService): string {
  return `${service} is not running on ${node}: ${API_SYMPTOMS[service]}.`
}

export function adviseStart(service: string): string {
  return `Run \`systemctl start ${service}\` on the node. To see why it stopped, run \`journalctl -u ${service}\`.`
}
