import type { ApiFailure, ClusterViews } from '../../../core/cluster/types.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { ApiOutcome } from '../../../ports/cluster.ts'
import type { CallFailure, CallOutcome, Endpoint } from '../api/endpoint.ts'

/** The interface through which on-demand queries and actions call a cluster's API. */
export type ClusterClient = {
  readonly clock: Clock
  /**
   * Sends a call to the endpoint of `node` if there is one. Falls back to the other endpoints, preferring nodes that
   * have quorum.
   */
  readonly request: <T>(
    kind: 'read' | 'write',
    node: string | undefined,
    call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
  ) => Promise<ApiOutcome<T>>
  readonly views: () => ClusterViews
}

/**
 * The failures that are retried on another endpoint. Errors such as a missing permission or a missing object are not
 * retried, because every node would return the same error.
 */
const FAILOVER_CODES: ReadonlySet<ApiFailure> = new Set([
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
const MAX_FAILOVER_ATTEMPTS = 3

/**
 * Tries the endpoints in order until a call succeeds. Each attempt has its own timeout. A write is never retried if it
 * may have reached the server. If every attempt fails with a retryable error, the error from the first (preferred)
 * endpoint is returned.
 */
export async function callWithFailover<T>(
  endpoints: readonly Endpoint[],
  kind: 'read' | 'write',
  call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
): Promise<CallOutcome<T> | undefined> {
  let firstFailure: CallFailure | undefined
  for (const endpoint of endpoints.slice(0, MAX_FAILOVER_ATTEMPTS)) {
    const outcome = await call(endpoint)
    if (outcome.ok) return outcome
    firstFailure ??= outcome
    if (!FAILOVER_CODES.has(outcome.code) || (kind === 'write' && outcome.mayHaveArrived)) return outcome
  }
  return firstFailure
}
