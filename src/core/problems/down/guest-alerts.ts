import { findReportedCondition, reportsGuestDown } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import type { Labels } from '../../alert-catalog/types.ts'
import { assessGuest as assess, findExcuse } from '../../assessment/assess.ts'
import type { ClusterContext } from '../../checks/frame/check.ts'
import { awaitsSignOfLife, findWaitStartMs } from '../../checks/guests/guest-stuck.ts'
import { awaitsGatedStart, findOutlook } from '../../checks/guests/losses.ts'
import { findLastKillMs } from '../../checks/guests/oom-kills.ts'
import { isLoss } from '../../cluster/guest-stops.ts'
import type { GuestModel } from '../../cluster/model-types.ts'
import { getNodeTimes } from '../../cluster/node-times.ts'
import { measureSinceMs } from '../../queries/clock-step.ts'
import { activePowerOutage } from '../../queries/supply.ts'
import { MINUTE_MS } from '../../time.ts'
import type { GuestState, ProblemAlert, Site } from '../types.ts'
import { findAlertGuest, findCheckContext, listAlertGuests } from './site.ts'

// An alert says that a guest has stopped. This file finds out who stopped it, and whether anything will start it.

type GuestStanding = Pick<ProblemAlert, 'guestState' | 'downMs' | 'isHeldUp' | 'isBooting' | 'quiet'>

/** With one of these holds, a guest only waits for its turn. */
const QUEUE_HOLDS: readonly unknown[] = [undefined, 'task', 'starting', 'node-not-ready', 'unread']

/** Returns nothing for other alerts, and if the guest's state is not known. */
export function assessGuestAlert(site: Site, labels: Labels, startsMs: number): GuestStanding {
  const { alertname, cluster } = labels
  if (isAboutSleep(site, labels)) return { guestState: 'intended' }
  if (isAlert(alertname, 'PveApplicationDown')) return assessApplicationAlert(site, labels)
  const isKill = isAlert(alertname, 'PveGuestOomKilled')
  if (findReportedCondition(alertname) === 'hung') return {}
  const context = reportsGuestDown(alertname) ? findCheckContext(site, cluster) : undefined
  if (context === undefined) return {}
  const standings = listAlertGuests(site, labels).map((guest) =>
    isKill ? assessKill(site, guest, context, startsMs) : assessGuest(site, guest, context),
  )
  return standings.find(({ guestState }) => guestState !== 'returning') ?? standings[0] ?? {}
}

function assessApplicationAlert(site: Site, labels: Labels): GuestStanding {
  const [guest, context] = [findAlertGuest(site, labels), findCheckContext(site, labels.cluster)]
  const failures = guest && context ? assess(guest, context).applications : []
  const failure = failures.find(({ application }) => application.id === labels.application)
  return { quiet: failure && findExcuse(failure, 'quiets') }
}

/** The journal shows a kill before the list of guests does, and HA can restart a guest between two polls. */
function assessKill(site: Site, guest: GuestModel, context: ClusterContext, startsMs: number): GuestStanding {
  const { stoppedMs = 0 } = context.evidence.guestRuns?.[guest.id] ?? {}
  const downMs = Math.max(startsMs, stoppedMs, findLastKillMs(context, guest.id) ?? 0)
  const sinceKillMs = measureSinceMs(site, downMs)
  if (awaitsSignOfLife(guest, context)) return { guestState: 'returning', downMs }
  if (guest.running && guest.row.uptimeS * 1000 < sinceKillMs + MINUTE_MS) return { guestState: 'back', downMs }
  const { guestState } = assessGuest(site, guest, context)
  const isUndecided =
    guestState === undefined || guestState === 'back' || (guestState === 'unexplained' && sinceKillMs < MINUTE_MS)
  return { guestState: isUndecided ? 'returning' : guestState, downMs }
}

export function assessGuest(site: Site, guest: GuestModel, context: ClusterContext): GuestStanding {
  const stop = context.evidence.guestRuns?.[guest.id]?.stop
  if (guest.frozen === undefined && awaitsSignOfLife(guest, context))
    return { guestState: 'returning', downMs: findWaitStartMs(guest, context), isBooting: true }
  if (stop === undefined) return guest.running && guest.frozen === undefined ? { guestState: 'back' } : {}
  const { nowS, bootedS = 0 } = getNodeTimes(context.model, guest.node)
  const downMs = context.model.at.wallMs - (nowS - Math.max(stop.atS, bootedS)) * 1000
  if (awaitsGatedStart(guest, context))
    return { guestState: 'returning', downMs, isHeldUp: context.boots[guest.node]?.gate === 'closed' }
  const hold = site.state.guestRepairs[`${context.model.cluster}/${guest.id}`]?.hold
  if (isLoss(stop))
    return { guestState: predictLoss(site, guest, context), downMs, isHeldUp: !QUEUE_HOLDS.includes(hold?.code) }
  // A stop before the node's last boot does not explain why the boot has left the guest off.
  const hasTask = stop.cause === 'node-stop' || stop.user !== undefined || stop.isKeptOff
  if (stop.isDoubtful) return { guestState: 'unexplained' }
  if (hasTask && stop.atS >= bootedS) return { guestState: 'intended' }
  return stop.cause === 'unknown' ? { guestState: 'unexplained' } : {}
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
