import { expect, test } from 'vitest'
import { night } from '../../../test/sim/power/story.ts'
import { parseMember } from '../pair/records.ts'
import { getRoundState } from '../state/initial.ts'
import { explainOrder, withOrderedStages } from '../ups/order.ts'
import { isLeftToNode } from '../ups/remaining.ts'
import { listOwnPlaces } from './instances.ts'
import { isKeptForLast } from './order.ts'

const PLACE = { host: 'pve3', cluster: 'main', guest: 'lxc/105' }
const MEMBER = { name: 'wd2', version: '1', format: 2, observer: false, intervalMs: 1, problems: [], settings: {} }

/** Returns the state of a leader whose follower runs at `PLACE`, with its disk on `storage`. */
function withFollower(options: Parameters<typeof night>[0], storage = 'local') {
  const { state } = night(options)
  const services = [
    { kind: 'watchdog', providers: [{ ...PLACE, guest: { id: PLACE.guest, storages: [storage] } }] },
    { kind: 'storage', name: 'tank', cluster: 'main', providers: [{ host: 'pve2' }] },
  ]
  const otherPlaces = listOwnPlaces({ ...state, dependencies: { site: { services } } })
  return { ...state, liveRound: { now: { ...getRoundState(state), pair: { otherPlaces } } } }
}

test.each([false, true])('with `stayUp: %s`, the node of another instance goes last and stops it', (stayUp) => {
  const state = withFollower({ ups: { stayUp } })
  expect([isLeftToNode(state, PLACE), isLeftToNode(state, { ...PLACE, guest: 'lxc/106' })]).toEqual([true, false])
  expect(explainOrder(state, withOrderedStages(state, state.policy.ups))).toContain(
    'pve3 goes last, in stage after-last, because it runs another instance of the watchdog.',
  )
})

test('a leader on one of the plan’s hosts spends no battery on an instance in an earlier stage', () => {
  const state = withFollower({ runsHere: 'pve1' })
  expect([isKeptForLast(state, PLACE), isLeftToNode(state, PLACE)]).toEqual([false, false])
})

test('a leader on one of the plan’s hosts keeps an instance in the last stage', () => {
  const stages = [
    { name: 'first', afterMs: 300_000, shedTags: [], hosts: ['pve2'] },
    { name: 'last', afterMs: 900_000, shedTags: [], hosts: ['pve1', 'pve3'] },
  ]
  const state = withFollower({ runsHere: 'pve1', ups: { stages } })
  expect([isKeptForLast(state, PLACE), isLeftToNode(state, PLACE)]).toEqual([true, true])
})

test('the plan itself stops an instance whose disk is on a storage of another host', () => {
  const state = withFollower({}, 'tank')
  expect([isKeptForLast(state, PLACE), isLeftToNode(state, PLACE)]).toEqual([true, false])
})

test('an instance on a UPS of its own does not have to outlast the other hosts', () => {
  const hosts = ['pve1', 'pve2', 'pve3'].map((name) => ({ name, unit: name === 'pve3' ? 'small' : 'large' }))
  expect(isKeptForLast(withFollower({ world: { hosts } }), PLACE)).toBe(false)
})

test('the places of a member that name no host are left out', () => {
  expect(parseMember(JSON.stringify({ ...MEMBER, places: [null, { host: 3 }] }))).toEqual({ ...MEMBER, places: [] })
})
