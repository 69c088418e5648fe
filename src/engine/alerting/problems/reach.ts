import type { Incident } from '../../../core/alert-catalog/types.ts'
import { decidesRestart, selectReach } from '../../../core/alerts/incidents/reach.ts'
import { isUrgentRole } from '../../../core/problems/grouping/members.ts'
import { findListedGroup } from '../../../core/problems/list.ts'
import { withCurrentTexts } from '../descriptions.ts'
import { MAX_EXAMINED_ALERTS } from '../intake/problem-silences.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { listReceivers } from './messages.ts'
import { findIncidentProblem, getSiteSnapshot } from './records.ts'

/**
 * Lists the alerts that an acknowledgement of `named`, or its undo, reaches, with their current titles: those of its problem
 * on the page. The dialog, the order and its reply all use this list. Some of them may be acknowledged already.
 */
export function listReach(tx: AlertTransaction, named: Incident): readonly Incident[] {
  const { context } = getSiteSnapshot(tx) ?? {}
  const firing = tx.rows.firingIncidents(0, MAX_EXAMINED_ALERTS)
  const { members = [] } = (context && findListedGroup(context, firing, tx.rows.silences(tx.nowMs), named.id)) ?? {}
  return loadReach(
    tx,
    named,
    members.flatMap(({ alert }) => alert.id ?? []),
  )
}

/** A message can combine problems that the page lists separately, such as two hosts that have failed together. */
export function listMessageReach(tx: AlertTransaction, named: Incident): readonly Incident[] {
  const { members = [] } = findIncidentProblem(tx, named) ?? {}
  return loadReach(
    tx,
    named,
    members.flatMap(({ id, left }) => (left ? [] : id)),
  )
}

function loadReach(tx: AlertTransaction, named: Incident, memberIds: readonly number[]): readonly Incident[] {
  return withCurrentTexts(tx.setup, selectReach(tx.setup.site?.().state, named, tx.rows.incidents(memberIds)))
}

/**
 * Lists what "Acknowledge" under a message reaches. `offered` are the firing alerts for which the button was made. It has
 * no dialog, so it leaves out what its channel does not get, a later turn for the worse, and the announced restart of a
 * guest that the message is not about.
 */
export function listButtonReach(tx: AlertTransaction, offered: readonly Incident[], channel: string): Incident[] {
  const state = tx.setup.site?.().state
  const named = offered.filter((incident, index) => index === 0 || !decidesRestart(state, incident))
  const isKnown = (incident: Incident) => {
    if (offered.some(({ id }) => id === incident.id)) return true
    const { cause, members = [] } = findIncidentProblem(tx, incident) ?? {}
    const isWorse = cause?.kind !== 'group' && members.some((each) => each.id === incident.id && isUrgentRole(each))
    const hasChannel = (receiver: string) => tx.setup.receiver(receiver)?.chain.flat().includes(channel)
    return !isWorse && listReceivers(tx, incident, true).some(hasChannel)
  }
  const reach = new Map(named.flatMap((incident) => listMessageReach(tx, incident)).map((each) => [each.id, each]))
  return [...reach.values()].filter(isKnown)
}
