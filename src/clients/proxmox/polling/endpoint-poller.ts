import { LANES, type Lane } from '../../../core/cluster/sections.ts'
import { withChangeTimes } from '../../../core/cluster/since.ts'
import type {
  ApiFailure,
  ClusterStatus,
  GuestRow,
  ReadError,
  Section,
  SectionValues,
  TimedReading,
} from '../../../core/cluster/types.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Endpoint } from '../api/endpoint.ts'
import { initialDelayMs, intervalMs, isClusterWide, laneOf } from './schedule.ts'
import type { SectionOutcome, SectionReader } from './section.ts'
import { sectionReaders } from './sections.ts'
import { TaskLogs } from './tasks-section.ts'

/** If the status request fails with one of these codes, no other section is polled until it succeeds again. */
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
/** Sections that are due within this fraction of the poll interval are requested together on one connection. */
const BATCH_WINDOW_RATIO = 0.1
/** A polling loop that has nothing to do sleeps this long unless it is woken. */
const IDLE_SLEEP_MS = 3_600_000

export type SectionReadings = { readonly [S in Section]?: TimedReading<SectionValues[S]> }

export type PollerParts = {
  readonly clock: Clock
  /** Returns a random number from 0 to 1. */
  readonly random: () => number
  readonly pollMs: number
  /** The task logs that all endpoints of the cluster share. They can be omitted if there is only one endpoint. */
  readonly logs?: TaskLogs
  /** The guests that any endpoint last listed, by ID. They are shared like `logs`. */
  readonly guests?: Map<string, GuestRow>
  readonly configuredNode?: string
  /**
   * Reports whether this endpoint should poll the node's own data (`all`) and the cluster-wide data (`once`) in
   * addition to the cluster status.
   */
  readonly wanted: (poller: EndpointPoller) => { readonly all: boolean; readonly once: boolean }
  readonly changed: () => void
}

type PollTask = { readonly reader: SectionReader; dueMs: number; begun: number; applied: number }

/**
 * Polls each section (a kind of data, such as storage status) of one endpoint at its own interval, independently of all
 * other endpoints.
 */
export class EndpointPoller {
  readonly endpoint: Endpoint
  readonly #parts: PollerParts
  readonly #tasks: ReadonlyMap<Section, PollTask>
  readonly #sleeps: InterruptibleSleeps
  #readings: SectionReadings = {}
  #errors: Readonly<Partial<Record<Section, ReadError>>> = {}
  #isReachable = false
  #downError: ReadError | undefined
  #failures = 0
  #closed = false
  #pollLoops: Promise<unknown> = Promise.resolve()

  constructor(endpoint: Endpoint, parts: PollerParts) {
    this.endpoint = endpoint
    this.#parts = parts
    this.#sleeps = new InterruptibleSleeps(parts.clock)
    const nowMs = parts.clock.now().monoMs
    const tasks = sectionReaders(parts.random, parts.logs ?? new TaskLogs(), parts.guests ?? new Map()).map(
      (reader): PollTask => ({
        reader,
        dueMs: nowMs + initialDelayMs(reader.section, parts.random()),
        begun: 0,
        applied: 0,
      }),
    )
    this.#tasks = new Map(tasks.map((task) => [task.reader.section, task]))
  }

  get reads(): SectionReadings {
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
    return this.#parts.configuredNode
  }

