import { expect, it } from 'vitest'
import { ago, MINUTE, NOON, SECOND } from '../../../test/faces/clock.ts'
import { calm, hostNow, stripNow } from '../../../test/faces/situation.ts'
import { decide } from '../decide.ts'
import type { HostNow, HostRecord } from '../state/types.ts'

/** pve2 answers between two readings of 0 W. */
function isSuspected(record: Partial<HostRecord>, seen: Partial<HostNow> = {}, state: 'on' | 'off' = 'on'): boolean {
  const before = calm({
    hosts: { pve2: { host: 'pve2', cycleTimes: [], ...record } },
    hostsNow: { ...calm().hostsNow, pve2: { ...hostNow('pve2', 'up'), ...seen } },
    devicesNow: { strip: stripNow({ readings: { 1: { state, watts: 0, at: ago(20 * SECOND) } } }) },
  })
  const { events } = decide(
    before,
    { kind: 'device-read', device: 'strip', readings: { 1: { state, watts: 0, at: NOON } } },
    NOON,
  )
  return events.some(({ code }) => code === 'mapping-suspect')
}

it('0 W proves nothing shortly after the outlet was turned on', () => {
  expect(isSuspected({ bootGraceUntil: ago(-MINUTE) })).toBe(false)
  expect(isSuspected({ backAt: ago(5 * MINUTE) })).toBe(false)
})

it('0 W proves nothing shortly after the host was started by its button', () => {
  expect(isSuspected({}, { verdictSince: ago(5 * MINUTE) })).toBe(false)
})

it('0 W shows a wrong outlet once the meter has had time', () => {
  expect(isSuspected({})).toBe(true)
  expect(isSuspected({ backAt: ago(16 * MINUTE) }, { verdictSince: ago(16 * MINUTE) })).toBe(true)
})

it('a relay that is off shows a wrong outlet at once', () => {
  expect(isSuspected({ backAt: ago(MINUTE) }, {}, 'off')).toBe(true)
})

it('the first reply after an ON starts the time that the meter is given', () => {
  const booting = calm({ hosts: { pve2: { host: 'pve2', cycleTimes: [], bootGraceUntil: ago(-MINUTE) } } })
  expect(decide(booting, { kind: 'wake' }, NOON).state.hosts.pve2).toMatchObject({ backAt: NOON })
})
