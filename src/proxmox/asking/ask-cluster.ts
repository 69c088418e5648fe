import type { ApiFailure, ClusterViews } from '../../core/cluster/types.ts'
import type { Clock } from '../../ports/clock.ts'
import type { ApiOutcome } from '../../ports/cluster.ts'
import type { CallFailure, CallOutcome, Endpoint } from '../api/endpoint.ts'

/** What questions and actions outside the rhythm need of the cluster. */
export type ClusterAsk = {
  readonly clock: Clock
  /**
   * At the endpoint of `node` where one is given and has one, else and if it cannot answer at others, those with quorum
   * first.
   */
  readonly ask: <T>(
    kind: 'read' | 'write',
    node: string | undefined,
    call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
  ) => Promise<ApiOutcome<T>>
  readonly views: () => ClusterViews
}

/** Another endpoint may know more of it. What is not permitted or does not exist is the same everywhere. */
const ELSEWHERE: ReadonlySet<ApiFailure> = new Set([
  'unreachable',
  'timeout',
  'tls',
  'fingerprint-mismatch',
  'unauthorized',
  'malformed-answer',
  'peer-unreachable',
  'no-quorum',
  'server-error',
])
const MAX_TRIES = 3

/**
 * Asks one endpoint after the other until one answers; each call has its own deadline. A write goes on only where it
 * surely did not arrive. Where none answers the failure of the first is reported, which is the one that should know.
 */
export async function askCluster<T>(
  endpoints: readonly Endpoint[],
  kind: 'read' | 'write',
  call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
): Promise<CallOutcome<T> | undefined> {
  let first: CallFailure | undefined
  for (const endpoint of endpoints.slice(0, MAX_TRIES)) {
    const outcome = await call(endpoint)
    if (outcome.ok) return outcome
    first ??= outcome
    if (!ELSEWHERE.has(outcome.code) || (kind === 'write' && outcome.mayHaveArrived)) return outcome
  }
  return first
}
