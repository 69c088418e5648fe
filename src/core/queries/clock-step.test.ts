import { expect, test } from 'vitest'
import { NOON } from '../../../test/faces/clock.ts'
import { healthySiteState } from '../../../test/faces/situation.ts'
import { discardEvidenceAfterStall } from '../evidence/observe.ts'
import { Draft } from '../state/draft.ts'
import { addMs, HOUR_MS, MINUTE_MS } from '../time.ts'
import { measureSinceMs } from './clock-step.ts'

const setClock = (at, byMs) => ({ ...at, wallMs: at.wallMs + byMs })

function tick(now) {
  const draft = new Draft(healthySiteState(), now)
  discardEvidenceAfterStall(draft)
  return draft.state
}

test.each([
  [40_000, 'up'],
  [HOUR_MS, 'unknown'],
])('a step of %i ms does not count as time, and leaves a host %s', (byMs, verdict) => {
  const stepped = setClock(NOON, byMs)
  const later = { state: tick(stepped), now: addMs(stepped, MINUTE_MS) }
  expect(later.state.liveHosts.pve1?.verdict).toBe(verdict)
  expect(measureSinceMs(later, NOON.wallMs)).toBe(MINUTE_MS)
  expect(measureSinceMs(later, stepped.wallMs)).toBe(MINUTE_MS)
})

test('a step delays nothing that begins after the clock has been set back again', () => {
  const back = setClock(NOON, -HOUR_MS)
  const later = { state: tick(setClock(NOON, HOUR_MS)), now: addMs(back, MINUTE_MS) }
  expect(measureSinceMs(later, back.wallMs)).toBe(MINUTE_MS)
})
