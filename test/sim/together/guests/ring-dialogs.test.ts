import { expect, onTestFinished, test } from 'vitest'
import { ALL_PRIVILEGES } from '../../../../src/lab/servers/pve/options.ts'
import { deepTest } from '../../../support/sampling.ts'
import { CHECKED, OTHER_CHECKED, open } from '../applications/night.ts'
import { DNS, openPihole, WEB } from '../applications/pihole.ts'
import { countWords, MAX_RING_WORDS } from '../sites/arrivals.ts'
import { SUBJECT } from '../sites/traits.ts'
import { Phone } from './phone.ts'

const RESTART = 'Restart guest'
const CHANNELS = [
  { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' }, buttons: 'repair' },
  { name: 'telegram', type: 'telegram', token: { env: 'TOKEN' }, chats: [42], buttons: 'repair' },
]

/** Lets `strike` break something in minecraft (103), which has an application on each port, and waits for the rings. */
async function ring(strike, settings = {}) {
  const {
    ports = [8096],
    toName = (port) => `App ${port}`,
    guest = {},
    others = [],
    sections = {},
    alerts = {},
  } = settings
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'telegram'), ntfy: new Phone(site, 'ntfy') })
  const checks = ports.map((port) => ({ port, name: toName(port) }))
  const options = {
    ...{ prepare, alerts },
    guest: { applications: ports.map((port) => ({ port })), ...guest },
    sections: { channels: CHANNELS, guests: { restart: false }, ...sections },
  }
  const night = { ...(await open({ guests: [{ ...CHECKED, checks }, ...others] }, options)), ...phones }
  await night.wait(5)
  await strike(night)
  await night.wait(20, () => night.phone.rings.length > 0 && night.ntfy.rings.length > 0)
  async function press(label, phone = night.ntfy) {
    const { length } = phone.answers
    phone.press(label)
    await night.wait(4, () => phone.answers.length > length)
  }
  return { ...night, press, rung: night.ntfy.rings[0] }
}

const die = ({ act }) => act('application-die', { port: 8096 })
const REMEDIES = [
  [RESTART, die, 'reboot'],
  ['Reset VM', ({ act }) => act('guest-hang'), 'reset'],
  ['Start guest', ({ act }) => act('guest-oom'), 'start'],
  ['Resume VM', ({ act }) => act('guest-freeze', { state: 'io-error' }), 'resume'],
]

test('the ring for one application of many names the others, and one press restarts their guest', async () => {
  const { rung, press, requests } = await ring(die, { ports: [8096, 81, 82, 83, 84, 85] })
  expect(rung.text).toContain('The restart also interrupts App 81, App 82, App 83 and 2 more.')
  expect(countWords(rung.text)).toBeLessThanOrEqual(MAX_RING_WORDS)
  await press(RESTART)
  expect(requests()).toEqual(['reboot'])
})

test('a press is refused if an application answers that its ring has not named', async () => {
  const strike = ({ act }) => [8096, 81].map((port) => act('application-die', { port }))
  const { rung, act, ntfy, press, requests } = await ring(strike, { ports: [8096, 81, 82] })
  expect(rung.text).toContain('The restart also interrupts App 82.')
  act('application-revive', { port: 81 })
  await press(RESTART)
  expect([requests(), ntfy.answers]).toEqual([[], [expect.stringContaining('would also interrupt App 81,')]])
})

test('a ring names an application that has only missed its last probes, so the press is not refused for it', async () => {
  const strike = async (night) => {
    die(night)
    await night.wait(5.5)
    night.act('application-die', { port: 81 })
  }
  const { rung, act, wait, press, requests } = await ring(strike, { ports: [8096, 81] })
  expect(rung.text).toContain('The restart also interrupts App 81.')
  act('application-revive', { port: 81 })
  await wait(1)
  await press(RESTART)
  expect(requests()).toEqual(['reboot'])
})

test('a ring tells applications of the same name apart by their ports', async () => {
  const { rung } = await ring(die, { ports: [8096, 81, 82], toName: (port) => (port === 82 ? 'Sonarr' : 'Jellyfin') })
  expect(rung.text).toContain('The restart also interrupts Jellyfin (port 81) and Sonarr.')
})

deepTest('a press goes ahead if less answers than its ring has named', async () => {
  const { act, press, requests } = await ring(die, { ports: [8096, 81, 82] })
  act('application-die', { port: 81 })
  await press(RESTART)
  expect(requests()).toEqual(['reboot'])
})

test('the ring for a guest that is tagged as the name server says so, and a press restarts it', async () => {
  const { rung, press, requests } = await ring(die, { guest: { tags: ['provides-name-server'] } })
  expect(rung.text).toContain('The restart also interrupts the name server.')
  await press(RESTART)
  expect(requests()).toEqual(['reboot'])
})

test.each([
  ['its web page', WEB, [expect.stringMatching(/ also interrupts the name server\.$/)]],
  ['its DNS', DNS, [expect.stringMatching(/ also interrupts (?!.*(?:name server|DNS))/)]],
  ['both', undefined, []],
])(
  'the ring for a name server that loses %s names what still answers once, and has the button',
  async (_, port, said) => {
    const { act, wait, phone, countReboots } = await openPihole()
    act('application-die', { port })
    await wait(10)
    const [{ text }] = phone.rings
    expect(text.split('\n').filter((line) => line.includes('interrupts'))).toEqual(said)
    expect(countWords(text)).toBeLessThanOrEqual(MAX_RING_WORDS)
    phone.press(RESTART)
    await wait(15)
    expect([countReboots(), phone.rings.length, phone.posts.at(-1).status]).toEqual([1, 1, 'resolved'])
  },
)

