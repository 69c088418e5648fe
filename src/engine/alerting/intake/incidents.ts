import { isApplicationAlert } from '../../../core/alert-catalog/guest-conditions.ts'
import type { AlertUpdate, Incident } from '../../../core/alert-catalog/types.ts'
import { countsAsDelivered } from '../../../core/alerts/delivery/escalation.ts'
import {
  type IncidentChange,
  isStoredIncident,
  nextReminderMs,
  type TimelineLine,
} from '../../../core/alerts/incidents/incident.ts'
import { findAlertDefinition } from '../../../core/alerts/own/catalog.ts'
import {
  applyMuteCause,
  describeMuteCause,
  notifiableEvents,
  reevaluateMuting,
} from '../../../core/alerts/routing/muting.ts'
import { isDeferredByQuietHours, selectReceivers } from '../../../core/alerts/routing/routing.ts'
import { CHECK_ALERTS } from '../../../core/checks/catalog.ts'
import { announcesCancelledRestart } from '../../../core/guests/remedies.ts'
import { isAboutSleep } from '../../../core/problems/down/guest-alerts.ts'
import { getRingMode } from '../../../core/problems/posting/ring-modes.ts'
import { queueEventForReceivers, quietHoursEndMs } from '../grouping/groups.ts'
import { reviewIncidentNotifications } from '../grouping/notifications.ts'
import { assignIncidentToProblem } from '../problems/records.ts'
import { type AlertTransaction, addTimelineEntries } from '../transaction-runner.ts'
import { findMuteCause, followSilencedCauses, MAX_TIMELINE_ENTRIES } from './problem-silences.ts'

// This file writes incidents, and re-evaluates them when a reminder is due or their muting has changed.

const ALERT_DISABLED_TIMELINE_ENTRY: TimelineLine = {
  kind: 'muted',
  sentence: 'No notifications will be sent: the alert is disabled in the configuration.',
}

/** Stores one change to an incident and queues the resulting notifications. */
export function writeIncidentChange(tx: AlertTransaction, change: IncidentChange, atMs = tx.nowMs): Incident {
  const isNew = !isStoredIncident(change.incident)
  const cause = isNew ? findMuteCause(tx, change.incident) : undefined
  const row = isNew ? applyMuteCause(change.incident, cause, tx.nowMs) : change.incident
  const incident = isStoredIncident(row) ? row : tx.rows.insertIncident(row)
  if (!isNew) tx.rows.updateIncident(incident)
  const disabled = isDisabled(tx, incident)
  const lines = [
    ...change.lines,
    ...(cause === undefined ? [] : [{ kind: 'muted' as const, sentence: describeMuteCause(cause) }]),
    ...(disabled && isNew ? [ALERT_DISABLED_TIMELINE_ENTRY] : []),
  ]
  const isWorseningOwed = lines.some(({ kind }) => kind === 'unmuted') && hasEscalatedWhileMuted(tx, incident)
  addTimelineEntries(tx, incident.id, lines, atMs)
  const wasInhibiting = tx.muting.inhibits(incident)
  tx.muting.updateCache(incident)
  scheduleMutingSweep(tx, incident, wasInhibiting)
  if (lines.some(({ kind }) => kind === 'escalated')) reviewSilence(tx, incident)
  if (disabled) return incident
  if (isNew) assignIncidentToProblem(tx, incident)
  for (const kind of notifiableEvents(incident, change.events)) queueEventForReceivers(tx, incident, kind, atMs)
  if (isWorseningOwed) queueWorsening(tx, incident, atMs)
  if (incident.status === 'resolved' && !isNew) reviewIncidentNotifications(tx, incident.id)
  return incident
}

function isDisabled({ setup }: AlertTransaction, { source, labels }: Incident): boolean {
  return source === 'own' && setup.policy.disabled.includes(labels.alertname ?? '')
}

/** Schedules a re-evaluation of muted alerts if this incident has started or stopped inhibiting others. */
function scheduleMutingSweep(tx: AlertTransaction, incident: Incident, wasInhibiting: boolean): void {
  const inhibits = tx.muting.inhibits(incident)
  if (inhibits && !wasInhibiting) tx.afterCommit(() => tx.effects.reevaluateMuting('firing'))
  // An inhibition rule with `unlessSilenced` stops applying when its source incident is silenced. Silencing this
  // incident may therefore unmute other alerts.
  const inhibitsLess = !inhibits || incident.muted?.by === 'silence'
  if (inhibitsLess && (wasInhibiting || incident.status === 'resolved') && tx.rows.countInhibitedBy(incident.id) > 0) {
    tx.afterCommit(() => tx.effects.reevaluateMuting('muted'))
  }
}

