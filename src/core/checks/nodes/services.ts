import {
  adviseStart,
  DISABLED_UNIT_STATE,
  describeDeadApiService,
  findDeadApiService,
  isFailedDaemon,
} from '../../cluster/daemons.ts'
import type { ClusterModel, NodeModel } from '../../cluster/model-types.ts'
import { API_SERVICES, type ServiceState } from '../../cluster/types.ts'
import { elapsedMs, type Instant } from '../../time.ts'
import {
  type Check,
  type CheckAlert,
  type ClusterContext,
  type Finding,
  MINUTE,
  type OpenAlert,
  SECOND,
} from '../frame/check.ts'
import { buildMetricSamples, findNodeByName } from '../frame/subjects.ts'
import { splitNodeSubject } from './persistent-faults.ts'
import { lastReloadReading, serviceStopsReading } from './service-stops.ts'

const CLOCK_DRIFT_IMPACT = 'its clock will drift'

/** Maps each essential service to a description of what breaks on a node when the service is down. */
const IMPACT_BY_SERVICE: ReadonlyMap<string, string> = new Map([
  ['pve-cluster', 'its configuration in /etc/pve is unavailable'],
  ['pvedaemon', 'its guests cannot be managed'],
  ['pveproxy', 'its web interface and API do not respond'],
  ['pvestatd', 'its guest and storage status is not being updated'],
  ['pvescheduler', 'its backup and replication jobs will not run'],
  ['corosync', 'it is cut off from the cluster'],
  ['pve-ha-crm', 'it cannot take over as the HA manager'],
  ['pve-ha-lrm', 'HA cannot start or stop its guests'],
  ['pve-firewall', 'its firewall rules are not applied'],
  ['qmeventd', 'VMs will not be cleaned up after they shut down'],
  ['chrony', CLOCK_DRIFT_IMPACT],
  ['systemd-timesyncd', CLOCK_DRIFT_IMPACT],
  ['sshd', 'migration and replication to this node will fail'],
  ['cron', 'its periodic tasks, such as ZFS scrubs, will not run'],
])

/**
 * How long services may take to start after a boot. The alert is suppressed if the node's uptime was below this value
 * when its service list was read.
 */
const STARTUP_GRACE_MS = 3 * MINUTE
/** This is longer than the interval between two polls, so that a brief restart during an update is not reported. */
const STOPPED_FOR_MS = 7 * MINUTE
/** A stopped service is read again when its alert is due. The alert waits this long for that reading. */
const LAST_READING_WAIT_MS = MINUTE
/** A failed daemon is reported after this long, which leaves time to read it again and to start it once. */
const FAILED_FOR_MS = 30 * SECOND
/** Errors look the same during a restart, so they must last longer. The node package also needs time for its retry. */
const API_ERROR_FOR_MS = 2 * MINUTE

const isApiService = (name: string) => API_SERVICES.some((service) => service === name)
const isRunning = ({ state }: ServiceState) => state === 'running' || state.startsWith('reload')

function listEssentialServices({ services }: NodeModel, { nodes, ha }: ClusterModel): readonly ServiceState[] {
  const roles = { hasPeers: nodes.length > 1, mayUseHa: ha?.value.services.length !== 0 }
  const needed = selectNeededServices(services?.fresh === true ? services.value : [], roles)
  return needed.filter(({ unitState }) => !DISABLED_UNIT_STATE.test(unitState))
}

/**
 * Returns the services whose change would matter on a node without a cluster or HA. Disabled ones are included, because
 * they can be enabled. pveproxy and pvedaemon are left out while they run, because the answer about any other service
 * passes through both.
 */
export function listServicesOfLoneNode(services: readonly ServiceState[]): readonly ServiceState[] {
  const needed = selectNeededServices(services, { hasPeers: false, mayUseHa: false })
  return needed.filter((service) => !(['pveproxy', 'pvedaemon'].includes(service.name) && isRunning(service)))
}

function selectNeededServices(
  services: readonly ServiceState[],
  { hasPeers, mayUseHa }: { readonly hasPeers: boolean; readonly mayUseHa: boolean },
): readonly ServiceState[] {
  const hasRunningTimeService = services.some(
    (service) => IMPACT_BY_SERVICE.get(service.name) === CLOCK_DRIFT_IMPACT && isRunning(service),
  )
  return services.filter((service) => {
    const { name } = service
    if (!IMPACT_BY_SERVICE.has(name)) return false
    // corosync is enabled on every node, but starts only in a cluster.
    if (name === 'corosync') return hasPeers
    if (name.startsWith('pve-ha-')) return mayUseHa
    return IMPACT_BY_SERVICE.get(name) !== CLOCK_DRIFT_IMPACT || !hasRunningTimeService || isRunning(service)
  })
}

