import { expect, test } from 'vitest'
import { listActiveHolds } from '../../src/core/actions/holds.ts'
import { decide } from '../../src/core/decide.ts'
import type { PowerRequest } from '../../src/core/state/features/power.ts'
import type { State } from '../../src/core/state/types.ts'
import { NOON } from '../faces/clock.ts'
import { healthySiteState } from '../faces/situation.ts'
import { onBattery } from '../faces/ups-situation.ts'

const patchingHeld = (state: State, host: string) => listActiveHolds(state, 'patching', { host }, NOON)[0]?.sentence

test('no guest is patched on battery', () => {
  expect(patchingHeld(healthySiteState(), 'pve1')).toBeUndefined()
  expect(patchingHeld(onBattery(healthySiteState()), 'pve1')).toContain('power failure')
})

test('maintenance suspends patching for the guests of that host, and a host update suspends it for all guests', () => {
  const order = { order: 'maintenance', host: 'pve2', forMs: 60_000, reason: 'a disk', by: 'cli:anna' } as const
  const { state } = decide(healthySiteState(), { kind: 'operator', order }, NOON)
  expect(patchingHeld(state, 'pve1')).toBeUndefined()
  expect(patchingHeld(state, 'pve2')).toBe('pve2 is in maintenance (started by cli:anna, reason: a disk).')
  const update = { ...Object.values(state.requests)[0], purpose: 'update' } as PowerRequest
  expect(patchingHeld({ ...state, requests: { update } }, 'pve1')).toContain('is being updated')
})
