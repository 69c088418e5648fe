import { findReportedCondition, reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import { type AssessedGuest, assessGuest, START_MS } from '../../assessment/assess.ts'
import type { GuestAssessment } from '../../assessment/types.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { wasRunningOn } from '../../cluster/guest-runs.ts'
import { isSilenced } from '../../cluster/guest-state.ts'
import { findOwnersStartMs } from '../../cluster/guest-tasks.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getDependencies, isWatchdogGuest } from '../../dependencies/queries.ts'
import { isGuestPending } from '../../queries/plan-progress.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { nodeToHostName } from '../../state/node-hosts.ts'
import { guestKey } from '../../ups/guests/progress.ts'
import type { ProblemAlert, Site } from '../types.ts'
import { toStanding } from './guest-alerts.ts'
import { isBeingWorkedOn } from './hosts.ts'
import { findCheckContext, listAlertGuests } from './site.ts'
import type { DownIndex, DownRecord, Observation } from './types.ts'

// This file finds the guests that are down.

/**
 * How far a guest has come back, which is all that a problem needs to know of its condition.
 * - `down`: the guest is stopped, or its node is dead.
 * - `awaited`: it has been started, but has not shown a sign of life yet.
 * - `unknown`: its status cannot be read, or does not show that it works.
 */
export type GuestProgress = 'back' | 'down' | 'awaited' | 'unknown'

type Evidence = {
  readonly site: Site
  readonly context: ClusterContext
  /** The record of the guest's host, if that is down. */
  readonly downHost: DownRecord | undefined
  readonly known: DownRecord | undefined
  /** The firing alerts that report the guest as stopped. */
  readonly reports: readonly ProblemAlert[]
}

export const toGuestRecordKey = (cluster: string | undefined, id: string) => `guest/${cluster}/${id}`

export function observeGuests(
  site: Site,
  alerts: readonly ProblemAlert[],
  known: DownIndex,
  downHosts: readonly DownRecord[],
): readonly Observation[] {
  const hosts = new Map(downHosts.map((record) => [record.host, record]))
  const reports = indexReports(site, alerts)
  return site.clusters.flatMap(({ cluster, guests, trusted }): readonly Observation[] => {
    const context = findCheckContext(site, cluster)
    // A list of guests that cannot be read is no evidence that they are back.
    if (context === undefined || (!trusted && guests.length === 0))
      return [...known.values()].filter(({ key }) => key.startsWith(toGuestRecordKey(cluster, '')))
    return guests.flatMap((guest) => {
      const key = toGuestRecordKey(cluster, guest.id)
      const assessment = assessGuest(guest, context)
      const progress = findProgress(site, guest, assessment, context, known.has(key))
      // Only the instance that asks a guest for its signs may raise an alarm about their absence.
      if (progress === 'back' || (progress === 'awaited' && !assessment.wait?.isAsked)) return []
      const host = nodeToHostName(site.state, cluster, guest.node)
      const evidence = {
        site,
        context,
        downHost: hosts.get(host),
        known: known.get(key),
        reports: (reports.get(key) ?? []).filter((alert) => !isEarlierHang(alert, known.get(key))),
      }
      return observeGuest({ ...assessment, guest }, key, host, evidence) ?? []
    })
  })
}

/** A hang has had its ring. It does not ring again for the record that begins when the VM is reset or stops. */
function isEarlierHang({ name, startsMs }: ProblemAlert, record: DownRecord | undefined): boolean {
  return findReportedCondition(name) === 'hung' && startsMs <= (record?.sinceMs ?? Infinity)
}

function indexReports(site: Site, alerts: readonly ProblemAlert[]): ReadonlyMap<string, readonly ProblemAlert[]> {
  const reports = new Map<string, ProblemAlert[]>()
  for (const alert of alerts.filter(({ name, isPending }) => reportsGuestDown(name) && !isPending)) {
    for (const { id } of listAlertGuests(site, alert.labels)) {
      const key = toGuestRecordKey(alert.labels.cluster, id)
      reports.set(key, [...(reports.get(key) ?? []), alert])
    }
  }
  return reports
}

/** A guest that has hung or frozen on its way back keeps its record. */
function findProgress(
  site: Site,
  guest: GuestModel,
  { condition, cause, wait }: GuestAssessment,
  { model }: ClusterContext,
  hasRecord: boolean,
): GuestProgress {
  if (guest.running === undefined && isWatchdogGuest(getDependencies(site.state), model.cluster, guest.id))
    return 'back'
  if (condition === 'stopped' || condition === 'node-down') return 'down'
  if (condition === 'unknown' || guest.frozen === 'io-error') return 'unknown'
  if (wait !== undefined) return 'awaited'
  return hasRecord && condition !== 'working' && cause !== 'person' ? 'unknown' : 'back'
}

/**
 * A guest with a record is missing. One without a record is not thereby back: it may be unread, or may have stayed off
 * after planned work. If it was shut down with its node, it is missing only if it should have started at boot.
 */
export function followReturn(site: Site, assessed: AssessedGuest, context: ClusterContext, hasRecord: boolean) {
  const progress = findProgress(site, assessed.guest, assessed, context, hasRecord)
  const isOffWithNode = assessed.isLeftOff && assessed.stop?.cause === 'node-stop'
  return { progress, isMissing: progress !== 'back' && (hasRecord || !isOffWithNode) }
}

function observeGuest(assessed: AssessedGuest, key: string, host: string, evidence: Evidence): Observation | undefined {
  const { guest, isLeftOff, cause, wait } = assessed
  const { site, context, downHost, known, reports } = evidence
  const run = context.evidence.guestRuns?.[guest.id]
  const isByPlan = isStoppedByPlan(guest, evidence)
  if (guest.template || isSilenced(guest) || (!isByPlan && (isLeftOff || cause === 'plan'))) return undefined
  if (!isByPlan && downHost === undefined && reports.length === 0 && isBeingWorkedOn(site, host)) return undefined
  const { guestState, downMs } = toStanding(site, assessed, context)
  const current = {
    key,
    kind: 'guest',
    repair: guestState === 'lost' ? 'none' : 'expected',
    alerts: reports.map(({ fingerprint }) => fingerprint),
    isUnprobed: wait?.isPaused || undefined,
    excusedMs: wait?.pausedMs,
  } as const
  if (known !== undefined) return { ...known, ...current, retry: followRetry(known, assessed, evidence) }
  if (downHost !== undefined && wasRunningOn(run, guest.node, downHost.sinceMs)) return { ...downHost, ...current }
  if (isByPlan) return { ...current, host, by: 'plan', sinceMs: site.now.wallMs }
  const sinceMs = downMs ?? reports.find((alert) => alert.downMs)?.downMs ?? findCrashMs(guest, context)
  return sinceMs === undefined ? undefined : { ...current, host, by: 'failure', sinceMs }
}

/** The owner who was woken for a stopped guest may start it and go back to bed, so that start gets a time of its own. */
function followRetry(
  known: DownRecord,
  { guest, condition, wait }: AssessedGuest,
  { site, context: { model }, reports }: Evidence,
): DownRecord['retry'] {
  if (condition === 'stopped') return known.woken.length > 0 && reports.length > 0 ? {} : undefined
  if (known.retry === undefined || wait === undefined) return known.retry
  const latestMs = site.now.wallMs + START_MS
  // The stop before a further start can fall between two polls, so that only the start's task shows it.
  const earliestMs = findOwnersStartMs(guest, model) + START_MS
  // The clock may have been set back.
  return { deadlineMs: Math.min(Math.max(known.retry.deadlineMs ?? latestMs, earliestMs), latestMs) }
}

function isStoppedByPlan({ id }: GuestModel, { site, context }: Evidence): boolean {
  const progress = activePowerOutage(site.state)?.guests[guestKey({ cluster: context.model.cluster, guest: id })]
  return progress !== undefined && !progress.isUnwanted && isGuestPending(progress)
}

/** Returns the time of an unexpected reboot since which the guest has not been seen running. */
function findCrashMs({ id, node }: GuestModel, context: ClusterContext): number | undefined {
  const { reboots, guestRuns } = context.evidence
  const bootedMs = reboots?.[node]?.at.wallMs
  const run = guestRuns?.[id]
  if (bootedMs === undefined || !wasRunningOn(run, node, bootedMs) || (run?.startedMs ?? 0) > bootedMs) return undefined
  return context.open('PveNodeRebooted').some(({ subject }) => subject === node) ? bootedMs : undefined
}
