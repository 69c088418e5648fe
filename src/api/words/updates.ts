import { count, list } from '../../core/phrase.ts'
import type { Tone as PageTone } from '../page.ts'
import type { HostUpdateResponse, UpdatePlan, UpdateRunResponse, Updates } from '../updates.ts'
import { durationText } from './format.ts'

type Tone = Exclude<PageTone, 'info'>

export const NOT_CONFIGURED = 'Host updates are not configured: add `updates: {}` to the configuration.'

export const RUN_TONES: Record<UpdateRunResponse['state'], Tone> = {
  running: 'ok',
  waiting: 'unknown',
  paused: 'warning',
  stopped: 'critical',
  aborting: 'warning',
  aborted: 'warning',
  finished: 'ok',
}

export function scheduleSentence({ automatic, windows, opens }: NonNullable<Updates['schedule']>): string {
  const how = automatic ? 'Updates start automatically' : 'Updates are started manually'
  if (windows.length === 0) return `${how}.`
  const when = opens === undefined ? 'A window is open now.' : `The next window opens in ${formatEstimate(opens.inMs)}.`
  return `${how}, and run ${list(windows)}. ${when}`
}

/** Formats an estimated duration, rounded to whole minutes. */
export function formatEstimate(ms: number): string {
  return durationText(Math.max(1, Math.round(ms / 60_000)) * 60_000)
}

export function isDone({ step, result }: Pick<HostUpdateResponse, 'step' | 'result'>): boolean {
  return step === 'finished' && (result === 'updated' || result === 'up-to-date')
}

export function isTestRun({ kind = 'update' }: UpdateRunResponse): boolean {
  return kind !== 'update'
}

export function runTitle({ kind, securityOnly }: UpdateRunResponse): string {
  if (kind === 'recovery-test') return 'Recovery test'
  if (kind === 'load-test') return 'Load test'
  return securityOnly ? 'Security update' : 'Update'
}

/** Describes the progress of a rolling update: how many hosts are done, and the estimated time left. */
export function progressOf(run: UpdateRunResponse): string {
  const { hosts, leftMs } = run
  const left = leftMs === undefined ? '' : `, about ${formatEstimate(leftMs)} left`
  if (isTestRun(run)) return `${hosts[0]?.host}${left}`
  return `${hosts.filter(isDone).length} of ${count(hosts.length, 'host')} done${left}`
}

export function isBeingUpdated({ step }: HostUpdateResponse, { ended }: UpdateRunResponse): boolean {
  return ended === undefined && step !== 'pending' && step !== 'finished'
}

/** Returns the current step of a host while a rolling update is running, and the host's result afterwards. */
export function hostState(
  host: HostUpdateResponse,
  run: UpdateRunResponse,
): { readonly text: string; readonly tone: Tone } {
  const { step, result } = host
  if (run.ended === undefined && step !== 'finished') {
    const tone = step === 'pending' ? 'unknown' : run.state === 'stopped' ? 'critical' : 'warning'
    return { text: host.test?.stage ?? (step === 'draining' ? 'moving guests' : step.replaceAll('-', ' ')), tone }
  }
  if (isTestRun(run)) {
    const passed = host.test?.passed
    if (passed === undefined) return { text: 'not tested', tone: 'unknown' }
    return passed ? { text: 'passed', tone: 'ok' } : { text: 'did not pass', tone: 'critical' }
  }
  const tones = { updated: 'ok', 'up-to-date': 'ok', incomplete: 'critical', 'not-updated': 'unknown' } as const
  return { text: result.replaceAll('-', ' '), tone: tones[result] }
}

export function hostDetails({ packages = 0, rebootReasons, guests }: HostUpdateResponse): string {
  const away = guests.filter(({ step }) => step === 'away' || step === 'left').length
  return [
    ...describeHostUpdateWork(packages, rebootReasons),
    ...(away > 0 ? [`${count(away, 'guest')} away`] : []),
  ].join(', ')
}

function describeHostUpdateWork(packages: number, rebootReasons: readonly string[]): string[] {
  return [
    ...(packages > 0 ? [count(packages, 'package')] : []),
    ...(rebootReasons.length > 0 ? [`reboot (${list(rebootReasons)})`] : []),
  ]
}

export function describeChangesToUndo({ leftovers }: UpdateRunResponse): string[] {
  return leftovers.length === 0 ? [] : [`Changes still to be reverted: ${leftovers.join('; ')}.`]
}

export function describeUpdateStart(hosts: string): string {
  return `${hosts} will be updated, one host at a time. Guests may be migrated or shut down, and hosts rebooted.`
}

export function describeUpdateAbort(force: boolean): string {
  return force
    ? 'The update will end immediately without cleaning up. You must deal with HA maintenance, moved guests and any running upgrade yourself.'
    : 'The current host will be put back into service, and no more hosts will be updated. Installed packages are not rolled back.'
}

export function objectionCount({ objections, hosts }: UpdatePlan): number {
  return hosts.reduce((sum, host) => sum + host.objections.length, objections.length)
}

export function planVerdict(plan: UpdatePlan): { readonly tone: Tone; readonly sentence: string } {
  const { hosts, startsInMs, takesMs, securityOnly } = plan
  const against = objectionCount(plan)
  if (against > 0)
    return { tone: 'critical', sentence: `${count(against, 'problem is', 'problems are')} blocking the update.` }
  const due = hosts.filter(({ steps }) => steps.length > 0).length
  if (due === 0) return { tone: 'ok', sentence: `No ${securityOnly ? 'security ' : ''}updates are due.` }
  const when = startsInMs > 0 ? `when the window opens in ${formatEstimate(startsInMs)}` : 'immediately'
  const what = `${securityOnly ? 'A security' : 'An'} update of ${count(due, 'host')}`
  return {
    tone: 'ok',
    sentence: `${what} would start ${when} and take about ${formatEstimate(takesMs)}. No problems were found.`,
  }
}

type PlannedHost = UpdatePlan['hosts'][number]

/** Summarizes the plan for one host: its packages, the reasons for a reboot, and the estimated time. */
export function describePlannedHost({
  host,
  canary,
  runsWatchdog,
  packages,
  rebootReasons,
  takesMs,
}: PlannedHost): string {
  const name = `${host}${runsWatchdog ? ' (runs the watchdog)' : canary ? ' (updated first)' : ''}`
  if (packages === undefined) return `${name}: could not be checked`
  const work = describeHostUpdateWork(packages.length, rebootReasons)
  if (work.length === 0) return `${name}: up to date`
  return `${name}: ${work.join(', ')}${rebootReasons.length === 0 ? ', no reboot' : ''}${takesMs > 0 ? `, about ${formatEstimate(takesMs)}` : ''}`
}

/**
 * Describes what the update does with each guest of a host. Guests that a blocking problem already mentions are
 * skipped.
 */
export function describePlannedGuests({ guests, objections }: PlannedHost): string[] {
  return guests
    .map(({ sentence }) => sentence)
    .filter((each) => !objections.some(({ sentence }) => sentence.includes(each)))
}
