import { expect, test } from 'vitest'
import { convertProblem } from '../../../../test/support/core/old-problems.ts'
import type { Event } from '../../state/types.ts'
import { MINUTE_MS } from '../../time.ts'
import { alertToCause } from '../grouping/causes.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import type { ProblemAlert, Site } from '../types.ts'
import { listPastProblems } from './list.ts'
import { listRepairs } from './repairs.ts'
import { describePastProblem } from './wording.ts'

const policy = {
  hosts: [{ name: 'pve1', bootGraceMs: 10 * MINUTE_MS, power: [], outlets: [] }],
  devices: [],
  clusters: [],
}
const site = {
  now: { wallMs: 60 * MINUTE_MS },
  state: { policy, guestRecords: {}, guestRepairs: {} },
} as unknown as Site

const event = (minute: number, code: Event['code'], facts: Event['facts'] = {}) =>
  ({ code, facts, host: 'pve1', at: { wallMs: minute * MINUTE_MS } }) as Event

const alert = (name: string, from: number, to?: number): ProblemAlert => ({
  id: from,
  name,
  fingerprint: name,
  labels: { host: 'pve1' },
  severity: 'warning',
  summary: 'It is down',
  text: { finding: '' },
  status: to === undefined ? 'firing' : 'resolved',
  startsMs: from * MINUTE_MS,
  endsMs: to && to * MINUTE_MS,
})

const cycle = (minute: number, facts?: Event['facts']) => [
  event(minute, 'outlets-off', facts),
  event(minute + 1, 'cycle-done'),
]
const back = event(23, 'host-recovered')
const restart = event(5, 'guest-restarting')

test.each<[string, number, Event[], ProblemAlert?]>([
  ['a second cycle that works', 1, [...cycle(0), ...cycle(20), back]],
  ['the owner’s cycle after a failed one', 0, [...cycle(15), ...cycle(20, { plannedAs: 'request' }), back]],
  ['a return long after a cycle', 0, [...cycle(0), back]],
  ['a boot that fails again', 0, [...cycle(20), back, event(24, 'host-down')]],
  ['a recovery test', 0, [event(15, 'proof-started'), ...cycle(20), back]],
  ['a cycle long after a test without a report', 1, [event(-900, 'proof-started'), ...cycle(20), back]],
  ['a start on request', 0, [event(0, 'guest-order'), event(1, 'guest-started')]],
  ['a guest that sticks in its boot', 0, [event(0, 'guest-started')], alert('PveGuestStuck', 15)],
  ['a second reset that works', 1, [event(0, 'guest-recovering'), event(10, 'guest-recovering')]],
  ['a reset that leaves the VM hung', 0, [event(0, 'guest-recovering')], alert('ProxmoxGuestHung', 10)],
  ['a reset without a result yet', 0, [event(55, 'guest-recovering')]],
  ['a restart that works', 1, [restart], alert('PveApplicationRestart', 0, 7)],
  ['a restart without a result yet', 0, [restart], alert('PveApplicationRestart', 0)],
  ['a restart in vain', 0, [restart, event(15, 'guest-restart-failed')], alert('PveApplicationRestart', 0, 15)],
  ['the start that completes a restart', 0, [event(0, 'guest-started', { loss: 'restart' })]],
  [
    'a bridged power failure',
    0,
    [event(0, 'power-outage-begun'), { ...event(5, 'power-outage-over'), severity: 'info' }],
  ],
  ['a service that dies again', 0, [event(0, 'service-started')], alert('PveServiceDown', 1)],
])('%s counts as %i repairs', (_, count, events, setback) => {
  const repairs = listRepairs(site, events, setback ? [setback] : [])
  expect(repairs.filter(({ kind }) => kind !== 'order')).toHaveLength(count)
})

test.each<[string, number[], Event[]]>([
  ['works', [0], []],
  ['fails', [], [event(0, 'guest-order-failed')]],
  ['is refused', [], [event(0, 'guest-not-restarted')]],
  ['does not help', [], [event(10, 'guest-restart-failed')]],
  ['fails and is repeated', [5], [event(0, 'guest-order-failed'), event(5, 'guest-order')]],
])('of an order that %s, those at the minutes %j count', (_, minutes, later) => {
  const repairs = listRepairs(site, [event(0, 'guest-order'), ...later], [])
  expect(repairs.map(({ atMs }) => atMs / MINUTE_MS)).toEqual(minutes)
})

