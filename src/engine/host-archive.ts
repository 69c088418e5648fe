import { runsWatchdog } from '../core/dependencies/queries.ts'
import { getPresence } from '../core/power/presence/presence.ts'
import { requestsForTarget } from '../core/power/requests.ts'
import { getHostRecord } from '../core/state/initial.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { Event, EventFacts, State } from '../core/state/types.ts'
import { DAY_MS, elapsedMs, type Instant } from '../core/time.ts'
import type { HostSample } from '../ports/daemon.ts'
import type { ArchivedSample, HostArchiveSource, HostDay, HostDayStore, WatchMarks } from '../ports/host-archive.ts'

export const ARCHIVE_RETENTION_MS = 30 * DAY_MS
export const ARCHIVE_RETENTION_DAYS = ARCHIVE_RETENTION_MS / DAY_MS
const SLOT_MS = 1_800_000
const SLOTS_PER_DAY = DAY_MS / SLOT_MS
/**
 * The interval between writes. A crash can lose up to this much history, but frequent writes would wear out SD cards.
 */
const SAVE_EVERY_MS = 15 * 60_000
const SAVE_ONLY_MARKS_EVERY_MS = DAY_MS / 2
/** A host that was not observed for longer than this may have restarted, so its uptime is reset. */
const MAX_OBSERVATION_GAP_MS = 30 * 60_000
/**
 * The longest allowed gap between two probe rounds, in probe intervals. A longer gap is recorded as neither uptime nor
 * downtime.
 */
const MAX_GAP_INTERVALS = 3

type RunningMean = { sum: number; count: number }
type Absence = NonNullable<EventFacts['absence']> & { readonly host: string }
type HostAccumulator = {
  /** The wall clock times between which no watchdog process has recorded the host. */
  readonly gap: { readonly fromMs: number; readonly untilMs: number }
  today: HostDay
  pastDays?: readonly HostDay[]
  slotIndex?: number
  means: RunningMean[]
  wasDowntimePlanned?: boolean
}

