import { isLetRing } from '../../assessment/assess.ts'
import { STATUS_EXPIRY_S } from '../../cluster/node-times.ts'
import type { Hold } from '../../codes.ts'
import {
  type Application,
  type ApplicationAbsence,
  type ApplicationHealth,
  type ApplicationObservations,
  type ApplicationRecord,
  type ApplicationReply,
  type ApplicationRun,
  DOWN_AFTER_MS,
  type DownApplication,
  type GuestApplications,
  type Relapse,
} from '../../state/features/applications.ts'
import { addMs, elapsedMs, HOUR_MS, type Instant, MINUTE_MS } from '../../time.ts'
import { followLostAddress } from './addresses.ts'
import { findAbsence, findAllowanceMs, mayBeOff } from './allowances.ts'
import { listApplications } from './listing.ts'
import { MAX_GAP_MS } from './periods.ts'
import { COMMON_APPLICATIONS, isSamePort } from './ports.ts'
import { findLoopStart, followInstability, LOOP_WINDOW_MS, STABLE_AFTER_MS } from './restart-loops.ts'

// This file decides from the replies to probes which applications are watched, and which are down.

/** An application that has not answered since its guest booted is given this long. */
const SLOW_START_MS = 15 * MINUTE_MS
/** However often its guest boots, an application is down once its probes have failed for this long in all. */
const MAX_FAILING_MS = 20 * MINUTE_MS
/** One answer does not end an outage, because an application that keeps crashing answers now and then. */
const BACK_AFTER_MS = MINUTE_MS
export const LEARNING_MS = HOUR_MS
/** Failures that begin within this time are one outage. */
const SAME_OUTAGE_MS = 3 * MINUTE_MS
const SAME_DNS_OUTAGE_MS = 15 * MINUTE_MS
/** Proxmox reports an uptime with a varying delay, so the time of a boot is known only this precisely. */
const SAME_BOOT_MS = MINUTE_MS
/** While a storage blocks pvestatd, Proxmox repeats the last uptime for up to this long (pmxcfs, status.c). */
const STALE_UPTIME_MS = STATUS_EXPIRY_S * 1000
/** A report needs a reading of the guest's address that is at most this old. */
export const FRESH_ADDRESS_MS = MINUTE_MS

export function listWatched(guest: GuestApplications): Application[] {
  return listApplications(guest).filter(({ isIgnored }) => !isIgnored)
}

/** Lists the watched applications that the owner has let ring, added or configured. */
export function listConfirmed(guest: GuestApplications): Application[] {
  return listApplications(guest).filter(isLetRing)
}

/** Lists the common applications whose ports are neither stored nor configured. */
export function listUndiscovered({ policy, record }: GuestApplications): Application[] {
  if (!policy.discovers) return []
  const known = [...policy.checks, ...record.applications]
  const undiscovered = COMMON_APPLICATIONS.filter((common) => !known.some((each) => isSamePort(each, common)))
  return undiscovered.map((application) => {
    const protocol = record.protocols?.[application.id]
    return protocol === undefined ? application : { ...application, protocol }
  })
}

/** Lists the applications that a scan has found, and that have not answered for an hour yet. */
export function listLearning(guest: GuestApplications): Application[] {
  return listUndiscovered(guest).filter(({ id }) => guest.observations.health[id]?.reply.outcome === 'answered')
}

/** Records the replies of one round, by application. Those that are neither watched nor answering are forgotten. */
export function recordReplies(
  guest: GuestApplications,
  replies: ReadonlyMap<string, ApplicationReply>,
): ApplicationObservations {
  const { observations, now } = guest
  const watchedIds = new Set(listWatched(guest).map(({ id }) => id))
  const health: Record<string, ApplicationHealth> = {}
  for (const [id, reply] of replies) {
    const before = observations.health[id]
    const since = (before?.reply.outcome === reply.outcome && !reply.isExcused ? before.since : undefined) ?? now
    // The failures of a slow or stuck boot are no part of a restart loop.
    const isBooting =
      mayBeStarting(guest, id) || (!hasAnsweredInThisRun(guest, id) && measureFailingMs(guest, id) >= SLOW_START_MS)
    const instability = isBooting ? undefined : followInstability(before?.instability, { reply, since }, now)
    const earlierMs =
      since === before?.since ? before.earlierMs : measureFailingMs(guest, id) + measureBriefPauseMs(before, now)
    const failedAt = before?.reply.outcome === 'answered' ? now : before?.failedAt
    if (reply.outcome === 'answered') health[id] = { reply, since, instability }
    else if (watchedIds.has(id)) health[id] = { reply, since, earlierMs, failedAt, instability }
  }
  return { ...observations, health, excuse: undefined }
}

