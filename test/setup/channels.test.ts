import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { REGISTRIES } from '../../src/app/registry.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { InProcess } from '../e2e/site/in-process.ts'
import { run } from '../faces/command-line.ts'
import { MailServer } from '../peers/smtp.ts'
import { selfSigned } from '../sockets/certificate.ts'
import { closedPort } from '../sockets/listeners.ts'
import { CANCEL, ENTER, type Exchange, SetupSite } from './site.ts'

const ARRIVED: Exchange = ['Did it arrive', true]
const SOUNDED: Exchange = ['Did your phone sound', ENTER]
const NO_BUTTONS: Exchange = ['Which buttons', ENTER]
const NO_HEARTBEAT: Exchange = ['Heartbeat ping URL', ENTER]
const FINISH: Exchange[] = [NO_HEARTBEAT, ['Quiet hours', ENTER], ['Save these changes', ENTER]]

async function openSite() {
  const site = await SetupSite.open()
  const lines = [
    'stateDirectory: state',
    `http: { listen: ${site.network}.200 }`,
    `hosts: [{ name: pve1, address: ${site.address()}, probes: [https] }]`,
  ]
  writeFileSync(site.file, `${lines.join('\n')}\n`)
  const ntfy = new NtfyEmulator()
  const server = await ChannelServer.open(ntfy)
  onTestFinished(() => server.stop())
  const options = { channelFile: site.secret(`${server.url}/${generateTopic()}`), channelType: 'ntfy' }
  return { site, server, options, listPriorities: () => ntfy.messages.map(({ priority }) => priority) }
}

async function openRelay(): Promise<string> {
  const relay = await MailServer.open('none', selfSigned('mail'))
  onTestFinished(() => relay.stop())
  return `127.0.0.1:${relay.port}`
}

test('setup tests a channel with a ring, explains "Do Not Disturb", and rings again until the phone has sounded', async () => {
  const { site, options, listPriorities } = await openSite()
  const { output } = await site.setup('notifications', options, [
    ['Did your phone sound', 'silent'],
    ['Ring again', ENTER],
    SOUNDED,
    NO_BUTTONS,
    ...FINISH,
  ])
  expect(listPriorities()).toEqual([5, 5])
  expect(output).toMatch(/ntfy.*Do Not Disturb/)
})

test('with --ring critical, the test ring of setup has the priority of a critical alert', async () => {
  const { site, options, listPriorities } = await openSite()
  await site.setup('notifications', { ...options, ring: 'critical' }, [SOUNDED, NO_BUTTONS, ...FINISH])
  expect(listPriorities()).toEqual([4])
})

test('a ring that cannot be sent is reported, and its channel is kept', async () => {
  const { site, server, options } = await openSite()
  const { output } = await site.setup('notifications', options, [
    ['Did your phone sound', 'silent'],
    ['Ring again', () => server.stop().then(() => true)],
    ['Ring again', false],
    NO_BUTTONS,
    ...FINISH,
  ])
  expect(output).toMatch(/ring was not accepted.*alerts test --ring/s)
  expect(site.written().channels).toHaveLength(1)
})

test('nothing rings with --yes or without a terminal, and a later setup offers the ring', async () => {
  const { site, options, listPriorities } = await openSite()
  await site.setup('notifications', options)
  await site.setup('notifications', { ...options, yes: true }, [ARRIVED, NO_HEARTBEAT])
  await site.setup('notifications', {}, [
    ['Discord webhook', ENTER],
    ['Another channel', 'none'],
    NO_HEARTBEAT,
    ['test ring', true],
    SOUNDED,
    NO_BUTTONS,
    ['Quiet hours', ENTER],
  ])
  expect(listPriorities()).toEqual([2, 2, 5])
})

test.each([
  [undefined, 5],
  ['critical', 4],
])(
  'with ring: %s, alerts test --ring rings with priority %i in quiet hours but no siren, and the other tests stay silent',
  async (ring, priority) => {
    const { site, server, listPriorities } = await openSite()
    const url = site.secret(`${server.url.replace('http', 'ntfy')}/lab?scheme=http`)
    const channels = [
      { name: 'phone', type: 'url', url: { file: url } },
      { name: 'siren', type: 'command', command: ['/bin/sh', '-c', 'test "$WATCHDOG_ALERT_SEVERITY" = info'] },
    ]
    const alerts = { ring, quietHours: { from: '00:00', to: '23:59' } }
    writeFileSync(site.file, JSON.stringify({ ...site.written(), channels, alerts }))
    const watchdog = await InProcess.start({ configurationFile: site.file }, new SystemClock())
    onTestFinished(() => watchdog.stop())
    const ask = (...args: string[]) => run(['alerts', ...args, '--state-directory', join(site.folder, 'state')])

    const { code, out } = await ask('test', '--ring')
    expect(code, out).toBe(0)
    expect(out).toMatch(/ring was sent through phone.*Disturb.*siren got the ordinary test/s)
    expect((await ask('test')).out).not.toContain('ring')
    await ask('drill')
    expect(listPriorities().slice(0, 3)).toEqual([priority, 2, 2])
    await server.stop()
    expect(await ask('test', '--ring')).toMatchObject({ code: 1, out: expect.not.stringContaining('ring was sent') })
  },
)

