import type { Overview, UpsUnitRow } from '../../api/page.ts'
import { formatElapsed } from '../../api/text/ups-plan.ts'
import { ActionButton } from '../actions/button.tsx'
import { POSTPONE_ACTION } from '../actions/catalog.ts'
import { getRemainingMs } from '../data/live.ts'
import { BatteryStats } from '../overview/ups.tsx'

/** Shows a countdown to the next shutdown stage of the power failure plan. */
export function StageCountdown({ overview: { powerFailure, mode } }: { overview: Overview }) {
  const next = powerFailure?.next
  if (next === undefined) return null
  const remainingMs = getRemainingMs(next.due)
  return (
    <div class="countdown">
      {remainingMs !== undefined && <b role="timer">{formatElapsed(remainingMs)}</b>}
      {remainingMs !== undefined && <ActionButton action={POSTPONE_ACTION} />}
      <p>
        {next.sentence} {mode.state === 'paused' && 'The shutdown will go ahead even though recovery is paused.'}
      </p>
    </div>
  )
}

export function Battery({ unit, showName }: { unit: UpsUnitRow; showName: boolean }) {
  return (
    <div class="tight">
      {showName && <b>{unit.name}</b>}
      <BatteryStats unit={unit} />
    </div>
  )
}
