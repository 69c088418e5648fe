import type { ClusterViews } from '../../../../src/core/cluster/types.ts'
import type { ClusterAction } from '../../../../src/core/state/features/cluster-actions.ts'
import type { Clock } from '../../../../src/ports/clock.ts'
import type { ApiOutcome, JournalExcerpt } from '../../../../src/ports/cluster.ts'
import type { WritableCluster } from '../../../../src/ports/write-access.ts'
import { buildClusterViews, lrm, type TestClusterSpec } from '../../core/cluster/lab.ts'

const NOT_SUPPORTED = { ok: false, code: 'not-supported', sentence: 'This test asks for nothing like it.' } as const

/**
 * A fake three-node cluster whose HA can be disarmed. On each refresh, one node's local resource manager releases its
 * watchdog.
 */
export class FakeHaCluster implements WritableCluster {
  readonly cluster = 'home'
  armedState: 'armed' | 'standby' | 'disarming' | 'disarmed' | 'unknown' = 'armed'
  services: readonly string[] = ['vm:100']
  serviceState: string | undefined
  nodesHoldingWatchdog: string[] = ['pve1', 'pve2']
  /** If true, disarming never finishes, as if a local resource manager were waiting forever for one of its workers. */
  stuck = false
  specs: NonNullable<TestClusterSpec['specs']> = {}
  lines: readonly string[] = []
  readonly receivedRequests: string[] = []
  /** Failures to return for the next requests, in order. A request that fails does not change the cluster's state. */
  queuedFailures: ApiOutcome<undefined>[] = []
  onRequest: (request: string) => void = () => {}
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  views(): ClusterViews {
    const nodes = ['pve1', 'pve2', 'pve3']
    return buildClusterViews({
      now: this.#clock.now(),
      specs: this.specs,
      ha: {
        armed: this.armedState,
        lrms: nodes.map((node) => ({
          ...lrm(node),
          watchdog: this.nodesHoldingWatchdog.includes(node) ? ('active' as const) : ('standby' as const),
        })),
        services: this.services.map((sid) => ({ sid, node: 'pve1', state: this.serviceState ?? 'started' })),
      },
    })
  }

  async refresh(): Promise<void> {
    if (this.armedState !== 'disarming' || this.stuck) return
    if (this.nodesHoldingWatchdog.length > 0) this.nodesHoldingWatchdog = this.nodesHoldingWatchdog.slice(1)
    else this.armedState = 'disarmed'
  }

  async runAction(action: ClusterAction): Promise<ApiOutcome<undefined>> {
    if (!('method' in action) || action.method !== 'disarm') return NOT_SUPPORTED
    return action.do === 'arm-ha' ? this.#arm() : this.#disarm(action.mode ?? 'ignore')
  }

  async #disarm(mode: 'freeze' | 'ignore'): Promise<ApiOutcome<undefined>> {
    return this.#handleRequest(`disarm ${mode}`, () => {
      this.armedState = 'disarming'
    })
  }

  async #arm(): Promise<ApiOutcome<undefined>> {
    return this.#handleRequest('arm', () => {
      this.armedState = 'armed'
      this.nodesHoldingWatchdog = ['pve1', 'pve2']
    })
  }

  /**
   * Returns a cluster client for a simulated process. Once that process has been killed, its requests no longer reach
   * the cluster.
   */
  createProcessClient(isAlive: () => boolean): WritableCluster {
    const never = new Promise<never>(() => {})
    return {
      cluster: this.cluster,
      views: () => this.views(),
      refresh: () => this.refresh(),
      runAction: (action) => (isAlive() ? this.runAction(action) : never),
      journal: () => this.journal(),
      endpoints: this.endpoints,
      stats: this.stats,
      subscribe: this.subscribe,
      history: this.history,
      permissions: this.permissions,
      wakeAddress: this.wakeAddress,
      migrationConstraints: this.migrationConstraints,
      inspectGuest: this.inspectGuest,
      close: this.close,
    }
  }

  #handleRequest(request: string, apply: () => void): ApiOutcome<undefined> {
    this.onRequest(request)
    this.receivedRequests.push(request)
    const failure = this.queuedFailures.shift()
    if (failure !== undefined && !failure.ok) return failure
    apply()
    return { ok: true, value: undefined }
  }

  async journal(): Promise<ApiOutcome<JournalExcerpt>> {
    return { ok: true, value: { lines: this.lines, truncated: false } }
  }
  endpoints = () => []
  stats = () => []
  subscribe = () => () => {}
  history = async () => NOT_SUPPORTED
  permissions = async () => NOT_SUPPORTED
  wakeAddress = async () => NOT_SUPPORTED
  migrationConstraints = async () => NOT_SUPPORTED
  inspectGuest = async () => NOT_SUPPORTED
  close = async () => {}
}