test('only the channels that feed a program get no test ring', () => {
  const drivers = Object.values(REGISTRIES.channels).filter(({ ringAdvice }) => ringAdvice === undefined)
  expect(drivers.map(({ type }) => type).sort()).toEqual(['alertmanager', 'command', 'webhook'])
})

test('the advice for a ring keeps warnings, drills and silent posts from waking the owner', () => {
  const listTypesAdvising = (pattern: RegExp) =>
    Object.values(REGISTRIES.channels)
      .filter(({ ringAdvice = '' }) => pattern.test(ringAdvice))
      .map(({ type }) => type)
      .sort()
  // Gotify and Pushover can let only their high priorities through. ntfy can do that only on Android.
  expect(listTypesAdvising(/quiet hours/)).toEqual(['discord', 'email', 'ntfy', 'slack', 'telegram'])
  // Slack and e-mail have no silent messages.
  expect(listTypesAdvising(/all messages/)).toEqual(['discord'])
  expect(listTypesAdvising(/needs a `mention`.*only of mentions/)).toEqual(['slack'])
  expect(listTypesAdvising(/alerts\.drill\.at/)).toEqual(['email'])
})

test('a pasted address and its service are kept for another try', async () => {
  const { site, options, listPriorities } = await openSite()
  const { output } = await site.setup('notifications', options, [
    ['Did your phone sound', 'lost'],
    ['What next', 'retry'],
    ['Did your phone sound', 'lost'],
    ['What next', 'edit'],
    ['Enter keeps', ENTER],
    ['Which service', ENTER],
    SOUNDED,
    NO_BUTTONS,
    ...FINISH,
  ])
  expect(listPriorities()).toEqual([5, 5, 5])
  expect(site.written().channels).toHaveLength(1)
  expect(output).not.toContain('my-topic')
})

test('a wrong port is corrected without typing the rest again, and a relay without TLS needs only consent', async () => {
  const { site } = await openSite()
  const { exit } = await site.setup('notifications', {}, [
    ['Discord webhook', ENTER],
    ['Another channel', 'email'],
    ['Mail server', `127.0.0.1:${await closedPort()}`],
    ['User name', ENTER],
    ['Sender', 'watchdog@example.org'],
    ['Recipient', 'me+pve@example.org'],
    ['What next', 'edit'],
    ['Mail server', await openRelay()],
    ['User name', ENTER],
    ['Sender', ENTER],
    ['Recipient', ENTER],
    ['What next', ENTER],
    ['What next', 'unencrypted'],
    SOUNDED,
    ...FINISH,
  ])
  expect(exit).toBe('ok')
  expect(site.files()['email-url']).toContain('to=me%2Bpve%40example.org&security=none')
})

test('a script is told how to use a relay without TLS, but not if it has a password', async () => {
  const { site } = await openSite()
  const address = `${await openRelay()}/?from=a@example.org&to=b@example.org`
  const add = (url: string) => site.setup('notifications', { channelFile: site.secret(url), yes: true })
  const { output } = await add(`smtp://me:hunter2@${address}`)
  expect(output).toContain('password is only sent over TLS')
  expect(output).not.toMatch(/hunter2|security=none/)
  expect(await add(`smtp://${address}`)).toEqual({
    exit: 'unavailable',
    output: expect.stringContaining('&security=none'),
  })
  expect((await add(`smtp://${address}&security=none`)).exit).toBe('ok')
})

test('answers that make no valid channel are kept too, and their secret is not shown', async () => {
  const { site } = await openSite()
  const { output } = await site.setup('notifications', {}, [
    ['Discord webhook', ENTER],
    ['Another channel', 'gotify'],
    ['Server URL', 'not a server'],
    ['Application token', 'AbCdEfGhIjKlMn.'],
    ['What next', 'edit'],
    ['Server URL', `http://127.0.0.1:${await closedPort()}`],
    ['Enter keeps', ENTER],
    ['What next', CANCEL],
  ])
  expect(output).toContain('test message was not accepted')
  expect(output).not.toContain('AbCdEf')
})

test('--ring overrides the default of a first channel, and on its own changes only that key', async () => {
  const { site, options } = await openSite()
  await site.setup('notifications', { ...options, ring: 'critical', yes: true })
  expect(site.written().alerts).toEqual({ ring: 'critical' })
  await site.setup('notifications', { ring: 'when-needed' }, [['Save these changes', ENTER]])
  expect(site.written().alerts).toEqual({ ring: 'when-needed' })
  expect(await site.setup('notifications', { ring: 'loud', yes: true })).toEqual({
    exit: 'usage',
    output: expect.stringContaining('--ring loud: expected one of'),
  })
})
