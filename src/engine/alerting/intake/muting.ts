import type { AlertSeverity, Incident, Silence, SilencedProblem } from '../../../core/alert-catalog/types.ts'
import type { NewIncident } from '../../../core/alerts/incidents/incident.ts'
import type { MuteCause } from '../../../core/alerts/routing/muting.ts'
import {
  findMatchingSilence,
  inhibitionSourceKeys,
  inhibitionTargetKeys,
  isSilenceActive,
  listGuestMutes,
  type ParsedSilence,
  parseSilences,
} from '../../../core/alerts/routing/muting.ts'
import type { Routing } from '../../../core/alerts/routing/routing.ts'
import type { AlertRows } from '../../../ports/alert-store.ts'
import { CausePhases } from './cause-phases.ts'

const PAGE_SIZE = 500
/** The longest chain of inhibitions to follow. A longer chain is assumed to be a cycle. */
const MAX_INHIBITION_DEPTH = 8
/**
 * The maximum number of inhibiting alerts to examine for each inhibition key. There is no need to examine them all,
 * because one match is enough to mute an alert.
 */
const MAX_SOURCES_EXAMINED = 64

type ProblemSilence = Silence & { readonly problem: SilencedProblem }

type CachedFiringIncident = {
  readonly severity: AlertSeverity
  readonly inhibitionKeys: readonly string[]
  readonly inhibitedBy?: number
  readonly ignored?: true
}

/**
 * Tracks the silences and inhibiting incidents that mute alerts. It caches only IDs and keys, and reloads them from
 * disk after a failed transaction or a configuration change.
 */
export class MuteTracker {
  readonly causePhases = new CausePhases()
  #routing: Routing | undefined
  #problemSilences: readonly ProblemSilence[] = []
  #silences: readonly ParsedSilence[] = []
  #silenceIds: ReadonlySet<number> = new Set()
  #changedInTransaction = false
  readonly #firing = new Map<number, CachedFiringIncident>()
  readonly #sources = new Map<string, Set<number>>()

  get isFresh(): boolean {
    return this.#routing !== undefined
  }

  invalidate(): void {
    this.#routing = undefined
  }

  begin(): void {
    this.#changedInTransaction = false
  }

  /**
   * Handles a failed transaction. Invalidates the cache if it was changed since the last call to `begin`, because those
   * changes were not committed.
   */
  rollBack(): void {
    if (this.#changedInTransaction) this.invalidate()
  }

  reload(rows: AlertRows, routing: Routing, nowMs: number): void {
    this.#routing = routing
    this.#firing.clear()
    this.#sources.clear()
    let afterId = 0
    for (;;) {
      const page = rows.firingIncidents(afterId, PAGE_SIZE)
      for (const incident of page) this.#cacheIncident(incident)
      const last = page.at(-1)
      if (last === undefined || page.length < PAGE_SIZE) break
      afterId = last.id
    }
    this.readSilences(rows, nowMs)
  }

  /** Reloads the silences, and returns true if a previously active silence has ended. */
  readSilences(rows: AlertRows, nowMs: number): boolean {
    const previousIds = this.#silenceIds
    const silences = rows.silences(nowMs)
    this.#silences = parseSilences(silences)
    this.#problemSilences = silences.filter((silence): silence is ProblemSilence => silence.problem !== undefined)
    this.#silenceIds = new Set(silences.filter(({ endsMs }) => endsMs > nowMs).map(({ id }) => id))
    return [...previousIds].some((id) => !this.#silenceIds.has(id))
  }

  isGuestMuted(cluster: string, guestId: string, nowMs: number): boolean {
    return listGuestMutes(this.#silences, cluster, guestId).some((silence) => isSilenceActive(silence, nowMs))
  }

  listProblemSilences(nowMs: number): readonly ProblemSilence[] {
    return this.#problemSilences.filter((silence) => isSilenceActive(silence, nowMs))
  }

  /** Updates the cached state of an incident. This must be called whenever an incident is written. */
  updateCache(incident: Incident): void {
    this.#changedInTransaction = true
    this.#cacheIncident(incident)
  }

  #cacheIncident(incident: Incident): void {
    const cached = this.#firing.get(incident.id)
    for (const key of cached?.inhibitionKeys ?? []) this.#removeSource(key, incident.id)
    this.#firing.delete(incident.id)
    if (incident.status !== 'firing' || this.#routing === undefined) return
    const inhibitionKeys = inhibitionSourceKeys(this.#routing, incident)
    const inhibitedBy = incident.muted?.by === 'inhibition' ? incident.muted.id : undefined
    this.#firing.set(incident.id, {
      severity: incident.severity,
      inhibitionKeys,
      inhibitedBy,
      ignored: incident.muted?.ignored,
    })
    for (const key of inhibitionKeys) {
      const ids = this.#sources.get(key)
      if (ids === undefined) this.#sources.set(key, new Set([incident.id]))
      else ids.add(incident.id)
    }
  }

  /** Reports whether an incident is firing and matches the source of an inhibition rule. */
  inhibits(incident: Incident): boolean {
    return (this.#firing.get(incident.id)?.inhibitionKeys.length ?? 0) > 0
  }

  /** Leaves out the silences on problems, which `problem-silences.ts` adds. */
  findMuteCause(rows: AlertRows, incident: Incident | NewIncident, nowMs: number): MuteCause | undefined {
    const silence = findMatchingSilence(this.#silences, incident, nowMs)
    if (silence !== undefined) return { kind: 'silence', silence }
    const id = this.#findInhibitor(incident)
    const source = id === undefined ? undefined : rows.incidents([id])[0]
    return source?.status === 'firing' ? { kind: 'inhibition', source } : undefined
  }

  countIgnored(): number {
    return [...this.#firing.values()].filter(({ ignored }) => ignored).length
  }

  countFiring(): Record<AlertSeverity, number> {
    const counts = { info: 0, warning: 0, critical: 0, emergency: 0 }
    for (const { severity } of this.#firing.values()) counts[severity] += 1
    return counts
  }

  /**
   * Returns the ID of the incident that inhibits `incident`, if any. If the inhibiting incident is itself inhibited,
   * the chain is followed to its root, because users are only notified of the root incident.
   */
  #findInhibitor(incident: Incident | NewIncident): number | undefined {
    if (this.#routing === undefined) return undefined
    const incidentId = 'id' in incident ? incident.id : undefined
    let found: number | undefined
    for (const key of inhibitionTargetKeys(this.#routing, incident)) {
      let examinedCount = 0
      for (const source of this.#sources.get(key) ?? []) {
        examinedCount += 1
        if (examinedCount > MAX_SOURCES_EXAMINED) break
        const root = source === incidentId ? undefined : this.#findRootInhibitor(source, incidentId)
        if (root === undefined) continue
        // Keep the current inhibitor if it still applies.
        if (incident.muted?.by === 'inhibition' && incident.muted.id === root) return root
        if (found === undefined || root < found) found = root
      }
    }
    return found
  }

  #findRootInhibitor(source: number, incidentId: number | undefined): number | undefined {
    let current = source
    for (let depth = 0; depth < MAX_INHIBITION_DEPTH; depth += 1) {
      const next = this.#firing.get(current)?.inhibitedBy
      if (next === undefined || !this.#firing.has(next)) return current
      if (next === incidentId) return undefined
      current = next
    }
    return undefined
  }

  #removeSource(key: string, id: number): void {
    const ids = this.#sources.get(key)
    ids?.delete(id)
    if (ids?.size === 0) this.#sources.delete(key)
  }
}
