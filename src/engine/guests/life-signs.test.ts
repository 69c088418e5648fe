import { expect, test } from 'vitest'
import { buildClusterViews, guest as buildGuest, NOW } from '../../../test/support/core/cluster/lab.ts'
import { POLICY } from '../../../test/support/engine/fakes.ts'
import { MemoryServiceJournal } from '../../../test/support/engine/service-journal.ts'
import { buildClusterModel } from '../../core/cluster/model.ts'
import { getNodeTimes } from '../../core/cluster/node-times.ts'
import { recordAgentPing } from '../../core/guests/activity.ts'
import { findSignWait } from '../../core/guests/life-signs.ts'
import { measurePausesS } from '../../core/state/features/guests.ts'
import { EMPTY_SNAPSHOT, initialState } from '../../core/state/initial.ts'
import { addMs, MINUTE_MS } from '../../core/time.ts'
import { ApplicationTracker } from './applications/tracker.ts'
import { LifeSignWatcher } from './life-signs.ts'
import { GuestTracker } from './tracker.ts'

const MODEL = buildClusterModel(buildClusterViews({ guests: [buildGuest(100, 'pve1', { uptimeS: 600 })] }), NOW)
const AGENT = { agent: true }
const PING = { address: '192.0.2.7', replying: '192.0.2.7' }
const [NODE_ADDRESS, SHARED_ADDRESS] = ['192.0.2.11', '192.0.2.12']
const DOCKER_ADDRESS = '172.17.0.1'
const MAINTENANCE = { isInMaintenance: true }
const APPLICATION = { application: 'ring' }
const SLEEPY = { ...APPLICATION, downAfterMs: 60 * MINUTE_MS }
const FOUND = { application: 'undecided' }

/** Returns a guest that has shown these signs for two minutes. */
async function open(signs, fields = {}) {
  let [now, shown] = [NOW, signs]
  const addresses = [signs.address ?? []].flat()
  const guest = { ...MODEL.guests[0], agent: true, addresses, cardAddresses: addresses, ...fields }
  const pinged = new Set()
  const neighbour = { ...guest, id: 'qemu/101', vmid: 101, addresses: [SHARED_ADDRESS], cardAddresses: [] }
  const run = { node: 'pve1', upMs: 1 }
  const journal = new MemoryServiceJournal()
  const state = initialState(EMPTY_SNAPSHOT, POLICY, NOW)
  const checks = signs.application
    ? [{ id: '80', path: '/', choice: signs.application, downAfterMs: signs.downAfterMs }]
    : []
  const deps = {
    journal,
    watch: MODEL,
    signal: {},
    clock: { now: () => now },
    state: () => state,
    model: () => ({ ...MODEL, at: now, guests: [guest, neighbour] }),
    toHoldTarget: () => ({}),
    dispatch() {},
    runsWatchdog: () => false,
    applications: {
      policy: () => ({ guests: new Map([[100, { checks }]]) }),
      listTakenAddresses: () => ({ reserved: new Set([NODE_ADDRESS]), otherClusters: new Set() }),
      facts: () => ({ guestRuns: { [guest.id]: run }, nodesExpectedDown: shown.isInMaintenance ? [guest.node] : [] }),
    },
    async probe(target) {
      for (const address of target.addresses) pinged.add(address)
      const probed = shown.isPingBroken ? [] : target.addresses
      const responded = probed.filter((each) => [shown.replying].flat().includes(each)).sort()
      return { responded, unresponsive: probed.filter((each) => !responded.includes(each)) }
    },
    vms: {
      ping: async () => ({ ok: shown.agent, code: shown.agentError }),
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
      const outcome = shown.application ? 'answered' : (shown.outcome ?? 'failed')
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
  const getRecord = () => tracker.getState(guest.id).record
  function countPausedMinutes() {
    const { nowS } = getNodeTimes(deps.model(), 'pve1')
    return Math.round(measurePausesS(findSignWait(getRecord(), run), nowS) / 60)
  }
  /** Stores a ping whose address has not been confirmed. */
  function storeUnconfirmedPing(address) {
    const old = { ...getRecord().signs, kinds: ['agent', 'ping'], address, isOwnAddress: false }
    tracker.update(guest, ({ record, observations }) => ({ record: { ...record, signs: old }, observations }))
    tracker.save()
  }
  return { guest, run, pinged, getRecord, countPausedMinutes, storeUnconfirmedPing, journal, tracker, show, crash }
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

test('only the addresses of a guest’s own cards are pinged, before and after a crash', async () => {
  const { show, crash, pinged } = await open({ ...AGENT, ...PING }, { addresses: [DOCKER_ADDRESS, PING.address] })
  crash()
  expect(await show({ replying: DOCKER_ADDRESS })).toBe(true)
  expect([...pinged]).toEqual([PING.address])
})

test('a VM with only a passed-through card is pinged at the address that it reports', async () => {
  const { show, crash } = await open(PING, { macs: [], cardAddresses: [] })
  crash()
  expect([await show({}), await show({ replying: PING.address })]).toEqual([true, false])
})

test('a Docker address that was stored unconfirmed is forgotten at once', async () => {
  const { show, storeUnconfirmedPing, getRecord } = await open(AGENT, { addresses: [DOCKER_ADDRESS] })
  storeUnconfirmedPing(DOCKER_ADDRESS)
  await show(AGENT)
  expect(getRecord().signs).toMatchObject({ kinds: ['agent'], address: undefined })
})

test.each([
  [DOCKER_ADDRESS, 0, true],
  [PING.address, 1, false],
])(
  'if %s was stored unconfirmed, whether a VM that loses its agent %i min later is awaited: %s',
  async (address, minutes, isAwaited) => {
    const { guest, show, crash, storeUnconfirmedPing } = await open({ ...AGENT, ...PING })
    storeUnconfirmedPing(address)
    await show({ ...AGENT, ...PING }, minutes)
    Object.assign(guest, { addresses: [], cardAddresses: [] })
    crash()
    expect(await show({ replying: address })).toBe(isAwaited)
  },
)

test.each([
  ['its applications are excused', 20, APPLICATION, MAINTENANCE],
  ['its applications cannot be probed', 20, APPLICATION, { outcome: 'unknown' }],
  ['its agent may not be asked', 20, AGENT, { agentError: 'forbidden' }],
  ['no ping can be sent', 20, PING, { isPingBroken: true }],
  ['its agent is asked during maintenance', 0, { ...AGENT, ...APPLICATION }, MAINTENANCE],
  ['the request to its agent times out', 0, AGENT, { agentError: 'timeout' }],
])(
  'if %s, the wait for a guest pauses for %i of 20 minutes, across a restart',
  async (_, minutes, signs, meanwhile) => {
    const { show, crash, tracker, countPausedMinutes } = await open(signs)
    crash()
    await show(meanwhile, 10)
    tracker.reload()
    await show(meanwhile, 10)
    await show({}, 5)
    expect(countPausedMinutes()).toBe(minutes)
    crash()
    expect(countPausedMinutes()).toBe(0)
    expect(await show(signs)).toBe(false)
  },
)

test('the wait goes on for a guest that comes up without a usable address', async () => {
  const { show, crash, countPausedMinutes } = await open(PING)
  crash()
  await show({ address: '2001:db8::7' }, 5)
  expect(countPausedMinutes()).toBe(0)
})
