import { listServicesOfLoneNode } from '../../../core/checks/nodes/services.ts'
import type { Section, ServiceState } from '../../../core/cluster/types.ts'
import type { Instant } from '../../../core/time.ts'
import { readServices } from '../reading/services.ts'
import type { PollContext, SectionOutcome, SectionReadings } from './section.ts'

// This file spares a node without a cluster or HA the requests whose response is already known. Every section keeps its
// interval, and the responses that would show a new cluster or HA resource are requested as often as on any node.

const SERVICE_STATE_PATH = '/nodes/{node}/services/{service}/state'

/** These sections show whether a node is alone. Nothing is assumed while one of them cannot be read. */
export const DECIDING_SECTIONS: readonly Section[] = ['status', 'resources', 'votes']

/** These sections are read in full as soon as a node joins a cluster or gains HA. */
export const SPARED_SECTIONS: readonly Section[] = ['ha', 'qdevice', 'replication', 'services']

/**
 * Reports whether a node has neither a cluster nor HA. A guest has an HA state as soon as its resource is configured,
 * and the node once a manager has run (PVE/API2/Cluster.pm). The votes show a cluster whose corosync has not started.
 */
export function isLoneNode({ status, resources, votes, ha }: SectionReadings): boolean {
  if (status === undefined || resources === undefined || status.value.name !== undefined) return false
  const { guests, nodes } = resources.value
  const hasHaState = [...guests, ...nodes].some(({ haState }) => haState !== undefined)
  return !hasHaState && votes?.value.length === 0 && ha?.value.services.length === 0
}

/**
 * Reads a section of a lone node with fewer requests, or returns undefined if it has to be read in full. A refresh
 * may precede an action, so it always asks the node about HA, replication and the QDevice.
 */
export async function readSparingly(
  section: Section,
  { resources, ha, qdevice, replication, services }: SectionReadings,
  context: PollContext,
  isRefresh: boolean,
): Promise<SectionOutcome<unknown> | undefined> {
  if (section === 'services') return services && confirmServices(services.value, context)
  if (isRefresh || resources === undefined) return undefined
  if (section === 'ha') return ha && { ok: true, at: resources.at, value: ha.value }
  // A new job needs another member as its target (PVE/API2/ReplicationConfig.pm), but old ones can outlast a cluster.
  if (section === 'replication')
    return replication?.value.length === 0 ? { ok: true, at: resources.at, value: replication.value } : undefined
  const lacksDevice = section === 'qdevice' && qdevice?.value.state === 'none'
  return lacksDevice ? { ok: true, at: resources.at, value: qdevice.value } : undefined
}

/**
 * Asks about each service that matters on a lone node, and returns undefined if one has changed. For the whole list,
 * Proxmox runs `systemctl show` about twenty times (PVE/API2/Services.pm).
 */
async function confirmServices(
  services: readonly ServiceState[],
  { node, request }: PollContext,
): Promise<SectionOutcome<readonly ServiceState[]> | undefined> {
  let at: Instant | undefined
  for (const { name, state, unitState } of listServicesOfLoneNode(services)) {
    const response = await request({ method: 'GET', path: SERVICE_STATE_PATH, params: { node, service: name } })
    // After a timeout, a request for the list would only tie up a second worker.
    if (!response.ok) return response.code === 'timeout' ? response : undefined
    const current = readServices([response.value.data])?.[0]
    if (current?.state !== state || current.unitState !== unitState) return undefined
    at ??= response.value.at
  }
  return at && { ok: true, at, value: services }
}
