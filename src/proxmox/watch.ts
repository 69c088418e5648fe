import type { ClusterViews, Section } from '../core/cluster/types.ts'
import { failure } from '../core/result.ts'
import type { ClusterAction } from '../core/state/features/cluster-actions.ts'
import type { Clock } from '../ports/clock.ts'
import type { ApiOutcome, CallStat, EndpointState, GuestPlace, HistoryQuery, JournalQuery } from '../ports/cluster.ts'
import type { WritableCluster } from '../ports/write-access.ts'
import { type CallOutcome, Endpoint } from './api/endpoint.ts'
import { Slots } from './api/slots.ts'
import { act } from './asking/actions.ts'
import type { ClusterAsk } from './asking/ask-cluster.ts'
import { askCluster } from './asking/ask-cluster.ts'
import { askMobility } from './asking/mobility.ts'
import {
  askHistory,
  askJournal,
  askPermissions,
  askStorages,
  askWakeAddress,
  explainTask,
  lookAtGuest,
} from './asking/questions.ts'
import { restorePoints } from './asking/restore-points.ts'
import { createVmApi } from './guests/vm-api.ts'
import { EndpointPoller } from './polling/endpoint-poller.ts'
import { TaskLogs } from './polling/tasks-section.ts'
import type { ProxmoxSettings } from './settings.ts'
import { askedOnce, endpointsOf, type Standing, standingOf, viewsOf } from './views.ts'

export type WatchParts = {
  readonly clock: Clock
  /** Returns a random number from 0 to 1, which is used to avoid polling all nodes at the same time. */
  readonly random: () => number
}

/** The cluster's concurrency limit grows with its endpoints, so that hanging endpoints cannot block the others. */
const CALLS_PER_ENDPOINT = 4

/** Starts polling a cluster immediately. `close` stops all polling and releases the connections. */
export function watchCluster(settings: ProxmoxSettings, parts: WatchParts): WritableCluster {
  const watch = new Watch(settings, parts)
  watch.start()
  return watch
}

class Watch implements WritableCluster {
  readonly cluster: string
  readonly pollMs: number
  readonly #clock: Clock
  readonly #pollers: readonly EndpointPoller[]
  readonly #listeners = new Set<() => void>()
  readonly #asking: ClusterAsk
  #views: ClusterViews | undefined
  #standing: Standing | undefined
  #askedOnce: EndpointPoller | undefined

  constructor(settings: ProxmoxSettings, { clock, random }: WatchParts) {
    this.cluster = settings.cluster
    this.#clock = clock
    this.pollMs = settings.pollMs
    const { auth, tls, timeoutMs } = settings
    const overall = new Slots(CALLS_PER_ENDPOINT * settings.endpoints.length)
    const logs = new TaskLogs()
    this.#pollers = settings.endpoints.map((endpoint) => {
      const api = new Endpoint(endpoint, { clock, auth, timeoutMs, overall, tls })
      return new EndpointPoller(api, {
        clock,
        random,
        pollMs: settings.pollMs,
        logs,
        wanted: (poller) => this.#wanted(poller),
        changed: () => this.#changed(),
        configuredNode: endpoint.node,
      })
    })
    this.#asking = { clock, ask: (kind, node, call) => this.#ask(kind, node, call), views: () => this.views() }
  }

  start(): void {
    for (const poller of this.#pollers) poller.start()
  }

  async close(): Promise<void> {
    this.#listeners.clear()
    await Promise.all(this.#pollers.map((poller) => poller.close()))
  }

  views(): ClusterViews {
    this.#views ??= viewsOf(this.cluster, this.#pollers, this.#stand())
    return this.#views
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  stats(): readonly CallStat[] {
    return this.#pollers.flatMap(({ endpoint }) => endpoint.stats())
  }

  endpoints(): readonly EndpointState[] {
    return endpointsOf(this.#pollers, this.#stand())
  }

  async refresh(sections: readonly Section[]): Promise<void> {
    await Promise.all(this.#pollers.map((poller) => poller.refresh(sections)))
  }

  journal(node: string, query: JournalQuery, signal?: AbortSignal) {
    return askJournal(this.#asking, node, query, signal)
  }

  history(query: HistoryQuery, signal?: AbortSignal) {
    return askHistory(this.#asking, query, signal)
  }

  permissions(signal?: AbortSignal) {
    return askPermissions(this.#asking, signal)
  }

  wakeAddress(node: string, signal?: AbortSignal) {
    return askWakeAddress(this.#asking, node, signal)
  }

  vms(signal: AbortSignal) {
    return createVmApi(this.#asking, signal)
  }

  restorePoints(guest: GuestPlace, signal?: AbortSignal) {
    return restorePoints(this.#asking, guest, signal)
  }

  lookAtGuest(guest: string, node: string, sinceS: number, signal?: AbortSignal) {
    return lookAtGuest(this.#asking, guest, node, sinceS, signal)
  }

  mobility(guest: string, node: string, signal?: AbortSignal, batch?: object) {
    return askMobility(this.#asking, guest, node, signal, batch)
  }

  storages(node: string, signal?: AbortSignal) {
    return askStorages(this.#asking, node, signal)
  }

  explainTask(upid: string, status: string, signal?: AbortSignal) {
    return explainTask(this.#asking, upid, status, signal)
  }

  act(action: ClusterAction, signal?: AbortSignal) {
    return act(this.#asking, action, signal)
  }

  #changed(): void {
    this.#views = undefined
    this.#standing = undefined
    for (const listener of this.#listeners) listener()
  }

  #stand(): Standing {
    this.#standing ??= standingOf(this.#pollers)
    return this.#standing
  }

  #wanted(poller: EndpointPoller): { readonly all: boolean; readonly once: boolean } {
    // The roles are recomputed, because the response that the poller has just received may have changed them.
    this.#standing = standingOf(this.#pollers)
    this.#askedOnce = askedOnce(this.#standing, this.#askedOnce, this.#clock.now(), this.pollMs)
    const isActive = poller.node !== undefined && this.#standing.activeByNode.get(poller.node) === poller
    return { all: isActive, once: this.#askedOnce === poller }
  }

  async #ask<T>(
    kind: 'read' | 'write',
    node: string | undefined,
    call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
  ): Promise<ApiOutcome<T>> {
    const outcome = await askCluster(this.#inOrder(node), kind, call)
    if (outcome === undefined) {
      return failure('unreachable', `No configured endpoint belongs to cluster ${this.cluster}.`)
    }
    return outcome.ok ? outcome : failure(outcome.code, outcome.sentence)
  }

  /**
   * Orders the endpoints by preference. Responding endpoints come first, led by the node's own and then by those with
   * quorum.
   */
  #inOrder(node: string | undefined): readonly Endpoint[] {
    const { foreign } = this.#stand()
    const rank = (poller: EndpointPoller) => {
      const there = poller.up ? 0 : 4
      const own = node !== undefined && poller.node === node ? 0 : 2
      return there + own + (poller.reads.status?.value.quorate === true ? 0 : 1)
    }
    return this.#pollers
      .filter((poller) => !foreign.has(poller))
      .toSorted((a, b) => rank(a) - rank(b))
      .map(({ endpoint }) => endpoint)
  }
}
