import { expect, test } from 'vitest'
import { listDeliveryProblems } from '../../../../src/api/text/status.ts'
import { toAlertingSummary } from '../../../../src/http/views/alerts.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { CHECKED, OTHER_CHECKED, open } from '../applications/night.ts'
import { Phone } from './phone.ts'

const RESTART = 'Restart guest'
const NTFY = { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' } }
const TELEGRAM = { name: 'telegram', type: 'telegram', token: { env: 'TOKEN' }, chats: [42] }

/** Lets `strike` break something, and waits for the first message with buttons on both channels. */
async function ring(strike, { guests = [CHECKED], buttons = 'repair', sections = {}, alerts = {}, ...options } = {}) {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'telegram'), ntfy: new Phone(site, 'ntfy') })
  const channels = [NTFY, TELEGRAM].map((channel) => ({ ...channel, buttons }))
  const settings = { channels, guests: { restart: false }, ...sections }
  const night = { ...(await open({ guests }, { ...options, alerts, prepare, sections: settings })), ...phones }
  await night.wait(5)
  expect(night.phone.reads).toBe(0)
  await strike(night)
  await night.wait(20, () => night.phone.buttons.length > 0 && night.ntfy.buttons.length > 0)
  async function press(label, agoMs = 0) {
    night.phone.press(label, agoMs)
    await night.wait(0.5)
  }
  return { ...night, press }
}

const die = ({ act }) => act('application-die')
const hang = ({ act }) => act('guest-hang')
const kill = ({ act }) => act('guest-oom')
const freeze = ({ act }) => act('guest-freeze', { state: 'io-error' })
const order = (fields) => (night) => night.daemon().order({ by: 'anna', reason: 'work', forMs: 60 * MINUTE, ...fields })
const pause = order({ order: 'pause', target: '*' })
const maintain = order({ order: 'maintenance', host: 'pve1' })
const addPendingChange = ({ act }) => act('guest-pending', { devices: { usb0: 'host=1-2' } })

test('a dead application is restarted once, although the owner presses twice and on two channels', async () => {
  const { site, phone, ntfy, press, wait, requests, daemon } = await ring(die)
  expect(phone.rings).toMatchObject([{ labels: ['Acknowledge', RESTART], isNewRing: true }])
  await press(RESTART)
  ntfy.press(RESTART)
  await press(RESTART)
  const answers = [/is being restarted/, /already been used/, /already been used/]
  expect([...phone.answers, ...ntfy.answers]).toEqual(answers.map((each) => expect.stringMatching(each)))
  expect(site.diary.join()).toContain('User 42 on telegram asked to restart')
  const support = String(await daemon().supportFile({ sinceMs: 0, untilMs: daemon().now().wallMs }))
  const shown = JSON.stringify([
    support,
    site.diary,
    daemon().exportState(),
    daemon().alerting.deliveries({ limit: 99 }),
  ])
  for (const { key } of phone.buttons) expect(shown).not.toContain(key)
  await wait(15)
  expect([requests(), phone.rings.length, ntfy.posts.at(-1).status]).toEqual([['reboot'], 1, 'resolved'])
  await wait(60)
  const { reads } = phone
  await wait(1)
  expect(phone.reads).toBe(reads)
})

test('a press that is late, public or refused in a pause does nothing, even after a restart, and keeps its key', async () => {
  const night = await ring(die)
  const { site, phone, press, wait, requests } = night
  await press(RESTART, 6 * MINUTE)
  phone.isPrivate = false
  await press(RESTART)
  phone.isPrivate = true
  await pause(night)
  await press(RESTART)
  await order({ order: 'resume', target: '*' })(night)
  site.watchdog.kill()
  await wait(7)
  expect(phone.answers).toEqual(
    [/Press again/, /Anyone can read/, /is paused/].map((each) => expect.stringMatching(each)),
  )
  expect(requests()).toEqual([])
  await press(RESTART)
  expect([requests(), phone.answers.slice(3)]).toEqual([['reboot'], [expect.stringContaining('is being restarted')]])
})

test('on a topic that strangers can read, not even Acknowledge acts, and its key is kept', async () => {
  const { phone, press } = await ring(die, { buttons: 'acknowledge' })
  phone.isPrivate = false
  await press('Acknowledge')
  phone.isPrivate = true
  await press('Acknowledge')
  expect(phone.answers).toEqual([expect.stringMatching(/Anyone can read/), expect.stringMatching(/^Acknowledged/)])
})

/** After a start, a reset waits for a minute of readings. The watchdog is killed again in that minute. */
async function interruptWaitingPress({ forgetsReadPresses }) {
  const night = await ring(hang)
  const { site, phone, press, wait, requests } = night
  Object.assign(phone, { forgetsReadPresses })
  site.watchdog.kill()
  const { reads } = phone
  await wait(2, () => phone.reads > reads)
  await press('Reset VM')
  expect([requests(), phone.answers]).toEqual([[], []])
  site.watchdog.kill()
  await wait(5)
  return { ...night, listNotices: () => phone.posts.filter(({ text }) => text.includes('Press again')) }
}

test('a press whose wait for readings is interrupted acts once when it is read again', async () => {
  const { site, phone, wait, requests, listNotices } = await interruptWaitingPress({ forgetsReadPresses: false })
  site.watchdog.kill()
  await wait(5)
  expect([requests(), phone.answers, listNotices()]).toEqual([['reset'], [expect.stringMatching(/reset/)], []])
})

