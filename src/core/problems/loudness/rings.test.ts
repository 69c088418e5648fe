import { expect, test } from 'vitest'
import { convertProblem } from '../../../../test/support/core/old-problems.ts'
import { HOUR_MS, MINUTE_MS } from '../../time.ts'
import { mergeRecords } from '../grouping/record.ts'
import { toSituation } from '../grouping/situation.ts'
import { isAvailabilityAtStake, listCoveredKeys, listRingReasons } from './rings.ts'

const member = (id, name, role, more = {}) => ({
  role,
  alert: { id, name, fingerprint: `f${id}`, labels: {}, severity: 'critical', status: 'firing', startsMs: 0, ...more },
})
const downHost = (host, sinceMs, more = {}) => ({
  ...{ key: `host/${host}`, kind: 'host', host, by: 'failure', repair: 'expected', alerts: [], woken: [] },
  ...{ sinceMs, deadlineMs: sinceMs + 15 * MINUTE_MS, ...more },
})
const downGuest = (sinceMs, more) => downHost('pve1', sinceMs, { key: 'guest/main/qemu/100', kind: 'guest', ...more })

const OUTAGE = {
  id: 'storm',
  kind: 'storm',
  hosts: ['pve1', 'pve2'],
  severity: 'critical',
  isHandled: true,
  sinceMs: 0,
}
const POWER = { id: 'power', kind: 'power', severity: 'critical', isHandled: true, sinceMs: 0 }
const DOWN = member(1, 'ProxmoxHostDown', 'cause')
const LOST = member(2, 'PveGuestLeftDown', 'worse', { labels: { guest: 'qemu/100' }, guestState: 'lost' })

const at = (minutes, cause, members, down = []) => toSituation({ cause }, members, down, minutes * MINUTE_MS)
const ringsAfter = (before, after) =>
  listRingReasons(after, { channel: 'phone', rings: listRingReasons(before) }).length > 0

test('each host of a merged outage rings by its own clock, unless it went down with the other', () => {
  const play = (minutes, secondMs) => at(minutes, OUTAGE, [DOWN], [downHost('pve1', 0), downHost('pve2', secondMs)])
  const laterMs = 10 * MINUTE_MS
  expect(ringsAfter(play(14, laterMs), play(15, laterMs))).toBe(true)
  expect(ringsAfter(play(15, laterMs), play(24, laterMs))).toBe(false)
  expect(ringsAfter(play(15, laterMs), play(25, laterMs))).toBe(true)
  expect(ringsAfter(play(15, MINUTE_MS), play(25, MINUTE_MS))).toBe(false)
})

test('a ring covers the guests that its failure took down, and no others', () => {
  const covered = (sinceMs) => {
    const situation = at(61, OUTAGE, [DOWN], [downHost('pve1', 0), downGuest(sinceMs)])
    return listCoveredKeys(situation, listRingReasons(situation))
  }
  expect([0, HOUR_MS].map(covered)).toEqual([['host/pve1', 'guest/main/qemu/100'], ['host/pve1']])
})

test('a guest that moves to another problem rings only on the channels that have not had its ring', () => {
  const guest = downGuest(0, { repair: 'none', alerts: ['f2'], woken: ['chat'] })
  const situation = at(5, { kind: 'group', labels: {}, sinceMs: 0 }, [LOST], [guest])
  expect(['chat', 'phone'].map((channel) => listRingReasons(situation, { channel, rings: [] }).length)).toEqual([0, 1])
})

test('a new problem does not ring for a guest that was overdue before it began, or whose alert is elsewhere', () => {
  for (const guest of [downGuest(-HOUR_MS), downGuest(0, { alerts: ['f2'] })])
    expect(listRingReasons(at(20, OUTAGE, [DOWN], [guest]))).toEqual([])
})