  /** The node name that the endpoint reported, or the configured name until it has responded. */
  get node(): string | undefined {
    return localNodeName(this.#readings.status?.value) ?? this.#parts.configuredNode
  }

  start(): void {
    this.#pollLoops = Promise.all(LANES.map((lane) => this.#run(lane)))
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#sleeps.wakeAll()
    this.endpoint.close()
    await this.#pollLoops
  }

  /** Polls these sections immediately, regardless of their schedule. */
  async refresh(sections: readonly Section[]): Promise<void> {
    const wanted = this.#parts.wanted(this)
    const asked = sections.filter(
      (section) =>
        section === 'status' || (this.#isReachable && wanted.all && (wanted.once || !isClusterWide(section))),
    )
    await Promise.all(asked.map((section) => this.#poll(this.#taskFor(section))))
    if (asked.length > 0) this.#parts.changed()
  }

  async #run(lane: Lane): Promise<void> {
    const tasks = [...this.#tasks.values()].filter(({ reader }) => laneOf(reader.section) === lane)
    while (!this.#closed) {
      const waitMs = this.#waitMs(tasks)
      if (waitMs > 0) {
        await this.#sleeps.nap(waitMs)
        continue
      }
      // Jitter keeps the endpoints from being polled in lockstep. The factor never exceeds 1, so it can only shorten
      // the interval.
      const part = 1 - BATCH_WINDOW_RATIO * this.#parts.random()
      let changed = false
      for (const task of this.#dueTasks(tasks)) {
        changed = (await this.#pollIfWanted(task, part)) || changed
        if (changed && task.reader.section === 'status') this.#parts.changed()
        if (this.#closed) return
      }
      if (changed) this.#parts.changed()
    }
  }

  #waitMs(tasks: readonly PollTask[]): number {
    const nowMs = this.#parts.clock.now().monoMs
    const open = tasks.filter((task) => this.#canPoll(task))
    if (open.length === 0) return IDLE_SLEEP_MS
    return Math.max(0, Math.min(...open.map(({ dueMs }) => dueMs)) - nowMs)
  }

  #dueTasks(tasks: readonly PollTask[]): readonly PollTask[] {
    const untilMs = this.#parts.clock.now().monoMs + BATCH_WINDOW_RATIO * this.#parts.pollMs
    return tasks.filter((task) => task.dueMs <= untilMs)
  }

  #canPoll({ reader }: PollTask): boolean {
    return reader.section === 'status' || this.#isReachable
  }

  /** Polls one section if this endpoint is responsible for it, and reports whether the cached data changed. */
  async #pollIfWanted(task: PollTask, part: number): Promise<boolean> {
    const { section } = task.reader
    if (!this.#canPoll(task)) return false
    const { pollMs, clock } = this.#parts
    const beganMs = clock.now().monoMs
    if (section !== 'status') {
      const wanted = this.#parts.wanted(this)
      if (!wanted.all || (isClusterWide(section) && !wanted.once)) {
        task.dueMs = beganMs + pollMs
        // This endpoint no longer polls this kind of data, so the last error for that data is cleared.
        return this.#clearError(section)
      }
    }
    const failure = await this.#poll(task)
    const again =
      section === 'status' && this.#failures >= FAILURES_BEFORE_BACKOFF
        ? 2 * pollMs
        : intervalMs(section, pollMs, failure)
    task.dueMs = beganMs + again * part
    return true
  }

  async #poll(task: PollTask): Promise<ApiFailure | undefined> {
    const { section } = task.reader
    task.begun += 1
    const turn = task.begun
    const outcome = await task.reader.read({
      node: this.node ?? '',
      ask: (request) => this.endpoint.call(request, { section }),
      now: () => this.#parts.clock.now(),
      resources: this.#readings.resources?.value,
    })
    const failure = outcome.ok ? undefined : outcome.code
    // The result is discarded if a newer request has already completed or the poll was cancelled.
    if (turn < task.applied || this.#closed || failure === 'aborted') return failure
    task.applied = turn
    if (section === 'status') this.#updateReachability(outcome as SectionOutcome<ClusterStatus>)
    this.#applyOutcome(section, outcome)
    return failure ?? (outcome.ok && 'partialFailure' in outcome ? outcome.partialFailure?.code : undefined)
  }

  #applyOutcome(section: Section, outcome: SectionOutcome<unknown>): void {
    if (!outcome.ok) {
      // Errors are not recorded while the endpoint is down, because every section already shows the connection error.
      if (this.#isReachable) this.#errors = { ...this.#errors, [section]: errorOf(outcome) }
      return
    }
    this.#clearError(section)
    if ('unchanged' in outcome) return
    if (outcome.partialFailure !== undefined)
      this.#errors = { ...this.#errors, [section]: errorOf(outcome.partialFailure) }
    const before = this.#readings[section] as TimedReading<unknown> | undefined
    const read = withChangeTimes(section, before, { at: outcome.at, value: outcome.value })
    this.#readings = { ...this.#readings, [section]: read }
  }

  /** Uses the result of a status request to update whether the endpoint is up and which node it is. */
  #updateReachability(outcome: SectionOutcome<ClusterStatus>): void {
    if (!outcome.ok) {
      // The other sections cannot be requested without the name of the node.
      const down = ENDPOINT_DOWN_CODES.has(outcome.code) || this.node === undefined
      this.#failures += 1
      if (!down) return this.#markUp()
      this.#isReachable = false
      const error = errorOf(outcome)
      // No other section is polled while the endpoint is down, so each gets the same error.
      this.#errors = Object.fromEntries([...this.#tasks.keys()].map((section) => [section, error]))
      this.#downError = error
      return
    }
    this.#failures = 0
    if ('unchanged' in outcome) return
    const name = localNodeName(outcome.value)
    // A different node now responds at this address, so the data of the previous one is discarded.
    if (name !== localNodeName(this.#readings.status?.value)) this.#readings = {}
    if (name !== undefined) this.endpoint.setNodeName(name)
    this.#markUp()
  }

  #markUp(): void {
    if (this.#isReachable) return
    this.#isReachable = true
    const kept = Object.entries(this.#errors).filter(([, error]) => error !== this.#downError)
    this.#errors = Object.fromEntries(kept)
    this.#sleeps.wakeAll()
  }

  #clearError(section: Section): boolean {
    if (this.#errors[section] === undefined) return false
    const { [section]: _, ...errors } = this.#errors
    this.#errors = errors
    return true
  }

  #taskFor(section: Section): PollTask {
    return this.#tasks.get(section) as PollTask
  }
}

export function localNodeName(status: ClusterStatus | undefined): string | undefined {
  return status?.members.find(({ local }) => local)?.name
}

function errorOf({ at, code, sentence }: ReadError): ReadError {
  return { at, code, sentence }
}

/** A set of sleeps that can all be interrupted at once. */
class InterruptibleSleeps {
  readonly #clock: Clock
  readonly #activeSleeps = new Set<AbortController>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async nap(ms: number): Promise<void> {
    const woken = new AbortController()
    this.#activeSleeps.add(woken)
    await this.#clock.sleep(ms, woken.signal)
    this.#activeSleeps.delete(woken)
  }

  wakeAll(): void {
    for (const each of this.#activeSleeps) each.abort()
  }
}