test('the ring for a name server that is also the router has no remedy', async () => {
  const prepare = ({ cluster }) => cluster.guests.find(({ name }) => name === SUBJECT).addresses.push('192.0.2.1')
  const { act, wait, phone } = await openPihole({ prepare })
  act('application-die', { port: WEB })
  await wait(10)
  expect(phone.rings).toMatchObject([
    { labels: ['Acknowledge'], text: expect.stringContaining('because other things depend on the guest') },
  ])
})

test('a press is refused if the DNS that was dead at its ring answers again', async () => {
  const { act, wait, phone, countReboots } = await openPihole()
  act('application-die')
  await wait(10)
  act('application-revive', { port: DNS })
  phone.press(RESTART)
  await wait(1)
  expect([countReboots(), phone.answers]).toEqual([0, [expect.stringContaining('would also interrupt DNS,')]])
})

test.each([
  [301, false],
  [302, true],
])('if port 80 answers %i while port 443 is down, a ring names it: %s', async (status, isNamed) => {
  const guest = { applications: [{ port: 80, status }, { port: 443 }] }
  const strike = ({ act }) => act('application-die', { port: 443, how: 502 })
  const { rung, press, requests } = await ring(strike, { ports: [80, 443], guest })
  await press(RESTART)
  expect([rung.text.includes('interrupts App 80'), requests()]).toEqual([isNamed, ['reboot']])
})

test.each([
  ['other things depend on the guest', { guest: { tags: ['provides-name-server', 'provides-storage.tank'] } }],
  ['the guest has pending changes', {}, ({ act }) => act('guest-pending', { devices: { usb0: 'host=1-2' } })],
  ['an upgrade may be running', {}, ({ act }) => act('application-die', { port: 8096, how: 503 })],
  ['the watchdog is in dry-run', { sections: { mode: 'dry-run' } }],
])('a ring has no remedy if %s, and says so', async (reason, options, strike) => {
  const { rung } = await ring(
    (night) => (reason.includes('upgrade') ? strike(night) : [strike?.(night), die(night)]),
    options,
  )
  expect(rung.labels).toEqual(['Acknowledge'])
  expect(rung.text).toContain(`This message has no “Restart guest” button, because ${reason}.`)
})

for (const [label, strike, request] of REMEDIES) {
  test(`a ring names “${label}” instead of the page, and a press during our own restart is carried out`, async () => {
    const { site, rung, ntfy, press, requests } = await ring(strike)
    expect(rung.text).toContain(`“${label}” under this message`)
    expect(rung.text).not.toContain('web UI')
    expect(countWords(rung.text)).toBeLessThanOrEqual(MAX_RING_WORDS)
    site.watchdog.kill()
    await press(label)
    expect([requests(), ntfy.answers]).toEqual([[request], [expect.stringMatching(/is being|has been/)]])
  })

  deepTest(`a ring does not offer “${label}” if the token lacks VM.PowerMgmt`, async () => {
    const index = ALL_PRIVILEGES.indexOf('VM.PowerMgmt')
    ALL_PRIVILEGES.splice(index, 1)
    onTestFinished(() => void ALL_PRIVILEGES.splice(index, 0, 'VM.PowerMgmt'))
    const { rung } = await ring(strike)
    expect(rung.labels).toEqual(['Acknowledge'])
    expect(rung.text).toContain(`This message has no “${label}” button, because the API token lacks`)
  })
}

test.each([
  ['edit', 'phone', 'when-needed'],
  ['post', 'ntfy', 'when-needed'],
  ['edit', 'phone', 'critical'],
])('the next %s on %s gains the remedy once one guest is left, with `ring: %s`', async (_, channel, mode) => {
  const strike = (night) => [die(night), night.act('application-die', { guest: 'postgres' })]
  const night = await ring(strike, { ports: [8096, 81], others: [OTHER_CHECKED], alerts: { ring: mode } })
  const { rung, act, wait, press, requests } = night
  expect(rung.labels).toEqual(['Acknowledge'])
  act('application-revive', { guest: 'postgres' })
  await wait(10)
  const { message } = night[channel].requests.findLast(({ buttons = [] }) =>
    buttons.some(({ label }) => label === RESTART),
  )
  expect(message.alerts[0].description).toMatch(/“Restart guest” under this message.* also interrupts App 81\.$/)
  await press(RESTART, night[channel])
  expect(requests()).toEqual(['reboot'])
})

test('once a second guest has joined the problem, the next post says which guest its remedy is for', async () => {
  const strike = async (night) => {
    die(night)
    await night.wait(2)
    night.act('application-die', { guest: 'postgres' })
  }
  const { phone, wait } = await ring(strike, { others: [OTHER_CHECKED] })
  await wait(5)
  expect(phone.posts.at(-1).text).toMatch(/web UI.*“Restart guest” under this message restarts minecraft \(103\)\./s)
})

test('a message whose remedy has been used gains no other one when it is edited', async () => {
  const { act, wait, phone, press } = await ring(({ act }) => act('guest-hang'))
  await press('Reset VM', phone)
  await wait(0.1)
  act('guest-oom')
  await wait(3)
  const { buttons } = phone.requests.findLast(({ message }) => message.title === 'VM minecraft (103) is hung')
  expect(buttons.map(({ label }) => label)).toEqual(['Acknowledge'])
})

test('the warning about an application that does not ring gains no remedy', async () => {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'telegram') })
  const { act, wait } = await open({ discover: true }, { prepare, sections: { channels: CHANNELS.slice(1) } })
  await wait(5)
  act('application-die')
  await wait(15)
  expect(phones.phone.posts.at(-1)).toMatchObject({ title: expect.stringContaining('stopped responding'), labels: [] })
})