test.each([
  [0, 0],
  [3_600, 1],
])('the start of a guest whose last sign of life was at second %i counts as %i repairs', (atS, count) => {
  const guest = 'main/qemu/100'
  const state = {
    guestRecords: { [guest]: { signs: { kinds: ['agent'], atS } } },
    guestRepairs: { [guest]: { cluster: 'main', guest: 'qemu/100', history: [{ lostS: 3_000 }] } },
  }
  expect(listRepairs({ ...site, state }, [event(55, 'guest-started', { guest })], [])).toHaveLength(count)
})

test('the outage of an application keeps the length that an earlier release has stored, and a deleted guest its name', () => {
  const down = { ...alert('PveApplicationDown', 7, 30), labels: { vmid: '107' } }
  const list = (fields: object) => {
    const cause = { ...alertToCause(down), kind: 'group', outageMs: MINUTE_MS }
    const ending = { atMs: 30 * MINUTE_MS, isClean: true, ...fields }
    const record = convertProblem({ key: 7, cause, members: [{ id: 7 }], guests: [], channels: {}, ending })
    return listPastProblems([record], [down], []).map(describePastProblem)
  }
  expect(list({ downForMs: 20 * MINUTE_MS })).toEqual(['An application in guest 107 was down for 20 min'])
  expect(list({ overMs: 9 * MINUTE_MS, guestTitles: ['media (107)'] })).toEqual([
    'An application in media (107) was down for 8 min',
  ])
})

test('an alert without a problem shares its line with the notice of its repair, and a firing one has none', () => {
  const notice = { ...alert('ProxmoxServiceStarted', 3), status: 'notice' } as const
  const problems = listPastProblems([], [alert('PveServiceDown', 1, 4), notice, alert('PveStorageFull', 5)], [])
  expect(problems.map(describePastProblem)).toEqual(['It was down, over after 3 min'])
})

test('a problem that an earlier release has stored gets a line without guests, unless it was planned', () => {
  const down = alert('ProxmoxHostDown', 1, 4)
  const list = (planned: boolean) => {
    const record: ProblemRecord = {
      key: 1,
      cause: { ...alertToCause(down), kind: 'host', hosts: ['pve1'], planned },
      members: [{ id: 1, role: 'cause' }],
      guests: [],
      channels: {},
      ending: { atMs: 4 * MINUTE_MS, title: '', lines: [], isClean: true },
    }
    return listPastProblems([convertProblem(record)], [down], []).map(describePastProblem)
  }
  expect(list(false)).toEqual(['pve1 stopped responding, back after 3 min'])
  expect(list(true)).toEqual([])
})

test.each([
  ['PveApplicationMissing', 'Jellyfin (port 8096) in media (107) has stopped answering', '', 'Jellyfin'],
  ['PveApplicationDown', 'The application on port 80 in media (107) is down', '', 'Port 80'],
  ['PveApplicationRestart', '', 'Jellyfin (port 8096) in media (107) is down. The probes fail.', 'Jellyfin'],
  ['PveApplicationRestart', '', 'The probes of media (107) fail for port 8096: HTTP 502.', 'Port 8096'],
  ['PveApplicationRestart', 'An application in media (107) is down', '', 'An application'],
])('the line for %s names the application if it can', (name, summary, description, subject) => {
  const problems = listPastProblems(
    [],
    [{ ...alert(name, 1, 48), summary, text: { finding: description }, guestTitle: 'media (107)' }],
    [],
  )
  expect(problems.map(describePastProblem)).toEqual([`${subject} in media (107) was down for 47 min`])
})

test.each([
  ['what the owner did', alert('ProxmoxHostShutDown', 1, 4)],
  ['an ignored alert', { ...alert('PveStorageFull', 1, 4), muted: { ignored: true } } as ProblemAlert],
])('%s gets no line', (_, harmless) => {
  expect(listPastProblems([], [harmless], [])).toEqual([])
})

test('a cluster that is silent during planned work on its node gets a line only if that outlasts the work', () => {
  const cycle = alert('ProxmoxPowerCycle', 1, 4)
  const record: ProblemRecord = {
    key: 1,
    cause: { ...alertToCause(cycle), kind: 'work', hosts: ['pve1'], cluster: 'main', planned: true },
    members: [{ id: 1, role: 'step' }],
    guests: [],
    channels: {},
    ending: { atMs: 6 * MINUTE_MS, title: '', lines: [], isClean: true },
  }
  const list = (end: number) =>
    listPastProblems([record], [cycle, { ...alert('PveViewStale', 3, end), labels: { cluster: 'main' } }], [])
  expect([list(6).length, list(60).length]).toEqual([0, 1])
})
