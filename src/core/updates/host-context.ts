import type { Hold } from '../codes.ts'
import { runsWatchdog } from '../dependencies/queries.ts'
import type { Result } from '../result.ts'
import type { HostFacts } from '../state/features/update-host.ts'
import type {
  ClusterStateForUpdate,
  HostObservation,
  NodeForUpdate,
  UpdateObservation,
} from '../state/features/update-observation.ts'
import type { HostUpdate } from '../state/features/updates.ts'
import { findOnlyNode } from '../state/single-node.ts'
import type { State } from '../state/types.ts'

/**
 * Cluster data that is older than this is ignored. Data normally gets this old only if the process was stalled or the
 * Proxmox API is too slow.
 */
export const MAX_OBSERVATION_AGE_MS = 2 * 60_000

/** The data that an update needs to make decisions about one host, including the state of its cluster. */
export type HostContext = HostObservation & {
  readonly host: string
  readonly clusterState: ClusterStateForUpdate
  readonly node: NodeForUpdate
  readonly alerts: UpdateObservation['alerts']
  readonly isPatching: boolean
  readonly runsWatchdog: boolean
  /** Also true if the host is not known to run the watchdog, but cannot be ruled out. */
  readonly mayRunWatchdog: boolean
}

/** A `HostContext` for a host that was successfully inspected over SSH. Work on a host cannot begin without `facts`. */
export type InspectedHostContext = HostContext & { readonly facts: HostFacts }

type HostContextResult<Found> = Result<{ context: Found }, Hold & { readonly ok: false }>

export function buildHostContext(
  state: State,
  observation: UpdateObservation,
  { host, cluster }: HostUpdate,
): HostContextResult<HostContext> {
  const clusterState = observation.clusterStates[cluster]
  const hostObservation = observation.hosts[host]
  if (clusterState === undefined || hostObservation === undefined) {
    const finding =
      findOnlyNode(state) === undefined
        ? `No node with quorum is responding in cluster ${cluster}`
        : `${host} is not responding`
    const sentence = `${finding}. Run \`proxmox-watchdog cluster\` to see why.`
    return { ok: false, code: 'cluster-unknown', sentence }
  }
  const node = clusterState.nodes.find((candidate) => candidate.host === host)
  if (node === undefined) {
    const sentence = `${host} is not a node of cluster ${cluster}. List the hosts to update in updates.hosts.`
    return { ok: false, code: 'not-a-node', sentence, lasting: true }
  }
  return {
    ok: true,
    context: {
      ...hostObservation,
      host,
      clusterState,
      node,
      alerts: observation.alerts,
      isPatching: observation.isPatching,
      runsWatchdog: isWatchdogHost(state, host),
      mayRunWatchdog: runsWatchdog(state, host) !== 'no',
    },
  }
}

export function buildInspectedHostContext(
  state: State,
  observation: UpdateObservation,
  host: HostUpdate,
): HostContextResult<InspectedHostContext> {
  const result = buildHostContext(state, observation, host)
  if (!result.ok) return result
  const { inspection } = result.context
  if (inspection.ok) return { ok: true, context: { ...result.context, facts: inspection.facts } }
  // Once work on the host has begun, treat an SSH failure as temporary. Otherwise a lost connection would stop the
  // update and leave the host out of service.
  return { ok: false, code: 'ssh', sentence: inspection.sentence, lasting: host.startedAt === undefined }
}

export function isWatchdogHost(state: State, name: string): boolean {
  return runsWatchdog(state, name) === 'yes'
}
