import type { ClusterModel, NodeModel } from '../../cluster/model-types.ts'
import type { ServiceState } from '../../cluster/types.ts'
import { elapsedMs } from '../../time.ts'
import { type Check, type CheckAlert, type ClusterContext, MINUTE } from '../frame/check.ts'
import { buildMetricSamples, findNodeByName } from '../frame/subjects.ts'
import { splitNodeSubject } from './persistent-faults.ts'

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

/** Matches the states of a systemd unit that is not installed or was disabled on purpose. */
const DISABLED_UNIT_STATE = /^(?:not-found|masked|disabled)/
/**
 * How long services may take to start after a boot. The alert is suppressed if the node's uptime was below this value
 * when its service list was read.
 */
const STARTUP_GRACE_MS = 3 * MINUTE

const isRunning = ({ state }: ServiceState) => state === 'running' || state.startsWith('reload')

function listEssentialServices({ services }: NodeModel, { nodes, ha }: ClusterModel): readonly ServiceState[] {
  const allServices = services?.fresh === true ? services.value : []
  const hasRunningTimeService = allServices.some(
    (service) => IMPACT_BY_SERVICE.get(service.name) === CLOCK_DRIFT_IMPACT && isRunning(service),
  )
  return allServices.filter((service) => {
    const { name, unitState } = service
    if (!IMPACT_BY_SERVICE.has(name) || DISABLED_UNIT_STATE.test(unitState)) return false
    // corosync is enabled on every node, but starts only in a cluster.
    if (name === 'corosync') return nodes.length > 1
    if (name.startsWith('pve-ha-')) return ha?.value.services.length !== 0
    return IMPACT_BY_SERVICE.get(name) !== CLOCK_DRIFT_IMPACT || !hasRunningTimeService || isRunning(service)
  })
}

function suppressionReason(node: NodeModel, { presence }: ClusterContext): string | undefined {
  const { name, own, services } = node
  const { reason } = presence(name)
  if (reason !== undefined) return reason
  if (node.isPresent === false) return `${name} is offline.`
  if (own === undefined || services === undefined) return undefined
  const uptimeMs = own.value.uptimeS * 1000 - elapsedMs(services.at, own.at)
  return uptimeMs < STARTUP_GRACE_MS ? `${name} has just booted.` : undefined
}

const serviceDown: CheckAlert = {
  severity: 'warning',
  subjectKind: ['node', 'service'],
  description: 'An essential service, such as pvescheduler or pvestatd, is enabled on a node but is not running.',
  firstStep: 'Run systemctl status on the node to see why, then start the service.',
  // Services are polled every five minutes. Wait longer than one interval, so that a brief restart during an update
  // does not trigger the alert.
  forMs: 7 * MINUTE,
  keepFiringMs: 0,
  isExpectedInPowerFailure: true,
  summary: (_, { node, service }) => `${service} is not running on ${node}`,
  findProblems: (context) =>
    context.model.nodes.flatMap((node) =>
      listEssentialServices(node, context.model)
        .filter((service) => !isRunning(service))
        .map(({ name, state }) => ({
          subject: `${node.name}/${name}`,
          sentence: `${name} is not running on ${node.name} (state: ${state || 'unknown'}), so ${IMPACT_BY_SERVICE.get(name)}.`,
          suppressedBy: suppressionReason(node, context),
        })),
    ),
  isKnown({ model }, subject) {
    const node = findNodeByName(model, splitNodeSubject(subject)[0])
    return node === undefined ? model.trusted : node.services?.fresh === true
  },
  describeResolution(subject, { model }) {
    const [node, name] = splitNodeSubject(subject)
    const isServiceRunning = findNodeByName(model, node)?.services?.value.some(
      (service) => service.name === name && isRunning(service),
    )
    return isServiceRunning === true
      ? `${name} is running again on ${node}.`
      : `${name} is no longer expected to run on ${node}.`
  },
}

export const essentialServices: Check = {
  name: 'services',
  title: 'Essential services',
  area: 'nodes',
  sections: ['services'],
  alerts: { PveServiceDown: serviceDown },
  metrics: {
    proxmox_watchdog_cluster_node_service_running: {
      help: 'Whether an essential service is running on the node; absent if it is disabled or not needed.',
      labels: ['node', 'service'],
      samples: ({ model }) =>
        model.nodes.flatMap((node) =>
          buildMetricSamples(listEssentialServices(node, model), (service) => [
            { node: node.name, service: service.name },
            isRunning(service),
          ]),
        ),
    },
  },
}