/** Returns the reason why a node's services may be stopped for now, if there is one. */
export function explainStoppedServices(node: NodeModel, { presence }: ClusterContext): string | undefined {
  const { name, own, services } = node
  const { reason } = presence(name)
  if (reason !== undefined) return reason
  if (node.isPresent === false) return `${name} is offline.`
  if (own === undefined || services === undefined) return undefined
  const uptimeMs = own.value.uptimeS * 1000 - elapsedMs(services.at, own.at)
  return uptimeMs < STARTUP_GRACE_MS ? `${name} has just booted.` : undefined
}

/** Reports whether the alert about a stopped service was due at the given time. */
export function isStopAlertDue({ since }: OpenAlert, at: Instant): boolean {
  return since !== undefined && elapsedMs(since, at) >= STOPPED_FOR_MS
}

function getAlertDelayMs(service: ServiceState, { name, services }: NodeModel, { open }: ClusterContext): number {
  if (isFailedDaemon(service)) return FAILED_FOR_MS
  const alert = open('PveServiceDown').find(({ subject }) => subject === `${name}/${service.name}`)
  const isConfirmed = alert !== undefined && services !== undefined && isStopAlertDue(alert, services.at)
  return isConfirmed ? STOPPED_FOR_MS : STOPPED_FOR_MS + LAST_READING_WAIT_MS
}

/** Reports whether a journal line says that an essential service has started. The unit of sshd is `ssh.service`. */
export function reportsStartedService(line: string): boolean {
  const unit = /: Started (\S+)\.service/.exec(line)?.[1] ?? ''
  return unit === 'ssh' || IMPACT_BY_SERVICE.has(unit)
}

function findByState(node: NodeModel, context: ClusterContext): readonly Finding[] {
  const deadApiService = findDeadApiService(node, context.model)
  return listEssentialServices(node, context.model)
    .filter((service) => !isRunning(service) && service.name !== deadApiService)
    .map((service) => {
      const { name, state } = service
      return {
        subject: `${node.name}/${name}`,
        sentence: `${name} is not running on ${node.name} (state: ${state || 'unknown'}), so ${IMPACT_BY_SERVICE.get(name)}.`,
        facts: { firstStep: adviseStart(name), forMs: getAlertDelayMs(service, node, context) },
        suppressedBy: explainStoppedServices(node, context),
      }
    })
}

function findByApiError(node: NodeModel, { model, presence, evidence }: ClusterContext): readonly Finding[] {
  const { name } = node
  const service = findDeadApiService(node, model)
  if (service === undefined) return []
  return [
    {
      subject: `${name}/${service}`,
      sentence: describeDeadApiService(name, service),
      facts: { firstStep: adviseStart(service), forMs: API_ERROR_FOR_MS },
      suppressedBy: presence(name).reason ?? (evidence.isBooting?.(name) ? `${name} is booting.` : undefined),
    },
  ]
}

const serviceDown: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'service'],
  description:
    'An essential service, such as pvescheduler or pvestatd, is enabled on a node but is not running. One of Proxmox’s own daemons is reported within three minutes if it has failed.',
  firstStep: 'Run `systemctl status` on the node to see why, then start the service.',
  forMs: STOPPED_FOR_MS,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { node, service }) => `${service} is not running on ${node}`,
  findProblems: (context) =>
    context.model.nodes.flatMap((node) => [...findByApiError(node, context), ...findByState(node, context)]),
  isKnown({ model, open }, subject) {
    const [nodeName, service] = splitNodeSubject(subject)
    const node = findNodeByName(model, nodeName)
    if (node === undefined) return model.trusted
    if (!isApiService(service)) return node.services?.fresh === true
    // A node that shuts down closes its port before it falls silent.
    const isPending = open('PveServiceDown').some((alert) => alert.subject === subject && !alert.firing)
    return isPending || (node.hasResponded && node.errors.status === undefined)
  },
  describeResolution(subject, { model }) {
    const [node, name] = splitNodeSubject(subject)
    const isServiceRunning = findNodeByName(model, node)?.services?.value.some(
      (service) => service.name === name && isRunning(service),
    )
    return isServiceRunning === true || (isApiService(name) && findNodeByName(model, node) !== undefined)
      ? `${name} is running again on ${node}.`
      : `${name} is no longer expected to run on ${node}.`
  },
}

export const essentialServices: Check = {
  name: 'services',
  title: 'Essential services',
  area: 'nodes',
  sections: ['services'],
  quotedJournals: [serviceStopsReading, lastReloadReading],
  alerts: { PveServiceDown: serviceDown },
  metrics: {
    proxmox_watchdog_cluster_node_service_running: {
      help: 'Whether an essential service is running on the node; absent if it is disabled or not needed.',
      labels: ['node', 'service'],
      samples: ({ model }) =>
        model.nodes.flatMap((node) =>
          buildMetricSamples(listEssentialServices(node, model), (service) => [
            { node: node.name, service: service.name },
            isRunning(service) && service.name !== findDeadApiService(node, model),
          ]),
        ),
    },
  },
}
