import { expect, onTestFinished, test, vi } from 'vitest'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, HOUR, MINUTE } from '../../../../test/support/engine/alert-samples.ts'
import type { AlertPolicy } from '../../../core/alerts/policy.ts'
import type { Press } from '../../../ports/buttons.ts'

async function open(policy: Partial<AlertPolicy> = {}) {
  const role = { isLeader: true }
  const channels = [{ ...channelPolicy('chat'), buttons: 'acknowledge' } as const]
  const bench = new AlertHarness({ policy: { channels, ...policy }, isLeader: () => role.isLeader })
  const waiting: Press[] = []
  const read = vi.fn(async () => ({ ok: true, presses: waiting.splice(0) }))
  const answer = vi.fn(async (_text: string) => ({ ok: true }) as const)
  const presses = { minIntervalMs: MINUTE, read, checkPrivacy: async () => ({ ok: true }) }
  const chat = Object.assign(bench.channel('chat'), { presses })
  const getKey = () => chat.requests[0]?.buttons?.[0]?.key ?? ''
  async function press(id: string, key = getKey(), ageMs = 0) {
    waiting.push({ id, key, ageMs, answer, confirmReceipt: async () => {} })
    await bench.advance(MINUTE)
  }
  await bench.start()
  onTestFinished(() => bench.stop())
  return { bench, chat, role, read, answer, press, getKey, ring: () => bench.submitAlerts(alertUpdate('HostDown')) }
}

test('a key of 128 bits is stored as a hash before its message leaves, and a retry has the same', async () => {
  const { bench, chat, ring, getKey } = await open()
  let stored = ''
  chat.respond = () => {
    stored ||= JSON.stringify(bench.store.transact((rows) => rows.listRecords('button')))
    return fakeSendFailure('timeout', { progress: '1' })
  }
  await ring()
  await bench.advance(MINUTE)
  expect(getKey()).toMatch(/^[0-9a-f]{32}$/)
  expect(stored).toContain('acknowledge')
  expect(JSON.stringify([stored, bench.logMessages, bench.path.deliveries({ limit: 9 })])).not.toContain(getKey())
  expect(chat.requests[1]?.buttons).toEqual(chat.requests[0]?.buttons)
})

test('a ring leaves without buttons if their keys cannot be stored', async () => {
  const { bench, chat, role, ring } = await open()
  // The role is read between the claim of the delivery and the write of its keys.
  Object.defineProperty(role, 'isLeader', { get: () => Object.assign(bench.store, { isFull: true }).isFull })
  await ring()
  expect(chat.requests.map(({ buttons }) => buttons)).toEqual([undefined])
})

test('a key is answered three times, and an unknown one never', async () => {
  const { answer, press, ring } = await open()
  await ring()
  await press('stranger', '0'.repeat(32))
  expect(answer).not.toHaveBeenCalled()
  for (const id of 'abcde') await press(id)
  expect(answer).toHaveBeenCalledTimes(3)
})

test('a late press is told once to press again, and the press that acts is answered beyond the limit', async () => {
  const { bench, answer, press, ring, getKey } = await open()
  await ring()
  for (const id of 'aabcd') await press(id, getKey(), 6 * MINUTE)
  expect(bench.incident('HostDown').acknowledged).toBeUndefined()
  for (const id of 'ef') await press(id)
  expect(answer.mock.calls.map(([text]) => /Press again|Acknowledged/.exec(text)?.[0])).toEqual([
    'Press again',
    'Press again',
    'Press again',
    'Acknowledged',
  ])
})

test('a channel is read for an hour after its last key has ended, and that key is known for a day', async () => {
  const { bench, chat, read, answer, press, ring } = await open()
  const countKeys = () => bench.store.transact((rows) => rows.listRecords('button')).value.length
  await ring()
  await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
  await bench.advance(55 * MINUTE)
  await press('a')
  expect(answer).toHaveBeenCalledTimes(1)
  await bench.advance(10 * MINUTE)
  read.mockClear()
  await bench.advance(22 * HOUR)
  expect(read).not.toHaveBeenCalled()
  await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
  await bench.advance(MINUTE)
  expect([chat.requests.at(-1)?.buttons?.length, countKeys()]).toEqual([1, 2])
  await bench.advance(HOUR)
  expect(countKeys()).toBe(1)
})

