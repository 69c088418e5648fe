import { actionRefused, actionSucceeded, type LabActionResult } from '../actions.ts'
import type { World } from '../types.ts'
import type { NodeHealthAction } from './cluster-actions.ts'
import { appendJournal } from './journal.ts'
import { takeStatusReport } from './pvestatd.ts'
import type { Cluster, Node } from './types.ts'

/** The services that the API lists (PVE/API2/Services.pm). As in Proxmox, watchdog-mux is not among them. */
export const NODE_SERVICES = [
  'chrony',
  'corosync',
  'cron',
  'ksmtuned',
  'lxcfs',
  'postfix',
  'proxmox-firewall',
  'pve-cluster',
  'pve-firewall',
  'pve-ha-crm',
  'pve-ha-lrm',
  'pve-lxc-syscalld',
  'pvedaemon',
  'pvefw-logger',
  'pveproxy',
  'pvescheduler',
  'pvestatd',
  'qmeventd',
  'spiceproxy',
  'sshd',
  'syslog',
  'systemd-journald',
  'systemd-timesyncd',
]

const OUTCOMES = {
  'service-stop': { stop: 'crashed', text: 'has failed' },
  'service-break': { stop: 'broken', text: 'has failed, and fails at every start' },
  'service-shutdown': { stop: 'on-purpose', text: 'was stopped on purpose' },
  'service-start': { stop: undefined, text: 'is running' },
} as const

export function actOnService(
  world: World,
  cluster: Cluster,
  node: Node,
  { kind, service }: Extract<NodeHealthAction, { service: string }>,
): LabActionResult {
  const { health, host, name } = node
  if (!NODE_SERVICES.includes(service))
    return actionRefused('not-possible-now', `${name} has no service ${service}; try pvescheduler`)
  const { stop, text } = OUTCOMES[kind]
  if (service === 'pvestatd' && !health.stoppedServices.has(service))
    health.lastStatusReport = takeStatusReport(world, cluster, node)
  if (service === 'pveproxy') host.isWebServiceBroken = stop !== undefined
  if (stop === undefined) health.stoppedServices.delete(service)
  else health.stoppedServices.set(service, stop)
  if (stop === 'crashed' || stop === 'broken')
    appendJournal(world, cluster, node, 'systemd', `${service}.service: Failed with result 'signal'.`)
  if (stop === undefined) appendJournal(world, cluster, node, 'systemd', `Started ${service}.service.`)
  return actionSucceeded(`${service} on ${name} ${text}`)
}

/** Starts a service as `systemctl start` does, even if a person has stopped it. Reports whether it runs. */
export function startService(world: World, cluster: Cluster, node: Node, service: string): boolean {
  const { stoppedServices } = node.health
  if (!stoppedServices.has(service)) return true
  const log = (text: string) => appendJournal(world, cluster, node, 'systemd', text)
  log(`Starting ${service}.service...`)
  if (stoppedServices.get(service) === 'broken') {
    log(`${service}.service: Failed with result 'exit-code'.`)
    return false
  }
  stoppedServices.delete(service)
  log(`Started ${service}.service.`)
  return true
}
