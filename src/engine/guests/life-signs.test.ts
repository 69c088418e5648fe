import { expect, test } from 'vitest'
import { buildClusterViews, guest as buildGuest, NOW } from '../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { MemoryServiceJournal } from '../../../test/support/engine/service-journal.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import { recordAgentPing } from '../../core/guests/activity.ts'
import { findSignWait } from '../../core/guests/life-signs.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import { addMs, MINUTE_MS } from '../../core/time.ts'
import { ApplicationTracker } from './applications/tracker.ts'
import { LifeSignWatcher } from './life-signs.ts'
import { GuestTracker } from './tracker.ts'

const MODEL = buildClusterModel(buildClusterViews({ guests: [buildGuest(100, 'pve1')] }), NOW)
const AGENT = { agent: true }
const PING = { address: '192.0.2.7', replying: '192.0.2.7' }
const [NODE_ADDRESS, SHARED_ADDRESS] = ['192.0.2.11', '192.0.2.12']
const APPLICATION = { application: 'confirmed' }
const SLEEPY = { ...APPLICATION, downAfterMs: 60 * MINUTE_MS }
const FOUND = { application: 'found' }

/** Returns a guest that has shown these signs for two minutes. */
async function open(signs) {
  let [now, shown] = [NOW, signs]
  const guest = { ...MODEL.guests[0], agent: true, addresses: [signs.address ?? []].flat() }
  const neighbour = { ...guest, id: 'qemu/101', vmid: 101, addresses: [SHARED_ADDRESS] }
  const run = { node: 'pve1', upMs: 1 }
  const journal = new MemoryServiceJournal()
  const state = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
  const checks = signs.application ? [{ id: '80', origin: signs.application, downAfterMs: signs.downAfterMs }] : []
  const deps = {
    journal,
    watch: MODEL,
    signal: {},
    clock: { now: () => now },
    state: () => state,
    model: () => ({ ...MODEL, at: now, guests: [guest, neighbour] }),
    toHoldTarget: () => ({}),
    runsWatchdog: () => false,
    applications: {
      policy: () => ({ guests: new Map([[100, { checks }]]) }),
      listTakenAddresses: () => ({ reserved: new Set([NODE_ADDRESS]), otherClusters: new Set() }),
      facts: () => ({ guestRuns: { [guest.id]: run } }),
    },
    probe: async ({ addresses }, known) => ({
      responded: [...known, ...addresses].filter((each) => [shown.replying].flat().includes(each)).sort(),
    }),
    vms: {
      ping: async () => ({ ok: shown.agent }),
      readNetwork: async () => ({ ok: true, value: { addresses: [shown.address ?? []].flat() } }),
    },
  }
  const tracker = new GuestTracker(deps)
  const applications = new ApplicationTracker(deps, tracker)
  const watcher = new LifeSignWatcher(deps, tracker, applications)
  /** Returns whether the guest is awaited afterwards. */
  async function show(current, minutes = 1) {
    shown = current
    for (let minute = 0; minute < minutes; minute += 1) {
      now = addMs(now, MINUTE_MS)
      tracker.update(guest, ({ record }) => recordAgentPing({ record, observations: {} }, shown.agent, undefined, now))
      const outcome = shown.application ? 'answered' : 'failed'
      applications.observe(guest, { checkedAt: now, health: { 80: { reply: { outcome } } } })
      await watcher.runRound()
    }
    return findSignWait(tracker.getState(guest.id).record, run) !== undefined
  }
  /** The watchdog goes down too, and keeps only what it has stored. */
  function crash() {
    run.failedS = getNodeTimes(deps.model(), 'pve1').nowS + 1
    tracker.reload()
  }
  await show(signs, 2)
  return { guest, run, journal, tracker, show, crash }
}

test.each([AGENT, PING, APPLICATION])(
  'after a crash, a guest that had %j is awaited until that returns',
  async (signs) => {
    const { show, crash } = await open(signs)
    crash()
    expect([await show({}, 60), await show(signs), await show({})]).toEqual([true, false, false])
  },
)

test.each([
  ['it had no sign', {}, {}, false],
  ['it had only a found application', FOUND, {}, false],
  ['it had only an application that may be off', SLEEPY, {}, false],
  ['an application that may be off answers', { ...AGENT, ...SLEEPY }, SLEEPY, false],
  ['its agent is silent beside an application that may be off', { ...AGENT, ...SLEEPY }, {}, true],
  ['a found application answers', { ...AGENT, ...FOUND }, FOUND, false],
  ['one of two signs returns', { ...AGENT, ...PING }, PING, false],
  ['it shows a sign that it did not have', AGENT, PING, true],
  ['it replies at a new address', PING, { address: '192.0.2.8', replying: '192.0.2.8' }, false],
  ['another machine replies at its old address', PING, { ...PING, address: '192.0.2.8' }, true],
])('whether a guest is awaited after a crash if %s', async (_, before, after, isAwaited) => {
  const { show, crash } = await open(before)
  crash()
  expect(await show(after)).toBe(isAwaited)
})

test.each([AGENT, PING, APPLICATION])('the sign %j expires if it has long been missing', async (signs) => {
  const { show, crash } = await open(signs)
  await show({}, 16)
  crash()
  expect(await show({})).toBe(false)
})

test('steady signs of life and short gaps in them cause no writes', async () => {
  const all = { ...AGENT, ...PING, ...APPLICATION }
  const { show, journal } = await open(all)
  const { commits } = journal
  await show({}, 5)
  await show(all, 60)
  expect(journal.commits).toBe(commits)
})

test('a guest is no longer awaited once a person has stopped it', async () => {
  const { show, crash, run } = await open(AGENT)
  crash()
  run.stop = { cause: 'person' }
  expect(await show({})).toBe(false)
})

test('a VM is awaited after its reset', async () => {
  const { show, tracker, guest } = await open(AGENT)
  const counts = { watchdog: 0, probable: 0, recovery: 1 }
  tracker.update(guest, ({ record, observations }) => ({ record: { ...record, counts }, observations }))
  expect([await show({}, 20), await show(AGENT)]).toEqual([true, false])
})

test('a floating address that another machine has taken over does not end the wait', async () => {
  const address = [PING.address, '192.0.2.5']
  const { show, crash } = await open({ ...AGENT, address, replying: address })
  crash()
  expect([await show({ replying: '192.0.2.5' }), await show(PING)]).toEqual([true, false])
})

test.each([NODE_ADDRESS, SHARED_ADDRESS, '2001:db8::7'])('a reply from %s is no sign of life', async (address) => {
  const { show, crash } = await open({ ...AGENT, address, replying: address })
  crash()
  expect(await show({ replying: address })).toBe(true)
})
