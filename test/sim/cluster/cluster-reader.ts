import { withChangeTimes } from '../../../src/core/cluster/change-times.ts'
import type { CleanStopIndicators } from '../../../src/core/cluster/clean-stops.ts'
import type { NodeView } from '../../../src/core/cluster/types.ts'
import type { Policy } from '../../../src/core/state/policy.ts'
import type { ClusterFeeds, ClusterPeerStatus } from '../../../src/core/state/types.ts'
import type { Instant } from '../../../src/core/time.ts'
import { findCluster, findHost, simulateProbe, type World } from '../../../src/lab/world/index.ts'
import type { ClusterCore } from '../core.ts'
import type { Setup } from '../setup.ts'
import { lieOf, type PeerLie } from './peer-lie.ts'
import { readNode } from './world-views.ts'

/** The last truthful view from a node. The safety checks are based on these. */
export type HonestReading = { readonly atMonoMs: number; readonly bootId: string; readonly view: NodeView }

/**
 * Reads the world's cluster as the real client does, but without HTTP. Each responsive node returns its own view, and
 * the last view of an unresponsive node grows stale. The reader does not survive a restart of the process.
 */
export class ClusterReader {
  readonly cluster: string
  readonly #world: World
  readonly #core: ClusterCore
  readonly pollMs: number
  readonly #views = new Map<string, NodeView>()
  readonly #honest = new Map<string, HonestReading>()
  #signs: CleanStopIndicators = {}

  constructor(world: World, core: ClusterCore, cluster: string, pollMs: number) {
    this.#world = world
    this.#core = core
    this.cluster = cluster
    this.pollMs = pollMs
  }

  get honest(): ReadonlyMap<string, HonestReading> {
    return this.#honest
  }

  /** Reads every node, and returns the input for the guards. */
  read(policy: Policy, lies: readonly PeerLie[], at: Instant): ClusterFeeds {
    const view = this.#judge(policy, lies, at)
    const peers = view === undefined ? {} : { [this.cluster]: view }
    const asked = findCluster(this.#world, this.cluster)?.nodes.length ?? 0
    return { peers, peersConfigured: [this.cluster], peersAsked: { [this.cluster]: asked } }
  }

  #judge(policy: Policy, lies: readonly PeerLie[], at: Instant): ClusterPeerStatus | undefined {
    const cluster = findCluster(this.#world, this.cluster)
    if (cluster === undefined) return undefined
    for (const node of cluster.nodes) {
      const host = findHost(this.#world, node.name)
      if (host === undefined || simulateProbe(this.#world, host, 'http').proves !== 'userland') {
        this.#fail(node.name, at)
        continue
      }
      const truth = readNode(this.#world, cluster, node, at)
      const lie = lies.find((each) => each.node === node.name)
      const before = this.#views.get(node.name)
      this.#views.set(node.name, remembered(before, lie === undefined ? truth : lieOf(lie, truth, before)))
      if (lie === undefined) this.#honest.set(node.name, { atMonoMs: at.monoMs, bootId: at.bootId, view: truth })
      else this.#honest.delete(node.name)
    }
    const views = { cluster: this.cluster, views: Object.fromEntries(this.#views), unreached: {} }
    const { judgeCluster, watchStops, goneCleanly, peersOf } = this.#core
    const model = judgeCluster(views, at, this.pollMs)
    this.#signs = watchStops(this.#signs, model)
    const hosts = policy.hosts.filter((host) => host.cluster === this.cluster)
    return peersOf(model, hosts, [], { views, cleanStops: goneCleanly(this.#signs), pollMs: this.pollMs })
  }

  /** Records that a node did not respond, and keeps its last view. */
  #fail(node: string, at: Instant): void {
    const view = this.#views.get(node)
    const error = { at, code: 'timeout', sentence: 'It does not answer.' } as const
    if (view !== undefined) this.#views.set(node, { ...view, errors: { status: error } })
  }
}

function remembered(before: NodeView | undefined, view: NodeView): NodeView {
  return {
    ...view,
    ...(view.status === undefined ? {} : { status: withChangeTimes('status', before?.status, view.status) }),
    ...(view.qdevice === undefined ? {} : { qdevice: withChangeTimes('qdevice', before?.qdevice, view.qdevice) }),
  }
}

/** Returns a reader for a new process, or undefined if the site has no cluster. */
export function openReader(world: World, core: ClusterCore, { peers }: Setup): ClusterReader | undefined {
  return peers === undefined ? undefined : new ClusterReader(world, core, peers.cluster, peers.pollMs)
}
