import { formatCount, formatList } from '../../core/format.ts'
import type { Tone as PageTone } from '../page.ts'
import type { HostUpdateResponse, UpdatePlan, UpdateRunResponse, UpdatesResponse } from '../updates.ts'
import { formatDurationText } from './format.ts'

type Tone = Exclude<PageTone, 'info'>

export const UPDATES_NOT_CONFIGURED_MESSAGE =
  'Host updates are not configured: run `proxmox-watchdog setup ssh --ssh-for updates`.'

const RUN_STATE_TONES: Record<UpdateRunResponse['state'], Tone> = {
  running: 'ok',
  waiting: 'unknown',
  paused: 'warning',
  stopped: 'critical',
  aborting: 'warning',
  aborted: 'warning',
  finished: 'ok',
}

/** A run that has finished without updating all of its hosts must not look like a success. */
export function describeRunState(
  state: UpdateRunResponse['state'],
  isComplete: boolean,
): { readonly text: string; readonly tone: Tone } {
  if (state === 'finished' && !isComplete) return { text: 'incomplete', tone: 'warning' }
  return { text: state, tone: RUN_STATE_TONES[state] }
}

export function describeUpdateSchedule({
  automatic,
  windows,
  opens,
}: NonNullable<UpdatesResponse['schedule']>): string {
  const startMode = automatic ? 'Updates start automatically' : 'Updates are started manually'
  if (windows.length === 0) return `${startMode}.`
  const windowText =
    opens === undefined ? 'A window is open now.' : `The next window opens in ${formatEstimate(opens.inMs)}.`
  return `${startMode} and can run ${formatList(windows)}. ${windowText}`
}

/** Formats an estimated duration, rounded to whole minutes. */
export function formatEstimate(ms: number): string {
  return formatDurationText(Math.max(1, Math.round(ms / 60_000)) * 60_000)
}

export function isHostUpdateDone({ step, result }: Pick<HostUpdateResponse, 'step' | 'result'>): boolean {
  return step === 'finished' && (result === 'updated' || result === 'up-to-date')
}

export function isTestRun({ kind = 'update' }: UpdateRunResponse): boolean {
  return kind !== 'update'
}

export const DRAIN_NOT_CONFIGURED_MESSAGE =
  'A drain uses the settings of rolling updates. Run `proxmox-watchdog setup ssh --ssh-for updates` first; that does not start an update.'

export function formatRunTitle({ kind, securityOnly }: UpdateRunResponse): string {
  if (kind === 'recovery-test') return 'Recovery test'
  if (kind === 'load-test') return 'Load test'
  if (kind === 'timer-test') return 'Timer test'
  if (kind === 'drain') return 'Drain'
  return securityOnly ? 'Security update' : 'Update'
}

/** Describes the progress of a rolling update: how many hosts are done, and the estimated time left. */
export function formatRunProgress(run: UpdateRunResponse): string {
  const { hosts, leftMs } = run
  const remainingText = leftMs === undefined ? '' : `, about ${formatEstimate(leftMs)} left`
  if (isTestRun(run)) return `${hosts[0]?.host}${remainingText}`
  return `${hosts.filter(isHostUpdateDone).length} of ${formatCount(hosts.length, 'host')} done${remainingText}`
}

export function isBeingUpdated({ step }: HostUpdateResponse, { ended }: UpdateRunResponse): boolean {
  return ended === undefined && step !== 'pending' && step !== 'finished'
}

/**
 * Returns the status text and its severity (`tone`) for a host in a rolling update. The text shows the host's current
 * step or, once the host has finished, its result.
 */
export function describeHostUpdateState(
  host: HostUpdateResponse,
  run: UpdateRunResponse,
): { readonly text: string; readonly tone: Tone } {
  const { step, result } = host
  if (run.kind === 'drain' && step === 'finished') return { text: 'in service', tone: 'ok' }
  if (run.kind === 'drain' && run.ended !== undefined) return { text: 'aborted', tone: 'unknown' }
  if (run.kind === 'drain' && run.code === 'drained') return { text: 'drained', tone: 'ok' }
  if (run.kind === 'drain' && ['starting-guests', 'upgrading'].includes(step))
    return { text: 'waiting', tone: 'warning' }
  if (run.ended === undefined && step !== 'finished') {
    const tone = step === 'pending' ? 'unknown' : run.state === 'stopped' ? 'critical' : 'warning'
    return { text: host.test?.stage ?? describeCurrentStep(host), tone }
  }
  if (isTestRun(run)) {
    const passed = host.test?.passed
    if (passed === undefined) return { text: 'not tested', tone: 'unknown' }
    return passed ? { text: 'passed', tone: 'ok' } : { text: 'did not pass', tone: 'critical' }
  }
  const tones = { updated: 'ok', 'up-to-date': 'ok', incomplete: 'critical', 'not-updated': 'unknown' } as const
  return { text: result.replaceAll('-', ' '), tone: tones[result] }
}