/** Keeps 30 days of availability, response times and power draw for every host, stored as one row per host per day. */
export class HostArchive implements HostArchiveSource, WatchMarks {
  readonly #store: HostDayStore
  readonly #accumulators = new Map<string, HostAccumulator>()
  /** The history of completed days that has not been written yet, keyed by `HOST/DAY`. */
  readonly #unsavedDays = new Map<string, HostDay>()
  /** The absences that the next round adds. A reboot can be reported before the first round. */
  readonly #absences: Absence[] = []
  /** The marks by cluster. They are saved with the hosts' rows, so that they need no write of their own. */
  readonly #marks = new Map<string, HostDay | undefined>()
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
      const accumulator = this.#getAccumulator(host.name, at)
      addSample(accumulator, at, getLatestSample(host.name))
      const verdict = state.liveHosts[host.name]?.verdict ?? 'unknown'
      if (verdict === 'unknown') continue
      // A short power cycle is over before the host has failed enough checks, so this is noted while it is up too.
      accumulator.wasDowntimePlanned =
        isPlannedDowntime(state, host) || (accumulator.wasDowntimePlanned && isBooting(state, host, at))
      const { today } = accumulator
      if (verdict === 'up') {
        const wasUp = today.upSinceMs !== undefined && Math.abs(at.wallMs - today.lastSeenMs) <= MAX_OBSERVATION_GAP_MS
        const upSinceMs = wasUp ? today.upSinceMs : at.wallMs
        accumulator.today = { ...today, upMs: today.upMs + countedMs, lastSeenMs: at.wallMs, upSinceMs }
        continue
      }
      this.#hasHostGoneDown ||= today.upSinceMs !== undefined
      const field = accumulator.wasDowntimePlanned ? 'plannedMs' : 'downMs'
      accumulator.today = { ...today, [field]: today[field] + countedMs, lastSeenMs: at.wallMs, upSinceMs: undefined }
    }
    for (const absence of this.#absences.splice(0)) this.#addAbsence(state, absence)
    if (this.#accumulators.size === state.policy.hosts.length) return
    const names = new Set(state.policy.hosts.map(({ name }) => name))
    for (const name of this.#accumulators.keys()) if (!names.has(name)) this.#accumulators.delete(name)
  }

  /** Takes note of a node's reboot, which is the only trace of an outage that has stopped the watchdog too. */
  recordAbsence({ host, facts }: Pick<Event, 'host' | 'facts'>): void {
    if (host !== undefined && facts?.absence !== undefined) this.#absences.push({ ...facts.absence, host })
  }

  /** Adds the part of an absence that no probe round has counted. */
  #addAbsence(state: State, absence: Absence): void {
    const { host, cause } = absence
    const accumulator = this.#accumulators.get(host)
    // Without its journal, a node may have run for most of the time in which a watchdog elsewhere was stopped.
    if (accumulator === undefined || (cause === 'unknown' && runsWatchdog(state, host) !== 'yes')) return
    const { gap, today } = accumulator
    const untilMs = Math.min(absence.untilMs, gap.untilMs)
    const fromMs = Math.max(absence.fromMs, gap.fromMs, untilMs - ARCHIVE_RETENTION_MS)
    if (fromMs >= untilMs) return
    const field = cause === 'planned' ? 'plannedMs' : 'downMs'
    const rows = [...this.#pastDays(today), today]
    for (let day = Math.floor(fromMs / DAY_MS); day * DAY_MS < untilMs; day += 1) {
      const row = rows.find((each) => each.day === day) ?? createEmptyDay(host, day)
      const awayMs = Math.min(untilMs, (day + 1) * DAY_MS) - Math.max(fromMs, day * DAY_MS)
      const updated = { ...row, [field]: row[field] + Math.round(awayMs) }
      if (row === today) accumulator.today = updated
      else this.#unsavedDays.set(`${host}/${day}`, updated)
    }
    accumulator.pastDays = undefined
    this.#hasHostGoneDown = true
  }

  /**
   * Writes the history if the save interval has elapsed. It also writes as soon as a host goes down, so that a crash
   * cannot lose the record of the outage.
   */
  saveIfDue(): void {
    if (this.#lastRound === undefined || this.#savedAt === undefined) return
    const intervalMs = this.#accumulators.size > 0 ? SAVE_EVERY_MS : SAVE_ONLY_MARKS_EVERY_MS
    if (this.#hasHostGoneDown || elapsedMs(this.#savedAt, this.#lastRound) >= intervalMs) this.save()
  }

  save(): void {
    if (this.#lastRound === undefined) return
    const days = [...this.#unsavedDays.values(), ...[...this.#accumulators.values()].map(({ today }) => today)]
    for (const mark of this.#marks.values()) if (mark !== undefined) days.push(mark)
    this.#savedAt = this.#lastRound
    if (!this.#store.save(days, Math.floor(this.#lastRound.wallMs / DAY_MS) - ARCHIVE_RETENTION_DAYS)) return
    this.#unsavedDays.clear()
    this.#hasHostGoneDown = false
  }

  getWatchedMs(cluster: string): number {
    if (!this.#marks.has(cluster)) this.#marks.set(cluster, this.#store.days(toMarkName(cluster), MARK_DAY)[0])
    return this.#marks.get(cluster)?.lastSeenMs ?? 0
  }

  markWatched(cluster: string, wallMs: number): void {
    const row = createEmptyDay(toMarkName(cluster), MARK_DAY)
    this.#marks.set(cluster, { ...row, lastSeenMs: Math.round(wallMs) })
    this.saveIfDue()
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
    const unsavedDays = [...this.#unsavedDays.values()].filter((row) => row.host === host)
    const storedDays = this.#store.days(host, fromDay).filter(({ day }) => !this.#unsavedDays.has(`${host}/${day}`))
    return [...storedDays, ...unsavedDays]
      .filter(({ day }) => day >= fromDay && day < today)
      .sort((a, b) => a.day - b.day)
  }

  #getAccumulator(host: string, at: Instant): HostAccumulator {
    const day = Math.floor(at.wallMs / DAY_MS)
    const existing = this.#accumulators.get(host)
    if (existing?.today.day === day) return existing
    if (existing !== undefined) this.#unsavedDays.set(`${host}/${existing.today.day}`, existing.today)
    this.#unsavedDays.delete(`${host}/${day - ARCHIVE_RETENTION_DAYS}`)
    const storedDays = this.#store.days(host, existing === undefined ? day - ARCHIVE_RETENTION_DAYS : day)
    const { lastSeenMs = 0, upSinceMs } =
      existing?.today ?? storedDays.findLast((storedDay) => storedDay.day <= day) ?? {}
    const row = storedDays.find((storedDay) => storedDay.day === day) ?? createEmptyDay(host, day)
    const today = { ...row, lastSeenMs, upSinceMs }
    const gap = existing?.gap ?? { fromMs: lastSeenMs, untilMs: at.wallMs }
    const accumulator = { today, gap, means: [], wasDowntimePlanned: existing?.wasDowntimePlanned }
    this.#accumulators.set(host, accumulator)
    return accumulator
  }
}

const NO_SAMPLES = new Float32Array()

/** A cluster's mark is one row, under a name that no host can have and a day that never expires. */
const toMarkName = (cluster: string) => `applications/${cluster}`
const MARK_DAY = Number.MAX_SAFE_INTEGER

export function createEmptyDay(host: string, day: number): HostDay {
  const samples = new Float32Array(2 * SLOTS_PER_DAY).fill(Number.NaN)
  return { host, day, upMs: 0, downMs: 0, plannedMs: 0, lastSeenMs: 0, samples }
}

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
