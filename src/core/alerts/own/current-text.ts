import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import { type AlertText, formatAlertText, toAlertText } from '../../alert-catalog/text.ts'
import type { Incident } from '../../alert-catalog/types.ts'
import { Draft } from '../../state/draft.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { listAlertRecords } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import { getAlertText } from '../incidents/incident.ts'
import { findAlertCondition } from './catalog.ts'
import { AlertContext } from './condition.ts'
import { withFlappingNote } from './lifecycle.ts'
import { type Moment, summarizeNow, wordNow } from './present.ts'

// A stored incident has the text with which it began. The current one is derived from the state whenever the
// incident is read, so that it causes no notification.

const indexFiringAlerts = memoizeByIdentity((alerts: State['alerts']) => {
  const firing = listAlertRecords(alerts).filter(({ state }) => state === 'firing')
  return new Map(firing.map((record) => [record.fired?.fingerprint, record]))
})

export function findFiringRecord(state: State, { status, fingerprint }: Incident): AlertRecord | undefined {
  return status === 'firing' ? indexFiringAlerts(state.alerts).get(fingerprint) : undefined
}

/** Brings the title and the description of a firing incident up to date. */
export function withCurrentText(incident: Incident, moment: Moment): Incident {
  const record = findFiringRecord(moment.state, incident)
  return record === undefined ? incident : withPresentFacts(incident, record, moment, describeAgain(record, moment))
}

/** Words `found`, or else what the incident has stored, with the facts that are true now. */
export function withPresentFacts(
  incident: Incident,
  record: AlertRecord,
  moment: Moment,
  found = getAlertText(incident),
): Incident {
  const text = wordNow(moment, record, incident.labels, found)
  const summary = summarizeNow(moment, record, incident.labels)
  return { ...incident, text, annotations: { ...incident.annotations, summary, description: formatAlertText(text) } }
}

/** Returns undefined if the state does not show the alert's condition, as after a restart or just before its end. */
function describeAgain(record: AlertRecord, { state, now }: Moment): AlertText | undefined {
  const registered = findAlertCondition(record.name)
  if (registered === undefined || registered.condition.quotesEvent) return undefined
  const { alert, condition } = registered
  const context = new AlertContext(new Draft(state, now), state, false)
  const { subject } = record
  const isShown = condition.canDescribe?.(context, subject) ?? condition.evaluate(context, subject, record) === 'holds'
  if (!isShown) return undefined
  return toAlertText(withFlappingNote(condition.describe(context, subject, record), alert, record.flapping))
}
