import { requestsForTarget } from '../core/power/requests.ts'
import { feedsOf, hostRecordOf } from '../core/state/initial.ts'
import type { HostPolicy } from '../core/state/policy.ts'
import type { State } from '../core/state/types.ts'
import { type At, elapsedMs } from '../core/time.ts'
import type { HostSample } from '../ports/daemon.ts'
import type { ArchivedSample, HostArchiveSource, HostDay, HostDayStore } from '../ports/host-archive.ts'

const DAY_MS = 86_400_000
export const ARCHIVE_MS = 30 * DAY_MS
export const ARCHIVE_DAYS = ARCHIVE_MS / DAY_MS
const SLOT_MS = 1_800_000
const SLOTS_PER_DAY = DAY_MS / SLOT_MS
/** A crash loses at most this much history. Writing more often would only wear out an SD card. */
const SAVE_EVERY_MS = 15 * 60_000
/** A host that was not observed for longer than this may have restarted, so its uptime is reset. */
const MAX_UNSEEN_MS = 30 * 60_000
/** A gap between two rounds that exceeds this many intervals counts as neither uptime nor downtime. */
const MAX_GAP_INTERVALS = 3

type Mean = { sum: number; count: number }
type Track = { today: HostDay; past?: readonly HostDay[]; slot?: number; means: Mean[]; wasPlanned?: boolean }

/** Keeps 30 days of availability, response times and watts for every host, in one stored row per host and day. */
export class HostArchive implements HostArchiveSource {
  readonly #store: HostDayStore
  readonly #tracks = new Map<string, Track>()
  /** The days that have ended and are not written yet, by host. */
  readonly #ended = new Map<string, HostDay>()
  #lastRound: At | undefined
  #savedAt: At | undefined
  #hasHostGoneDown = false

  constructor(store: HostDayStore) {
    this.#store = store
  }

