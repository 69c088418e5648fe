import { expect, test } from 'vitest'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { ask, CHECKED, OTHER_CHECKED, open } from '../applications/night.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'
import { Phone } from './phone.ts'

// A message has to agree with its buttons, and with what the watchdog knows and does.

const NTFY = { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' } }
const RESTARTED = { ...CHECKED, restart: true }

async function openWithPhone(guests = [CHECKED], guest = {}) {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'ntfy') })
  const sections = { channels: [{ ...NTFY, buttons: 'repair' }], guests: { restart: false } }
  const night = { ...(await open({ guests }, { prepare, sections, guest })), ...phones }
  await night.wait(5)
  const { phone, wait } = night
  async function readRing(): Promise<string> {
    await wait(20, () => phone.rings.length > 0)
    const { text } = phone.rings[0]
    expect(countWords(text)).toBeLessThanOrEqual(MAX_RING_WORDS)
    return text
  }
  async function press(label: string): Promise<string> {
    phone.press(label)
    await wait(4, () => phone.answers.length > 0)
    return phone.answers.join()
  }
  return { ...night, readRing, press }
}

for (const [failure, kind, fields] of [
  ['is killed', 'guest-oom'],
  ['has crashed', 'guest-stop'],
  ['freezes', 'guest-freeze', { state: 'io-error' }],
  ['hangs', 'guest-hang'],
  ['has a dead application', 'application-die'],
])
  deepTest(`the ring for a guest with a leftover lock that ${failure} gives the command that unlocks it`, async () => {
    const { act, readRing } = await openWithPhone([CHECKED], { onboot: true })
    act(kind, fields)
    act('guest-lock', { lock: 'snapshot' })
    expect((await readRing()).match(/run `qm unlock 103/g)).toHaveLength(1)
  })

test('the ring for locked guests that stay off after a reboot gives one command for all', async () => {
  const { site, act, readRing } = await openWithPhone([], { onboot: true })
  for (const guest of ['postgres', 'minecraft']) act('guest-lock', { guest, lock: 'snapshot-delete' })
  site.act({ kind: 'reboot', host: 'pve1' })
  expect(await readRing()).toContain('run `qm unlock 101 && qm unlock 103`')
})

deepTest('a press that a leftover lock refuses is told how to remove it', async () => {
  const { act, readRing, press } = await openWithPhone()
  act('guest-oom')
  await readRing()
  act('guest-lock', { lock: 'snapshot' })
  expect(await press('Start guest')).toMatch(/is locked \(snapshot\).*qm unlock 103/)
})

deepTest('a killed guest is started with its button, and the reply to "Acknowledge" names no cluster', async () => {
  const { act, readRing, press } = await openWithPhone()
  act('guest-oom')
  expect(await readRing()).toMatch(/^(?!.*by hand).*To start it, press “Start guest” under this message/s)
  expect(await press('Acknowledge')).toContain('“minecraft (103) was killed because memory ran out”')
})

deepTest('the reply to "Acknowledge" speaks of several guests if it covers several', async () => {
  const { act, readRing, press } = await openWithPhone([CHECKED, OTHER_CHECKED])
  for (const guest of ['postgres', 'minecraft']) act('application-die', { guest })
  await readRing()
  expect(await press('Acknowledge')).toMatch(/^(?!.*cluster).*will not restart these guests/)
})

test('"Reset VM" gets one reply, and then only the all-clear follows', async () => {
  const { phone, act, wait, readRing, press } = await openWithPhone()
  act('guest-hang')
  await readRing()
  expect(await press('Reset VM')).toBe('minecraft (103) on pve1 has been reset.')
  await wait(10)
  expect(phone.posts.slice(1)).toMatchObject([{ status: 'resolved' }])
})

deepTest('the announcement of a restart points to its button', async () => {
  const { phone, act, wait } = await openWithPhone([RESTARTED])
  act('application-die')
  await wait(8)
  const text = expect.stringContaining('in the guest, press “Cancel the restart” under this message within five')
  expect(phone.posts).toMatchObject([{ text, labels: ['Cancel the restart'] }])
})

deepTest('the ring for a restart that a leftover lock prevents names the lock once, with its command', async () => {
  const { act, readRing } = await openWithPhone([RESTARTED])
  act('application-die')
  act('guest-lock', { lock: 'snapshot' })
  expect((await readRing()).match(/is locked|qm unlock 103/g)).toEqual(['is locked', 'qm unlock 103'])
})

const withName = (guest, name) => ({ ...guest, checks: guest.checks.map((check) => ({ ...check, name })) })

for (const [situation, guests] of [
  ['the first', [CHECKED, { ...OTHER_CHECKED, restart: true }]],
  ['the last', [RESTARTED, OTHER_CHECKED]],
  [
    'one with a long name',
    [withName(RESTARTED, 'The game server of our two kids'), withName(OTHER_CHECKED, 'The wiki of the whole family')],
  ],
])
  test(`if guests fail together and ${situation} may be restarted, the ring says why it is not`, async () => {
    const { act, readRing } = await openWithPhone(guests)
    for (const guest of ['postgres', 'minecraft']) act('application-die', { guest })
    expect(await readRing()).toMatch(/is not being restarted.*common cause/)
  })

deepTest('the screen of a muted application does not say that it can wait, but that it is muted', async () => {
  const night = await openWithPhone([RESTARTED])
  const { act, wait, phone, daemon } = night
  act('application-die')
  await wait(8)
  const { incident } = phone.posts[0].alerts[0]
  const explain = async () => (await ask(night, () => loadProblemReport(daemon(), incident))).newestPost.sentence
  expect(await explain()).toMatch(/did not ring, because it announced a restart, [^.]+\.$/)
  await daemon().alerting.createSilence({ by: 'anna', comment: '', matchers: ['guest="qemu/103"'], forMs: 60 * MINUTE })
  await wait(10)
  expect(await explain()).toContain('is muted now')
})

for (const [situation, rings, name, title] of [
  ['rings', true, 'Map', 'Map'],
  ['has no name', true, undefined, 'Port 8124'],
  ['only warns', false, undefined, 'Home Assistant (port 8123)'],
])
  deepTest(`the last message about one of two applications that ${situation} and is dropped names it`, async () => {
    const applications = [{ port: 8096 }, { port: rings ? 8124 : 8123 }]
    const { port } = applications[1]
    const { act, wait, choose, guestPosts } = await open({ discover: true }, { guest: { applications } })
    if (rings) await choose({ do: 'add', protocol: 'http', port, path: '/', name })
    await wait(rings ? 3 : 70)
    act('application-die', { port })
    await wait(8)
    expect(await choose({ do: rings ? 'delete' : 'stop-watching', id: `${port}` })).toMatchObject({ ok: true })
    await wait(3)
    expect(guestPosts().at(-1)).toContain(`${title} in minecraft (103) is no longer watched`)
  })
