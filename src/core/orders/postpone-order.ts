import { activePowerOutage, isAnyUpsOnBattery } from '../queries/supply.ts'
import type { Draft } from '../state/draft.ts'
import type { OperatorRequest, State } from '../state/types.ts'
import { OutageEditor } from '../ups/outage-editor.ts'
import { computePostponement, describePostponement } from '../ups/timing/postpone.ts'
import { refuseOperatorRequest, respondToOperator } from './respond.ts'

/** Postpones the next shutdown stage of the current power failure. */
export function handlePostponeRequest(draft: Draft, order: Extract<OperatorRequest, { order: 'postpone' }>): void {
  const { state, now } = draft
  const { ups } = state.policy
  const outage = activePowerOutage(state)
  if (ups === undefined || outage?.phase !== 'on-battery') {
    const sentence = isAnyUpsOnBattery(state, now)
      ? 'The UPS has only just gone on battery, and the power failure plan has not started yet. Try again in a moment.'
      : 'No UPS is on battery, so there is nothing to postpone.'
    return refuseOperatorRequest(draft, order, 'no-power-failure', sentence)
  }
  const postponement = computePostponement(state, outage, now, order.forMs)
  if (!postponement.ok) return refuseOperatorRequest(draft, order, postponement.code, postponement.sentence)
  const dryRunNote = outage.dryRun ? ' The watchdog is in dry-run mode, so the shutdown will only be reported.' : ''
  const sentence = `${describePostponement(postponement, order.forMs)}${dryRunNote}`
  const editor = new OutageEditor(draft, ups, outage)
  editor.set({ stages: postponement.stages })
  editor.report('power-stage-postponed', `${order.by}: ${sentence}`)
  editor.save()
  respondToOperator(draft, true, 'postponed', sentence)
}

/**
 * Returns a warning that pausing recovery does not prevent a shutdown during a power failure. The warning appears in
 * the preview of a pause request and in the response.
 */
export function listPauseWarnings({ policy }: State): string[] {
  if (policy.ups === undefined) return []
  return [
    'Pausing does not prevent hosts from being shut down during a power failure. To delay the shutdown, use Postpone on the web page or `proxmox-watchdog ups postpone DURATION`.',
  ]
}
