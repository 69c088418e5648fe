import { expect, test } from 'vitest'
import { convertProblem } from '../../../../test/support/core/old-problems.ts'
import { DAY_MS, HOUR_MS } from '../../time.ts'
import { EMPTY_CHANNEL_RECORD, followQuietHours, nextProblemMessage, recordSentMessage } from './notify.ts'
import { getRingMode } from './ring-modes.ts'

test('a guest that its owner has stopped gets one silent reminder, after a day', () => {
  const labels = { alertname: 'PveGuestDown', guest: 'qemu/100' }
  const common = { labels, severity: 'critical' }
  const cause = {
    ...common,
    id: 'stop',
    kind: 'group',
    title: 'Stopped',
    sinceMs: 0,
    mayBeIntended: true,
  }
  const alert = {
    ...common,
    id: 1,
    status: 'firing',
    summary: 'Stopped',
    text: { finding: '' },
    guestState: 'intended',
  }
  const context = {
    record: { cause, members: [{ id: 1, role: 'worse' }] },
    members: [{ alert, role: 'worse' }],
    messageEditSupport: false,
    remindEveryMs: 4 * HOUR_MS,
    ringMode: getRingMode({ ringsWhenNeeded: true }),
    cause,
    down: [],
    calls: [],
  }
  const posts = []
  for (let nowMs = 0; nowMs < 3 * DAY_MS; nowMs += 4 * HOUR_MS) {
    const events = [{ incident: 1, kind: nowMs === 0 ? 'firing' : 'reminder' }]
    const message = nextProblemMessage({ ...context, events, nowMs })
    if (message === undefined) continue
    posts.push([nowMs, message.text.severity, message.text.isSilent])
    context.channelRecord = recordSentMessage(context.channelRecord, message.sendOptions, undefined, nowMs)
  }
  expect(posts).toEqual([
    [0, 'warning', true],
    [DAY_MS, 'warning', true],
  ])
})

test('a ring that has not arrived is owed only if its problem has ended badly', () => {
  const { listOwedRings } = getRingMode({ ringsWhenNeeded: true })
  const calls = [{ kind: 'failure', failureMs: 0 }]
  const listOwed = (isClean) => listOwedRings({ record: { ending: { isClean } }, calls, down: [] })
  expect([true, false].map(listOwed)).toEqual([[], calls])
})

const STORAGE = { id: 'nas', kind: 'storage', title: 'No NAS', severity: 'critical', action: 'Check it.', sinceMs: 0 }
const toMember = (id, name, labels = {}) => ({
  role: 'effect',
  alert: {
    id,
    name,
    labels,
    severity: 'critical',
    status: 'firing',
    summary: name,
    text: { finding: '' },
    startsMs: 0,
  },
})
const NOT_STARTED = toMember(1, 'PveGuestNotStarted')
const GUEST_DOWN = toMember(2, 'PveGuestDown', { cluster: 'main', guest: 'qemu/100' })
const post = (members, channelRecord, more = {}) =>
  nextProblemMessage({
    ...{ cause: STORAGE, record: { cause: STORAGE, members: [] }, members, channelRecord, down: [], events: [] },
    calls: [],
    ...{ messageEditSupport: false, ringMode: getRingMode({ ringsWhenNeeded: true }), nowMs: HOUR_MS, ...more },
  })

test.each([
  ['qemu/100', false],
  ['qemu/101', true],
])('after a post about %s, whether the next alert about qemu/100 is news: %s', (id, isNews) => {
  const down = [{ key: `guest/main/${id}`, kind: 'guest', alerts: ['not started'], woken: [] }]
  const sent = recordSentMessage(undefined, post([NOT_STARTED], undefined, { down }).sendOptions, undefined, 1)
  expect(post([NOT_STARTED, GUEST_DOWN], sent) !== undefined).toBe(isNews)
})

test('what joins a problem that rang in version 0.6 is named after the upgrade', () => {
  const { channels } = convertProblem({
    ...{ key: 1, cause: STORAGE, members: [{ id: 1 }], guests: [], rung: {} },
    channels: { chat: { refs: [], news: ['ring-guests'], severity: 'critical', postedMs: 1 } },
  })
  expect(post([NOT_STARTED, GUEST_DOWN], channels.chat)?.text.lines.slice(1)).toEqual(['• PveGuestDown'])
})

test('a hold for quiet hours is remembered until its post leaves, or is no longer due', () => {
  const [asPost, asEdit] = ['post', 'edit'].map((how) => ({ sendOptions: { how } }))
  const held = followQuietHours(EMPTY_CHANNEL_RECORD, asPost, 'quiet-hours')
  const isStillHeld = (message) => followQuietHours(held, message, undefined).isHeldByQuietHours === true
  expect([asPost, asEdit, undefined].map(isStillHeld)).toEqual([true, false, false])
  expect(followQuietHours(EMPTY_CHANNEL_RECORD, asPost, 'premature')).toBe(EMPTY_CHANNEL_RECORD)
})
