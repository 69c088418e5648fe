import { isRecord } from '../../json.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { getPowerSource } from '../../queries/supply.ts'
import { elapsedMs, type Instant, MINUTE_MS, measureStepMs } from '../../time.ts'
import type { ProblemAlert, Site } from '../types.ts'
import { observeGuests } from './guests.ts'
import { isCutOff, observeHosts } from './hosts.ts'
import type { DownList, DownRecord, Observation } from './types.ts'

// This file keeps one record and one clock for each thing that is down, however its alerts are grouped.

/** The owner is needed once something has been down for this long, whatever is still being tried. */
export const PATIENCE_MS = 15 * MINUTE_MS
/** While a clock runs, the list is stored at this interval, so that it shows when the watchdog lost power. */
const SAVE_INTERVAL_MS = 30_000
/** After a longer absence, the watchdog needs this long to see what has come back meanwhile. */
const FIRST_POLLS_MS = 2 * MINUTE_MS

/** Returns the list as it is now. `alerts` are those whose condition holds. */
export function followDown(site: Site, alerts: readonly ProblemAlert[], before: DownList | undefined): DownList {
  const known = new Map(before?.records.map((record) => [record.key, bridgeAbsence(record, before.at, site.now)]))
  const isOnBattery = isMainsOff(site)
  const follow = ({ excusedMs = 0, ...seen }: Observation): DownRecord => {
    const first = known.get(seen.key) ?? {
      deadlineMs: findDeadlineMs(site, seen.sinceMs, excusedMs),
      woken: [],
      ...seen,
    }
    const { repair, alerts, isUnprobed, retry } = seen
    const record = { ...first, repair, alerts, isUnprobed, retry }
    return setClock(record, isOnBattery || record.isUnprobed || isCutOff(site, record.host), site.now.wallMs)
  }
  const hosts = observeHosts(site, alerts, known).map(follow)
  const guests = observeGuests(site, alerts, known, hosts).map(follow)
  return { at: site.now, records: [...hosts, ...guests, ...observeApplications(alerts).map(follow)] }
}

/** Returns the first deadline of a failure. It may seem to lie in the future if the machine has booted with an old time. */
function findDeadlineMs(site: Site, sinceMs: number, excusedMs: number): number {
  return site.now.wallMs + PATIENCE_MS - Math.max(0, measureSinceMs(site, sinceMs) - excusedMs)
}

/** Applications have waiting times of their own. Their alert fires once those are over and no restart is left to try. */
function observeApplications(alerts: readonly ProblemAlert[]): readonly Observation[] {
  return alerts
    .filter(({ name, isPending }) => name === 'PveApplicationDown' && !isPending)
    .map(({ labels, startsMs, fingerprint }) => ({
      key: `application/${labels.cluster}/${labels.vmid}/${labels.application}`,
      kind: 'application',
      by: 'failure',
      sinceMs: startsMs,
      repair: 'none',
      alerts: [fingerprint],
    }))
}

function setClock(record: DownRecord, isPaused: boolean, nowMs: number): DownRecord {
  const { pausedMs, deadlineMs } = record
  if (isOverdue(record, nowMs)) return record
  if (isPaused) return { ...record, pausedMs: pausedMs ?? nowMs }
  if (pausedMs === undefined) return record
  return { ...record, pausedMs: undefined, deadlineMs: deadlineMs + nowMs - pausedMs }
}

/**
 * Carries a record from `at` to `now`. If the watchdog's own machine has booted, the time in between is taken for a
 * blackout. If the wall clock was set, in either direction, the record keeps the time that it had left.
 */
function bridgeAbsence(record: DownRecord, at: Instant, now: Instant): DownRecord {
  if (record.pausedMs !== undefined) return record
  if (isOverdue(record, at.wallMs)) return { ...record, deadlineMs: Math.min(record.deadlineMs, now.wallMs) }
  if (at.bootId !== now.bootId) return { ...record, pausedMs: at.wallMs }
  const deadlineMs = record.deadlineMs + measureStepMs(at, now)
  if (elapsedMs(at, now) < FIRST_POLLS_MS) return { ...record, deadlineMs }
  return { ...record, deadlineMs: Math.max(deadlineMs, now.wallMs + FIRST_POLLS_MS) }
}

/** If another UPS has mains power, a breaker has probably tripped, which does not end by itself. */
function isMainsOff({ state, now }: Site): boolean {
  const sources = (state.policy.ups?.units ?? []).map((unit) => getPowerSource(state, unit, now))
  return sources.includes('battery') && !sources.includes('mains')
}

export function isOverdue({ pausedMs, deadlineMs }: DownRecord, nowMs: number): boolean {
  return (pausedMs ?? nowMs) >= deadlineMs
}

export function isClockRunning(record: DownRecord, nowMs: number): boolean {
  return record.pausedMs === undefined && !isOverdue(record, nowMs)
}

export function isWorthStoring({ at, records }: DownList, stored: DownList | undefined): boolean {
  if (stored === undefined) return records.length > 0
  if (JSON.stringify(records) !== JSON.stringify(stored.records)) return true
  const isOld = at.bootId !== stored.at.bootId || elapsedMs(stored.at, at) >= SAVE_INTERVAL_MS
  return isOld && records.some((record) => isClockRunning(record, stored.at.wallMs))
}

/** Returns undefined if the stored list is corrupt. The state then shows again what is down, and since when. */
export function parseDownList(value: unknown): DownList | undefined {
  const isValid = (record: unknown) => isRecord(record) && Array.isArray(record.woken) && Array.isArray(record.alerts)
  const isList = isRecord(value) && isRecord(value.at) && Array.isArray(value.records) && value.records.every(isValid)
  return isList ? (value as DownList) : undefined
}
