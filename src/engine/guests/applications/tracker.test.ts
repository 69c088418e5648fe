import { expect, test } from 'vitest'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { GUEST, JELLYFIN } from '../../../../test/support/core/guest-applications.ts'
import { isLeaderRecording } from '../../../app/proxmox/application-inputs.ts'
import { recordReplies, updateRecord } from '../../../core/guests/applications/health.ts'
import { sumByDay } from '../../../core/guests/applications/periods.ts'
import { findHang } from '../../../core/guests/hang-report.ts'
import { upgradeRow } from '../../../core/migration/rows/upgrade.ts'
import { addMs, DAY_MS, HOUR_MS, MINUTE_MS } from '../../../core/time.ts'
import { computeAvailability } from '../../../http/views/availability.ts'
import { ApplicationTracker, answerApplications } from './tracker.ts'

const ROUND_MS = 4 * MINUTE_MS

/** Returns a site on which Jellyfin has answered since midnight, for an hour. */
function open(fields = {}) {
  const guest = { id: 'lxc/100', node: 'pve1', running: true, tags: [], row: { uptimeS: 9_000 }, ageMs: 0 }
  const record = { ...GUEST.record, applications: [{ ...JELLYFIN, ...fields }] }
  const state = { ...healthySiteState(), guestApplications: { [guest.id]: record } }
  const model = {
    cluster: 'main',
    trusted: true,
    guests: [guest],
    nodes: [{ name: 'pve1', online: true }],
    tasks: [],
    storages: [],
    sections: {},
  }
  const policy = { discovers: true, guests: new Map() }
  const site = { now: addMs(GUEST.now, 999 * DAY_MS), writes: 0, watchedMs: 0, pair: undefined }
  const write = ([{ key, value }]) => {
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
    applications: {
      policy: () => policy,
      facts: () => ({ findHang: (id) => findHang(state.alerts, `main/${id}`) }),
      marks: { getWatchedMs: () => site.watchedMs, markWatched: (_, wallMs) => (site.watchedMs = wallMs) },
      isLeaderRecording: () => isLeaderRecording(site.pair),
    },
  }
  const getState = () => ({ record: { resets: [] }, observations: {} })
  const events = []
  const tracker = new ApplicationTracker(deps, {
    keyOf: (id) => id,
    getState,
    report: (_, event) => events.push(event),
  })
  function runRound(outcome) {
    const observations = recordReplies(tracker.get(guest), new Map([['8096', { outcome }]]))
    tracker.observe(guest, { ...observations, network: { at: site.now } })
    tracker.update(guest, updateRecord(tracker.get(guest), new Set()))
    tracker.saveRound(tracker.getSurroundings())
  }
  function pass(hours, outcome = 'answered') {
    for (let ms = 0; ms < hours * HOUR_MS; ms += ROUND_MS) {
      site.now = addMs(site.now, ROUND_MS)
      if (site.pair === undefined) runRound(outcome)
      else tracker.followLeader()
    }
  }
  /** Returns the bars from the first that is not grey. */
  function bars() {
    const [{ history = [] }] = tracker.describe(guest).applications
    return computeAvailability(sumByDay(history, site.now.wallMs), site.now).days.replace(/^\?+/, '')
  }
  const stepClock = (days) => (site.now = { ...site.now, wallMs: site.now.wallMs + days * DAY_MS })
  pass(1)
  return Object.assign(site, { state, guest, model, policy, tracker, events, pass, bars, stepClock })
}

test('an idle day with a backup of three hours is green and costs no write', () => {
  const site = open()
  site.writes = 0
  site.guest.lock = 'backup'
  site.pass(3, 'unknown')
  site.guest.lock = undefined
  site.pass(24)
  expect([site.bars(), site.writes]).toEqual(['++', 0])
})

test('a habit leaves no trace in the history, but counts from its start once it is overdue', () => {
  const { pass, bars, tracker, guest } = open({ downAfterMs: HOUR_MS })
  const { history } = tracker.get(guest).record
  pass(0.9, 'failed')
  pass(24)
  expect(tracker.get(guest).record.history).toBe(history)
  pass(1.2, 'failed')
  expect(bars()).toBe('+-')
})

test.each([
  [
    'the owner does not watch it',
    ({ tracker, guest }, isOn) =>
      tracker.choose(guest.id, { do: isOn ? 'confirm' : 'stop-watching', id: '8096' }, 'anna'),
  ],
  ['discovery is off', ({ policy }, isOn) => (policy.discovers = isOn)],
  ['its guest is stopped', ({ guest }, isOn) => (guest.running = isOn)],
  ['its guest is not listed', ({ model, guest }, isOn) => (model.guests = isOn ? [guest] : [])],
])('the days of an application are grey while %s', (_, turn) => {
  const site = open()
  turn(site, false)
  site.pass(72)
  turn(site, true)
  site.pass(1)
  expect(site.bars()).toBe('+??+')
})

