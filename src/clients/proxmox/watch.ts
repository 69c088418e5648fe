import { setImmediate } from 'node:timers/promises'
import type { ReadRequest, ReadResponse } from '../../core/checks/frame/reading.ts'
import type { RequiredPrivilege } from '../../core/cluster/sections.ts'
import type { ClusterViews, GuestResource, Section } from '../../core/cluster/types.ts'
import { failure } from '../../core/result.ts'
import type { ClusterAction } from '../../core/state/features/cluster-actions.ts'
import { isReached } from '../../core/time.ts'
import type { CheckSource, ReadOptions } from '../../ports/check-source.ts'
import type { Clock } from '../../ports/clock.ts'
import type {
  ApiCallStats,
  ApiOutcome,
  EndpointState,
  GuestLocation,
  HistoryQuery,
  JournalQuery,
} from '../../ports/cluster.ts'
import type { WritableCluster } from '../../ports/write-access.ts'
import { type CallOutcome, Endpoint } from './api/endpoint.ts'
import { Semaphore } from './api/semaphore.ts'
import { performAction } from './client/actions.ts'
import type { ClusterClient } from './client/cluster-client.ts'
import { callWithFailover } from './client/cluster-client.ts'
import { fetchMigrationConstraints } from './client/migration-constraints.ts'
import {
  describeTaskFailure,
  fetchGuestConfigAndTasks,
  fetchHistory,
  fetchJournal,
  fetchPermissions,
  fetchStorages,
  fetchWakeOnLanAddress,
} from './client/queries.ts'
import { createRestorePointApi } from './client/restore-points.ts'
import { createVmApi } from './guests/vm-api.ts'
import { EndpointPoller } from './polling/endpoint-poller.ts'
import { type KnownGuest, MissingGuests } from './polling/missing-guests.ts'
import { RelayedNodes } from './polling/relayed-nodes.ts'
import { findDueMs } from './polling/schedule.ts'
import { StaleNodes } from './polling/stale-nodes.ts'
import { TaskLogCache } from './polling/tasks-section.ts'
import type { ProxmoxAuth, ProxmoxSettings } from './settings.ts'
import {
  assignRoles,
  chooseClusterWidePoller,
  collectClusterViews,
  type EndpointRoles,
  findSharedResources,
  listEndpointStates,
  listUnreachedMembers,
} from './views.ts'

export type ClusterWatchDeps = {
  readonly clock: Clock
  /** Returns a random number from 0 to 1, which spreads the rare requests over time. */
  readonly random: () => number
  /** The guests that the cluster had when it was last watched. */
  readonly knownGuests?: readonly KnownGuest[]
}

/**
 * The cluster-wide limit on concurrent calls is this number times the number of endpoints. The limit grows with the
 * cluster, so that calls to unresponsive endpoints cannot block all other calls.
 */
const CALLS_PER_ENDPOINT = 5
/**
 * The timeout multiplier for slow requests. It raises the default timeout from 10 s to 40 s, which is longer than
 * pveproxy's own timeout of 30 s.
 */
const SLOW_TIMEOUT_FACTOR = 4

/** A refresh asks this many endpoints at once. The others are asked for the list of guests only if these fail. */
const REFRESHED_AT_ONCE = 5

/** Starts polling a cluster immediately. `close` stops all polling and releases the connections. */
export function watchCluster(settings: ProxmoxSettings, deps: ClusterWatchDeps): WritableCluster {
  const watch = new PollingClusterWatch(settings, deps)
  watch.start()
  return watch
}

class PollingClusterWatch implements WritableCluster {
  readonly cluster: string
  readonly pollMs: number
  readonly checkSource: CheckSource
  readonly #authId: string
  readonly #clock: Clock
  readonly #pollers: readonly EndpointPoller[]
  readonly #listeners = new Set<() => void>()
  readonly #client: ClusterClient
  readonly #staleNodes: StaleNodes
  readonly #missingGuests: MissingGuests
  readonly #relayedNodes: RelayedNodes
  readonly #closing = new AbortController()
  #views: ClusterViews | undefined
  #roles: EndpointRoles | undefined
  #clusterWidePoller: EndpointPoller | undefined

