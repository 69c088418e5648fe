import type { Incident, Silence } from '../../../core/alert-catalog/types.ts'
import { isStoredIncident, type NewIncident } from '../../../core/alerts/incidents/incident.ts'
import type { MuteCause } from '../../../core/alerts/routing/muting.ts'
import { toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import {
  isCoveredByProblemSilence,
  type ProblemSilencePlan,
  planProblemSilence,
  readCausePhase,
} from '../../../core/problems/silences.ts'
import { withCurrentTexts } from '../descriptions.ts'
import { getSiteSnapshot } from '../problems/records.ts'
import type { AlertTransaction } from '../transaction-runner.ts'

// This file applies the silences on problems, which follow a cause instead of matching labels.

export const MAX_EXAMINED_ALERTS = 1_000
export const MAX_TIMELINE_ENTRIES = 50

/** Plans the silence on the problem of an alert, for the dialog and for the order. */
export function planSilence(tx: AlertTransaction, alertId: number): ProblemSilencePlan | undefined {
  const snapshot = getSiteSnapshot(tx)
  const firing = withCurrentTexts(tx.setup, tx.rows.firingIncidents(0, MAX_EXAMINED_ALERTS))
  return snapshot && planProblemSilence(snapshot.context, firing, tx.rows.silences(tx.nowMs), alertId)
}

/** Returns what mutes an incident. A silence, also one on its problem, outranks an inhibition. */
export function findMuteCause(tx: AlertTransaction, incident: Incident | NewIncident): MuteCause | undefined {
  const cause = tx.muting.findMuteCause(tx.rows, incident, tx.nowMs)
  const silence = cause?.kind === 'silence' ? undefined : findProblemSilence(tx, incident)
  return silence === undefined ? cause : { kind: 'silence', silence }
}

function findProblemSilence(tx: AlertTransaction, incident: Incident | NewIncident): Silence | undefined {
  const silences = tx.muting.listProblemSilences(tx.nowMs)
  const snapshot = silences.length === 0 ? undefined : getSiteSnapshot(tx)
  if (snapshot === undefined) return undefined
  const alert = toProblemAlert({ id: 0, ...incident }, snapshot.context)
  const worsenedMs = findWorsenedMs(tx, incident)
  return silences.find(({ id, problem, startsMs }) =>
    isCoveredByProblemSilence(snapshot, problem, alert, {
      phase: tx.muting.causePhases.get({ id, seen: readCausePhase(snapshot.causes, problem) }),
      wasCovered: incident.muted?.by === 'silence' && incident.muted.id === id,
      hasWorsened: worsenedMs !== undefined && worsenedMs > startsMs,
    }),
  )
}

function findWorsenedMs({ rows }: AlertTransaction, incident: Incident | NewIncident): number | undefined {
  if (!isStoredIncident(incident)) return undefined
  return rows.timeline(incident.id, MAX_TIMELINE_ENTRIES).findLast(({ kind }) => kind === 'escalated')?.atMs
}

/** Follows the causes of the silenced problems, and returns true if one of them has entered another phase. */
export function followSilencedCauses(tx: AlertTransaction): boolean {
  const silences = tx.muting.listProblemSilences(tx.nowMs)
  const causes = (silences.length === 0 ? undefined : getSiteSnapshot(tx)?.causes) ?? []
  const readings = silences.map(({ id, problem }) => ({ id, seen: readCausePhase(causes, problem) }))
  return tx.muting.causePhases.follow(readings, tx.nowMs)
}