/** During a backup, an answer can end an outage, but a failure counts towards none. */
export function recordAnswers(
  { observations, now }: GuestApplications,
  replies: ReadonlyMap<string, ApplicationReply>,
): ApplicationObservations['health'] {
  const answers = [...replies]
    .filter(([, { outcome }]) => outcome === 'answered')
    .map(([id, reply]) => {
      const before = observations.health[id]
      const isUnbroken = before?.reply.outcome === 'answered' && observations.backup?.failingSince[id] === undefined
      return [id, { reply, since: (isUnbroken ? before.since : undefined) ?? now }]
    })
  return { ...observations.health, ...Object.fromEntries(answers) }
}

/** Returns the outages that have not ended by the answers during a backup. */
export function listStillDown(guest: GuestApplications): DownApplication[] {
  const { failingSince = {} } = guest.observations.backup ?? {}
  return guest.record.down.filter((down) => failingSince[down.id] !== undefined || !isBack(guest, down))
}

function isBack(guest: GuestApplications, { id, isLooping }: DownApplication): boolean {
  return (measureOutcomeMs(guest, id, 'answered') ?? 0) >= (isLooping ? STABLE_AFTER_MS : BACK_AFTER_MS)
}

/** After an excuse, an application has to fail, or to recover, for the usual time again. Its absence goes on. */
export function recordExcuse(observations: ApplicationObservations, excuse: Hold): ApplicationObservations {
  const { checkedAt } = observations
  const entries = Object.entries(observations.health).map(([id, health]) => [
    id,
    health?.reply.outcome === 'failed' || health?.instability !== undefined
      ? {
          reply: health.reply,
          earlierMs: sumFailuresMs(health, checkedAt),
          failedAt: health.failedAt,
          pausedAt: health.pausedAt ?? checkedAt,
        }
      : health,
  ])
  return { ...observations, health: Object.fromEntries(entries), excuse, backup: undefined }
}

function sumFailuresMs({ reply, since, earlierMs = 0 }: ApplicationHealth, until: Instant | undefined): number {
  if (reply.outcome !== 'failed' || since === undefined || until === undefined) return earlierMs
  return earlierMs + Math.max(0, elapsedMs(since, until))
}

/** A short time without probes, as in a reboot, is part of the failure that it interrupts. */
function measureBriefPauseMs(health: ApplicationHealth | undefined, now: Instant): number {
  const pausedMs = health?.reply.outcome === 'failed' ? elapsedMs(health.pausedAt ?? now, now) : 0
  return pausedMs > 0 && pausedMs < MAX_GAP_MS ? pausedMs : 0
}

/** Returns for how long the probes have failed since the last answer. A watchdog that has just started goes by the record. */
export function measureFailingMs(guest: GuestApplications, id: string): number {
  const { observations, now } = guest
  const health = observations.health[id]
  if (health !== undefined) return sumFailuresMs(health, now)
  return Math.max(0, elapsedMs(findAbsence(guest, id)?.since ?? now, now))
}

/** A guest that has lost its address cannot be reached by its users either. Any other lack of an address proves nothing. */
export function getReplyWithoutAddress({
  record,
  observations: { addressProblem },
}: GuestApplications): ApplicationReply {
  const hasNone = addressProblem?.code === 'no-address' || addressProblem?.code === 'not-private'
  if (hasNone && record.address !== undefined) return { outcome: 'failed', detail: 'the guest has lost its address' }
  return { outcome: 'unknown', detail: addressProblem?.sentence ?? '' }
}

/** Returns for how long every probe has had this outcome, or undefined if the last one had another. */
export function measureOutcomeMs(
  { observations, now }: GuestApplications,
  id: string,
  outcome: ApplicationReply['outcome'],
) {
  const { reply, since } = observations.health[id] ?? {}
  return reply?.outcome === outcome && since !== undefined ? elapsedMs(since, now) : undefined
}

/** Returns the stored run, unless the guest has booted again, or the clock is too far behind to tell. */
function findCurrentRun({ record: { run }, uptimeMs, now }: GuestApplications): ApplicationRun | undefined {
  const ageMs = run === undefined ? 0 : elapsedMs(run.bootedAt, now)
  const toleranceMs = SAME_BOOT_MS + (uptimeMs < SLOW_START_MS ? 0 : STALE_UPTIME_MS)
  return ageMs > 0 && ageMs < uptimeMs + toleranceMs ? run : undefined
}

