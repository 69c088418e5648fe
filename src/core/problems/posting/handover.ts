import type { Incident } from '../../alert-catalog/types.ts'
import { findAlertCondition } from '../../alerts/own/catalog.ts'
import { getMeta, getRoundState } from '../../state/initial.ts'
import type { State } from '../../state/types.ts'

// This file is not in core/pair, which a single instance does not load.

/** Reports whether another running instance has taken over while an incident was open, and has raised its alert again. */
export function wasInheritedByLeader(state: State, incident: Incident): boolean {
  const { takeovers = [], successor = '' } = getMeta(state)
  const takeoverMs = takeovers.at(-1)?.wallMs
  // A leader that restarts is a follower at first, and must not take its own takeover for that of another.
  if (takeoverMs === undefined || !Object.hasOwn(getRoundState(state).pair?.vantages ?? {}, successor)) return false
  const { labels, startsMs, endsMs = Number.POSITIVE_INFINITY } = incident
  if (findAlertCondition(labels.alertname ?? '')?.alert.isReportedOnce) return false
  return startsMs < takeoverMs && takeoverMs <= endsMs
}