test('a press whose wait for readings is interrupted is answered if it cannot be read again', async () => {
  const { press, requests, listNotices } = await interruptWaitingPress({ forgetsReadPresses: true })
  expect([requests(), listNotices()]).toMatchObject([[], [{ severity: 'info' }]])
  await press('Reset VM')
  expect([requests(), listNotices().length]).toEqual([['reset'], 1])
})

test.each([
  ['has been replaced', kill, 'Start guest', ({ guest }) => Object.assign(guest, { seed: 'new' }), /replaced/],
  ['has moved', kill, 'Start guest', ({ guest }) => Object.assign(guest, { node: 'pve2' }), /has moved/],
  [
    'has recovered',
    die,
    RESTART,
    ({ guest }) => Object.assign(guest, { applications: [{ port: 8096 }] }),
    /is down|responding again/,
  ],
  ['has got a pending change', die, RESTART, addPendingChange, /pending changes/],
])('a press does nothing to a guest that %s', async (_, strike, label, change, answer) => {
  const night = await ring(strike, { spec: { nodes: '3' } })
  change(night)
  await night.press(label)
  expect([night.requests(), night.phone.answers.join()]).toEqual([[], expect.stringMatching(answer)])
})

for (const [when, prepare, options] of [
  ['in dry-run', undefined, { sections: { mode: 'dry-run' } }],
  ['in a pause', pause],
  ['with a pending change', addPendingChange],
  ['with `buttons: acknowledge`', undefined, { buttons: 'acknowledge' }],
  ['for two guests', ({ act }) => act('application-die', { guest: 'postgres' }), { guests: [CHECKED, OTHER_CHECKED] }],
]) {
  deepTest(`a ring can only be acknowledged ${when}`, async () => {
    const { phone, press } = await ring((night) => Promise.all([prepare?.(night), die(night)]), options)
    expect(phone.rings.at(-1).labels).toEqual(['Acknowledge'])
    await press('Acknowledge')
    expect(phone.answers).toEqual([expect.stringContaining('Reminders and escalation have stopped')])
  })
}

deepTest('a hung VM is not reset once its node is in maintenance', async () => {
  const night = await ring(hang)
  await maintain(night)
  await night.press('Reset VM')
  expect([night.requests(), night.phone.answers]).toEqual([[], [expect.stringContaining('in maintenance')]])
})

const REMEDIES = [
  [RESTART, die, ({ guest }) => guest.applications.splice(0)],
  ['Reset VM', hang, ({ guest }) => Object.assign(getGuestSystem(guest).frozen, { upMs: undefined })],
  ['Start guest', kill, kill],
  ['Resume VM', freeze, freeze],
]

for (const [label, strike, spoil] of REMEDIES) {
  for (const mode of label === 'Reset VM' ? ['when-needed', 'critical'] : ['when-needed']) {
    test(`“${label}” rings again if it has not helped, although acknowledged, with \`ring: ${mode}\``, async () => {
      const night = await ring(strike, { alerts: { ring: mode } })
      const { phone, press, wait, requests } = night
      await press('Acknowledge')
      expect(phone.requests.at(-1)).toMatchObject({ isSilentEdit: true, buttons: [phone.buttons[1]] })
      phone.press(label)
      await wait(1, () => phone.answers.length > 1)
      spoil(night)
      await wait(20)
      expect(requests()).toHaveLength(1)
      expect(phone.rings.slice(1)).toMatchObject([
        { text: expect.stringContaining('not helped'), labels: ['Acknowledge'] },
      ])
    })
  }

  deepTest(`“${label}” does not ring again if it has helped`, async () => {
    const { phone, ntfy, press, wait } = await ring(strike)
    await press(label)
    await wait(40)
    expect([phone.rings.length, ntfy.posts.at(-1).status]).toEqual([1, 'resolved'])
  })
}

deepTest('an announced restart is cancelled, and one post follows twelve hours later', async () => {
  const { phone, press, wait, requests } = await ring(die, { guests: [{ ...CHECKED, restart: true }] })
  expect(phone.posts.at(-1).labels).toEqual(['Cancel the restart'])
  await press('Cancel the restart')
  await wait(12.5 * 60)
  expect([requests(), phone.rings, phone.answers]).toEqual([[], [], [expect.stringContaining('has been cancelled')]])
  expect(phone.posts.filter(({ text }) => text.includes('twelve hours'))).toHaveLength(1)
})

deepTest('a failure to listen shows in `status`, and a final one is posted without a ring', async () => {
  const { phone, wait, daemon } = await ring(die)
  const readStatus = () => listDeliveryProblems(toAlertingSummary(daemon().alerting.status(), daemon().now()))
  const posts = phone.posts.length
  phone.readFailure = { sentence: 'No reply.' }
  await wait(2)
  expect(readStatus()).toEqual(['the buttons of channel telegram do not work (No reply)'])
  phone.readFailure = undefined
  await wait(2)
  expect(readStatus()).toEqual([])
  phone.readFailure = { sentence: 'Another program reads this bot.', isFinal: true }
  const { reads } = phone
  await wait(5)
  expect(phone.reads).toBe(reads + 1)
  expect(phone.posts.slice(posts)).toMatchObject([
    { severity: 'info', text: expect.stringContaining('Another program') },
  ])
})
