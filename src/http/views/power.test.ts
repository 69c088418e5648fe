import { expect, test } from 'vitest'
import { HOUR, MINUTE, NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { operationOf } from '../../../test/own-alerts/rig.ts'
import { Draft } from '../../core/state/draft.ts'
import { listOperationViews } from './power.ts'

test('after a reboot with a wrong clock, the end of the off period is shown as it will really happen', () => {
  const allOffAt = { wallMs: NOON.wallMs + HOUR, bootId: 'earlier', monoMs: 0 }
  const draft = new Draft(healthySiteState(), NOON)
  draft.updateProbeRound({ startedAt: NOON })
  draft.put('operations', 'plan-1', operationOf(NOON, { phase: 'holding', allOffAt, holdMs: 10 * MINUTE }))
  expect(listOperationViews(draft.state, NOON)).toMatchObject([{ holdEnds: { inMs: 10 * MINUTE } }])
})