test('an application that cannot be probed is grey, and one that is deleted loses its history', () => {
  const { pass, bars, tracker, guest, policy } = open()
  pass(48, 'unknown')
  expect(bars()).toBe('+??')
  policy.discovers = false
  tracker.update(guest, { applications: [] })
  pass(1)
  expect(tracker.get(guest).record.history).toEqual({})
})

test.each([
  ['a leader of its version', { name: 'b' }, '+++', '+++'],
  ['an older leader', { name: 'old' }, '+??', '+?+'],
  ['no leader', undefined, '+??', '+?+'],
])('a standby that sees %s shows only the recorded days, also after its takeover', (_, leader, before, after) => {
  const site = open()
  const instances = Object.entries({ a: '2', b: '2', old: '1' }).map(([name, version]) => ({ name, version }))
  site.pair = { name: 'a', leader, instances }
  site.pass(48)
  expect(site.bars()).toBe(before)
  site.pair = undefined
  site.pass(1)
  expect(site.bars()).toBe(after)
})

test.each([-900, 900])('the history of an application survives a clock that is briefly wrong by %i days', (days) => {
  const { pass, bars, stepClock } = open()
  pass(2, 'failed')
  pass(48)
  stepClock(days)
  pass(0.2)
  stepClock(-days)
  pass(24)
  expect(bars()).toBe('-+++')
})

test.each([
  [
    'is hung',
    ({ state, model, guest }) =>
      (state.alerts = { [`ProxmoxGuestHung/${model.cluster}/${guest.id}`]: { raised: { holds: true } } }),
  ],
  ['has panicked', ({ guest }) => (guest.frozen = 'guest-panicked')],
])('an application that may be off for a day has an outage while its guest %s', (_, fail) => {
  const site = open({ downAfterMs: DAY_MS })
  fail(site)
  site.pass(2, 'unknown')
  expect(site.bars()).toBe('-')
})

test.each([
  ['on a standby', { getRefusalReason: () => 'standby' }, true, 'not-leader'],
  ['while an earlier change cannot be saved', undefined, false, 'store-unavailable'],
])('"Let them ring" is refused %s', (_, gate, isSaved, code) => {
  const tracker = { save: () => isSaved, get: () => ({}), toChange() {} }
  const deps = { gate, journal: { write: () => true }, dispatch() {} }
  expect(answerApplications([{ tracker, guest: {}, answers: [] }], deps, 'anna')).toMatchObject({ code })
})

test('the outage of an application begins when its VM stalled, and not when that was reported', () => {
  const site = open({ downAfterMs: DAY_MS })
  const { state, guest } = site
  const outageMs = site.now.wallMs - 5 * MINUTE_MS
  state.alerts = { [`ProxmoxGuestHung/main/${guest.id}`]: { raised: { holds: true, facts: { outageMs } } } }
  site.pass(0.1, 'unknown')
  expect(state.guestApplications[guest.id].history[JELLYFIN.id].at(-1)).toEqual({ state: 'down', sinceMs: outageMs })
})

test.for([
  ['has stored applications', (site) => (site.watchedMs = 0)],
  ['has searched and found none', (site) => (site.state.guestApplications = {})],
])('no first scan follows the upgrade of a release that %s', ([, prepare]) => {
  const site = open()
  prepare(site)
  expect(site.tracker.firstScan.getProgress()).toBeUndefined()
})

test.each([
  [80, 'ring', []],
  [8096, 'undecided', ['dns-ring-ended']],
])('a migrated DNS beside a configured port %i is %s at once, is stored, and reports %j', (port, choice, codes) => {
  const { state, guest, policy, tracker, events, pass } = open()
  const dns = { id: '53/udp', protocol: 'dns', port: 53, path: '/', origin: 'found' }
  const checks = [{ ...JELLYFIN, id: `${port}`, port, origin: 'configured', choice: 'ring' }]
  policy.guests.set(guest.vmid, { discovers: true, checks })
  state.guestApplications[guest.id] = upgradeRow('guestApplications', { ...GUEST.record, applications: [dns] })
  expect(tracker.describe(guest).applications[0]).toMatchObject({ id: dns.id, choice })
  pass(1)
  expect(state.guestApplications[guest.id].applications[0]).toEqual({ ...dns, choice })
  expect(events.map(({ code }) => code)).toEqual(codes)
})

test('a migrated DNS for which a router may have answered is removed from the store, and reported once', () => {
  const { state, guest, events, pass, tracker } = open()
  const applications = [
    { id: '53/udp', protocol: 'dns', port: 53, path: '/', origin: 'found' },
    { ...JELLYFIN, choice: 'ring' },
  ]
  const address = '198.51.100.30'
  state.dependencies = { site: { subnets: ['192.0.2.50/24'], services: [] } }
  state.guestApplications[guest.id] = upgradeRow('guestApplications', { ...GUEST.record, address, applications })
  tracker.observe(guest, { address })
  pass(1)
  expect(state.guestApplications[guest.id].applications.map(({ id }) => id)).toEqual([JELLYFIN.id])
  expect(events.map(({ code }) => code)).toEqual(['dns-ring-ended'])
})
