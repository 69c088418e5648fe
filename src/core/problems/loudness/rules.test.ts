import { expect, test } from 'vitest'
import { confirmNetworkRing, matchesRingRule, rateClosingMessage, rateOpenMessage, ratePlainMessage } from './rules.ts'

const show = ({ reason, severity, isSilent }) => `${reason}: ${isSilent ? 'silent ' : ''}${severity}`

/** A host is down, and the channel has rung for it. */
const RUNG = {
  ...{ form: 'post', severity: 'critical', isOwnerNeeded: true, hasGroundToRing: true, unrung: [] },
  ...{ isAvailabilityAtStake: true, mayBeIntended: false, isReminder: false, hasCriticalAlertWorsened: false },
  ...{ wasLastPostRing: true, hasRungForDisk: false },
}
const DISK = { hasRungForDisk: true, isAvailabilityAtStake: false }

test.each([
  ['has-rung: warning', {}],
  ['edit-keeps-ring: critical', { form: 'edit' }],
  ['has-rung: warning', { form: 'edit', wasLastPostRing: false }],
  ['being-handled: silent warning', { form: 'edit', hasGroundToRing: false, isOwnerNeeded: false }],
  ['newcomers-only: warning', { form: 'addendum' }],
  ['newcomers-only: info', { form: 'addendum', severity: 'info' }],
  ['same-disk-has-rung: warning', { ...DISK, unrung: ['person'] }],
  ['same-disk-has-rung: silent warning', { ...DISK, hasCriticalAlertWorsened: true, isOwnerNeeded: false }],
  ['has-rung: warning', DISK],
  ['needs-a-person: critical', { hasRungForDisk: true, unrung: ['person'] }],
  ['not-repaired-in-time: critical', { unrung: ['person', 'beyond-repair', 'overdue'], severity: 'warning' }],
  ['nothing-will-repair: critical', { unrung: ['person', 'beyond-repair'] }],
  ['may-not-return: critical', { unrung: ['no-return'] }],
  ['needs-a-person: emergency', { unrung: ['harm', 'person'], severity: 'emergency' }],
  ['keeps-failing: critical', { unrung: ['repeats'] }],
  ['further-harm: critical', { unrung: ['harm'] }],
  ['still-down: critical', { isReminder: true }],
  ['has-rung: warning', { isReminder: true, isAvailabilityAtStake: false }],
  ['has-rung: warning', { isReminder: true, mayBeIntended: true }],
  ['can-wait: warning', { isReminder: true, hasGroundToRing: false }],
  ['got-worse: critical', { hasCriticalAlertWorsened: true }],
  ['owner-at-console: silent warning', { isOwnerAtConsole: true, hasGroundToRing: false }],
  ['has-rung: warning', { isOwnerAtConsole: true }],
  ['may-be-asleep: silent warning', { mayBeAsleep: true, hasGroundToRing: false }],
  ['has-rung: warning', { mayBeAsleep: true }],
  ['only-info: silent info', { hasGroundToRing: false, severity: 'info' }],
  ['restart-announced: warning', { hasGroundToRing: false, isRestartAnnounced: true }],
])('an open message gets "%s" with %j', (expected, facts) => {
  expect(show(rateOpenMessage({ ...RUNG, ...facts }))).toBe(expected)
})

test('a ring that is lowered for the same disk is still posted', () => {
  expect([DISK, { ...DISK, unrung: ['person'] }].map((facts) => matchesRingRule({ ...RUNG, ...facts }))).toEqual([
    false,
    true,
  ])
})

test.each([
  ['ring-still-owed: critical', { isRingOwed: true, isAllBack: true }],
  ['all-clear: silent info', { isAllBack: true }],
  ['all-clear: info', { isAllBack: true, mayBeSilent: false }],
  ['rest-has-own-posts: silent warning', { hasRestOwnPosts: true }],
  ['rest-has-own-posts: warning', { hasRestOwnPosts: true, mayBeSilent: false }],
  ['something-remains: warning', {}],
])('a closing message gets "%s" with %j', (expected, facts) => {
  expect(show(rateClosingMessage({ mayBeSilent: true, ...facts }))).toBe(expected)
})

test.each([
  ['aftermath: warning', { hasRungAndEnded: true, remaining: ['info'] }],
  ['aftermath: critical', { hasRungAndEnded: true, remaining: ['critical'] }],
  ['harmless: silent critical', { isHarmless: true, isResolved: true }],
  ['has-ended: critical', { isHarmless: true, isResolved: true, mayBeSilent: false }],
  ['ring-still-owed: critical', { isRingOwed: true }],
  ['alert-severity: critical', {}],
])('a plain message gets "%s" with %j', (expected, facts) => {
  expect(show(ratePlainMessage({ mayBeSilent: true, severity: 'critical', ...facts }))).toBe(expected)
})

test('a ring for a lost network is posted silently, waits for the probes, and then rings', () => {
  const confirm = (hasPostedSinceLoss, hasProbedSincePost) =>
    confirmNetworkRing({ hasPostedSinceLoss, hasProbedSincePost })
  expect(show(confirm(false, true))).toBe('network-may-be-back: silent warning')
  expect([confirm(true, false), confirm(true, true)]).toEqual(['wait', 'ring'])
})