function describeCurrentStep({ step, condition, result }: HostUpdateResponse): string {
  if (condition === 'in-service') return result === 'incomplete' ? 'in service, not fully updated' : 'in service'
  if (condition === 'not-back') return 'not back from its reboot'
  return condition ?? (step === 'draining' ? 'moving guests' : step.replaceAll('-', ' '))
}

export function formatHostUpdateDetails({ packages = 0, rebootReasons, guests }: HostUpdateResponse): string {
  const movedGuestCount = guests.filter(({ step }) => step === 'away' || step === 'left').length
  return [
    ...describePackagesAndReboot(packages, rebootReasons),
    ...(movedGuestCount > 0 ? [`${formatCount(movedGuestCount, 'guest')} away`] : []),
  ].join(', ')
}

function describePackagesAndReboot(packages: number, rebootReasons: readonly string[]): string[] {
  return [
    ...(packages > 0 ? [formatCount(packages, 'package')] : []),
    ...(rebootReasons.length > 0 ? [`reboot (${formatList(rebootReasons)})`] : []),
  ]
}

export function describeChangesToUndo({ leftovers }: UpdateRunResponse): string[] {
  return leftovers.length === 0 ? [] : [`Changes still to be reverted: ${leftovers.join('; ')}.`]
}

export function formatUpdateStartWarning(hosts: string): string {
  return `${hosts} will be updated, one host at a time. Guests may be migrated or shut down, and hosts rebooted.`
}

export function describeUpdateAbort(force: boolean): string {
  return force
    ? 'The update will be aborted immediately without cleaning up. You will have to turn off HA maintenance mode, move guests back and check on any running upgrade yourself.'
    : 'The current host will be put back into service, and no more hosts will be updated. Installed packages are not rolled back.'
}

export function countUpdateBlockers({ objections, hosts }: UpdatePlan): number {
  return hosts.reduce((sum, host) => sum + host.objections.length, objections.length)
}

export function summarizeUpdatePlan(plan: UpdatePlan): { readonly tone: Tone; readonly sentence: string } {
  const { hosts, startsInMs, takesMs, securityOnly } = plan
  const blockerCount = countUpdateBlockers(plan)
  if (blockerCount > 0)
    return {
      tone: 'critical',
      sentence: `${formatCount(blockerCount, 'problem is', 'problems are')} blocking the update.`,
    }
  const dueHostCount = hosts.filter(({ steps }) => steps.length > 0).length
  if (dueHostCount === 0) return { tone: 'ok', sentence: `No ${securityOnly ? 'security ' : ''}updates are due.` }
  const startText = startsInMs > 0 ? `when the window opens in ${formatEstimate(startsInMs)}` : 'immediately'
  const subject = `${securityOnly ? 'A security' : 'An'} update of ${formatCount(dueHostCount, 'host')}`
  return {
    tone: 'ok',
    sentence: `${subject} would start ${startText} and take about ${formatEstimate(takesMs)}. No problems were found.`,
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
  const work = describePackagesAndReboot(packages.length, rebootReasons)
  if (work.length === 0) return `${name}: up to date`
  return `${name}: ${work.join(', ')}${rebootReasons.length === 0 ? ', no reboot' : ''}${takesMs > 0 ? `, about ${formatEstimate(takesMs)}` : ''}`
}

/**
 * Describes what the update will do with each guest of a host. Skips descriptions that already appear in `objections`,
 * the list of problems that block the update.
 */
export function describePlannedGuests({ guests, objections }: PlannedHost): string[] {
  return guests
    .map(({ sentence }) => sentence)
    .filter((description) => !objections.some(({ sentence }) => sentence.includes(description)))
}
