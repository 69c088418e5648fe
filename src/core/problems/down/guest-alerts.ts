import { findReportedCondition, isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import {
  type AssessedGuest,
  assessGuest,
  explainDelay,
  findExcuse,
  isOwnFault,
  SUPERSEDED,
} from '../../assessment/assess.ts'
import type { GuestAssessment } from '../../assessment/types.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { awaitsGatedStart, findOutlook } from '../../checks/guests/losses.ts'
import { findLastKillMs, isTroubleAfterKill } from '../../checks/guests/oom-kills.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { JOURNAL_DELAY_MS } from '../../reboots/journal-line.ts'
import { MINUTE_MS } from '../../time.ts'
import type { GuestState, ProblemAlert, Site } from '../types.ts'
import { findAlertGuest, findCheckContext, listAlertGuests } from './site.ts'

// An alert says that a guest does not work. This file adds what its assessment says, and whether anything will start it.

type GuestStanding = Pick<
  ProblemAlert,
  'guestState' | 'downMs' | 'isHeldUp' | 'isBooting' | 'quiet' | 'failureCount' | 'isUncounted' | 'stoppedAgainMs'
>

/** With one of these holds, a guest only waits for its turn. */
const QUEUE_HOLDS: readonly unknown[] = [undefined, 'task', 'starting', 'node-not-ready', 'unread']

/** Returns nothing for other alerts, and if the guest's state is not known. */
export function findAlertStanding(site: Site, labels: Labels, startsMs: number): GuestStanding {
  const { alertname, cluster } = labels
  if (isAboutSleep(site, labels)) return { guestState: 'intended' }
  const context = findReportedCondition(alertname) && findCheckContext(site, cluster)
  if (context === undefined) return {}
  const standings = listAlertGuests(site, labels).map((guest): GuestStanding => {
    const assessment = assessGuest(guest, context)
    const counting: GuestStanding = isOwnFault(guest, assessment, context) ? {} : { isUncounted: true }
    // The later trouble has alerts of its own. An unexplained stop needs a record, which remembers that it has rung.
    if (isAlert(alertname, 'PveGuestOomKilled') && isTroubleAfterKill(guest, context))
      return {
        ...counting,
        guestState: 'back',
        downMs: assessment.cause === 'unexplained' ? assessment.stoppedMs : undefined,
      }
    return {
      ...findExcuses(assessment, labels, startsMs, site.now.wallMs),
      ...counting,
      ...findReturn(site, { ...assessment, guest }, context, { labels, startsMs }),
    }
  })
  return standings.find(({ guestState }) => guestState !== 'returning') ?? standings[0] ?? {}
}

/** Says what holds the ring of an alert back, and whether its guest has failed again. */
function findExcuses(
  assessment: GuestAssessment,
  { alertname, application }: Labels,
  startsMs: number,
  nowMs: number,
): GuestStanding {
  const { condition, applications, failureCount, stoppedMs = 0 } = assessment
  const reported = findReportedCondition(alertname)
  if (reported === 'application-down') {
    const failures = applications.filter((each) => each.application.id === (application ?? each.application.id))
    // The alert ends a moment after its application's outage, or later if its guest has failed in that moment.
    const isInHungBackup = assessment.report?.applications.some(({ hungBackup }) => hungBackup !== undefined)
    if (failures.length === 0) return isInHungBackup ? {} : { quiet: SUPERSEDED }
    const quiets = failures.map((failure) => findExcuse(failure, 'quiets'))
    const quiet = quiets.includes(undefined) ? undefined : quiets[0]
    return { quiet, failureCount: failures.some(({ rings }) => rings) ? failureCount : undefined }
  }
  // A VM that a panic has halted is frozen, and is reported as hung too.
  if (reported === 'hung' && !['hung', 'frozen', 'unknown'].includes(condition)) return { quiet: SUPERSEDED }
  if (condition !== 'stopped') return { quiet: findExcuse(assessment, 'quiets'), failureCount }
  const isAgain = isAlert(alertname, 'PveGuestDown', 'PveGuestLeftDown') && stoppedMs > startsMs
  // The list of guests can show a stop before the journal shows the kill, which the watchdog would repair.
  if (isAgain && assessment.cause === 'unexplained' && Math.abs(nowMs - stoppedMs) < JOURNAL_DELAY_MS)
    return { quiet: SUPERSEDED }
  const isUnexcused = assessment.cause !== 'person' && explainDelay(assessment) === undefined
  return { failureCount, stoppedAgainMs: isAgain && isUnexcused ? stoppedMs : undefined }
}

/** A start is no remedy for a hang or a dead application. The owner of a guest that a reboot has left off did not mean that. */
function findReturn(
  site: Site,
  assessed: AssessedGuest,
  context: ClusterContext,
  { labels: { alertname }, startsMs }: Pick<ProblemAlert, 'labels' | 'startsMs'>,
): GuestStanding {
  if (isApplicationAlert(alertname) || isAlert(alertname, 'ProxmoxGuestHung', 'PveGuestOffAfterReboot')) return {}
  if (isAlert(alertname, 'PveGuestOomKilled')) return followKill(site, assessed, context, startsMs)
  // A freeze in the boot after an intended stop has its own alert, and does not turn that stop into a failure.
  if (isAlert(alertname, 'PveGuestDown') && assessed.condition === 'frozen' && assessed.wait?.isRoutine)
    return { guestState: 'intended', isBooting: true }
  return toStanding(site, assessed, context)
}

/** The journal shows a kill before the list of guests does, and HA can restart a guest between two polls. */
function followKill(site: Site, assessed: AssessedGuest, context: ClusterContext, startsMs: number): GuestStanding {
  const { guest, stoppedMs = 0, wait } = assessed
  const downMs = Math.max(startsMs, stoppedMs, findLastKillMs(context, guest.id) ?? 0)
  const sinceKillMs = measureSinceMs(site, downMs)
  if (wait !== undefined && !wait.isRoutine) return { guestState: 'returning', downMs }
  if (guest.running && guest.row.uptimeS * 1000 < sinceKillMs + MINUTE_MS) return { guestState: 'back', downMs }
  const { guestState } = toStanding(site, assessed, context)
  const isUndecided =
    guestState === undefined || guestState === 'back' || (guestState === 'unexplained' && sinceKillMs < MINUTE_MS)
  return { guestState: isUndecided ? 'returning' : guestState, downMs }
}

export function toStanding(site: Site, assessed: AssessedGuest, context: ClusterContext): GuestStanding {
  const { guest, condition, cause, stop, wait, failedMs: downMs } = assessed
  if (condition === 'working') return { guestState: 'back' }
  if (wait?.isRoutine && cause !== 'failure') return { guestState: 'intended', isBooting: true }
  if (wait !== undefined && condition !== 'frozen')
    return { guestState: 'returning', downMs: wait.sinceMs, isBooting: true }
  if (stop === undefined) return {}
  if (awaitsGatedStart(guest, context))
    return { guestState: 'returning', downMs, isHeldUp: context.boots[guest.node]?.gate === 'closed' }
  if (cause === 'person') return { guestState: 'intended' }
  if (cause === 'unexplained') return { guestState: 'unexplained' }
  if (cause !== 'failure') return {}
  const hold = site.state.guestRepairs[`${context.model.cluster}/${guest.id}`]?.hold
  return { guestState: predictLoss(site, guest, context), downMs, isHeldUp: !QUEUE_HOLDS.includes(hold?.code) }
}

function predictLoss({ state }: Site, guest: GuestModel, context: ClusterContext): GuestState {
  const { kind } = findOutlook(guest, context) ?? {}
  // A VM that an I/O error has paused can resume only after someone has repaired its storage.
  if (guest.frozen !== undefined) return 'lost'
  return kind === 'expected' || (kind === 'held' && activePowerOutage(state) !== undefined) ? 'returning' : 'lost'
}

/** Reports whether an alert is about a VM that has gone to sleep. While its state is unknown, the alert remembers that. */
export function isAboutSleep(site: Site | undefined, labels: Labels): boolean {
  const { alertname, cluster, guest } = labels
  if (site === undefined || !isAlert(alertname, 'PveGuestFrozen')) return false
  const frozen = findAlertGuest(site, labels)?.frozen
  if (frozen !== undefined) return frozen === 'suspended'
  return site.state.alerts[`${alertname}/${cluster}/${guest}`]?.raised?.facts?.isAsleep === true
}

/** Reports whether an alert is about a guest that a boot gate has held back. */
export function isAboutGatedGuest(site: Site, labels: Labels): boolean {
  const guest = isAlert(labels.alertname, 'PveGuestDown') ? findAlertGuest(site, labels) : undefined
  const context = guest && findCheckContext(site, labels.cluster)
  return guest !== undefined && context !== undefined && awaitsGatedStart(guest, context)
}

/** Returns the time at which the first of the guests went down that something is still trying to start. */
export function findGuestsDownMs(alerts: readonly ProblemAlert[]): number | undefined {
  const times = alerts.flatMap(({ guestState, downMs }) => (guestState === 'returning' ? (downMs ?? []) : []))
  return times.length === 0 ? undefined : Math.min(...times)
}
