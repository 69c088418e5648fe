import { getPresence } from '../core/power/presence/presence.ts'
import { requestsForTarget } from '../core/power/requests.ts'
import { getHostRecord } from '../core/state/initial.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { State } from '../core/state/types.ts'
import { DAY_MS, elapsedMs, type Instant } from '../core/time.ts'
import type { HostSample } from '../ports/daemon.ts'
import type { ArchivedSample, HostArchiveSource, HostDay, HostDayStore } from '../ports/host-archive.ts'

export const ARCHIVE_RETENTION_MS = 30 * DAY_MS
export const ARCHIVE_RETENTION_DAYS = ARCHIVE_RETENTION_MS / DAY_MS
const SLOT_MS = 1_800_000
const SLOTS_PER_DAY = DAY_MS / SLOT_MS
/**
 * The interval between writes. A crash can lose up to this much history, but frequent writes would wear out SD cards.
 */
const SAVE_EVERY_MS = 15 * 60_000
/** A host that was not observed for longer than this may have restarted, so its uptime is reset. */
const MAX_OBSERVATION_GAP_MS = 30 * 60_000
/**
 * The longest allowed gap between two probe rounds, in probe intervals. A longer gap is recorded as neither uptime nor
 * downtime.
 */
const MAX_GAP_INTERVALS = 3

type RunningMean = { sum: number; count: number }
type HostAccumulator = {
  today: HostDay
  pastDays?: readonly HostDay[]
  slotIndex?: number
  means: RunningMean[]
  wasDowntimePlanned?: boolean
}

/** Keeps 30 days of availability, response times and power draw for every host, stored as one row per host per day. */
export class HostArchive implements HostArchiveSource {
  readonly #store: HostDayStore
  readonly #accumulators = new Map<string, HostAccumulator>()
  /** The history of completed days that has not been written yet, keyed by host. */
  readonly #unsavedDays = new Map<string, HostDay>()
  #lastRound: Instant | undefined
  #savedAt: Instant | undefined
  #hasHostGoneDown = false

  constructor(store: HostDayStore) {
    this.#store = store
  }