export function hasAnsweredInThisRun(guest: GuestApplications, id: string): boolean {
  return findCurrentRun(guest)?.answeredIds.includes(id) === true
}

export function wasUnavailableInThisRun(guest: GuestApplications, id: string): boolean {
  return findCurrentRun(guest)?.unavailableIds.includes(id) === true
}

/** Adds the replies that have just been recorded to the guest's run. A repeated reply changes nothing. */
export function updateRun(guest: GuestApplications): ApplicationRun | undefined {
  const { observations, uptimeMs, now } = guest
  const run = findCurrentRun(guest)
  const answered = new Set(run?.answeredIds)
  const unavailable = new Set(run?.unavailableIds)
  for (const [id, health] of Object.entries(observations.health)) {
    if (health?.reply.httpStatus === 503) unavailable.add(id)
    if (health?.reply.outcome !== 'answered') continue
    answered.add(id)
    unavailable.delete(id)
  }
  if (answered.size + unavailable.size === 0) return undefined
  const bootedAt = run?.bootedAt ?? addMs(now, -uptimeMs)
  return { bootedAt, answeredIds: [...answered], unavailableIds: [...unavailable] }
}

export function findDown({ record }: GuestApplications, id: string): DownApplication | undefined {
  return record.down.find((each) => each.id === id)
}

export function mayBeStarting(guest: GuestApplications, id: string): boolean {
  return guest.uptimeMs < SLOW_START_MS && !hasAnsweredInThisRun(guest, id)
}

/** Reports whether the current probes prove that an application is down. */
export function isProvenDown(guest: GuestApplications, id: string): boolean {
  const isLooping = findLoopStart(guest.observations.health[id], guest.now) !== undefined
  return (hasKeptFailing(guest, id) || isLooping || hasFailedAcrossBoots(guest, id)) && !mayBeOff(guest, id)
}

function hasFailedAcrossBoots(guest: GuestApplications, id: string): boolean {
  if (findAllowanceMs(guest, id) !== undefined || measureOutcomeMs(guest, id, 'failed') === undefined) return false
  return measureFailingMs(guest, id) >= MAX_FAILING_MS
}

/** Reports whether an application is down, and not just in a restart loop. Only that can justify a restart. */
export function isOverdue(guest: GuestApplications, id: string): boolean {
  return hasKeptFailing(guest, id) && !mayBeOff(guest, id)
}

/** Reports whether an application has failed for six minutes without a break. */
function hasKeptFailing(guest: GuestApplications, id: string): boolean {
  return !mayBeStarting(guest, id) && (measureOutcomeMs(guest, id, 'failed') ?? 0) >= DOWN_AFTER_MS
}

export function findRelapse(guest: GuestApplications, id: string): Relapse | undefined {
  const { observations, now } = guest
  const { failedAt } = observations.health[id] ?? {}
  const down = findDown(guest, id)
  if (failedAt === undefined || down === undefined) return undefined
  const sinceMs = Math.round(now.wallMs - elapsedMs(failedAt, now))
  return sinceMs > down.sinceMs ? { sinceMs, isLasting: hasKeptFailing(guest, id) } : undefined
}

/** Reports whether an application counts as down only because of a restart loop. */
export function isOnlyLooping(guest: GuestApplications, id: string): boolean {
  return findDown(guest, id)?.isLooping === true && !isOverdue(guest, id)
}

/**
 * Brings a guest's record up to date after its probes. `outagesMs` has the start of each outage in the cluster, so that a
 * new failure can join one.
 */
export function updateRecord(
  guest: GuestApplications,
  outagesMs: ReadonlySet<number>,
  skipsLearning = false,
): ApplicationRecord {
  const { record, observations } = guest
  const learned = listLearning(guest).filter(
    ({ id }) => skipsLearning || (measureOutcomeMs(guest, id, 'answered') ?? 0) >= LEARNING_MS,
  )
  const watched = [...listWatched(guest), ...learned]
  const hasAnswered = watched.some(
    ({ id, host }) => host === undefined && observations.health[id]?.reply.outcome === 'answered',
  )
  const down = watched.flatMap(({ id }) => followDown(guest, id, outagesMs) ?? [])
  const downIds = new Set(down.map(({ id }) => id))
  const absences = watched.flatMap(({ id }) => {
    if (findAllowanceMs(guest, id) === undefined)
      return (downIds.has(id) ? undefined : followSlowStart(guest, id)) ?? []
    return (downIds.has(id) ? findAbsence(guest, id) : followAbsence(guest, id)) ?? []
  })
  return {
    ...record,
    applications: [...record.applications, ...learned],
    address: hasAnswered ? observations.address : record.address,
    lostAddress: hasAnswered ? followLostAddress(guest) : record.lostAddress,
    down,
    absences: absences.length === 0 ? undefined : absences,
  }
}

