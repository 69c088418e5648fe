import type { AlertRecord } from '../../alert-catalog/built-in-types.ts'
import { formatAlertText, toAlertText } from '../../alert-catalog/text.ts'
import type { Incident } from '../../alert-catalog/types.ts'
import { Draft } from '../../state/draft.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { listAlertRecords } from '../../state/rows.ts'
import type { State } from '../../state/types.ts'
import type { Instant } from '../../time.ts'
import { findAlertCondition } from './catalog.ts'
import { AlertContext } from './condition.ts'
import { withFlappingNote } from './lifecycle.ts'

// A stored incident has the description with which it began. The current one is derived from the state whenever the
// incident is read, so that it causes no notification.

type Moment = { readonly state: State; readonly now: Instant }

const indexFiringAlerts = memoizeByIdentity((alerts: State['alerts']) => {
  const firing = listAlertRecords(alerts).filter(({ state }) => state === 'firing')
  return new Map(firing.map((record) => [record.fired?.fingerprint, record]))
})

export function findFiringRecord(state: State, { status, fingerprint }: Incident): AlertRecord | undefined {
  return status === 'firing' ? indexFiringAlerts(state.alerts).get(fingerprint) : undefined
}

/** Returns the incident unchanged if the state does not show its condition, as after a restart or just before its end. */
export function withCurrentDescription(incident: Incident, { state, now }: Moment): Incident {
  const record = findFiringRecord(state, incident)
  const registered = record && findAlertCondition(record.name)
  if (record === undefined || registered === undefined || registered.condition.quotesEvent) return incident
  const { alert, condition } = registered
  const context = new AlertContext(new Draft(state, now), state, false)
  const { subject } = record
  const isShown = condition.canDescribe?.(context, subject) ?? condition.evaluate(context, subject, record) === 'holds'
  if (!isShown) return incident
  const text = toAlertText(withFlappingNote(condition.describe(context, subject, record), alert, record.flapping))
  return { ...incident, text, annotations: { ...incident.annotations, description: formatAlertText(text) } }
}
