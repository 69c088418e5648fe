import type { Overview, UpsUnitRow } from '../../api/page.ts'
import { formatElapsed } from '../../api/words/ups-plan.ts'
import { ActionButton } from '../actions/button.tsx'
import { POSTPONE_ACTION } from '../actions/catalog.ts'
import { msLeftUntil } from '../data/live.ts'
import { BatteryFigures } from '../overview/ups.tsx'

/** Counts down to the next stage of the power failure plan. */
export function StageCountdown({ overview: { powerFailure, mode } }: { overview: Overview }) {
  const next = powerFailure?.next
  if (next === undefined) return null
  const leftMs = msLeftUntil(next.due)
  return (
    <div class="countdown">
      {leftMs !== undefined && <b role="timer">{formatElapsed(leftMs)}</b>}
      {leftMs !== undefined && <ActionButton action={POSTPONE_ACTION} />}
      <p>
        {next.sentence} {mode.state === 'paused' && 'Recovery is paused, but that does not stop this shutdown.'}
      </p>
    </div>
  )
}

export function Battery({ unit, isNamed }: { unit: UpsUnitRow; isNamed: boolean }) {
  return (
    <div class="tight">
      {isNamed && <b>{unit.name}</b>}
      <BatteryFigures unit={unit} />
    </div>
  )
}