  constructor(settings: ProxmoxSettings, { clock, random, knownGuests }: ClusterWatchDeps) {
    this.cluster = settings.cluster
    this.#clock = clock
    this.#missingGuests = new MissingGuests(knownGuests)
    this.pollMs = settings.pollMs
    const { auth, tls, timeoutMs } = settings
    this.#authId = auth.kind === 'token' ? auth.id : auth.username
    const clusterSemaphore = new Semaphore(CALLS_PER_ENDPOINT * settings.endpoints.length)
    const logs = new TaskLogCache()
    const guests = new Map<string, GuestResource>()
    this.#relayedNodes = new RelayedNodes({ clock, random, pollMs: this.pollMs, onChange: () => this.#notifyChanged() })
    const findRelaySemaphore = (node: string) => this.#relayedNodes.findSemaphore(node)
    this.#pollers = settings.endpoints.map((endpoint, index) => {
      const api = new Endpoint(endpoint, { clock, auth, timeoutMs, clusterSemaphore, findRelaySemaphore, tls })
      const endpointPoller: EndpointPoller = new EndpointPoller(api, {
        clock,
        random,
        pollMs: settings.pollMs,
        lead: index / settings.endpoints.length,
        logs,
        guests,
        getPollScope: (poller) => this.#getPollingScope(poller),
        findSharedResources: (poller) => findSharedResources(this.#currentRoles(), poller, clock.now(), this.pollMs),
        onChange: () => {
          this.#followOtherNodes(endpointPoller)
          this.#notifyChanged()
        },
        onStatus: () => {
          this.#roles = undefined
          this.#views = undefined
        },
        configuredNode: endpoint.node,
      })
      return endpointPoller
    })
    this.checkSource = {
      tokenId: auth.kind === 'token' ? auth.id : undefined,
      get: (request, options) => this.#read(request, options),
      grantCommand: (privileges) => formatGrantInstructions(auth, privileges),
    }
    this.#staleNodes = new StaleNodes({
      clock,
      source: this.checkSource,
      signal: this.#closing.signal,
      pollMs: this.pollMs,
      onChange: () => this.#notifyChanged(),
    })
    this.#client = {
      clock,
      request: (kind, node, call) => this.#callBestEndpoint(kind, node, call),
      views: () => this.views(),
    }
  }

  start(): void {
    for (const poller of this.#pollers) poller.start()
  }

  async close(): Promise<void> {
    this.#listeners.clear()
    this.#closing.abort()
    await Promise.all(this.#pollers.map((poller) => poller.close()))
  }

  views(): ClusterViews {
    this.#views ??= {
      ...this.#staleNodes.correct(
        this.#missingGuests.complete(collectClusterViews(this.cluster, this.#pollers, this.#currentRoles())),
      ),
      relayed: this.#relayedNodes.readings,
      authId: this.#authId,
    }
    return this.#views
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  stats(): readonly ApiCallStats[] {
    return this.#pollers.flatMap(({ endpoint }) => endpoint.stats())
  }

  endpoints(): readonly EndpointState[] {
    return listEndpointStates(this.#pollers, this.#currentRoles())
  }

  async refresh(sections: readonly Section[]): Promise<void> {
    const startedAt = this.#clock.now()
    const first = this.#pollers.slice(0, REFRESHED_AT_ONCE)
    const others = this.#pollers.slice(REFRESHED_AT_ONCE)
    const smallSections = sections.filter((section) => section !== 'resources')
    await Promise.all([...first.map((poller) => poller.refresh(sections)), refreshInTurn(others, smallSections)])
    const hasNewGuestList = first.some(
      ({ readings: { status, resources } }) => status?.value.quorate && resources && isReached(startedAt, resources.at),
    )
    if (sections.includes('resources') && !hasNewGuestList) await refreshInTurn(others, ['resources'])
  }

  alignDelayMs(node: string, delayMs: number): number {
    const poller = this.#currentRoles().activePollersByNode.get(node)
    const nowMs = this.#clock.now().monoMs
    if (poller === undefined || delayMs % this.pollMs !== 0) return delayMs
    return findDueMs(poller.grid, nowMs, delayMs) - nowMs
  }

  journal(node: string, query: JournalQuery, signal?: AbortSignal) {
    return fetchJournal(this.#client, node, query, signal)
  }

  history(query: HistoryQuery, signal?: AbortSignal) {
    return fetchHistory(this.#client, query, signal)
  }

  permissions(signal?: AbortSignal) {
    return fetchPermissions(this.#client, signal)
  }

  wakeAddress(node: string, signal?: AbortSignal) {
    return fetchWakeOnLanAddress(this.#client, node, signal)
  }

  vms(signal: AbortSignal) {
    return createVmApi(this.#client, signal)
  }

  getRestorePoints(guest: GuestLocation, signal?: AbortSignal) {
    return createRestorePointApi(this.#client, guest, signal)
  }

  inspectGuest(guest: string, node: string, sinceS: number, signal?: AbortSignal) {
    return fetchGuestConfigAndTasks(this.#client, guest, node, sinceS, signal)
  }

  migrationConstraints(guest: string, node: string, signal?: AbortSignal, batch?: object) {
    return fetchMigrationConstraints(this.#client, guest, node, signal, batch)
  }

  storages(node: string, signal?: AbortSignal) {
    return fetchStorages(this.#client, node, signal)
  }

  explainTask(upid: string, status: string, signal?: AbortSignal) {
    return describeTaskFailure(this.#client, upid, status, signal)
  }

  runAction(action: ClusterAction, signal?: AbortSignal) {
    return performAction(this.#client, action, signal)
  }

  /**
   * Sends a GET request to the preferred endpoint, without retrying on other endpoints. A request that hangs ties up an
   * API worker process on the target node, and a retry would tie up another.
   */
  async #read(request: ReadRequest, { section, node, isSlow, signal }: ReadOptions): Promise<ReadResponse> {
    const [endpoint] = this.#endpointsByPreference(node)
    if (endpoint === undefined) return this.#noEndpointFailure()
    const timeoutFactor = isSlow === true ? SLOW_TIMEOUT_FACTOR : 1
    const outcome = await endpoint.call({ method: 'GET', ...request }, { section, signal, timeoutFactor })
    return outcome.ok ? { ok: true, value: outcome.value.data } : failure(outcome.code, outcome.sentence)
  }

  #noEndpointFailure() {
    return failure('unreachable', `No configured endpoint belongs to cluster ${this.cluster}.`)
  }

  #followOtherNodes(poller: EndpointPoller): void {
    const { status, resources } = poller.readings
    if (!status?.value.quorate || resources === undefined || this.#currentRoles().foreignEndpoints.has(poller)) return
    const { members } = status.value
    this.#missingGuests.follow(resources, poller.readings.tasks?.value)
    this.#staleNodes.follow(resources, (node) => members.some(({ name, online }) => name === node && online))
    if (poller.errors.status === undefined)
      this.#relayedNodes.follow(poller, listUnreachedMembers(this.#pollers, this.#currentRoles()))
  }

  #notifyChanged(): void {
    this.#views = undefined
    for (const listener of this.#listeners) listener()
  }

  #currentRoles(): EndpointRoles {
    this.#roles ??= assignRoles(this.#pollers)
    return this.#roles
  }

  #getPollingScope(poller: EndpointPoller): { readonly includesNodeData: boolean; readonly pollsClusterData: boolean } {
    const roles = this.#currentRoles()
    this.#clusterWidePoller = chooseClusterWidePoller(roles, this.#clusterWidePoller, this.#clock.now(), this.pollMs)
    const isActive = poller.node !== undefined && roles.activePollersByNode.get(poller.node) === poller
    return { includesNodeData: isActive, pollsClusterData: this.#clusterWidePoller === poller }
  }

  async #callBestEndpoint<T>(
    kind: 'read' | 'write',
    node: string | undefined,
    call: (endpoint: Endpoint) => Promise<CallOutcome<T>>,
  ): Promise<ApiOutcome<T>> {
    const outcome = await callWithFailover(this.#endpointsByPreference(node), kind, call)
    if (outcome === undefined) return this.#noEndpointFailure()
    return outcome.ok ? outcome : failure(outcome.code, outcome.sentence)
  }

  /**
   * Sorts the endpoints by preference. Reachable endpoints come first. Among them, the endpoint of `node` is preferred,
   * followed by endpoints whose nodes have quorum.
   */
  #endpointsByPreference(node: string | undefined): readonly Endpoint[] {
    const { foreignEndpoints } = this.#currentRoles()
    const rank = (poller: EndpointPoller) => {
      const downPenalty = poller.up ? 0 : 4
      const otherNodePenalty = node !== undefined && poller.node === node ? 0 : 2
      return downPenalty + otherNodePenalty + (poller.readings.status?.value.quorate === true ? 0 : 1)
    }
    return this.#pollers
      .filter((poller) => !foreignEndpoints.has(poller))
      .toSorted((a, b) => rank(a) - rank(b))
      .map(({ endpoint }) => endpoint)
  }
}

/** Starts each request in its own turn of the event loop, so that a burst of TLS handshakes does not delay a round. */
async function refreshInTurn(pollers: readonly EndpointPoller[], sections: readonly Section[]): Promise<void> {
  const refreshes: Promise<void>[] = []
  for (const poller of pollers) {
    await setImmediate()
    refreshes.push(poller.refresh(sections))
  }
  await Promise.all(refreshes)
}

/**
 * Returns the commands that grant the missing privileges. In Proxmox, roles on the same path are combined, but they
 * override any roles inherited from parent paths. The commands therefore grant PVEAuditor together with each new role,
 * so that read access is not lost.
 */
function formatGrantInstructions(auth: ProxmoxAuth, privileges: readonly RequiredPrivilege[]): string {
  const subjectFlags =
    auth.kind === 'token' ? `--users ${auth.id.split('!')[0]} --tokens '${auth.id}'` : `--users ${auth.username}`
  const toRole = (privilege: string) => `ProxmoxWatchdog${privilege.replaceAll('.', '')}`
  const commands = [...Map.groupBy(privileges, ({ path }) => path)].flatMap(([path, needs]) => {
    const names = [...new Set(needs.map(({ anyOf: [privilege = ''] }) => privilege))]
    const extras = names.filter((name) => !name.endsWith('.Audit'))
    const grant = (roles: readonly string[]) => `pveum acl modify ${path} ${subjectFlags} --roles ${roles.join(',')}`
    const roleCommands = extras.map((name) => `pveum role add ${toRole(name)} --privs ${name}`)
    if (path !== '/' || extras.length === 0) return [...roleCommands, grant(['PVEAuditor', ...extras.map(toRole)])]
    // A privilege for the cluster itself must not reach the nodes, where Sys.Console would open a shell.
    return [...roleCommands, grant(['PVEAuditor']), `${grant(extras.map(toRole))} --propagate 0`]
  })
  return `Run this as root on a node: \`${[...new Set(commands)].join('; ')}\`.`
}
