import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const CONFIG = `stateDirectory: state
hosts: [{ name: pve1, address: 127.0.0.9 }]
channels: [{ name: phone, type: ntfy, server: "http://127.0.0.9", topic: lab }]
alerts:
  ring: when-needed
`
const TOKYO = '  quietHours: { from: "23:00", to: "06:00", timeZone: Asia/Tokyo }\n'
const ADD_NOTHING: Exchange[] = [
  ['Discord webhook', ENTER],
  ['Another channel', 'none'],
  ['Heartbeat ping URL', ENTER],
  ['test ring', ENTER],
  ['Which buttons', ENTER],
]

async function openSite(text: string, zone = 'UTC') {
  vi.stubEnv('TZ', zone)
  onTestFinished(() => void vi.unstubAllEnvs())
  const site = await SetupSite.open()
  writeFileSync(site.file, text)
  return site
}

test.each([
  ['UTC', '', '22:00-07:00', { from: '22:00', to: '07:00' }, 'which is UTC here'],
  ['Europe/Berlin', '', '22:00 - 7:00', { from: '22:00', to: '7:00', timeZone: 'Europe/Berlin' }, 'in Europe/Berlin'],
  ['Europe/Berlin', TOKYO, '22:00-07:00', { from: '22:00', to: '07:00', timeZone: 'Asia/Tokyo' }, 'in Asia/Tokyo'],
  ['UTC', TOKYO, '22:00-07:00 Europe/Oslo', { from: '22:00', to: '07:00', timeZone: 'Europe/Oslo' }, 'in Europe/Oslo'],
  ['UTC', TOKYO, 'none', undefined, 'no quiet hours'],
])(
  'on a machine in %s with %j, --quiet-hours %s names the zone that applies',
  async (zone, old, quietHours, written, text) => {
    const site = await openSite(CONFIG + old, zone)
    expect((await site.setup('notifications', { quietHours, yes: true })).output).toContain(text)
    expect(site.written().alerts.quietHours).toEqual(written)
  },
)

test.each([
  ['22-7', '22:00', '07:00', '9 h'],
  ['10pm-7am', '22:00', '07:00', '9 h'],
  ['10:30 PM - 7 a.m.', '22:30', '07:00', '8 h 30 min'],
  ['12am-12pm', '00:00', '12:00', '12 h'],
  ['22:00-24:00', '22:00', '00:00', '2 h'],
  ['10-7', '10:00', '07:00', '21 h'],
  ['22-7 America/Halifax', '22:00', '07:00', '9 h'],
])('--quiet-hours %s is confirmed as %s to %s, which is %s', async (quietHours, from, to, length) => {
  const site = await openSite(CONFIG)
  const { output } = await site.setup('notifications', { quietHours, yes: true })
  expect(output).toContain(`last ${length}, from ${from} to ${to}`)
  expect(site.written().alerts.quietHours).toMatchObject({ from, to })
})

test.each([
  ['Japan', 'Asia/Tokyo (Japan Standard Time)'],
  ['utc', 'in UTC'],
  ['europe/berlin', 'Europe/Berlin (Central European Time)'],
  ['Asia/Kolkata', 'Asia/Kolkata (India Standard Time)'],
  ['Etc/GMT+2', 'Etc/GMT+2 (GMT-02:00)'],
])('the time zone %s is confirmed as %s', async (zone, name) => {
  const site = await openSite(CONFIG)
  const { output } = await site.setup('notifications', { quietHours: `22:00-07:00 ${zone}`, yes: true })
  expect(output).toContain(name)
  expect(output.includes('is taken to mean')).toBe(zone === 'Japan')
})

test.each([
  ['25-7', 'Enter two times'],
  ['13pm-7am', 'Enter two times'],
  ['22:00-24:30', 'Enter two times'],
  ['9-11pm', 'am or pm to both'],
  ['0-24', 'another time'],
  ['7:00-07:00', 'another time'],
  ['22:00-07:00 Berlin', 'not a time zone'],
  ['22-7 BST', 'BST is an abbreviation'],
  ['22-7 est', 'est is an abbreviation'],
  ['22-7 GMT', 'GMT is an abbreviation'],
])('--quiet-hours %s is refused with a reason', async (quietHours, reason) => {
  const site = await openSite(CONFIG)
  const result = await site.setup('notifications', { quietHours, yes: true })
  expect(result).toMatchObject({ exit: 'usage', output: expect.stringContaining(reason) })
  expect(site.text()).toBe(CONFIG)
})

test.each([CONFIG, CONFIG + TOKYO])('neither Enter nor a script without the flag changes quiet hours', async (text) => {
  const site = await openSite(text, 'Europe/Berlin')
  expect((await site.setup('notifications', { yes: true })).output).not.toMatch(/quiet hours/i)
  const { output } = await site.setup('notifications', {}, [
    ...ADD_NOTHING,
    ['Quiet hours', 'late'],
    ['Quiet hours', ENTER],
  ])
  expect(output).toMatch(/hold back warnings.*still ring at once.*"late" cannot be used/s)
  expect(site.text()).toBe(text)
})

test.each([true, false])('with discovery set to %s, setup says whether a found application waits', async (discover) => {
  const site = await openSite(`${CONFIG}applications: { discover: ${discover} }\n`)
  const { output } = await site.setup('notifications', { quietHours: '22:00-07:00', yes: true })
  expect(output.includes('that only warns waits too')).toBe(discover)
})

test.each([
  ['UTC', 'Quiet hours in UTC, such as 22:00-07:00 Europe/Berlin ('],
  ['Asia/Tokyo', 'Quiet hours in Asia/Tokyo, such as 22:00-07:00, optionally followed by another time zone ('],
])('on a machine in %s, the prompt shows that a time zone can be added', async (zone, prompt) => {
  const site = await openSite(CONFIG, zone)
  const { output } = await site.setup('notifications', {}, [...ADD_NOTHING, ['Quiet hours', ENTER]])
  expect(output).toContain(prompt)
})
