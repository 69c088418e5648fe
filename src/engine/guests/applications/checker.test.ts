import { expect, test } from 'vitest'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { toApplicationPolicy } from '../../../config/applications.ts'
import { collectRestartEvidence } from '../../../core/guests/applications/restart-evidence.ts'
import { addMs, HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { ApplicationChecker } from './checker.ts'
import { ApplicationTracker } from './tracker.ts'

const REFUSED = { outcome: 'failed', isReachable: true }
const MUTE = { ...REFUSED, isConnected: true }
const TIMEOUT = { ...MUTE, isTimeout: true }
const OK = { ...MUTE, outcome: 'answered', httpStatus: 200 }

/** Returns a VM with a confirmed application that has just answered. `reply` is that of its port. */
async function open(fields = {}, checks = []) {
  const application = { ...JELLYFIN, choice: 'ring', ...fields }
  const guest = {
    id: 'qemu/100',
    vmid: 100,
    node: 'pve1',
    running: true,
    onboot: true,
    tags: [],
    addresses: [],
    row: { uptimeS: 900_000 },
    ageMs: 0,
  }
  const state = {
    ...healthySiteState(),
    guestApplications: { [guest.id]: { ...GUEST.record, applications: [application] } },
  }
  const model = { cluster: 'main', trusted: true, guests: [guest], nodes: [], tasks: [], storages: [], sections: {} }
  const site = { now: GUEST.now, reply: () => OK, otherPorts: {}, probedPorts: [], mode: 'snapshot', writes: 0 }
  function respond({ port, protocol }) {
    site.probedPorts.push(port)
    return port === application.port ? site.reply(protocol) : (site.otherPorts[port] ?? REFUSED)
  }
  function write([{ key, value }]) {
    state.guestApplications[key] = value
    site.writes += 1
    return true
  }
  const deps = {
    clock: { now: () => site.now },
    watch: { cluster: 'main' },
    state: () => state,
    model: () => ({ ...model, at: site.now }),
    toHoldTarget: () => ({}),
    journal: { write },
    vms: {
      readNetwork: async () => ({ ok: true, value: { addresses: ['192.0.2.9'] } }),
      readBackupMode: async () => site.mode,
    },
    applications: {
      policy: () => toApplicationPolicy({ discover: true, guests: [{ vmid: 100, checks }] }, 'main'),
      facts: () => ({}),
      listTakenAddresses: () => ({ reserved: new Set(), otherClusters: new Set() }),
      probe: async (targets) => new Map(targets.map((target) => [target, respond(target)])),
      readTitle: async () => '',
    },
  }
  const getState = () => ({ record: { resets: [] }, observations: {} })
  const tracker = new ApplicationTracker(deps, { keyOf: (id) => id, getState, report() {} })
  const checker = new ApplicationChecker(deps, tracker)
  /** Returns the application's status after that many minutes. */
  async function pass(minutes: number) {
    for (let minute = 0; minute < minutes; minute += 1) {
      site.now = addMs(site.now, MINUTE_MS)
      guest.row.uptimeS += 60
      await checker.runRound(tracker.getSurroundings())
      tracker.save()
    }
    return tracker.describe(guest).applications.find(({ id }) => id === application.id)
  }
  function backUp(reply, upid = 'first') {
    model.tasks = [{ upid, type: 'vzdump', node: 'pve1', id: '' }]
    guest.lock = 'backup'
    site.reply = () => reply
  }
  const countProbes = (port: number) => site.probedPorts.filter((each) => each === port).length
  const restartEvidence = () =>
    collectRestartEvidence(tracker.get(guest), tracker.createRestartContext(tracker.getSurroundings()))
  await pass(1)
  return Object.assign(site, { guest, tracker, pass, backUp, countProbes, restartEvidence })
}

test('port 7777 is not scanned, but an application that was found there stays watched', async () => {
  expect((await open()).countProbes(7777)).toBe(0)
  const site = await open({ id: '7777', port: 7777, choice: 'undecided' })
  expect((await site.pass(1)).state).toBe('up')
})

test('a mute port is scanned daily after three scans, also across a restart, until it speaks', async () => {
  const site = await open()
  site.otherPorts = { 9000: TIMEOUT, 443: { ...MUTE, speaksTls: true }, 80: { ...MUTE, httpStatus: 502 } }
  site.probedPorts = []
  await site.pass(5 * 60)
  site.tracker.forgetAll()
  await site.pass(21 * 60)
  expect([9000, 443, 80, 81].map(site.countProbes)).toEqual([6, 26, 26, 26])
  await site.pass(4 * 60)
  expect(site.countProbes(9000)).toBe(8)
  site.otherPorts[9000] = OK
  await site.pass(24 * 60)
  expect(site.tracker.get(site.guest).record).toMatchObject({
    mutePorts: undefined,
    applications: [{}, { id: '9000' }],
  })
})

test.each([
  ['http', 'closed', MUTE],
  ['https', 'closed', MUTE],
  ['http', 'ignored', TIMEOUT],
  ['https', 'ignored', TIMEOUT],
])('an application that returns with the other protocol is never down, if %s is %s', async (old, _, reply) => {
  const site = await open({ protocol: old })
  site.reply = () => REFUSED
  await site.pass(2)
  site.reply = (protocol) => (protocol === old ? reply : OK)
  expect((await site.pass(5)).state).toBe('up')
})

test.each([400, 302])(
  'TLS that is turned off and on again is noticed if plain HTTP then gets a %i',
  async (httpStatus) => {
    const site = await open({ protocol: 'https' })
    site.reply = (protocol) => (protocol === 'http' ? OK : MUTE)
    expect((await site.pass(2)).protocol).toBe('http')
    site.reply = (protocol) => (protocol === 'http' ? { ...OK, httpStatus } : OK)
    expect((await site.pass(2)).protocol).toBe('https')
  },
)

test('a plain port that keeps redirecting is tried with TLS only once, also during a backup', async () => {
  const site = await open()
  const reply = (protocol) => (protocol === 'http' ? { ...OK, httpStatus: 302 } : MUTE)
  Object.assign(site, { reply, probedPorts: [] })
  await site.pass(5)
  site.backUp()
  site.reply = reply
  await site.pass(5)
  expect(site.countProbes(8096)).toBe(11)
})

test.each([
  [{ port: 8096 }, { state: 'up', protocol: 'https' }],
  [
    { port: 8096, protocol: 'http' },
    { state: 'down', protocol: 'http' },
  ],
])('if TLS is turned on, the check %j becomes %j', async (check, status) => {
  const site = await open({}, [check])
  site.reply = (protocol) => (protocol === 'http' ? MUTE : OK)
  expect(await site.pass(8)).toMatchObject(status)
})

test.each([
  [{}, {}, 8, 'down'],
  [{ downAfterMs: 2 * HOUR_MS }, {}, 119, 'failing'],
  [{ downAfterMs: 2 * HOUR_MS }, {}, 122, 'down'],
  [{ choice: 'undecided' }, {}, 20, 'unknown'],
  [{}, { onboot: false }, 20, 'unknown'],
  [{}, { tags: ['no-alert'] }, 20, 'unknown'],
  [{}, { frozen: 'paused' }, 20, 'unknown'],
])('an application with %j in a sleeping VM with %j is after %i min %s', async (fields, guest, minutes, state) => {
  const site = await open(fields)
  Object.assign(site.guest, { frozen: 'suspended' }, guest)
  site.reply = () => TIMEOUT
  expect((await site.pass(minutes)).state).toBe(state)
})

test('a VM is restarted neither in its sleep nor as it wakes up', async () => {
  const site = await open()
  site.guest.frozen = 'suspended'
  site.reply = () => TIMEOUT
  await site.pass(20)
  expect(site.restartEvidence().blocker.code).toBe('frozen')
  site.guest.frozen = undefined
  await site.pass(2)
  expect(site.restartEvidence().applications).toMatchObject([{ isDown: true, isOverdue: false }])
})

test.each([
  [{}, 'snapshot', 60],
  [{}, undefined, 60],
  [{ downAfterMs: HOUR_MS / 2 }, 'snapshot', 60],
  [{ downAfterMs: 2 * HOUR_MS }, 'snapshot', 120],
])(
  'an application with %j stalls in a backup of mode %s after %i min, across a restart',
  async (fields, mode, minutes) => {
    const site = await open(fields)
    site.mode = mode
    site.backUp(TIMEOUT)
    await site.pass(30)
    site.tracker.forgetAll()
    expect((await site.pass(minutes - 30)).isStalled).toBeFalsy()
    expect(await site.pass(1)).toMatchObject({ isStalled: true, state: 'unknown' })
    site.reply = () => OK
    expect((await site.pass(1)).isStalled).toBeFalsy()
  },
)

test.each([
  ['in stop mode', (site) => (site.mode = 'stop')],
  ['in suspend mode', (site) => (site.mode = 'suspend')],
  ['of a paused guest', (site) => (site.guest.frozen = 'paused')],
  ['of other guests during a migration', (site) => (site.guest.lock = 'migrate')],
  ['of an unconfirmed application', (site) => site.tracker.choose(site.guest.id, { do: 'unconfirm', id: '8096' })],
])('nothing stalls in a backup %s', async (_, change) => {
  const site = await open()
  site.backUp(TIMEOUT)
  change(site)
  expect((await site.pass(90)).isStalled).toBeFalsy()
})

test.each([
  ['one answer', (site) => (site.reply = () => OK)],
  ['a pause', (site) => (site.guest.frozen = 'paused')],
  ['another backup', (site) => site.backUp(TIMEOUT, 'second')],
])('the hour of a stall begins again after %s', async (_, interrupt) => {
  const site = await open()
  site.backUp(TIMEOUT)
  await site.pass(50)
  interrupt(site)
  await site.pass(1)
  site.guest.frozen = undefined
  site.reply = () => TIMEOUT
  expect((await site.pass(55)).isStalled).toBeFalsy()
  expect((await site.pass(10)).isStalled).toBe(true)
})

test.each([6, 30])('the %i min of an application begin after its backup, and its warning stays', async (minutes) => {
  const site = await open({ downAfterMs: minutes * MINUTE_MS })
  site.backUp({ ...MUTE, httpStatus: 503 })
  await site.pass(70)
  expect(site.restartEvidence().applications).toMatchObject([{ isDown: false, wasUnavailable: false }])
  site.guest.lock = undefined
  expect(await site.pass(minutes)).toMatchObject({ state: 'failing', isStalled: true })
  expect((await site.pass(2)).state).toBe('down')
})

test('a short failure during a backup costs no write', async () => {
  const site = await open()
  site.writes = 0
  site.backUp(TIMEOUT)
  await site.pass(5)
  expect(site.writes).toBe(0)
})

test('an application that was down before its backup gets no second alert', async () => {
  const site = await open()
  site.reply = () => TIMEOUT
  await site.pass(8)
  site.backUp(TIMEOUT)
  expect((await site.pass(70)).isStalled).toBeFalsy()
})
