import { getClusterFeeds } from '../../core/state/initial.ts'
import type { HostPolicy } from '../../core/state/policy.ts'
import type { Input, State } from '../../core/state/types.ts'
import { addMs, HOUR_MS, type Instant, isReached, MINUTE_MS } from '../../core/time.ts'
import type { Clock } from '../../ports/clock.ts'
import type { NodeShell } from '../../ports/node-shell.ts'

export type NetworkRescueReaderDeps = {
  readonly clock: Clock
  readonly state: () => State
  readonly dispatch: (input: Input) => void
  readonly shells: () => readonly NodeShell[]
  readonly isLeader: () => boolean
}

const STEP_INTERVAL_MS = 30_000
/** A node without the service is asked often, because it could be cut too early once the package has been installed. */
const SHORT_INTERVAL_MS = 5 * MINUTE_MS
const LONG_INTERVAL_MS = HOUR_MS
/** One failure may be the very hang that recovery is about to handle, so the last answer outlasts a few. */
const MAX_FAILURES = 3

/** Asks the nodes over SSH whether they can repair their own network, so that recovery waits only if that can help. */
export class NetworkRescueReader {
  readonly #deps: NetworkRescueReaderDeps
  readonly #reads = new Map<string, { readonly dueAt: Instant; readonly failures: number }>()
  readonly #closing = new AbortController()
  #loop: Promise<void> | undefined

  constructor(deps: NetworkRescueReaderDeps) {
    this.#deps = deps
  }

  start(): void {
    this.#loop ??= this.#run()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await this.#loop
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      await this.#deps.clock.sleep(STEP_INTERVAL_MS, signal)
      for (const host of this.#deps.state().policy.hosts) {
        if (host.rescueWaitMs && !signal.aborted) await this.#readIfDue(host, signal)
      }
    }
  }

  async #readIfDue({ name: host, cluster }: HostPolicy, signal: AbortSignal): Promise<void> {
    const { clock, state, dispatch, shells, isLeader } = this.#deps
    const last = this.#reads.get(host)
    const peers = getClusterFeeds(state()).peers[cluster]
    // Other hosts of the cluster are left alone, because a NAS blocks an address whose logins keep failing.
    if (!isLeader() || !peers?.nodes.includes(host) || state().liveHosts[host]?.verdict !== 'up') return
    if (last !== undefined && !isReached(last.dueAt, clock.now())) return
    const shell = shells().find((candidate) => candidate.cluster === cluster)
    const inspection = await shell?.inspect(peers.nodeNames?.[host] ?? host, signal)
    if (signal.aborted) return
    const hasRescue = inspection?.ok ? inspection.facts.hasNetworkRescue : undefined
    const failures = hasRescue === undefined ? (last?.failures ?? 0) + 1 : 0
    const willRetry = failures > 0 && failures < MAX_FAILURES
    const isMissing = hasRescue === false
    const dueAt = addMs(clock.now(), isMissing || willRetry ? SHORT_INTERVAL_MS : LONG_INTERVAL_MS)
    this.#reads.set(host, { dueAt, failures })
    if (!willRetry && isMissing !== (state().hosts[host]?.lacksNetworkRescue === true))
      dispatch({ kind: 'rescue-read', host, isMissing })
  }
}
