import type { Incident } from '../../../core/alert-catalog/types.ts'
import { countsAsDelivered } from '../../../core/alerts/delivery/chain.ts'
import {
  type IncidentChange,
  isStoredIncident,
  nextReminderMs,
  type TimelineLine,
} from '../../../core/alerts/incidents/incident.ts'
import { applyMuteCause, notifiableEvents, reevaluateMuting, whyMuted } from '../../../core/alerts/routing/muting.ts'
import { isDeferredByQuietHours } from '../../../core/alerts/routing/routing.ts'
import { queueEventForReceivers, quietHoursEndMs } from '../grouping/groups.ts'
import { reviewNotificationsOf } from '../grouping/notifications.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'
import { joinProblem } from '../problems/records.ts'

// This file writes incidents, and re-evaluates them when a reminder is due or their muting has changed.

const DISABLED_TIMELINE_ENTRY: TimelineLine = {
  kind: 'muted',
  sentence: 'No notifications will be sent: the alert is disabled in the configuration.',
}

/** Stores one change of an incident and queues the resulting notifications. */
export function writeIncidentChange(work: AlertTransaction, step: IncidentChange, atMs = work.nowMs): Incident {
  const fresh = !isStoredIncident(step.incident)
  const cause = fresh ? work.muting.causeOf(work.rows, step.incident, work.nowMs) : undefined
  const row = fresh ? applyMuteCause(step.incident, cause, work.nowMs) : step.incident
  const incident = isStoredIncident(row) ? row : work.rows.insertIncident(row)
  if (!fresh) work.rows.updateIncident(incident)
  const off = isDisabled(work, incident)
  const lines = [
    ...step.lines,
    ...(cause === undefined ? [] : [{ kind: 'muted' as const, sentence: whyMuted(cause) }]),
    ...(off && fresh ? [DISABLED_TIMELINE_ENTRY] : []),
  ]
  addTimelineEntries(work, incident.id, lines, atMs)
  const inhibitedOthers = work.muting.inhibits(incident)
  work.muting.note(incident)
  scheduleMutingSweep(work, incident, inhibitedOthers)
  if (off) return incident
  if (fresh) joinProblem(work, incident)
  for (const kind of notifiableEvents(incident, step.events)) queueEventForReceivers(work, incident, kind, atMs)
  if (incident.status === 'resolved' && !fresh) reviewNotificationsOf(work, incident.id)
  return incident
}

function isDisabled({ setup }: AlertTransaction, { source, labels }: Incident): boolean {
  return source === 'own' && setup.policy.disabled.includes(labels.alertname ?? '')
}

/** Schedules a re-evaluation of muted alerts if this incident has started or stopped inhibiting others. */
function scheduleMutingSweep(work: AlertTransaction, incident: Incident, inhibitedOthers: boolean): void {
  const inhibits = work.muting.inhibits(incident)
  if (inhibits && !inhibitedOthers) work.after(() => work.effects.lookAgain('firing'))
  // A silenced incident inhibits fewer alerts than before.
  const inhibitsLess = !inhibits || incident.muted?.by === 'silence'
  if (
    inhibitsLess &&
    (inhibitedOthers || incident.status === 'resolved') &&
    work.rows.countInhibitedBy(incident.id) > 0
  ) {
    work.after(() => work.effects.lookAgain('muted'))
  }
}

const REMINDER_BATCH_SIZE = 100

/** Sends reminders for incidents that are still firing and unacknowledged. Returns true if more may be due. */
export function sendDueReminders(work: AlertTransaction): boolean {
  const due = work.rows.remindersDue(work.nowMs, REMINDER_BATCH_SIZE)
  for (const incident of due) sendReminder(work, incident)
  return due.length === REMINDER_BATCH_SIZE
}

function sendReminder(work: AlertTransaction, incident: Incident): void {
  const { rows, setup, nowMs } = work
  const step = reevaluateMuting(incident, work.muting.causeOf(rows, incident, nowMs), nowMs)
  if (step !== undefined) {
    writeIncidentChange(work, step)
    return
  }
  const { remindAtMs = nowMs, ...rest } = incident
  if (isDeferredByQuietHours(setup.policy.quietHours, incident.severity, setup.quietMinute(nowMs))) {
    return rows.updateIncident({ ...rest, remindAtMs: quietHoursEndMs(work) })
  }
  const nextMs = nextReminderMs(incident, setup.policy.remindEveryMs, nowMs)
  rows.updateIncident({ ...rest, remindAtMs: nextMs })
  if (setup.reminds?.(incident) === false) return
  if (nextMs !== undefined && !isStillUndelivered(work, incident))
    queueEventForReceivers(work, incident, 'reminder', remindAtMs)
}

/** Reports whether a notification is still undelivered, in which case no reminder is sent. */
function isStillUndelivered({ rows }: AlertTransaction, { id }: Incident): boolean {
  return rows
    .openNotificationsOf(id)
    .some((notification) => !rows.deliveriesOf(notification.id).some(countsAsDelivered))
}

const SWEEP_PAGE_SIZE = 100

/**
 * Re-evaluates muting one page at a time. It scans the muted incidents after a silence or an inhibiting incident ends,
 * and all firing incidents after one begins.
 */
export class MutingSweep {
  readonly #cursors: { muted: number | undefined; firing: number | undefined } = { muted: 0, firing: 0 }
  readonly #rerunRequested = { muted: false, firing: false }

  /** Requests a re-evaluation of which alerts are muted. If one is already running, the new one starts afterwards. */
  ask(at: 'muted' | 'firing'): void {
    if (this.#cursors[at] === undefined) this.#cursors[at] = 0
    else this.#rerunRequested[at] = true
  }

  /** Reloads the silences. The dispatcher calls this first, so that all its decisions use the current ones. */
  readSilences({ muting, rows, nowMs }: AlertTransaction): false {
    if (muting.readSilences(rows, nowMs)) this.ask('muted')
    return false
  }

  /** Re-evaluates muting for one page of incidents, and returns true if more pages are left. */
  look(work: AlertTransaction): boolean {
    if (this.#cursors.muted !== undefined)
      this.#processPage(work, 'muted', (from) => work.rows.mutedIncidents(from, SWEEP_PAGE_SIZE))
    else if (this.#cursors.firing !== undefined)
      this.#processPage(work, 'firing', (from) => work.rows.firingIncidents(from, SWEEP_PAGE_SIZE))
    return this.#cursors.muted !== undefined || this.#cursors.firing !== undefined
  }

  #processPage(work: AlertTransaction, at: 'muted' | 'firing', read: (from: number) => readonly Incident[]): void {
    const page = read(this.#cursors[at] ?? 0)
    for (const incident of page) {
      const step = reevaluateMuting(incident, work.muting.causeOf(work.rows, incident, work.nowMs), work.nowMs)
      if (step !== undefined) writeIncidentChange(work, step)
      else scheduleMissingReminder(work, incident)
    }
    const last = page.at(-1)
    // The cursor only advances after the commit, so that a failed page is not skipped.
    work.after(() => {
      this.#cursors[at] = page.length < SWEEP_PAGE_SIZE || last === undefined ? this.#restart(at) : last.id
    })
  }

  #restart(at: 'muted' | 'firing'): number | undefined {
    const again = this.#rerunRequested[at]
    this.#rerunRequested[at] = false
    return again ? 0 : undefined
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
