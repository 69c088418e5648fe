import type { ClusterModel, GuestModel } from '../../../core/cluster/model-types.ts'
import { findExcuse, type Surroundings } from '../../../core/guests/applications/excuses.ts'
import {
  areGuestsListed,
  DUE_FIRST_SCAN,
  hasBeenScanned,
  isClusterRead,
  isFirstScanOpen,
  listWaitingGuests,
  startFirstScan,
} from '../../../core/guests/applications/first-scan.ts'
import type { WatchedGuest } from '../../../core/guests/applications/restart-evidence.ts'
import { ROUND_INTERVAL_MS } from '../../../core/guests/applications/schedule.ts'
import type { FirstScanProgress, FirstScanRecord } from '../../../core/state/features/applications.ts'
import { getMeta } from '../../../core/state/initial.ts'
import { elapsedMs, type Instant, MINUTE_MS } from '../../../core/time.ts'
import type { GuestMonitorDeps } from '../deps.ts'

/** The rounds follow each other quickly at first, because a person may be waiting in `setup`. */
const QUICK_INTERVAL_MS = 3_000
const MAX_QUICK_MS = 5 * MINUTE_MS
/** The scan waits this long for the cluster's first readings, and for privileges that may be about to be granted. */
const PATIENCE_MS = MINUTE_MS

type KnownGuests = { get(guest: GuestModel): WatchedGuest; hasWatchedBefore(): boolean }

/** Leads one cluster through its first scan. After a restart it goes on with the guests that were still waiting. */
export class FirstScan {
  readonly #deps: GuestMonitorDeps
  readonly #guests: KnownGuests
  /** When this process took the scan up. */
  #since: Instant | undefined
  /** Set once this process has probed all that it can, so that the owner can be asked about the applications. */
  #hasEnded = false

  constructor(deps: GuestMonitorDeps, guests: KnownGuests) {
    this.#deps = deps
    this.#guests = guests
  }

  getProgress(): FirstScanProgress | undefined {
    if (this.#hasEnded || !this.#discovers() || this.#deps.gate?.getRefusalReason() !== undefined) return undefined
    const scan = this.#findOpenScan()
    return scan && { scannedGuests: scan.totalGuests - scan.waitingIds.length, totalGuests: scan.totalGuests }
  }

  getRoundIntervalMs(): number {
    return this.getProgress() !== undefined && this.#getAgeMs() < MAX_QUICK_MS ? QUICK_INTERVAL_MS : ROUND_INTERVAL_MS
  }

  /** Reports whether the next round has to wait until more of the cluster has been read. */
  holdsRound(surroundings: Surroundings): boolean {
    if (this.getProgress() === undefined) return false
    this.#since ??= this.#deps.clock.now()
    return this.#getAgeMs() < PATIENCE_MS && !isClusterRead(surroundings)
  }

  /** Starts the scan if it is due. Returns the IDs of the guests that skip their learning in this round. */
  beginRound({ model }: Surroundings): ReadonlySet<string> {
    const stored = this.#findOpenScan()
    if (stored === undefined) return new Set()
    const guests = this.#discovers() ? this.#listGuests(model) : []
    // A token without privileges sees no guests, which must not use the scan up.
    const isStarting =
      stored.startedAt === undefined && areGuestsListed(model) && guests.some(({ guest }) => guest.running)
    const scan = isStarting ? startFirstScan(guests, model.at) : stored
    this.#store(scan)
    return new Set(listWaitingGuests(scan, guests).map(({ guest }) => guest.id))
  }

  endRound(surroundings: Surroundings): void {
    const scan = this.#findOpenScan()
    if (scan === undefined || !this.#discovers() || !areGuestsListed(surroundings.model)) return
    const waiting = listWaitingGuests(scan, this.#listGuests(surroundings.model)).filter(
      (each) => !hasBeenScanned(each),
    )
    if (waiting.length < scan.waitingIds.length)
      this.#store({ ...scan, waitingIds: waiting.map(({ guest }) => guest.id) })
    const isWorthWaitingFor = ({ guest, observations }: WatchedGuest) =>
      findExcuse(guest, surroundings) === undefined &&
      (observations.scan === undefined || this.#getAgeMs() < PATIENCE_MS)
    this.#hasEnded ||= !waiting.some(isWorthWaitingFor)
  }

  #findOpenScan(): FirstScanRecord | undefined {
    const { state, watch, clock } = this.#deps
    const stored = getMeta(state()).firstScans?.[watch.cluster]
    if (stored !== undefined) return isFirstScanOpen(stored, clock.now()) ? stored : undefined
    // A cluster that has been searched before, such as one that was removed and added again, gets no second scan.
    return this.#discovers() && this.#guests.hasWatchedBefore() ? undefined : DUE_FIRST_SCAN
  }

  #store(scan: FirstScanRecord): void {
    const { state, watch, dispatch } = this.#deps
    const meta = getMeta(state())
    if (meta.firstScans?.[watch.cluster] === scan) return
    const value = { ...meta, firstScans: { ...meta.firstScans, [watch.cluster]: scan } }
    dispatch({ kind: 'service-changes', changes: [{ collection: 'meta', key: 'meta', value }] })
  }

  #discovers(): boolean {
    return this.#deps.applications.policy().discovers
  }

  #listGuests({ guests }: ClusterModel): WatchedGuest[] {
    return guests.map((guest) => this.#guests.get(guest))
  }

  #getAgeMs(): number {
    return this.#since === undefined ? 0 : elapsedMs(this.#since, this.#deps.clock.now())
  }
}
