import { expect, test } from 'vitest'
import { CHECKED, open } from '../applications/night.ts'
import { Phone } from './phone.ts'

const CHANNELS = [
  { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' }, buttons: 'repair' },
  { name: 'telegram', type: 'telegram', token: { env: 'TOKEN' }, chats: [42], buttons: 'repair' },
]

/** Lets a guest fail, and waits for the first buttons on both channels. */
async function fail(kind, { guest = 'minecraft', restart = false, alerts = {} } = {}) {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'telegram'), ntfy: new Phone(site, 'ntfy') })
  const sections = { channels: CHANNELS, guests: { restart: false } }
  const night = { ...(await open({ guests: [{ ...CHECKED, restart }] }, { alerts, prepare, sections })), ...phones }
  await night.wait(5)
  night.act(kind, { guest })
  await night.wait(20, () => night.phone.buttons.length > 0 && night.ntfy.buttons.length > 0)
  async function press(label) {
    night.phone.press(label)
    await night.wait(0.5)
  }
  return { ...night, press }
}

test.each([0, 5])(
  '"Acknowledge" %i min after the kill of a guest that starts at boot ends its reminders',
  async (minutes) => {
    const { phone, ntfy, wait } = await fail('guest-oom', { guest: 'postgres', alerts: { remindEvery: '10m' } })
    await wait(minutes)
    ntfy.send(ntfy.buttons[0].key)
    await wait(15)
    expect(ntfy.answers).toEqual([expect.stringContaining('have stopped')])
    expect(phone.rings.length).toBe(1)
  },
)

test('the post that supersedes a ring has its buttons', async () => {
  const { phone, wait } = await fail('guest-oom')
  await wait(3)
  expect(phone.posts.at(-1).title).toContain('still down')
  expect(phone.posts.at(-1).labels).toEqual(['Acknowledge', 'Start guest'])
})

test('a guest that sticks in the boot that a press has begun rings only once more', async () => {
  const { phone, guest, act, wait } = await fail('guest-oom')
  await wait(3)
  phone.press('Start guest')
  await wait(2, () => guest.running)
  act('guest-hang')
  await wait(25)
  expect(phone.rings.length).toBe(2)
})

test('a guest that is killed again after its start rings once more', async () => {
  const { phone, press, wait, act } = await fail('guest-oom')
  await press('Start guest')
  await wait(3)
  act('guest-oom')
  await wait(10)
  expect(phone.rings.length).toBe(2)
})

test('a press after the application has recovered says so', async () => {
  const { phone, press, wait, act } = await fail('application-die')
  act('guest-reboot')
  await wait(0.2)
  await press('Restart guest')
  expect(phone.answers.join()).toContain('applications are responding again')
})

test('a press on "Reset VM" is followed by no sound', async () => {
  const { phone, press, wait } = await fail('guest-hang')
  const count = phone.posts.length
  await press('Reset VM')
  await wait(3)
  expect(phone.posts.slice(count).flatMap(({ isSilent, title }) => (isSilent ? [] : title))).toEqual([])
})

test('one of two channels that is not heard holds a restart, and an undecided application then rings', async () => {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { lost: new Phone(site, 'telegram'), ntfy: new Phone(site, 'ntfy') })
  const { act, wait, choose, requests } = await open({ discover: true }, { prepare, sections: { channels: CHANNELS } })
  await wait(1)
  choose({ do: 'allow-restart', isAllowed: true })
  await wait(3)
  act('application-die')
  await wait(10, () => phones.lost.buttons.length > 0)
  await wait(1)
  phones.lost.readFailure = { sentence: 'No route.' }
  await wait(25)
  expect(requests()).toEqual([])
  expect(phones.ntfy.rings).toMatchObject([
    { text: expect.stringContaining('cannot tell now whether you have pressed') },
  ])
})
