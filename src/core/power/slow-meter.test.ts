import { expect, it } from 'vitest'
import { ago, MINUTE, NOON, SECOND } from '../../../test/faces/clock.ts'
import { healthySiteState, hostNow, stripNow } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import type { HostRecord, LiveHostState } from '../state/types.ts'

/** Reports whether the mapping becomes suspect when pve2 replies between two readings of 0 W. */
function isSuspected(
  record: Partial<HostRecord>,
  seen: Partial<LiveHostState> = {},
  state: 'on' | 'off' = 'on',
): boolean {
  const before = healthySiteState({
    hosts: { pve2: { host: 'pve2', cycleTimes: [], ...record } },
    liveHosts: { ...healthySiteState().liveHosts, pve2: { ...hostNow('pve2', 'up'), ...seen } },
    liveDevices: { strip: stripNow({ readings: { 1: { state, watts: 0, at: ago(20 * SECOND) } } }) },
  })
  const { events } = decide(
    before,
    { kind: 'device-read', device: 'strip', readings: { 1: { state, watts: 0, at: NOON } } },
    NOON,
  )
  return events.some(({ code }) => code === 'mapping-suspect')
}

it('a reading of 0 W is ignored shortly after the outlet was turned on', () => {
  expect(isSuspected({ bootGraceUntil: ago(-MINUTE) })).toBe(false)
  expect(isSuspected({ backAt: ago(5 * MINUTE) })).toBe(false)
})

it('a reading of 0 W is ignored shortly after the host was started by its button', () => {
  expect(isSuspected({}, { verdictSince: ago(5 * MINUTE) })).toBe(false)
})

it('a reading of 0 W makes the mapping suspect once the meter has had time to update', () => {
  expect(isSuspected({})).toBe(true)
  expect(isSuspected({ backAt: ago(16 * MINUTE) }, { verdictSince: ago(16 * MINUTE) })).toBe(true)
})

it('a relay that is off makes the mapping of a running host suspect at once', () => {
  expect(isSuspected({ backAt: ago(MINUTE) }, {}, 'off')).toBe(true)
})

it('the wait for the meter counts from the host’s first reply after an ON', () => {
  const booting = healthySiteState({ hosts: { pve2: { host: 'pve2', cycleTimes: [], bootGraceUntil: ago(-MINUTE) } } })
  expect(decide(booting, { kind: 'wake' }, NOON).state.hosts.pve2).toMatchObject({ backAt: NOON })
})
