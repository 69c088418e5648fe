import { isDeepStrictEqual } from 'node:util'
import { withChangeTimes } from '../../../core/cluster/change-times.ts'
import { POLL_LANES, type PollLane } from '../../../core/cluster/sections.ts'
import type {
  ApiFailure,
  ClusterStatus,
  GuestResource,
  ReadError,
  Section,
  TimedReading,
} from '../../../core/cluster/types.ts'
import { HOUR_MS, type Instant, isReached } from '../../../core/time.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Endpoint } from '../api/endpoint.ts'
import { DECIDING_SECTIONS, isLoneNode, readSparingly, SPARED_SECTIONS } from './lone-node.ts'
import {
  createPollGrid,
  findDueMs,
  getSectionLane,
  initialDelayMs,
  isClusterWide,
  type PollGrid,
  sectionIntervalMs,
} from './schedule.ts'
import type { PollContext, SectionOutcome, SectionReader, SectionReadings } from './section.ts'
import { createSectionReaders } from './sections.ts'
import { TaskLogCache } from './tasks-section.ts'

/**
 * An endpoint is marked as down if its status request fails with one of these errors. While an endpoint is down, only
 * its cluster status is polled.
 */
const ENDPOINT_DOWN_CODES: ReadonlySet<ApiFailure> = new Set([
  'unreachable',
  'timeout',
  'tls',
  'fingerprint-mismatch',
  'unauthorized',
  'secret-missing',
  'malformed-answer',
  'too-large',
  'peer-unreachable',
])
/** After this many consecutive failures, an endpoint is polled at half the normal rate. */
const FAILURES_BEFORE_BACKOFF = 4
/** How long an idle polling loop sleeps. The loop can be woken earlier. */
const IDLE_SLEEP_MS = HOUR_MS

export type PollerDeps = {
  readonly clock: Clock
  /** Returns a random number from 0 to 1. */
  readonly random: () => number
  readonly pollMs: number
  /** The part of a tick by which the second poll comes early, so that the endpoints of a cluster take turns. */
  readonly lead?: number
  /** The task log cache, which all endpoints of the cluster share. It can be omitted if there is only one endpoint. */
  readonly logs?: TaskLogCache
  /** The most recently listed guests, keyed by ID. All endpoints of the cluster share this map. */
  readonly guests?: Map<string, GuestResource>
  readonly configuredNode?: string
  /**
   * Returns what this endpoint should poll besides the cluster status. `includesNodeData` selects the node's own data,
   * and `pollsClusterData` selects the cluster-wide data.
   */
  readonly getPollScope: (poller: EndpointPoller) => {
    readonly includesNodeData: boolean
    readonly pollsClusterData: boolean
  }
  /** Returns a recent list of guests from another node, which then replaces a scheduled request. */
  readonly findSharedResources?: (poller: EndpointPoller) => SectionReadings['resources']
  readonly onChange: () => void
  /** Called after each status request. Nothing else changes the endpoint's node, cluster or reachability. */
  readonly onStatus: () => void
}

type PollTask = { readonly reader: SectionReader; dueMs: number; startedSequence: number; appliedSequence: number }

/**
 * Polls one endpoint, independently of all other endpoints. Each section (a kind of data, such as storage status) has
 * its own poll interval.
 */
export class EndpointPoller {
  readonly endpoint: Endpoint
  readonly grid: PollGrid
  readonly #deps: PollerDeps
  readonly #tasks: ReadonlyMap<Section, PollTask>
  readonly #sleeps: InterruptibleSleeps
  #readings: SectionReadings = {}
  #errors: Readonly<Partial<Record<Section, ReadError>>> = {}
  #reportedNode: string | undefined
  #isReachable = false
  #reachedAt: Instant
  #downError: ReadError | undefined
  #consecutiveFailures = 0
  #closed = false
  #pollLoops: Promise<unknown> = Promise.resolve()

  constructor(endpoint: Endpoint, deps: PollerDeps) {
    this.endpoint = endpoint
    this.#deps = deps
    this.#sleeps = new InterruptibleSleeps(deps.clock)
    this.#reachedAt = deps.clock.now()
    const nowMs = deps.clock.now().monoMs
    this.grid = createPollGrid(nowMs, deps.pollMs, deps.lead)
    const tasks = createSectionReaders(deps.random, deps.logs ?? new TaskLogCache(), deps.guests ?? new Map()).map(
      (reader): PollTask => ({
        reader,
        dueMs: nowMs + initialDelayMs(reader.section, deps.random()),
        startedSequence: 0,
        appliedSequence: 0,
      }),
    )
    this.#tasks = new Map(tasks.map((task) => [task.reader.section, task]))
  }

  get readings(): SectionReadings {
    return this.#readings
  }

  get errors(): Readonly<Partial<Record<Section, ReadError>>> {
    return this.#errors
  }

  /** Reports whether the endpoint responded to the last status request. */
  get up(): boolean {
    return this.#isReachable
  }

  get configuredNode(): string | undefined {
    return this.#deps.configuredNode
  }

  /** The node name that the endpoint reported, or the configured name until it has responded. */
  get node(): string | undefined {
    return this.#reportedNode ?? this.#deps.configuredNode
  }

