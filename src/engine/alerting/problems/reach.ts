import type { Incident } from '../../../core/alert-catalog/types.ts'
import { decidesRestart, selectReach } from '../../../core/alerts/incidents/reach.ts'
import { isUrgentRole } from '../../../core/problems/grouping/members.ts'
import { withCurrentTexts } from '../descriptions.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { listReceivers } from './messages.ts'
import { findIncidentProblem } from './records.ts'

/**
 * Lists the alerts that an acknowledgement of `named`, or its undo, reaches, with their current titles. The dialog, the
 * order and its reply all use this list. Some of them may be acknowledged already.
 */
export function listReach(tx: AlertTransaction, named: Incident): readonly Incident[] {
  const ids = findIncidentProblem(tx, named)?.members.flatMap(({ id, left }) => (left ? [] : id)) ?? []
  return withCurrentTexts(tx.setup, selectReach(tx.setup.site?.().state, named, tx.rows.incidents(ids)))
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
  const reach = new Map(named.flatMap((incident) => listReach(tx, incident)).map((each) => [each.id, each]))
  return [...reach.values()].filter(isKnown)
}
