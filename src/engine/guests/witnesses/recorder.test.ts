import { expect, test } from 'vitest'
import { buildClusterViews, guest as buildGuest, NOW } from '../../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../../test/support/engine/fakes.ts'
import { buildClusterModel } from '../../../core/cluster/model.ts'
import { decide } from '../../../core/decide.ts'
import { findWitnessesToAsk } from '../../../core/evidence/guest-replies.ts'
import { MAX_WITNESSES } from '../../../core/guests/witnesses.ts'
import { EMPTY_APPLICATION_RECORD } from '../../../core/state/features/applications.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../../core/state/initial.ts'
import { addMs, DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { WitnessRecorder } from './recorder.ts'

const MODEL = buildClusterModel(buildClusterViews({ guests: [buildGuest(100, 'pve1', { uptimeS: 600 })] }), NOW)
const NO_APPLICATIONS = { policy: { checks: [] }, record: EMPTY_APPLICATION_RECORD, observations: { health: {} } }

/** All guests run on pve1, and reply to pings while `isReplying` is set. */
function open(count: number) {
  const guests = Array.from({ length: count }, (_, index) => {
    const addresses = [`10.0.${index >> 8}.${index & 255}`]
    return { ...MODEL.guests[0], id: `qemu/${100 + index}`, vmid: 100 + index, addresses, cardAddresses: addresses }
  })
  const rig = {
    guests,
    now: NOW,
    state: initialState(EMPTY_SNAPSHOT, POLICY, NOW),
    isReplying: true,
    writeCount: 0,
    listIds: () => rig.state.hosts.pve1?.witnesses?.list.map(({ guest }) => guest) ?? [],
    recordAfter(ms: number) {
      rig.now = addMs(rig.now, ms)
      const model = { ...MODEL, cluster: 'main', at: rig.now, guests }
      recorder.record({ state: rig.state, model, facts: {}, toHoldTarget: () => ({}), assess: () => ({}) })
    },
  }
  const dispatch = (input) => {
    rig.writeCount += 1
    rig.state = decide(rig.state, input, rig.now).state
  }
  const getPingedAddress = (id) => (rig.isReplying ? guests.find((each) => each.id === id).addresses[0] : undefined)
  const recorder = new WitnessRecorder({ signal: {}, dispatch }, { get: () => NO_APPLICATIONS }, { getPingedAddress })
  return rig
}

test('a node with very many guests keeps only a few witnesses, and those with "Start at boot" go first', () => {
  const rig = open(5_000)
  rig.guests.at(-1).onboot = true
  rig.recordAfter(0)
  expect(rig.listIds()).toHaveLength(MAX_WITNESSES)
  expect(rig.listIds()[0]).toBe('qemu/5099')
})

test('unchanged witnesses are written only once a day', () => {
  const rig = open(3)
  for (let hour = 0; hour < 48; hour += 1) rig.recordAfter(HOUR_MS)
  expect(rig.writeCount).toBe(2)
})

test('a witness ends after ten minutes of silence, but not while its guest cannot be read', () => {
  const rig = open(2)
  rig.recordAfter(0)
  rig.isReplying = false
  rig.guests[1].running = undefined
  for (const minutes of [1, 9]) rig.recordAfter(minutes * MINUTE_MS)
  expect(rig.listIds()).toEqual(['qemu/100', 'qemu/101'])
  rig.recordAfter(MINUTE_MS)
  expect(rig.listIds()).toEqual(['qemu/101'])
})

test('a witness ends as soon as its guest has a second address', () => {
  const rig = open(1)
  rig.recordAfter(0)
  rig.guests[0].cardAddresses = ['10.0.0.0', '10.0.0.200']
  rig.recordAfter(MINUTE_MS)
  expect(rig.listIds()).toEqual([])
})

test('witnesses that have not responded for two days are no longer asked', () => {
  const rig = open(1)
  rig.recordAfter(0)
  const state = { ...rig.state, liveHosts: { pve1: { failures: 1 } } }
  const askAfter = (days: number) => findWitnessesToAsk(state, POLICY.hosts[0], true, addMs(NOW, days * DAY_MS))
  expect([askAfter(1.9)?.list.length, askAfter(2)]).toEqual([1, undefined])
})

test('the guests of the watchdog’s own node are not asked, because they reply even through a dead network card', () => {
  const rig = open(1)
  rig.recordAfter(0)
  const ask = (runsHere: boolean) => {
    const host = { ...POLICY.hosts[0], runsHere }
    const state = { ...rig.state, policy: { ...POLICY, hosts: [host] }, liveHosts: { pve1: { failures: 1 } } }
    return findWitnessesToAsk(state, host, true, NOW)
  }
  expect([ask(false)?.list.length, ask(true)]).toEqual([1, undefined])
})
