import { isApplicationAlert } from '../../alert-catalog/guest-conditions.ts'
import { isAlert } from '../../alert-catalog/names.ts'
import type { Incident } from '../../alert-catalog/types.ts'
import { formatCount, formatShortList, stripFinalPeriod } from '../../format.ts'
import { findRestartStage } from '../../guests/remedies.ts'
import type { State } from '../../state/types.ts'
import { getAlertSummary } from './incident.ts'

// This file decides which alerts of a problem an acknowledgement reaches, and names them for dialogs and replies.

/** Reports whether acknowledging an alert cancels the announced restart of its guest. */
export function cancelsRestart(state: State, incident: Incident): boolean {
  return isApplicationAlert(incident.labels.alertname) && findRestartStage(state, incident) === 'announced'
}

/** Reports whether the acknowledgement of an alert cancels, or has cancelled, the announced restart of its guest. */
export function decidesRestart(state: State | undefined, incident: Incident): boolean {
  if (state === undefined || !isApplicationAlert(incident.labels.alertname)) return false
  const stage = findRestartStage(state, incident)
  return stage === 'announced' || stage === 'cancelled'
}

/**
 * Returns the alerts of its problem that an acknowledgement of `named` reaches, beginning with `named`. Its undo reaches
 * the same. The restart of a guest is a decision of its own: only an alert about that guest's applications cancels it,
 * and its cancellation acknowledges nothing about other guests.
 */
export function selectReach(state: State | undefined, named: Incident, members: readonly Incident[]): Incident[] {
  const isCancellation = isAlert(named.labels.alertname, 'PveApplicationRestart') && decidesRestart(state, named)
  const isReached = (member: Incident) => {
    if (!isCancellation && !decidesRestart(state, member)) return true
    const { cluster, guest, alertname } = named.labels
    return isApplicationAlert(alertname) && member.labels.cluster === cluster && member.labels.guest === guest
  }
  const others = members.filter(({ id, status, muted }) => id !== named.id && status === 'firing' && !muted?.ignored)
  return [named, ...others.filter(isReached)]
}

/** A reply has to fit a toast on a phone. */
const MAX_QUOTED_ALERTS = 2

/** Names alerts by their summaries, such as `2 alerts: “pve3 is down” and “Node pve3 is offline”`. */
export function quoteAlerts(alerts: readonly Incident[], max = MAX_QUOTED_ALERTS): string {
  const quotes = alerts.map((alert) => `“${stripFinalPeriod(getAlertSummary(alert))}”`)
  return `${alerts.length > 1 ? `${formatCount(alerts.length, 'alert')}: ` : ''}${formatShortList(quotes, max, max - 1)}`
}
