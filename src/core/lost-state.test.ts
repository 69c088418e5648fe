import { expect, test } from 'vitest'
import { POLICY } from '../../test/faces/situation.ts'
import { applyChanges } from '../../test/support/core/apply-changes.ts'
import { decide } from './decide.ts'
import { EMPTY_SNAPSHOT, initialState } from './state/initial.ts'
import type { Policy } from './state/policy.ts'
import type { Input, LoadedBreadcrumb, State } from './state/types.ts'

const at = (monoMs: number) => ({ wallMs: 1_000_000 + monoMs, bootId: 'boot', monoMs })

const HOSTLESS: Policy = {
  ...POLICY,
  cycleSpacingMs: 60_000,
  standbyWatts: 5,
  hosts: [],
  references: [],
  devices: [{ name: 'strip', driver: 'kasa', slowestCommandMs: 10_000, outlets: [{ outlet: '1', protected: false }] }],
}

const breadcrumb = (part: Partial<LoadedBreadcrumb>): LoadedBreadcrumb => ({
  operation: 'plan-41',
  target: 'pve1',
  device: 'strip',
  outlet: '1',
  reason: 'pve1 is down',
  offAt: at(-60_000),
  holdMs: 600_000,
  ...part,
})

const step = (state: State, input: Input, monoMs: number): State =>
  applyChanges(state, decide(state, input, at(monoMs)).changes)

function started(...breadcrumbs: readonly LoadedBreadcrumb[]): State {
  const input: Input = { kind: 'started', breadcrumbs, stateLossReason: 'The state was lost.' }
  return step(initialState(EMPTY_SNAPSHOT, HOSTLESS, at(0)), input, 0)
}

test('a device timer that may be running is disarmed before the breadcrumb is removed', () => {
  const state = started(breadcrumb({}))
  const operation = state.operations['plan-41']
  expect(operation?.outlets[0]?.timerArmed).toBe('yes')
})

test('the ID of a breadcrumb is not reused for another power operation', () => {
  const breadcrumbs = [
    breadcrumb({}),
    breadcrumb({ operation: 'plan-1000', device: 'gone' }),
    breadcrumb({ operation: 'odd', outlet: '2' }),
  ]
  const state = started(...breadcrumbs)
  expect(Object.keys(state.operations).sort()).toEqual(['odd', 'plan-41'])
  expect(state.meta.meta?.nextId).toBeGreaterThan(1000)
})

test('an outlet that was found off before its breadcrumb was read is still turned on', () => {
  const snapshot = initialState(EMPTY_SNAPSHOT, HOSTLESS, at(0))
  const begun = step(snapshot, { kind: 'started', breadcrumbs: [], unreadBreadcrumbs: { lastId: 41 } }, 0)
  expect(begun.meta.meta?.nextId).toBe(42)
  expect(begun.liveRound.now?.hasUnreadBreadcrumbs).toBe(true)
  const person = (monoMs: number): State => ({
    ...begun,
    outlets: { 'strip/1': { key: 'strip/1', lastState: 'off', manuallyOffSince: at(monoMs) } },
  })
  const found: Input = { kind: 'marks-found', breadcrumbs: [breadcrumb({})] }
  const paid = step(person(5_000), found, 10_000)
  expect(paid.liveRound.now?.hasUnreadBreadcrumbs).toBe(false)
  expect(Object.keys(paid.operations)).toEqual(['plan-41'])
  expect(paid.outlets['strip/1']?.manuallyOffSince).toBeUndefined()
  // An outlet that a person turned off before this process started was already known to the process that left the
  // breadcrumb.
  expect(step(person(-5_000), found, 10_000).operations).toEqual({})
})