  start(): void {
    this.#pollLoops = Promise.all(POLL_LANES.map((lane) => this.#runPollLoop(lane)))
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#sleeps.wakeAll()
    this.endpoint.close()
    await this.#pollLoops
  }

  /** Polls these sections immediately, regardless of their schedule. One that cannot be read now is polled soon. */
  async refresh(sections: readonly Section[]): Promise<void> {
    const scope = this.#deps.getPollScope(this)
    const tasks = sections.map((section) => this.#getTask(section))
    for (const task of tasks) if (!this.#canPoll(task)) this.#bringForward(task, 0)
    const isInScope = (section: Section) =>
      section === 'status' || (scope.includesNodeData && (scope.pollsClusterData || !isClusterWide(section)))
    const tasksToPoll = tasks.filter((task) => this.#canPoll(task) && isInScope(task.reader.section))
    await Promise.all(tasksToPoll.map((task) => this.#refreshTask(task)))
    if (tasksToPoll.length > 0) this.#deps.onChange()
  }

  async #refreshTask(task: PollTask): Promise<void> {
    const failure = await this.#poll(task, { isRefresh: true })
    if (failure !== undefined)
      this.#bringForward(task, sectionIntervalMs(task.reader.section, this.#deps.pollMs, failure))
  }

  #bringForward(task: PollTask, delayMs: number): void {
    const dueMs = this.#deps.clock.now().monoMs + delayMs
    if (dueMs >= task.dueMs) return
    task.dueMs = dueMs
    this.#sleeps.wakeAll()
  }

  async #runPollLoop(lane: PollLane): Promise<void> {
    const tasks = [...this.#tasks.values()].filter(({ reader }) => getSectionLane(reader.section) === lane)
    while (!this.#closed) {
      const waitMs = this.#timeUntilNextPollMs(tasks)
      if (waitMs > 0) {
        await this.#sleeps.sleep(waitMs)
        continue
      }
      let changed = false
      for (const task of this.#dueTasks(tasks)) {
        const previousStatus = this.#getHealthyStatus()
        changed = (await this.#pollIfInScope(task)) || changed
        // A status that only confirms a healthy cluster is announced together with the rest of its batch.
        if (task.reader.section === 'status' && !this.#confirms(previousStatus)) this.#deps.onChange()
        if (this.#closed) return
      }
      if (changed) this.#deps.onChange()
    }
  }

  /** Returns the status if its last request succeeded and showed quorum and every member online. */
  #getHealthyStatus(): ClusterStatus | undefined {
    const status = this.#errors.status === undefined ? this.#readings.status?.value : undefined
    return status?.quorate && status.members.every(({ online }) => online) ? status : undefined
  }

  #confirms(previousStatus: ClusterStatus | undefined): boolean {
    return previousStatus !== undefined && previousStatus === this.#getHealthyStatus()
  }

  #timeUntilNextPollMs(tasks: readonly PollTask[]): number {
    const nowMs = this.#deps.clock.now().monoMs
    const pollableTasks = tasks.filter((task) => this.#canPoll(task))
    if (pollableTasks.length === 0) return IDLE_SLEEP_MS
    return Math.max(0, Math.min(...pollableTasks.map(({ dueMs }) => dueMs)) - nowMs)
  }

  #dueTasks(tasks: readonly PollTask[]): readonly PollTask[] {
    const nowMs = this.#deps.clock.now().monoMs
    return tasks.filter((task) => task.dueMs <= nowMs)
  }

  #canPoll({ reader }: PollTask): boolean {
    return reader.section === 'status' || this.#isReachable
  }

  /** Polls one section if this endpoint is responsible for it, and reports whether the cached data changed. */
  async #pollIfInScope(task: PollTask): Promise<boolean> {
    const { section } = task.reader
    if (!this.#canPoll(task)) return false
    const { pollMs, clock } = this.#deps
    const startedMs = clock.now().monoMs
    if (section !== 'status') {
      const scope = this.#deps.getPollScope(this)
      if (!scope.includesNodeData || (isClusterWide(section) && !scope.pollsClusterData)) {
        task.dueMs = findDueMs(this.grid, startedMs, pollMs)
        // This endpoint is not responsible for the section, so clear any error left from an earlier poll.
        return this.#clearError(section)
      }
    }
    const shared = section === 'resources' ? this.#deps.findSharedResources?.(this) : undefined
    if (shared !== undefined) this.#readings = { ...this.#readings, resources: shared }
    const failure = shared === undefined ? await this.#poll(task) : undefined
    const delayMs =
      section === 'status' && this.#consecutiveFailures >= FAILURES_BEFORE_BACKOFF
        ? 2 * pollMs
        : sectionIntervalMs(section, pollMs, failure)
    task.dueMs = findDueMs(this.grid, startedMs, delayMs)
    return true
  }

  async #poll(task: PollTask, { isRefresh = false } = {}): Promise<ApiFailure | undefined> {
    const { section } = task.reader
    task.startedSequence += 1
    const sequence = task.startedSequence
    const context: PollContext = {
      node: this.node ?? '',
      request: (request) => this.endpoint.call(request, { section }),
      now: () => this.#deps.clock.now(),
      resources: this.#readings.resources?.value,
    }
    const spared = this.#canSpare(section)
      ? await readSparingly(section, this.#readings, context, isRefresh)
      : undefined
    const outcome = spared ?? (await task.reader.read(context))
    const failure = outcome.ok ? undefined : outcome.code
    // The result is discarded if a newer request has already completed or the poll was cancelled.
    if (sequence < task.appliedSequence || this.#closed || failure === 'aborted') return failure
    task.appliedSequence = sequence
    const wasAlone = isLoneNode(this.#readings)
    if (section === 'status') this.#updateReachability(outcome as SectionOutcome<ClusterStatus>)
    this.#applyOutcome(section, outcome)
    if (section === 'status') this.#deps.onStatus()
    if (wasAlone && !isLoneNode(this.#readings)) void this.refresh(['votes', ...SPARED_SECTIONS])
    return failure ?? (outcome.ok && 'partialFailure' in outcome ? outcome.partialFailure?.code : undefined)
  }

  /** A reading from before the endpoint was down is not relied on, because the node may have been upgraded meanwhile. */
  #canSpare(section: Section): boolean {
    const isCurrent = (each: Section) => {
      const at = this.#readings[each]?.at
      return this.#errors[each] === undefined && at !== undefined && isReached(this.#reachedAt, at)
    }
    const isSpared = SPARED_SECTIONS.includes(section) && isLoneNode(this.#readings)
    return isSpared && [section, ...DECIDING_SECTIONS].every(isCurrent)
  }

  #applyOutcome(section: Section, outcome: SectionOutcome<unknown>): void {
    if (!outcome.ok) {
      // Do not record the error while the endpoint is down, because every section already has the connection error.
      if (this.#isReachable) this.#errors = { ...this.#errors, [section]: toReadError(outcome) }
      return
    }
    this.#clearError(section)
    if ('unchanged' in outcome) return
    if (outcome.partialFailure !== undefined)
      this.#errors = { ...this.#errors, [section]: toReadError(outcome.partialFailure) }
    const previous = this.#readings[section] as TimedReading<unknown> | undefined
    // An unchanged status keeps its identity, so that whatever was derived from it can be reused.
    const isSame = section === 'status' && isDeepStrictEqual(previous?.value, outcome.value)
    const value = isSame ? previous?.value : outcome.value
    const reading = withChangeTimes(section, previous, { at: outcome.at, value })
    this.#readings = { ...this.#readings, [section]: reading }
  }

  /** Updates the endpoint's reachability and node name from the result of a status request. */
  #updateReachability(outcome: SectionOutcome<ClusterStatus>): void {
    if (!outcome.ok) {
      // An endpoint whose node name is unknown is also treated as down, because the other requests need that name.
      const isDown = ENDPOINT_DOWN_CODES.has(outcome.code) || this.node === undefined
      this.#consecutiveFailures += 1
      if (!isDown) return this.#markUp()
      this.#isReachable = false
      const error = toReadError(outcome)
      // Record the status error for every section, because the other sections are not polled while the endpoint is
      // down.
      this.#errors = Object.fromEntries([...this.#tasks.keys()].map((section) => [section, error]))
      this.#downError = error
      return
    }
    this.#consecutiveFailures = 0
    if ('unchanged' in outcome) return
    const name = localNodeName(outcome.value)
    // A different node now responds at this address, so the data of the previous one is discarded.
    if (name !== this.#reportedNode) this.#readings = {}
    this.#reportedNode = name
    if (name !== undefined) this.endpoint.setNodeName(name)
    this.#markUp()
  }

  #markUp(): void {
    if (this.#isReachable) return
    this.#isReachable = true
    this.#reachedAt = this.#deps.clock.now()
    const remainingErrors = Object.entries(this.#errors).filter(([, error]) => error !== this.#downError)
    this.#errors = Object.fromEntries(remainingErrors)
    this.#sleeps.wakeAll()
  }

  #clearError(section: Section): boolean {
    if (this.#errors[section] === undefined) return false
    const { [section]: _, ...errors } = this.#errors
    this.#errors = errors
    return true
  }

  #getTask(section: Section): PollTask {
    return this.#tasks.get(section) as PollTask
  }
}

export function localNodeName(status: ClusterStatus | undefined): string | undefined {
  return status?.members.find(({ local }) => local)?.name
}

function toReadError({ at, code, sentence, deadService }: ReadError): ReadError {
  return { at, code, sentence, ...(deadService && { deadService }) }
}

/** Provides `sleep` calls that `wakeAll` can interrupt all at once. */
class InterruptibleSleeps {
  readonly #clock: Clock
  readonly #activeSleeps = new Set<AbortController>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async sleep(ms: number): Promise<void> {
    const controller = new AbortController()
    this.#activeSleeps.add(controller)
    await this.#clock.sleep(ms, controller.signal)
    this.#activeSleeps.delete(controller)
  }

  wakeAll(): void {
    for (const controller of this.#activeSleeps) controller.abort()
  }
}