function findMutingChange(tx: AlertTransaction, incident: Incident): IncidentChange | undefined {
  const cause = findMuteCause(tx, incident)
  const change = reevaluateMuting(incident, cause, tx.nowMs, () => hasMissedNews(tx, incident))
  const state = change && tx.setup.site?.().state
  if (change === undefined || state === undefined || !announcesCancelledRestart(state, incident)) return change
  // The alerts of its applications take over at the restart's next decision, so a reminder would be a second post.
  return { ...change, events: change.events.filter((kind) => kind !== 'reminder') }
}

/** Muting withholds a rise in severity, and ends an escalation chain that waits for an acknowledgement. */
function hasMissedNews(tx: AlertTransaction, incident: Incident): boolean {
  const { setup } = tx
  if (hasEscalatedWhileMuted(tx, incident)) return true
  return selectReceivers(setup.routing, incident).some((name) => setup.receiver(name)?.until === 'acknowledged')
}

function hasEscalatedWhileMuted({ rows }: AlertTransaction, { id }: Incident): boolean {
  const kinds = rows.timeline(id, MAX_TIMELINE_ENTRIES).map(({ kind }) => kind)
  return kinds.lastIndexOf('escalated') > kinds.indexOf('muted', kinds.lastIndexOf('unmuted') + 1)
}

const REMINDER_BATCH_SIZE = 100

/** Sends reminders for incidents that are still firing and unacknowledged. Returns true if more may be due. */
export function sendDueReminders(tx: AlertTransaction): boolean {
  const due = tx.rows.listIncidentsDueForReminder(tx.nowMs, REMINDER_BATCH_SIZE)
  for (const incident of due) sendReminder(tx, incident)
  return due.length === REMINDER_BATCH_SIZE
}

function sendReminder(tx: AlertTransaction, incident: Incident): void {
  const { rows, setup, nowMs } = tx
  const change = findMutingChange(tx, incident)
  if (change !== undefined) {
    writeIncidentChange(tx, change)
    return
  }
  const { remindAtMs = nowMs, ...rest } = incident
  if (isDeferredByQuietHours(setup.policy.quietHours, incident.severity, setup.getQuietHoursMinuteOfDay(nowMs))) {
    return rows.updateIncident({ ...rest, remindAtMs: quietHoursEndMs(tx) })
  }
  const nextMs = nextReminderMs(incident, setup.policy.remindEveryMs, nowMs)
  rows.updateIncident({ ...rest, remindAtMs: nextMs })
  const name = incident.labels.alertname ?? ''
  const isReportedOnce = findAlertDefinition(name)?.isReportedOnce
  const isQuietNotice = CHECK_ALERTS.get(name)?.severity === 'info' && setup.policy.isRemindEverySet !== true
  if (setup.shouldRemind?.(incident) === false || isReportedOnce || isQuietNotice) return
  if (getRingMode(setup.policy).mayBeSilent && isAboutSleep(setup.site?.(), incident.labels)) return
  if (nextMs !== undefined && !isStillUndelivered(tx, incident))
    queueEventForReceivers(tx, incident, 'reminder', remindAtMs, mayThinOut(tx, incident) ? 'routine' : undefined)
}

function mayThinOut({ setup: { policy } }: AlertTransaction, { source }: Incident): boolean {
  return source === 'own' && getRingMode(policy).weighsStakes && policy.isRemindEverySet !== true
}

/** Notifies people that a firing alert has become worse. If it is muted, they are notified when that ends. */
export function reportWorsening(tx: AlertTransaction, update: AlertUpdate, atMs: number): void {
  const incident = tx.rows.findFiringIncident(update.fingerprint)
  if (incident === undefined) return
  // The failure of an ordered restart is posted in either ring mode, because an operator is waiting for the result.
  if (!getRingMode(tx.setup.policy).weighsStakes && !isApplicationAlert(incident.labels.alertname)) return
  addTimelineEntries(tx, incident.id, [{ kind: 'escalated', sentence: 'It has become worse.' }], atMs)
  if (incident.muted === undefined) queueWorsening(tx, incident, atMs)
  else reviewSilence(tx, incident)
}