test('a conflict after the last key has ended only ends that listening', async () => {
  const { bench, chat, read, answer, press, ring } = await open()
  await ring()
  await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
  await bench.advance(5 * MINUTE)
  const posts = chat.requests.length
  const conflict = { ok: false, sentence: 'HTTP 409' }
  read.mockClear()
  read.mockResolvedValueOnce(conflict).mockResolvedValueOnce({ ...conflict, isFinal: true })
  await bench.advance(10 * MINUTE)
  expect([read.mock.calls.length, chat.requests.length]).toEqual([2, posts])
  expect(JSON.stringify([bench.logMessages, bench.path.status()])).not.toContain('409')
  await bench.submitAlerts(alertUpdate('Other', { startsMs: bench.wallMs }))
  await press('a', chat.requests.at(-1)?.buttons?.[0]?.key)
  expect(answer.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('Acknowledged')])
})

test('an ended key does not acknowledge the next incident of its alert, and is answered once', async () => {
  const { bench, answer, press, ring } = await open()
  await ring()
  await bench.submitAlerts(alertUpdate('HostDown', { status: 'resolved' }))
  await bench.submitAlerts(alertUpdate('HostDown', { startsMs: bench.wallMs }))
  await bench.advance(2 * HOUR)
  for (const id of 'abc') await press(id)
  expect(answer.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('has ended')])
  const { status, acknowledged } = bench.incident('HostDown')
  expect([status, acknowledged]).toEqual(['firing', undefined])
})

test('a former leader neither listens nor offers buttons', async () => {
  const { bench, chat, role, read, press, ring } = await open()
  await ring()
  await bench.advance(1_000)
  role.isLeader = false
  await press('a')
  await bench.submitAlerts(alertUpdate('Other'))
  expect(read).toHaveBeenCalledTimes(1)
  expect(chat.requests[1]).not.toHaveProperty('buttons')
})

test('a warning has no buttons, and neither has a ring on a channel without the setting', async () => {
  const warned = await open()
  await warned.bench.submitAlerts(alertUpdate('DiskFull', { severity: 'warning' }))
  const plain = await open({ channels: [channelPolicy('chat')] })
  await plain.ring()
  for (const { chat } of [warned, plain]) expect(chat.requests[0]).not.toHaveProperty('buttons')
})

test('the post twelve hours after a press waits for the end of quiet hours, and does not ring', async () => {
  const nowMinute = Math.floor(new AlertHarness().wallMs / MINUTE)
  const quietHours = { fromMinute: (nowMinute + 11 * 60) % 1_440, toMinute: (nowMinute + 13 * 60) % 1_440 }
  const { bench, chat, press, ring } = await open({ quietHours })
  await ring()
  await press('a')
  await bench.advance(12.5 * HOUR)
  expect(chat.acceptedMessages).toHaveLength(1)
  await bench.advance(HOUR)
  expect(chat.acceptedMessages.slice(1)).toMatchObject([{ severity: 'warning', late: expect.stringMatching(/twelve/) }])
})

test.each([
  ['own', true, true],
  ['own', false, undefined],
  ['alertmanager', true, undefined],
] as const)(
  'an %s alert with when-needed %s has isNewRing %s, and its reminder never',
  async (source, ringsWhenNeeded, isNew) => {
    const { bench, chat } = await open({ ringsWhenNeeded, remindEveryMs: 10 * MINUTE })
    await bench.submitAlerts(alertUpdate('HostDown', { source, startsMs: bench.wallMs }))
    await bench.advance(11 * MINUTE)
    expect(chat.acceptedMessages.map(({ isNewRing }) => isNewRing)).toEqual([isNew, undefined])
  },
)
