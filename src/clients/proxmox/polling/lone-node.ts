import { listServicesOfLoneNode } from '../../../core/checks/nodes/services.ts'
import type { ClusterStatus, HaStatus, Section, SectionValues, ServiceState } from '../../../core/cluster/types.ts'
import type { Instant } from '../../../core/time.ts'
import { readServices } from '../reading/services.ts'
import type { PollContext, SectionOutcome, SectionReader } from './section.ts'

// This file spares a node without a cluster or HA the requests whose response is already known. Every section keeps its
// interval, and the two responses that would show a new cluster or HA resource are still requested in every poll.

const SERVICE_STATE_PATH = '/nodes/{node}/services/{service}/state'

/** These sections are read in full as soon as a node joins a cluster or gains HA. */
export const SPARED_SECTIONS: readonly Section[] = ['votes', 'qdevice', 'replication', 'services']

export function isLoneNode(status: ClusterStatus | undefined, ha: HaStatus | undefined): boolean {
  return status !== undefined && status.name === undefined && ha?.services.length === 0
}

/**
 * Wraps the reader of something that can be set up only in a cluster. Once a lone node has reported none, the request
 * is left out. What remains of a former cluster, such as a replication job, is still read.
 */
export function skipWhileEmpty<S extends Section>(
  reader: SectionReader<S>,
  isEmpty: (value: SectionValues[S]) => boolean,
): SectionReader<S> {
  let emptyValue: SectionValues[S] | undefined
  return {
    section: reader.section,
    read: async (context) => {
      if (context.aloneAt !== undefined && emptyValue !== undefined)
        return { ok: true, at: context.aloneAt, value: emptyValue }
      const outcome = await reader.read(context)
      emptyValue = 'value' in outcome && isEmpty(outcome.value) ? outcome.value : undefined
      return outcome
    },
  }
}

/**
 * Wraps the reader of all services, for which Proxmox runs `systemctl show` 23 times (PVE/API2/Services.pm). A lone
 * node is asked about each service that matters there, and for the whole list only if one of them has changed.
 */
export function skipWhileServicesAreSame(reader: SectionReader<'services'>): SectionReader<'services'> {
  let services: readonly ServiceState[] | undefined
  return {
    section: reader.section,
    read: async (context) => {
      const confirmed = context.aloneAt && services && (await confirmServices(services, context))
      const outcome = confirmed ?? (await reader.read(context))
      services = 'value' in outcome ? outcome.value : undefined
      return outcome
    },
  }
}

/** Returns undefined if the whole list has to be read. After a timeout, that would only tie up a second worker. */
async function confirmServices(
  services: readonly ServiceState[],
  { node, request }: PollContext,
): Promise<SectionOutcome<readonly ServiceState[]> | undefined> {
  let at: Instant | undefined
  for (const { name, state, unitState } of listServicesOfLoneNode(services)) {
    const response = await request({ method: 'GET', path: SERVICE_STATE_PATH, params: { node, service: name } })
    if (!response.ok) return response.code === 'timeout' ? response : undefined
    const current = readServices([response.value.data])?.[0]
    if (current?.state !== state || current.unitState !== unitState) return undefined
    at ??= response.value.at
  }
  return at && { ok: true, at, value: services }
}