  /** Adds the current round. It writes nothing, so that it cannot delay a decision. */
  record(state: State, latest: (host: string) => HostSample | undefined): void {
    const at = state.roundNow.now?.at
    if (at === undefined) return
    const gapMs = this.#lastRound === undefined ? 0 : elapsedMs(this.#lastRound, at)
    const passedMs = gapMs > MAX_GAP_INTERVALS * state.policy.intervalMs ? 0 : gapMs
    this.#lastRound = at
    this.#savedAt ??= at
    for (const host of state.policy.hosts) {
      const track = this.#trackOf(host.name, Math.floor(at.wallMs / DAY_MS))
      addSample(track, at, latest(host.name))
      const verdict = state.hostsNow[host.name]?.verdict ?? 'unknown'
      if (verdict === 'unknown') continue
      const { today } = track
      if (verdict === 'up') {
        const wasUp = today.upSinceMs !== undefined && Math.abs(at.wallMs - today.seenMs) <= MAX_UNSEEN_MS
        const upSinceMs = wasUp ? today.upSinceMs : at.wallMs
        track.today = { ...today, upMs: today.upMs + passedMs, seenMs: at.wallMs, upSinceMs }
        track.wasPlanned = false
        continue
      }
      this.#hasHostGoneDown ||= today.upSinceMs !== undefined
      track.wasPlanned = isOffOnPurpose(state, host) || (track.wasPlanned && isBooting(state, host, at))
      const field = track.wasPlanned ? 'plannedMs' : 'downMs'
      track.today = { ...today, [field]: today[field] + passedMs, seenMs: at.wallMs, upSinceMs: undefined }
    }
    if (this.#tracks.size === state.policy.hosts.length) return
    const names = new Set(state.policy.hosts.map(({ name }) => name))
    for (const name of this.#tracks.keys()) if (!names.has(name)) this.#tracks.delete(name)
  }

  /** Writes the history periodically, and sooner if a crash could otherwise lose the record of an outage. */
  saveIfDue(): void {
    if (this.#lastRound === undefined || this.#savedAt === undefined) return
    if (this.#hasHostGoneDown || elapsedMs(this.#savedAt, this.#lastRound) >= SAVE_EVERY_MS) this.save()
  }

  save(): void {
    if (this.#lastRound === undefined) return
    const days = [...this.#ended.values(), ...[...this.#tracks.values()].map(({ today }) => today)]
    this.#savedAt = this.#lastRound
    if (!this.#store.save(days, Math.floor(this.#lastRound.wallMs / DAY_MS) - ARCHIVE_DAYS)) return
    this.#ended.clear()
    this.#hasHostGoneDown = false
  }

  days(host: string): readonly HostDay[] {
    const track = this.#tracks.get(host)
    if (track === undefined) return []
    // The samples are dropped from this cache, because they are needed only while the graphs of a host are open.
    track.past ??= this.#pastDays(track.today).map((day) => ({ ...day, samples: NO_SAMPLES }))
    return [...track.past, track.today]
  }

  upSinceMs(host: string): number | undefined {
    return this.#tracks.get(host)?.today.upSinceMs
  }

  samples(host: string): readonly ArchivedSample[] {
    const today = this.#tracks.get(host)?.today
    if (today === undefined) return []
    return [...this.#pastDays(today), today].flatMap(({ day, samples }) =>
      Array.from({ length: SLOTS_PER_DAY }, (_, slot) => ({
        wallMs: day * DAY_MS + slot * SLOT_MS,
        answerMs: roundedMeasurement(samples[2 * slot]),
        watts: roundedMeasurement(samples[2 * slot + 1]),
      })),
    )
  }

  #pastDays({ host, day: today }: HostDay): HostDay[] {
    const fromDay = today - ARCHIVE_DAYS + 1
    const ended = this.#ended.get(host)
    const stored = this.#store.days(host, fromDay).filter(({ day }) => day !== ended?.day)
    return [...stored, ...(ended ? [ended] : [])]
      .filter(({ day }) => day >= fromDay && day < today)
      .sort((one, other) => one.day - other.day)
  }

  #trackOf(host: string, day: number): Track {
    const known = this.#tracks.get(host)
    if (known?.today.day === day) return known
    if (known !== undefined) this.#ended.set(host, known.today)
    const stored = this.#store.days(host, day - 1)
    const { seenMs = 0, upSinceMs } = known?.today ?? stored.findLast((each) => each.day <= day) ?? {}
    const samples = new Float32Array(2 * SLOTS_PER_DAY).fill(Number.NaN)
    const empty = { host, day, upMs: 0, downMs: 0, plannedMs: 0, samples }
    const today = { ...(stored.find((each) => each.day === day) ?? empty), seenMs, upSinceMs }
    const track = { today, means: [], wasPlanned: known?.wasPlanned }
    this.#tracks.set(host, track)
    return track
  }
}

const NO_SAMPLES = new Float32Array()

function addSample(track: Track, at: At, sample: HostSample | undefined): void {
  const slot = Math.floor((at.wallMs % DAY_MS) / SLOT_MS)
  if (track.slot !== slot) track.means = []
  track.slot = slot
  for (const [field, value] of [sample?.answerMs, sample?.watts].entries()) {
    if (value === undefined) continue
    const { sum = 0, count = 0 } = track.means[field] ?? {}
    track.means[field] = { sum: sum + value, count: count + 1 }
    track.today.samples[2 * slot + field] = (sum + value) / (count + 1)
  }
}

/** Reports whether an operator or a plan has taken the host out of service. Pausing recovery does not count. */
function isOffOnPurpose(state: State, { name, cluster }: HostPolicy): boolean {
  return (
    feedsOf(state).peers[cluster]?.cleanStops[name] !== undefined ||
    requestsForTarget(state, name).some(
      ({ purpose, goal }) => purpose !== 'recovery' && (purpose !== 'operator' || goal !== 'hands-off'),
    )
  )
}

function isBooting(state: State, { name }: HostPolicy, now: At): boolean {
  const { bootGraceUntil } = hostRecordOf(state, name)
  return bootGraceUntil !== undefined && elapsedMs(now, bootGraceUntil) > 0
}

/** Rounds a stored value, because a 32-bit float turns 0.3 into 0.30000001. */
export function roundedMeasurement(value = Number.NaN): number | undefined {
  return Number.isFinite(value) ? Math.round(value * 100) / 100 : undefined
}