  /**
   * Adds the results of the current probe round to the history. It does not write to disk, so that it cannot delay a
   * decision.
   */
  record(state: State, getLatestSample: (host: string) => HostSample | undefined): void {
    const at = state.liveRound.now?.at
    if (at === undefined) return
    const gapMs = this.#lastRound === undefined ? 0 : elapsedMs(this.#lastRound, at)
    const countedMs = gapMs > MAX_GAP_INTERVALS * state.policy.intervalMs ? 0 : gapMs
    this.#lastRound = at
    this.#savedAt ??= at
    for (const host of state.policy.hosts) {
      const accumulator = this.#getAccumulator(host.name, Math.floor(at.wallMs / DAY_MS))
      addSample(accumulator, at, getLatestSample(host.name))
      const verdict = state.liveHosts[host.name]?.verdict ?? 'unknown'
      if (verdict === 'unknown') continue
      const { today } = accumulator
      if (verdict === 'up') {
        const wasUp = today.upSinceMs !== undefined && Math.abs(at.wallMs - today.lastSeenMs) <= MAX_OBSERVATION_GAP_MS
        const upSinceMs = wasUp ? today.upSinceMs : at.wallMs
        accumulator.today = { ...today, upMs: today.upMs + countedMs, lastSeenMs: at.wallMs, upSinceMs }
        accumulator.wasDowntimePlanned = false
        continue
      }
      this.#hasHostGoneDown ||= today.upSinceMs !== undefined
      accumulator.wasDowntimePlanned =
        isPlannedDowntime(state, host) || (accumulator.wasDowntimePlanned && isBooting(state, host, at))
      const field = accumulator.wasDowntimePlanned ? 'plannedMs' : 'downMs'
      accumulator.today = { ...today, [field]: today[field] + countedMs, lastSeenMs: at.wallMs, upSinceMs: undefined }
    }
    if (this.#accumulators.size === state.policy.hosts.length) return
    const names = new Set(state.policy.hosts.map(({ name }) => name))
    for (const name of this.#accumulators.keys()) if (!names.has(name)) this.#accumulators.delete(name)
  }

  /**
   * Writes the history if the save interval has elapsed. It also writes as soon as a host goes down, so that a crash
   * cannot lose the record of the outage.
   */
  saveIfDue(): void {
    if (this.#lastRound === undefined || this.#savedAt === undefined) return
    if (this.#hasHostGoneDown || elapsedMs(this.#savedAt, this.#lastRound) >= SAVE_EVERY_MS) this.save()
  }

  save(): void {
    if (this.#lastRound === undefined) return
    const days = [...this.#unsavedDays.values(), ...[...this.#accumulators.values()].map(({ today }) => today)]
    this.#savedAt = this.#lastRound
    if (!this.#store.save(days, Math.floor(this.#lastRound.wallMs / DAY_MS) - ARCHIVE_RETENTION_DAYS)) return
    this.#unsavedDays.clear()
    this.#hasHostGoneDown = false
  }

  days(host: string): readonly HostDay[] {
    const accumulator = this.#accumulators.get(host)
    if (accumulator === undefined) return []
    // Past days are cached without their samples, which are needed only while a user is viewing the host's graphs.
    accumulator.pastDays ??= this.#pastDays(accumulator.today).map((day) => ({ ...day, samples: NO_SAMPLES }))
    return [...accumulator.pastDays, accumulator.today]
  }

  upSinceMs(host: string): number | undefined {
    return this.#accumulators.get(host)?.today.upSinceMs
  }

  samples(host: string): readonly ArchivedSample[] {
    const today = this.#accumulators.get(host)?.today
    if (today === undefined) return []
    return [...this.#pastDays(today), today].flatMap(({ day, samples }) =>
      Array.from({ length: SLOTS_PER_DAY }, (_, slot) => ({
        wallMs: day * DAY_MS + slot * SLOT_MS,
        responseTimeMs: roundMeasurement(samples[2 * slot]),
        watts: roundMeasurement(samples[2 * slot + 1]),
      })),
    )
  }

  #pastDays({ host, day: today }: HostDay): HostDay[] {
    const fromDay = today - ARCHIVE_RETENTION_DAYS + 1
    const unsavedDay = this.#unsavedDays.get(host)
    const storedDays = this.#store.days(host, fromDay).filter(({ day }) => day !== unsavedDay?.day)
    return [...storedDays, ...(unsavedDay ? [unsavedDay] : [])]
      .filter(({ day }) => day >= fromDay && day < today)
      .sort((a, b) => a.day - b.day)
  }

  #getAccumulator(host: string, day: number): HostAccumulator {
    const existing = this.#accumulators.get(host)
    if (existing?.today.day === day) return existing
    if (existing !== undefined) this.#unsavedDays.set(host, existing.today)
    const storedDays = this.#store.days(host, day - 1)
    const { lastSeenMs = 0, upSinceMs } =
      existing?.today ?? storedDays.findLast((storedDay) => storedDay.day <= day) ?? {}
    const samples = new Float32Array(2 * SLOTS_PER_DAY).fill(Number.NaN)
    const emptyDay = { host, day, upMs: 0, downMs: 0, plannedMs: 0, samples }
    const today = { ...(storedDays.find((storedDay) => storedDay.day === day) ?? emptyDay), lastSeenMs, upSinceMs }
    const accumulator = { today, means: [], wasDowntimePlanned: existing?.wasDowntimePlanned }
    this.#accumulators.set(host, accumulator)
    return accumulator
  }
}

const NO_SAMPLES = new Float32Array()

function addSample(accumulator: HostAccumulator, at: Instant, sample: HostSample | undefined): void {
  const slot = Math.floor((at.wallMs % DAY_MS) / SLOT_MS)
  if (accumulator.slotIndex !== slot) accumulator.means = []
  accumulator.slotIndex = slot
  for (const [field, value] of [sample?.responseTimeMs, sample?.watts].entries()) {
    if (value === undefined) continue
    const { sum = 0, count = 0 } = accumulator.means[field] ?? {}
    accumulator.means[field] = { sum: sum + value, count: count + 1 }
    accumulator.today.samples[2 * slot + field] = (sum + value) / (count + 1)
  }
}

/**
 * Reports whether an operator or a plan has taken the host out of service. Pausing recovery is not planned downtime.
 */
function isPlannedDowntime(state: State, host: HostPolicy): boolean {
  const { stop, excuse } = getPresence(state, host)
  return (
    stop !== undefined ||
    excuse === 'left-off' ||
    requestsForTarget(state, host.name).some(
      ({ purpose, goal }) => purpose !== 'recovery' && (purpose !== 'operator' || goal !== 'hands-off'),
    )
  )
}

function isBooting(state: State, { name }: HostPolicy, now: Instant): boolean {
  const { bootGraceUntil } = getHostRecord(state, name)
  return bootGraceUntil !== undefined && elapsedMs(now, bootGraceUntil) > 0
}

/**
 * Rounds a stored measurement to two decimal places, because a 32-bit float turns 0.3 into 0.30000001. Returns
 * undefined if the value is missing or not finite.
 */
export function roundMeasurement(value = Number.NaN): number | undefined {
  return Number.isFinite(value) ? Math.round(value * 100) / 100 : undefined
}