/** A silence on a problem does not cover a turn for the worse. */
function reviewSilence(tx: AlertTransaction, { muted }: Incident): void {
  if (muted?.by === 'silence') tx.afterCommit(() => tx.effects.reevaluateMuting('muted'))
}

function queueWorsening(tx: AlertTransaction, incident: Incident, atMs: number): void {
  if (incident.source === 'own' && incident.told) queueEventForReceivers(tx, incident, 'reminder', atMs, 'worse')
}

/**
 * Reports whether the incident has an open notification that no channel has delivered yet. Reminders are skipped for
 * such an incident.
 */
function isStillUndelivered({ rows }: AlertTransaction, { id }: Incident): boolean {
  return rows
    .listOpenNotifications(id)
    .some((notification) => !rows.listNotificationDeliveries(notification.id).some(countsAsDelivered))
}

const SWEEP_PAGE_SIZE = 100
const CAUSE_POLL_MS = 5_000

/**
 * Re-evaluates which incidents are muted, one page at a time. It scans the muted incidents when a silence ends or an
 * inhibiting incident is resolved. It scans all firing incidents when a silence is created or an inhibiting incident
 * starts firing.
 */
export class MutingSweep {
  readonly #cursors: { muted: number | undefined; firing: number | undefined } = { muted: 0, firing: 0 }
  readonly #rerunRequested = { muted: false, firing: false }
  #maxSleepMs = Number.POSITIVE_INFINITY

  /** The maximum time that the dispatcher may sleep before it calls `readSilences` again. */
  get maxSleepMs(): number {
    return this.#maxSleepMs
  }

  /**
   * Requests a re-evaluation of which alerts are muted. If a scan of the same scope is already running, another scan
   * starts when it has finished.
   */
  schedule(scope: 'muted' | 'firing'): void {
    if (this.#cursors[scope] === undefined) this.#cursors[scope] = 0
    else this.#rerunRequested[scope] = true
  }

  /** Reloads the silences. The dispatcher runs this step first, so that all later steps use the current silences. */
  readSilences(tx: AlertTransaction): false {
    if (tx.muting.readSilences(tx.rows, tx.nowMs)) this.schedule('muted')
    if (followSilencedCauses(tx)) this.schedule('firing')
    this.#maxSleepMs = tx.muting.causePhases.isPending ? CAUSE_POLL_MS : Number.POSITIVE_INFINITY
    return false
  }

  /** Re-evaluates muting for one page of incidents, and returns true if more pages are left. */
  inspect(tx: AlertTransaction): boolean {
    if (this.#cursors.muted !== undefined)
      this.#processPage(tx, 'muted', (cursor) => tx.rows.listMutedIncidents(cursor, SWEEP_PAGE_SIZE))
    else if (this.#cursors.firing !== undefined)
      this.#processPage(tx, 'firing', (cursor) => tx.rows.firingIncidents(cursor, SWEEP_PAGE_SIZE))
    return this.#cursors.muted !== undefined || this.#cursors.firing !== undefined
  }

  #processPage(tx: AlertTransaction, scope: 'muted' | 'firing', read: (cursor: number) => readonly Incident[]): void {
    const page = read(this.#cursors[scope] ?? 0)
    for (const incident of page) {
      const change = findMutingChange(tx, incident)
      if (change !== undefined) writeIncidentChange(tx, change)
      else scheduleMissingReminder(tx, incident)
    }
    const last = page.at(-1)
    // Advance the cursor only after the commit, so that the page is processed again if the transaction fails.
    tx.afterCommit(() => {
      this.#cursors[scope] = page.length < SWEEP_PAGE_SIZE || last === undefined ? this.#restart(scope) : last.id
    })
  }

  #restart(scope: 'muted' | 'firing'): number | undefined {
    const shouldRerun = this.#rerunRequested[scope]
    this.#rerunRequested[scope] = false
    return shouldRerun ? 0 : undefined
  }
}

/**
 * Schedules a reminder for an incident that has none, because a configuration reload may have just enabled reminders.
 */
function scheduleMissingReminder({ rows, setup, nowMs }: AlertTransaction, incident: Incident): void {
  if (!incident.told || incident.remindAtMs !== undefined) return
  const remindAtMs = nextReminderMs(incident, setup.policy.remindEveryMs, nowMs)
  if (remindAtMs !== undefined) rows.updateIncident({ ...incident, remindAtMs })
}
