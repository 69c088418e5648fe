import type { Incident } from '../../../core/alert-catalog/types.ts'
import { hasArrived } from '../../../core/alerts/delivery/chain.ts'
import {
  hasRow,
  type IncidentStep,
  nextReminderMs,
  type TimelineLine,
} from '../../../core/alerts/incidents/incident.ts'
import { muted, notifiable, reviewMuting, whyMuted } from '../../../core/alerts/routing/muting.ts'
import { isQuiet } from '../../../core/alerts/routing/routing.ts'
import { announce, quietEndMs } from '../grouping/groups.ts'
import { reviewNotificationsOf } from '../grouping/notifications.ts'
import { type AlertTransaction, addTimelineEntries } from '../ledger.ts'

// This file writes incidents, and re-evaluates them when a reminder is due or their muting has changed.

const DISABLED: TimelineLine = {
  kind: 'muted',
  sentence: 'Nobody is notified: the alert is disabled in the configuration.',
}

/** Stores one change of an incident and queues the resulting notifications. */
export function writeStep(work: AlertTransaction, step: IncidentStep, atMs = work.nowMs): Incident {
  const fresh = !hasRow(step.incident)
  const cause = fresh ? work.muting.causeOf(work.rows, step.incident, work.nowMs) : undefined
  const row = fresh ? muted(step.incident, cause, work.nowMs) : step.incident
  const incident = hasRow(row) ? row : work.rows.insertIncident(row)
  if (!fresh) work.rows.updateIncident(incident)
  const off = isDisabled(work, incident)
  const lines = [
    ...step.lines,
    ...(cause === undefined ? [] : [{ kind: 'muted' as const, sentence: whyMuted(cause) }]),
    ...(off && fresh ? [DISABLED] : []),
  ]
  addTimelineEntries(work, incident.id, lines, atMs)
  const inhibitedOthers = work.muting.inhibits(incident)
  work.muting.note(incident)
  scheduleMutingSweep(work, incident, inhibitedOthers)
  if (off) return incident
  for (const kind of notifiable(incident, step.events)) announce(work, incident, kind, atMs)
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
  if (incident.status === 'resolved' && work.rows.countInhibitedBy(incident.id) > 0) {
    work.after(() => work.effects.lookAgain('muted'))
  }
}

const MAX_REMINDED = 100

/** Sends reminders for incidents that are still firing and unacknowledged. Returns true if more may be due. */
export function remind(work: AlertTransaction): boolean {
  const due = work.rows.remindersDue(work.nowMs, MAX_REMINDED)
  for (const incident of due) remindOf(work, incident)
  return due.length === MAX_REMINDED
}

function remindOf(work: AlertTransaction, incident: Incident): void {
  const { rows, setup, nowMs } = work
  const step = reviewMuting(incident, work.muting.causeOf(rows, incident, nowMs), nowMs)
  if (step !== undefined) {
    writeStep(work, step)
    return
  }
  const { remindAtMs = nowMs, ...rest } = incident
  if (isQuiet(setup.policy.quietHours, incident.severity, setup.quietMinute(nowMs))) {
    return rows.updateIncident({ ...rest, remindAtMs: quietEndMs(work) })
  }
  const nextMs = nextReminderMs(incident, setup.policy.remindEveryMs, nowMs)
  rows.updateIncident({ ...rest, remindAtMs: nextMs })
  if (setup.reminds?.(incident) === false) return
  if (nextMs !== undefined && !isStillUndelivered(work, incident)) announce(work, incident, 'reminder', remindAtMs)
}

/** Reports whether a notification is still undelivered, in which case no reminder is sent. */
function isStillUndelivered({ rows }: AlertTransaction, { id }: Incident): boolean {
  return rows.openNotificationsOf(id).some((notification) => !rows.deliveriesOf(notification.id).some(hasArrived))
}

const SWEEP_PAGE = 100

/**
 * Re-evaluates muting one page at a time. It scans the muted incidents after a silence or an inhibiting incident ends,
 * and all firing incidents after one begins.
 */
export class MutingSweep {
  readonly #from: { muted: number | undefined; firing: number | undefined } = { muted: 0, firing: 0 }
  readonly #again = { muted: false, firing: false }

  /** Requests a sweep. If one is already running, the new one starts after it. */
  ask(at: 'muted' | 'firing'): void {
    if (this.#from[at] === undefined) this.#from[at] = 0
    else this.#again[at] = true
  }

  /** Reloads the silences. The dispatcher calls this first, so that all its decisions use the current ones. */
  readSilences({ muting, rows, nowMs }: AlertTransaction): false {
    if (muting.readSilences(rows, nowMs)) this.ask('muted')
    return false
  }

  /** Processes one page, and returns true if more are left. */
  look(work: AlertTransaction): boolean {
    if (this.#from.muted !== undefined) this.#page(work, 'muted', (from) => work.rows.mutedIncidents(from, SWEEP_PAGE))
    else if (this.#from.firing !== undefined)
      this.#page(work, 'firing', (from) => work.rows.firingIncidents(from, SWEEP_PAGE))
    return this.#from.muted !== undefined || this.#from.firing !== undefined
  }

  #page(work: AlertTransaction, at: 'muted' | 'firing', read: (from: number) => readonly Incident[]): void {
    const page = read(this.#from[at] ?? 0)
    for (const incident of page) {
      const step = reviewMuting(incident, work.muting.causeOf(work.rows, incident, work.nowMs), work.nowMs)
      if (step !== undefined) writeStep(work, step)
      else remindLater(work, incident)
    }
    const last = page.at(-1)
    // The cursor only advances after the commit, so that a failed page is not skipped.
    work.after(() => {
      this.#from[at] = page.length < SWEEP_PAGE || last === undefined ? this.#restart(at) : last.id
    })
  }

  #restart(at: 'muted' | 'firing'): number | undefined {
    const again = this.#again[at]
    this.#again[at] = false
    return again ? 0 : undefined
  }
}

/**
 * Schedules a reminder for an incident that has none, because a configuration reload may have just enabled reminders.
 */
function remindLater({ rows, setup, nowMs }: AlertTransaction, incident: Incident): void {
  if (!incident.told || incident.remindAtMs !== undefined) return
  const remindAtMs = nextReminderMs(incident, setup.policy.remindEveryMs, nowMs)
  if (remindAtMs !== undefined) rows.updateIncident({ ...incident, remindAtMs })
}
