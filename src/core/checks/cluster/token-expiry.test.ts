import { expect, test } from 'vitest'
import { evaluateCheck, FailedRequest, runReadingWithResponses } from '../../../../test/support/core/checks/scenario.ts'
import { ago, NOW, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { createTokenExpiryReading, tokenExpiry } from './token-expiry.ts'

const DAY_S = 86_400
const ALERT = 'PveTokenExpiring home'
const OPEN = [{ name: 'PveTokenExpiring', subject: 'home', firing: true }]

/** The list of users in which our token expires in `days`, or never. All other tokens are about to expire. */
function listUsers(days?: number, tokenid = 'ours') {
  const other = { tokenid: 'other', expire: NOW_S + 60 }
  return [
    { userid: 'anna@pve', tokens: [{ ...other, tokenid }] },
    { userid: 'root@pam', tokens: null },
    { userid: 'watchdog@pve', tokens: [other, { tokenid, expire: days === undefined ? 0 : NOW_S + days * DAY_S }] },
  ]
}

type Poll = readonly [daysAgo: number, response: unknown, name?: string]

function evaluate(polls: readonly Poll[], open: typeof OPEN = []) {
  let previous: { token?: never } | undefined
  for (const [daysAgo, response, name = 'ours'] of polls) {
    const reading = createTokenExpiryReading(`watchdog@pve!${name}`)
    const context = { previous, now: ago(daysAgo * DAY_S, NOW) }
    previous = runReadingWithResponses(reading, { '/access/users?full=true': response }, context).value as never
  }
  return evaluateCheck(tokenExpiry, { readings: [[createTokenExpiryReading(undefined), '', previous]], open })
}

test.each([
  [365, 14.1, []],
  [365, 13.9, [ALERT]],
  [28, 7.1, []],
  [28, 6.9, [ALERT]],
  [4, 1.1, []],
  [4, 0.9, [ALERT]],
])('a token that lasts %d days and has %d left raises %j', (life, left, failing) => {
  const polls: Poll[] = [life - left, 0].map((daysAgo) => [daysAgo, listUsers(left)])
  expect(evaluate(polls).failing).toEqual(failing)
})

test('a token that never expires raises nothing', () => {
  expect(evaluate([[0, listUsers()]])).toMatchObject({ failing: [], result: { state: 'not-applicable' } })
})

test.each([
  ['hidden', []],
  ['malformed', 'text'],
  ['not a number', [{ userid: 'watchdog@pve', tokens: [{ tokenid: 'ours', expire: 'soon' }] }]],
  ['forbidden', new FailedRequest('forbidden')],
  ['refused', new FailedRequest('server-error')],
])('an expiry that is %s raises nothing', (_, response) => {
  expect(evaluate([[0, response]])).toMatchObject({ failing: [], result: { unwatched: [] } })
})

test('a request for the expiry that hangs neither raises an alert nor ends one', () => {
  const readings = [[createTokenExpiryReading(undefined), '', new FailedRequest('timeout')]] as const
  expect(evaluateCheck(tokenExpiry, { readings, open: OPEN }).observations).toEqual([])
})

test('the warning stays open once Proxmox rejects the expired token', () => {
  const polls: Poll[] = [
    [90, listUsers(-1)],
    [0, new FailedRequest('unauthorized')],
  ]
  expect(evaluate(polls, OPEN).observations).toMatchObject([
    { holds: true, sentence: expect.stringContaining('expired on') },
  ])
})

test.each<[string, Poll, string]>([
  ['is extended', [0, listUsers(7)], 'is valid until'],
  ['loses its expiry', [0, listUsers()], 'does not expire'],
  ['is replaced by a short-lived one', [0, listUsers(1, 'next'), 'next'], 'is valid until'],
  ['is replaced by one that cannot be read', [0, new FailedRequest('server-error'), 'next'], 'no longer checked'],
])('the warning ends when the token %s', (_, poll, words) => {
  expect(evaluate([[90, listUsers(1)], poll], OPEN).observations).toMatchObject([
    { holds: false, sentence: expect.stringContaining(words) },
  ])
})

test('an old token that is given an early expiry is reported at once', () => {
  const polls: Poll[] = [
    [90, listUsers()],
    [0, listUsers(10)],
  ]
  expect(evaluate(polls).failing).toEqual([ALERT])
})

test('a login with a password asks for no expiry, and ends the warning about an earlier token', () => {
  const reading = createTokenExpiryReading(undefined)
  const { asked, value } = runReadingWithResponses(reading, {})
  expect(asked).toEqual([])
  expect(evaluateCheck(tokenExpiry, { readings: [[reading, '', value]], open: OPEN }).resolved).toEqual([ALERT])
})
