import { formatCount, formatList } from '../format.ts'
import { UTC } from '../history/calendar.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../time.ts'
import { formatNameList, formatRoundedDuration } from './format.ts'
import type { TimeFormatter } from './types.ts'

// This file says what the watchdog would have done in act mode, and compares that with what happened.

/** A host that is back within this time after the decision had no use for a cut. */
const SOON_MS = 10 * MINUTE_MS
const MAX_LISTED_DECISIONS = 10

/** A power cycle that dry-run mode held back. All times are wall clock times. */
export type HeldCycle = {
  readonly host: string
  readonly atMs: number
  readonly backMs?: number
  /** True if a person is known to have switched or reset the host in between. */
  readonly wasRestarted?: boolean
}

export const formatUtcTime: TimeFormatter = (wallMs) => {
  const { hour, minute } = UTC.toLocalTime(wallMs)
  return `at ${[hour, minute].map((part) => String(part).padStart(2, '0')).join(':')} UTC`
}

function isLikelyNeedless({ atMs, backMs, wasRestarted }: HeldCycle): boolean {
  return backMs !== undefined && !wasRestarted && backMs >= atMs && backMs - atMs <= SOON_MS
}

export function describeHeldCycle(cycle: HeldCycle, formatTime: TimeFormatter): string {
  const { host, atMs, backMs, wasRestarted } = cycle
  const decision = `In act mode, ${host} would have been power-cycled ${formatTime(atMs)}.`
  if (backMs === undefined) return decision
  const back = `${decision} It came back ${formatTime(backMs)}`
  // A press of the power button cannot be seen, so it is never certain that a host came back by itself.
  if (isLikelyNeedless(cycle))
    return `${back}, only ${formatRoundedDuration(backMs - atMs)} later. Unless someone restarted it, the cut would have been needless.`
  return `${back}${wasRestarted ? ', after it was restarted by hand' : ''}.`
}

export type DryRunHistory = {
  readonly watchedMs: number
  readonly cycles: readonly HeldCycle[]
  readonly repairs: readonly { readonly atMs: number; readonly guest: string }[]
  /** The power failures in which a shutdown was due. `targets` is empty if the event has no facts. */
  readonly shutdowns: readonly {
    readonly atMs: number
    readonly targets: readonly string[]
    readonly overMs?: number
  }[]
  readonly resets: readonly { readonly atMs: number; readonly guest: string }[]
  readonly restarts: DryRunHistory['resets']
  /** True if there were too many events to read them all. */
  readonly isPartial: boolean
}

export type DryRunRecord = {
  readonly watchedMs: number
  readonly summary: string
  /** The latest decisions, oldest first. */
  readonly decisions: readonly string[]
}

export function buildDryRunRecord(history: DryRunHistory, formatTime: TimeFormatter): DryRunRecord {
  const { watchedMs, cycles, shutdowns, resets, restarts, repairs } = history
  const decisions = [
    ...cycles.map((cycle) => ({ atMs: cycle.atMs, sentence: describeHeldCycle(cycle, formatTime) })),
    ...shutdowns.map(({ atMs, targets, overMs }) => {
      const end = overMs === undefined ? '' : ` The power failure was over ${formatTime(overMs)}.`
      return { atMs, sentence: `${describeHeldShutdown(targets, atMs, formatTime)}.${end}` }
    }),
    ...resets.map(({ atMs, guest }) => ({
      atMs,
      sentence: `In act mode, the hung VM ${guest} would have been reset ${formatTime(atMs)}.`,
    })),
    ...restarts.map(({ atMs, guest }) => ({
      atMs,
      sentence: `In act mode, a restart of ${guest} for a dead application would have been announced ${formatTime(atMs)}.`,
    })),
    ...repairs.map(({ atMs, guest }) => ({
      atMs,
      sentence: `In act mode, ${guest} would have been brought back ${formatTime(atMs)}.`,
    })),
  ]
  const latest = decisions.sort((a, b) => a.atMs - b.atMs).slice(-MAX_LISTED_DECISIONS)
  return { watchedMs, summary: summarize(history), decisions: latest.map(({ sentence }) => sentence) }
}

/** Returns a sentence without its period. `atMs` is the time of the first stage. */
export function describeHeldShutdown(targets: readonly string[], atMs: number, formatTime: TimeFormatter): string {
  const names = formatNameList(targets) || 'hosts'
  return `In act mode, the watchdog would have shut down ${names}, beginning ${formatTime(atMs)}`
}

function summarize({ watchedMs, cycles, shutdowns, resets, restarts, repairs, isPartial }: DryRunHistory): string {
  const days = Math.floor(watchedMs / DAY_MS)
  const hours = Math.floor(watchedMs / HOUR_MS)
  const period = days > 0 ? formatCount(days, 'day') : hours > 0 ? formatCount(hours, 'hour') : 'less than an hour'
  const formatTimes = ({ length }: readonly unknown[]) => ['once', 'twice'][length - 1] ?? `${length} times`
  const hosts = new Set(cycles.map(({ host }) => host))
  const actions = [
    ...(cycles.length === 0
      ? []
      : [`power-cycled ${hosts.size === 1 ? cycles[0]?.host : 'a host'} ${formatTimes(cycles)}`]),
    ...(shutdowns.length === 0 ? [] : [`begun a shutdown in ${formatCount(shutdowns.length, 'power failure')}`]),
    ...(resets.length === 0 ? [] : [`reset a hung VM ${formatTimes(resets)}`]),
    ...(restarts.length === 0 ? [] : [`restarted a guest with a dead application ${formatTimes(restarts)}`]),
    ...(repairs.length === 0 ? [] : [`brought back a lost guest ${formatTimes(repairs)}`]),
  ]
  const needless = cycles.filter(isLikelyNeedless).length
  return [
    `The watchdog has watched for ${period} in dry-run.`,
    actions.length === 0
      ? 'In that time, no power cycle, shutdown or reset was due.'
      : `In act mode, it would have ${formatList(actions)}${isPartial ? ', counting only the latest events' : ''}.`,
    ...(needless === 0 ? [] : [`${formatCount(needless, 'cut')} may have been needless.`]),
  ].join(' ')
}
