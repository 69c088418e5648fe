import { afterEach, expect, test } from 'vitest'
import { ahead, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState, hostNow } from '../../../../test/faces/situation.ts'
import { fakeSendFailure } from '../../../../test/support/engine/alert-channel.ts'
import { AlertHarness, SkewableClock } from '../../../../test/support/engine/alert-harness.ts'
import { alertUpdate, channelPolicy, MINUTE, receiverPolicy } from '../../../../test/support/engine/alert-samples.ts'

// The timeline says why each post was as loud as it was. All stories begin at noon.

const DOWN = alertUpdate('ProxmoxHostDown', { labels: { cluster: 'home', host: 'pve2' }, startsMs: NOON.wallMs })
const WAITED = ' It had waited for the end of quiet hours.'
const quietFor = (minutes: number) => ({ quietHours: { fromMinute: 0, toMinute: 720 + minutes, timeZone: 'UTC' } })

let bench: AlertHarness
let state = healthySiteState()
afterEach(() => bench.stop())

async function start(policy = {}, channel = {}) {
  state = healthySiteState()
  const clock = new SkewableClock()
  clock.wallClockOffsetMs = NOON.wallMs - clock.now().wallMs
  bench = new AlertHarness({
    clock,
    site: () => ({ state, now: ahead(clock.now().wallMs - NOON.wallMs), clusters: [] }),
    policy: {
      ringsWhenNeeded: true,
      channels: [channelPolicy('chat')],
      receivers: [receiverPolicy('all', { chain: [['chat']] })],
      ...policy,
    },
  })
  Object.assign(bench.channel('chat'), channel)
  await bench.start()
}

async function setHost(verdict: 'up' | 'down', refusals = []) {
  const pve2 = { ...hostNow('pve2', verdict, verdict === 'up' ? 0 : 3), refusals }
  state = { ...state, liveHosts: { ...state.liveHosts, pve2 } }
  await bench.submitAlerts({ ...DOWN, status: verdict === 'up' ? 'resolved' : 'firing' })
  await bench.advance(10_000)
}

const listSent = (name = 'ProxmoxHostDown') =>
  bench.timelineOf(bench.incident(name).id).flatMap(({ kind, sentence }) => (kind === 'sent' ? sentence : []))

test('a slow repair explains its silent post, its ring and its all-clear', async () => {
  await start()
  await setHost('down')
  await bench.advance(16 * MINUTE)
  await setHost('up')
  expect(listSent().filter((sentence) => sentence.startsWith('Delivered'))).toEqual([
    'Delivered by chat. It was silent because you were not needed.',
    'Delivered by chat. It rang because the failure was not repaired in time.',
    'Delivered by chat. It was silent because the problem was over.',
  ])
})

test('a ring in dry-run says that nothing will repair the failure', async () => {
  await start()
  await setHost('down', [{ code: 'dry-run', sentence: '' }])
  expect(listSent()[0]).toBe('Delivered by chat. It rang because nothing will repair the failure without you.')
})

test('a post says that it waits for quiet hours, and later that it has waited', async () => {
  await start(quietFor(5))
  await setHost('down')
  expect(listSent()).toEqual([expect.stringMatching(/grouped under .* Its post waits for the end of quiet hours\.$/)])
  await bench.advance(6 * MINUTE)
  await setHost('up')
  expect(listSent().filter((sentence) => sentence.startsWith('Delivered'))).toEqual([
    `Delivered by chat. It was silent because you were not needed.${WAITED}`,
    'Delivered by chat. It was silent because the problem was over.',
  ])
})

test('the summary of a night says that it has waited', async () => {
  await start(quietFor(30))
  await setHost('down')
  await setHost('up')
  await bench.advance(31 * MINUTE)
  expect(listSent().at(-1)).toBe(`Delivered by chat. It was silent because the problem was over.${WAITED}`)
})

test('a ring that overtakes a held post has not waited, and neither has the next post', async () => {
  await start(quietFor(20))
  await setHost('down')
  await bench.advance(25 * MINUTE)
  await setHost('up')
  expect(listSent().filter((sentence) => sentence.startsWith('Delivered'))).toEqual([
    'Delivered by chat. It rang because the failure was not repaired in time.',
    'Delivered by chat. It was silent because the problem was over.',
  ])
})

test('the warning that opens a problem says that it has waited', async () => {
  await start(quietFor(5))
  await bench.submitAlerts(
    alertUpdate('PveDiskBadSectors', { severity: 'warning', labels: { node: 'pve2', disk: 'sda' } }),
  )
  await bench.advance(6 * MINUTE)
  expect(listSent('PveDiskBadSectors')).toEqual([expect.stringContaining(WAITED)])
})

test('a second failure that needs the owner says that it is further harm', async () => {
  await start()
  await setHost('down', [{ code: 'dry-run', sentence: '' }])
  await bench.submitAlerts(alertUpdate('PveCephError', { labels: { cluster: 'home' }, startsMs: bench.wallMs }))
  expect(bench.path.getProblems(1).newestPost?.sentence).toContain(
    'It rang because a further critical alert has fired.',
  )
})

test('a summary of delayed posts has a reason', async () => {
  await start()
  bench.channel('chat').respond = () => fakeSendFailure('unreachable')
  const alerts = ['First', 'Second'].map((name) => alertUpdate(name, { severity: 'warning' }))
  for (const alert of alerts) await bench.submitAlerts(alert)
  await bench.submitAlerts(...alerts.map((alert) => ({ ...alert, status: 'resolved' })))
  await bench.advance(2 * MINUTE)
  bench.channel('chat').respond = () => undefined
  await bench.advance(20 * MINUTE)
  expect(bench.channel('chat').alerts.at(-1)?.description).toContain('Also while messages were delayed')
  expect(listSent('Second')).toEqual(['Delivered by chat. It was silent because nothing in it needed you.'])
})

test('a warning from another system says that it has waited', async () => {
  await start(quietFor(5))
  await bench.submitAlerts(alertUpdate('Slow', { severity: 'warning', source: 'alertmanager' }))
  await bench.advance(6 * MINUTE)
  expect(listSent('Slow')).toEqual([
    `Delivered by chat. It came as an ordinary notification and did not ring, because its severity is warning.${WAITED}`,
  ])
})

test('a delivery to a program has no reason, and is not the newest post', async () => {
  await start({}, { type: 'webhook' })
  await setHost('down')
  expect(listSent()).toEqual(['Delivered by chat.'])
  expect(bench.path.getProblems(1).newestPost).toBeUndefined()
})

test('an edit has no reason, and leaves the newest post as it was', async () => {
  await start({}, { edits: true })
  await setHost('down')
  await bench.advance(16 * MINUTE)
  await setHost('up')
  expect(listSent()).toContain('The message was updated on chat.')
  expect(bench.path.getProblems(1).newestPost?.sentence).toMatch(/^Delivered by chat\. It rang because/)
})
