import { expect, test } from 'vitest'
import { CANCEL, openWithDeadApplication } from './button-night.ts'

const NO_ROUTE = { sentence: 'No route.' }
const CANCELLED = expect.stringContaining('has been cancelled')

async function openWithButtons(options = {}) {
  const night = await openWithDeadApplication(options)
  await night.awaitButtons()
  await night.wait(0.3)
  return night
}

test('a cancellation that cannot be read for eight minutes prevents its restart', async () => {
  const { phone, wait, requests } = await openWithButtons()
  phone.readFailure = NO_ROUTE
  phone.press(CANCEL)
  await wait(8)
  phone.readFailure = undefined
  await wait(25)
  expect([requests(), phone.answers, phone.rings]).toEqual([[], [CANCELLED], []])
})

test('a restart whose button is not heard rings at its deadline, and comes five minutes after it is heard again', async () => {
  const { site, phone, wait, requests } = await openWithButtons()
  phone.readFailure = NO_ROUTE
  await wait(1)
  site.watchdog.kill()
  await wait(23)
  expect(phone.rings).toMatchObject([{ text: expect.stringContaining('cannot tell now whether you have pressed') }])
  const { reads } = phone
  phone.readFailure = undefined
  await wait(2, () => phone.reads > reads)
  await wait(4.9)
  expect(requests()).toEqual([])
  await wait(1.2)
  expect(requests()).toEqual(['reboot'])
})

test('a restart that is announced anew waits for a channel that was heard for the earlier announcement', async () => {
  const { phone, act, wait, requests } = await openWithButtons()
  phone.readFailure = NO_ROUTE
  act('application-revive')
  await wait(3)
  act('application-die')
  await wait(14)
  expect([new Set(phone.buttons.map(({ key }) => key)).size, requests()]).toEqual([2, []])
})

test('a cancel button that has never been heard does not hold back its restart', async () => {
  const { wait, requests } = await openWithButtons({ readFailure: NO_ROUTE })
  await wait(6)
  expect(requests()).toEqual(['reboot'])
})

test('a cancellation whose topic cannot be checked holds its restart, and is tried again', async () => {
  const { phone, wait, requests } = await openWithButtons({ isPrivacyUnknown: true })
  phone.press(CANCEL)
  await wait(7)
  expect([requests(), phone.answers]).toEqual([[], [expect.stringContaining('The restart waits')]])
  phone.isPrivacyUnknown = false
  await wait(15)
  expect([requests(), phone.posts.filter(({ text }) => text.includes('has been cancelled')).length]).toEqual([[], 1])
})

test('a cancellation on a full disk is answered, and is carried out once there is room', async () => {
  const { site, phone, wait, requests } = await openWithButtons()
  site.watchdog.isDiskFull = true
  phone.press(CANCEL)
  await wait(5.5)
  expect(phone.answers).toEqual([expect.stringContaining('cannot save its state')])
  site.watchdog.isDiskFull = false
  await wait(15)
  expect([requests(), phone.answers.slice(1)]).toEqual([[], [CANCELLED]])
})

test('a repair that has waited too long for a full disk is refused', async () => {
  const { site, phone, wait, requests } = await openWithButtons({ restart: false })
  site.watchdog.isDiskFull = true
  phone.press('Restart guest')
  await wait(6)
  site.watchdog.isDiskFull = false
  await wait(1)
  expect([requests(), phone.answers.slice(1)]).toEqual([[], [expect.stringContaining('Press again')]])
})

test.each([
  [CANCEL, 'checking', false, /has been cancelled/, []],
  [CANCEL, 'checking', true, /has been cancelled/, []],
  [CANCEL, 'answering', true, /has been cancelled/, []],
  ['Restart guest', 'checking', false, /Nothing was done.*Press again/, []],
  ['Restart guest', 'answering', true, /accepted your press/, ['reboot']],
])(
  '“%s” gets one reply if the watchdog is killed while %s (the channel forgets presses: %s)',
  async (label, step, forgetsReadPresses, reply, expected) => {
    const { site, phone, wait, requests } = await openWithButtons({ restart: label === CANCEL, forgetsReadPresses })
    phone.killAt(step)
    phone.press(label)
    await wait(3)
    site.watchdog.kill()
    await wait(label === CANCEL ? 15 : 2)
    const notices = phone.posts.flatMap(({ text }) => (text.includes('Your press of') ? text : []))
    expect([requests(), [...phone.answers, ...notices]]).toEqual([expected, [expect.stringMatching(reply)]])
  },
)

test('a reply that could not be sent follows as a notice', async () => {
  const { phone, wait } = await openWithButtons({ restart: false, losesAnswers: true })
  phone.press('Restart guest')
  await wait(4)
  const notices = phone.posts.filter(({ text }) => text.includes('Your press of'))
  expect(notices).toMatchObject([{ severity: 'info', text: expect.stringContaining('is being restarted') }])
})