/** A long failure that is not an outage yet is stored, so that a restart of the watchdog does not begin its time again. */
function followSlowStart(guest: GuestApplications, id: string): ApplicationAbsence | undefined {
  const failingMs = measureFailingMs(guest, id)
  if (failingMs < DOWN_AFTER_MS) return undefined
  return findAbsence(guest, id) ?? { id, since: addMs(guest.now, -failingMs) }
}

/** An absence is stored only once another application would be down, so that a short failure costs no write. */
function followAbsence(guest: GuestApplications, id: string): ApplicationAbsence | undefined {
  const health = guest.observations.health[id]
  const absence = findAbsence(guest, id)
  const answeredMs = measureOutcomeMs(guest, id, 'answered')
  if (answeredMs !== undefined) return absence?.isLooping && answeredMs < STABLE_AFTER_MS ? absence : undefined
  const loopStart = findLoopStart(health, guest.now)
  const since = absence?.since ?? loopStart ?? (hasKeptFailing(guest, id) ? health?.since : undefined)
  if (since === undefined) return undefined
  if ((measureOutcomeMs(guest, id, 'failed') ?? 0) >= LOOP_WINDOW_MS) return { id, since }
  return { id, since, isLooping: loopStart !== undefined || absence?.isLooping }
}

function followDown(guest: GuestApplications, id: string, outagesMs: ReadonlySet<number>): DownApplication | undefined {
  if (mayBeOff(guest, id)) return undefined
  const { observations, now } = guest
  const down = findDown(guest, id)
  const loopStart = findLoopStart(observations.health[id], now)
  const isLooping = loopStart !== undefined || down?.isLooping
  if (down !== undefined) return isBack(guest, { ...down, isLooping }) ? undefined : { ...down, isLooping }
  const isAddressFresh =
    observations.network !== undefined && elapsedMs(observations.network.at, now) < FRESH_ADDRESS_MS
  if (!isProvenDown(guest, id) || !isAddressFresh) return undefined
  const since = findAbsence(guest, id)?.since ?? loopStart ?? observations.health[id]?.since ?? now
  const sinceMs = Math.round(now.wallMs - elapsedMs(since, now))
  const outageMs =
    findNameServerOutageMs(guest, sinceMs) ??
    [...outagesMs].find((startMs) => Math.abs(startMs - sinceMs) <= SAME_OUTAGE_MS) ??
    sinceMs
  return { id, sinceMs, outageMs, isLooping }
}

/** The DNS and the web page of a name server often fail some minutes apart. If nothing else is left, that is one outage. */
function findNameServerOutageMs(guest: GuestApplications, sinceMs: number): number | undefined {
  const watched = listWatched(guest)
  const haveAllFailed = watched.every(({ id }) => measureOutcomeMs(guest, id, 'failed') !== undefined)
  if (!haveAllFailed || !watched.some(({ protocol }) => protocol === 'dns')) return undefined
  return guest.record.down.find(({ outageMs }) => Math.abs(sinceMs - outageMs) <= SAME_DNS_OUTAGE_MS)?.outageMs
}

/** Returns when the latest of a guest's current failures began, whether or not it has lasted for six minutes. */
export function findLatestFailureMs(guest: GuestApplications, applications = listWatched(guest)): number | undefined {
  const times = applications.flatMap(({ id }) => {
    if (mayBeOff(guest, id)) return []
    const failingMs = measureOutcomeMs(guest, id, 'failed')
    return findDown(guest, id)?.sinceMs ?? (failingMs === undefined ? [] : guest.now.wallMs - failingMs)
  })
  return times.length === 0 ? undefined : Math.max(...times)
}

/** Reports whether an application that rings, and may not be off, has failed its last probe. */
export function isAnyApplicationFailing(guest: GuestApplications): boolean {
  const { health } = guest.observations
  return listConfirmed(guest).some(({ id }) => health[id]?.reply.outcome === 'failed' && !mayBeOff(guest, id))
}