test('a host that stays off after a power failure rings, unless a ring has predicted that', () => {
  const trouble = [member(1, 'PowerNodeNotOff', 'worse')]
  const after = at(0, { ...POWER, planned: true }, [member(2, 'PowerHostNotBack', 'person')])
  expect(ringsAfter(at(0, POWER, trouble), after)).toBe(true)
  expect(ringsAfter(at(0, { ...POWER, action: 'Press the button.' }, trouble), after)).toBe(false)
})

test('a ring for the network does not cover a host that stays down', () => {
  const network = at(5, { ...OUTAGE, id: 'network', kind: 'network', action: 'Check the switch.' }, [DOWN])
  expect(ringsAfter(network, at(20, OUTAGE, [DOWN], [downHost('pve1', 0)]))).toBe(true)
})

test('an emergency rings whatever its role, in a problem that has already rung', () => {
  const emergency = member(2, 'ProxmoxOutletNotOn', 'step', { severity: 'emergency' })
  expect(ringsAfter(at(20, OUTAGE, [DOWN], [downHost('pve1', 0)]), at(20, OUTAGE, [DOWN, emergency]))).toBe(true)
})

const STORED = { key: 1, members: [], guests: [], channels: {} }

test('a third failure rings although its problem was merged into that of a first one', () => {
  const failedAt = (...failuresMs) => ({ ...STORED, cause: OUTAGE, downtime: { failuresMs } })
  const merged = mergeRecords(failedAt(0), failedAt(-2 * HOUR_MS, -HOUR_MS, 0))
  expect(listRingReasons(toSituation(merged, [DOWN], [], 0))).toMatchObject([{ kind: 'repeats' }])
})

test('a problem that rang in version 0.6 rings after the upgrade only where it had not arrived', () => {
  const { channels } = convertProblem({
    ...STORED,
    cause: { ...OUTAGE, title: 'Down' },
    rung: { keys: ['failure-0', 'guests'], atMs: 0 },
    channels: { chat: { refs: [], news: ['ring-failure-0', 'ring-guests'] }, phone: { refs: [], news: [] } },
  })
  const situation = at(20, OUTAGE, [DOWN], [downHost('pve1', 0)])
  const count = (channel) => listRingReasons(situation, { channel, rings: channels[channel].rings }).length
  expect(['chat', 'phone'].map(count)).toEqual([0, 1])
})

test.each([
  ['work', { kind: 'host', planned: true }],
  ['group', { kind: 'alert', isGroup: true }],
  ['network', { kind: 'alert', id: 'network', origin: 'network' }],
  ['reboot', { kind: 'alert', origin: 'blackout' }],
  ['alert', { kind: 'alert' }],
])('a cause that version 0.6 stored with flags opens as %s', (kind, cause) => {
  expect(convertProblem({ ...STORED, cause: { ...cause, title: '' } }).cause.kind).toBe(kind)
})

const FAILING_DISK = member(3, 'PveDiskFailing', 'cause', { stake: 'data' })
const DISK = { id: 'disk', kind: 'alert', labels: {}, severity: 'critical', sinceMs: 0 }

test.each([
  ['nothing else', DISK, [], [], false],
  ['a guest that is down without an alert', DISK, [], [downGuest(0)], true],
  ['a lost guest', DISK, [LOST], [], true],
  ['a critical alert of another system', DISK, [member(4, undefined, 'effect')], [], true],
  ['a failure that no alert reports', OUTAGE, [], [], true],
])('whether availability is at stake is judged correctly for a failing disk and %s', (_, cause, more, down, is) => {
  expect(isAvailabilityAtStake({ cause, members: [FAILING_DISK, ...more], down })).toBe(is)
})

test('of two overdue hosts in one outage, only the one without a silence rings', () => {
  const cause = { ...OUTAGE, parts: OUTAGE.hosts.map((host) => ({ id: host, hosts: [host], isPassing: true })) }
  const down = [downHost('pve1', 0, { alerts: ['f1'] }), downHost('pve2', 10 * MINUTE_MS, { alerts: ['f9'] })]
  expect(listRingReasons({ ...at(30, cause, [DOWN], down), silenced: ['f9'] })).toEqual([
    { kind: 'failure', failureMs: 0 },
  ])
})
