import { reportsGuestDown } from '../../../core/alert-catalog/guest-conditions.ts'
import { isCriticalOrWorse } from '../../../core/alert-catalog/severity.ts'
import type { Incident } from '../../../core/alert-catalog/types.ts'
import type { FollowUp } from '../../../core/alerts/delivery/events.ts'
import { acknowledgeIncident, markNotified } from '../../../core/alerts/incidents/incident.ts'
import { type KeyRecord, sharesIncident } from '../../../core/buttons/keys.ts'
import { ORDERED_BOOT_MS } from '../../../core/guests/recover.ts'
import { findRestartStage } from '../../../core/guests/remedies.ts'
import { toGuestRecordKey } from '../../../core/problems/down/guests.ts'
import { findLingeringAlerts, toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import { getChannelRecord } from '../../../core/problems/grouping/record.ts'
import { HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { openCall } from '../grouping/notifications.ts'
import { writeIncidentChange } from '../intake/incidents.ts'
import { markRetryRung } from '../problems/down-list.ts'
import { isHeldByQuietHours, listReceivers } from '../problems/messages.ts'
import { findIncidentProblem, listRelatedIncidentIds, problemGroupName } from '../problems/records.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { listFiring, listKeys, saveKey } from './keys.ts'

// This file notifies the owner if a problem outlasts the press of a button.

/** A restart and a reset report their own failure, with its details. They get this much time to do so first. */
const OWN_REPORT_MS = 3 * MINUTE_MS
const LASTING_MS = 12 * HOUR_MS
const MAX_TIMELINE_ENTRIES = 50

export function followPress(tx: AlertTransaction, key: KeyRecord): void {
  const { owed = [], usedMs = tx.nowMs } = key
  if (key.offer.order === 'acknowledge' && owed.length > 0) extendAcknowledgement(tx, key)
  if (owed.includes('unhelped')) return followRemedy(tx, key, usedMs)
  if (!owed.includes('lasting') || tx.nowMs - usedMs < LASTING_MS || isHeldByQuietHours(tx, 'warning')) return
  const [incident] = listStillDown(tx, key)
  if (incident === undefined) return
  const related = listKeys(tx).filter((each) => each.owed?.includes('lasting') && sharesIncident(each.offer, key.offer))
  for (const each of related) settle(tx, each, 'lasting')
  if (related.length > 0) call(tx, incident, 'lasting')
}

/** A kill rings at once. The alert that its guest is down follows minutes later, and has reminders of its own. */
function extendAcknowledgement(tx: AlertTransaction, { offer }: KeyRecord): void {
  for (const incident of listFiring(tx, offer.incidents)) {
    if (incident.acknowledged === undefined) continue
    const { by, atMs } = incident.acknowledged
    for (const later of listLaterStopAlerts(tx, incident)) {
      const { downMs = Number.POSITIVE_INFINITY } = toProblemAlert(later, tx.setup.site?.())
      if (later.acknowledged === undefined && downMs <= atMs)
        writeIncidentChange(tx, acknowledgeIncident(later, by, '', tx.nowMs))
    }
  }
}

function listLaterStopAlerts(tx: AlertTransaction, incident: Incident): readonly Incident[] {
  const { alertname, cluster, guest } = incident.labels
  if (!reportsGuestDown(alertname) || guest === undefined) return []
  return listFiring(tx, listRelatedIncidentIds(tx, incident)).filter(
    ({ id, labels }) =>
      id > incident.id && reportsGuestDown(labels.alertname) && labels.cluster === cluster && labels.guest === guest,
  )
}

function followRemedy(tx: AlertTransaction, key: KeyRecord, usedMs: number): void {
  const down = listStillDown(tx, key)
  const [incident] = down
  const state = tx.setup.site?.().state
  if (incident === undefined || (state && findRestartStage(state, incident) === 'sent')) return
  const reportedMs = down
    .flatMap(({ id }) => tx.rows.timeline(id, MAX_TIMELINE_ENTRIES))
    .find(({ kind, atMs }) => kind === 'escalated' && atMs >= usedMs)?.atMs
  if (reportedMs !== undefined) {
    endAcknowledgements(tx, key, reportedMs)
    if (hasRungSince(tx, incident, key.channel, reportedMs)) return settle(tx, key, 'unhelped')
  }
  // A guest that is lost again can ring by itself.
  const { downMs = 0 } = toProblemAlert(incident, tx.setup.site?.())
  if (downMs > usedMs && hasRungSince(tx, incident, key.channel, downMs)) {
    endAcknowledgements(tx, key, downMs)
    return settle(tx, key, 'unhelped')
  }
  const hasOwnReport = key.offer.order === 'restart' || key.offer.order === 'reset'
  const waitMs = (key.hasFailed ? 0 : ORDERED_BOOT_MS) + (hasOwnReport ? OWN_REPORT_MS : 0)
  if (Math.abs(tx.nowMs - usedMs) < waitMs) return
  endAcknowledgements(tx, key, Number.POSITIVE_INFINITY)
  settle(tx, key, 'unhelped')
  markRetryRung(tx, toGuestRecordKey(key.offer.target?.cluster, key.offer.target?.guest ?? ''))
  call(tx, incident, 'unhelped')
}

/** An alert can go on firing for a while after its guest is back. */
function listStillDown(tx: AlertTransaction, { offer }: KeyRecord): readonly Incident[] {
  const site = tx.setup.site?.()
  return listFiring(tx, offer.incidents).filter((incident) => {
    if (incident.muted?.by === 'silence' || tx.setup.shouldRemind?.(incident) === false) return false
    if (site !== undefined && findLingeringAlerts(site.state).has(incident.fingerprint)) return false
    const { guestState } = toProblemAlert(incident, site)
    return guestState !== 'back' && guestState !== 'intended'
  })
}

function hasRungSince(tx: AlertTransaction, incident: Incident, channel: string, sinceMs: number): boolean {
  const record = findIncidentProblem(tx, incident)
  const sent = record && getChannelRecord(record, channel)
  return sent !== undefined && sent.postedMs >= sinceMs && isCriticalOrWorse(sent.severity)
}

/** An acknowledgement would keep the new ring from escalating, and from being repeated. */
function endAcknowledgements(tx: AlertTransaction, { offer }: KeyRecord, untilMs: number): void {
  const laterIds = listFiring(tx, offer.incidents).flatMap((each) => listLaterStopAlerts(tx, each).map(({ id }) => id))
  for (const { acknowledged, ...incident } of listFiring(tx, [...new Set([...offer.incidents, ...laterIds])])) {
    if (acknowledged === undefined || acknowledged.atMs > untilMs) continue
    writeIncidentChange(tx, {
      incident: markNotified(incident, tx.setup.policy.remindEveryMs, tx.nowMs),
      lines: [{ kind: 'note', sentence: 'It is no longer acknowledged, because the repair has not helped.' }],
      events: [],
    })
  }
}

function settle(tx: AlertTransaction, key: KeyRecord, followUp: FollowUp): void {
  saveKey(tx, { ...key, owed: key.owed?.filter((each) => each !== followUp) })
}

function call(tx: AlertTransaction, incident: Incident, followUp: FollowUp): void {
  const record = findIncidentProblem(tx, incident)
  const group = record === undefined || record.ending ? `press/${incident.id}` : problemGroupName(record)
  const names = listReceivers(tx, incident, true)
  for (const receiver of tx.setup.policy.receivers.filter(({ name }) => names.includes(name)))
    openCall(tx, { receiver, group, isDigest: false }, incident, followUp)
}
