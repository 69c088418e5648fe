import { readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { DiscordEmulator } from '../../src/lab/servers/channels/discord.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { LAB_CREDENTIALS, LAB_ROOT } from '../../src/lab/servers/index.ts'
import { openWithService } from './lone-node.ts'
import { CANCEL, ENTER, type Exchange, SetupSite } from './site.ts'

const MENU = 'What do you want to change'
const SAVE: Exchange = ['Save these changes', ENTER]
const SOUNDED: Exchange = ['Did your phone sound', ENTER]
const SKIP_SCAN: Exchange = ['Looking for applications', ENTER]
const ACT = 'Allow the watchdog to take action'
const RELOADED = 'The running watchdog has loaded the changes.'
/** At 80 columns, clack wraps a longer label, because it counts the color codes of its margin. */
const MAX_LABEL_LENGTH = 65
const [TOPIC, OTHER_TOPIC] = [generateTopic(), generateTopic()]

const countAnswers = (output: string) => output.match(/^\? /gm).length
const readMenu = (site: SetupSite) => Object.fromEntries(site.selections[0].map(({ label }) => label.split(/ {2,}/)))
const pick = (site: SetupSite, label: string): Exchange => [
  'What do you want to do',
  () => site.selections.at(-1).find((choice) => choice.label.startsWith(label)).value,
]

async function serve(emulator) {
  const server = await ChannelServer.open(emulator)
  onTestFinished(() => server.stop())
  return server.url
}

/** Plays a first evening with all proposals. The token has only the privileges that `setup` has granted then. */
async function openAfterFirstEvening() {
  const { site } = await openWithService()
  const ntfy = new NtfyEmulator()
  const ntfyUrl = await serve(ntfy)
  const { exit, output } = await site.setup(undefined, { ...site.asRoot(), yes: undefined, runsIn: '110' }, [
    ['What should the watchdog do', ENTER],
    ['Discord webhook', `${ntfyUrl}/${TOPIC}`],
    ['Which service', 'ntfy'],
    SOUNDED,
    ['Which buttons', ENTER],
    ['Heartbeat ping URL', ENTER],
    ['Quiet hours', '22-7 Europe/Berlin'],
    ['Choose a password', 'long enough'],
    ['Repeat the password', 'long enough'],
    SAVE,
    SKIP_SCAN,
    [ACT, ENTER],
  ])
  expect([exit, site.written().mode], output).toEqual(['ok', 'act'])
  const press: Exchange = ['Press "Test"', () => ntfy.press(ntfy.messages.at(-1), 'Test') === 200]
  const change = (title: string, ...script: Exchange[]) =>
    site.setup(undefined, { start: true }, [[MENU, title], ...script])
  return { site, ntfy, ntfyUrl, press, change }
}

/** Opens a cluster that a script has set up, without a channel, a repair or a running watchdog. */
async function openScripted() {
  const site = await SetupSite.open()
  await site.setup(undefined, { ...site.asRoot(), skip: 'notifications,page' })
  return {
    site,
    change: (title: string, ...script: Exchange[]) => site.setup(undefined, {}, [[MENU, title], ...script]),
  }
}

test('the menu shows each present value within 80 columns, and no secret', async () => {
  const { site } = await openAfterFirstEvening()
  const { exit, output } = await site.setup(undefined, {}, [[MENU, CANCEL]])
  expect([exit, output]).toEqual(['interrupted', expect.stringContaining('The configuration was not changed')])
  expect(readMenu(site)).toMatchObject({
    'Where alerts go': 'ntfy',
    'Buttons on the phone': 'none',
    'When it rings': 'only when you are needed',
    'Quiet hours': '22:00-07:00 Europe/Berlin',
    'What is repaired': 'guests and Proxmox services',
    'A router or NAS': 'none',
    'Proxmox and its nodes': 'pve1',
  })
  const labels = site.selections[0].map(({ label }) => label)
  expect(labels.filter((label) => label.length > MAX_LABEL_LENGTH || label.includes(TOPIC))).toEqual([])
})

test('another service, or another topic on the same server, replaces the channel in four answers', async () => {
  const { site, ntfy, ntfyUrl, change } = await openAfterFirstEvening()
  const discord = new DiscordEmulator()
  for (const [url, type] of [
    [`${ntfyUrl}/${OTHER_TOPIC}`, 'ntfy'],
    [(await serve(discord)) + discord.path, 'discord'],
  ]) {
    const { output } = await change('Where alerts go', ['Discord webhook', url], SOUNDED, SAVE)
    expect([countAnswers(output), output]).toEqual([4, expect.stringContaining(RELOADED)])
    expect(site.written().channels).toMatchObject([{ type }])
  }
  expect(ntfy.messages.some(({ topic }) => topic === OTHER_TOPIC)).toBe(true)
})

test('an owner who enters the present channel again keeps it', async () => {
  const { site, ntfyUrl, change } = await openAfterFirstEvening()
  const before = site.text()
  const { exit, output } = await change('Where alerts go', ['Discord webhook', `${ntfyUrl}/${TOPIC}`], SOUNDED)
  expect([exit, output]).toEqual(['ok', expect.stringContaining('The configuration is unchanged.')])
  expect(site.text()).toBe(before)
})

test.for(['acknowledge', 'repair'])('the buttons "%s" take three answers, and a press on the phone', async (mode) => {
  const { site, press, change } = await openAfterFirstEvening()
  const { output } = await change('Buttons on the phone', ['Which buttons', mode], press, SAVE)
  expect(countAnswers(output.replace('? Press "Test"', ''))).toBe(3)
  expect(output).toContain(RELOADED)
  expect(site.written().channels[0].buttons).toBe(mode)
  expect((await site.check()).ok).toBe(true)
})

test('the reset of hung VMs takes three answers', async () => {
  const { site, change } = await openAfterFirstEvening()
  const repairs = ['guests.restart', 'guests.recover', 'recovery.startFailedServices']
  const before = site.written()
  const { output } = await change('What is repaired', ['What should the watchdog repair', repairs], SAVE)
  expect([countAnswers(output), output]).toEqual([3, expect.stringContaining(RELOADED)])
  expect(output).toContain('their unsaved data is lost')
  expect(site.written()).toEqual({ ...before, guests: { restart: true, recover: true } })
  expect((await site.check()).ok).toBe(true)
  await site.setup(undefined, {}, [[MENU, CANCEL]])
  expect(readMenu(site)['What is repaired']).toBe('guests, hung VMs and Proxmox services')
})

test('an owner who replaces a channel with buttons is asked about buttons, or told that they are gone', async () => {
  const { ntfyUrl, press, change } = await openAfterFirstEvening()
  await change('Buttons on the phone', ['Which buttons', 'acknowledge'], press, SAVE)
  const script: Exchange[] = [
    ['Discord webhook', `${ntfyUrl}/${OTHER_TOPIC}`],
    SOUNDED,
    ['Which buttons', 'none'],
    SAVE,
  ]
  expect((await change('Where alerts go', ...script)).output).toContain(
    'The old channel had buttons, and ntfy has none.',
  )
})

test('a channel of the same service keeps the name and is proposed the buttons, and the old secrets are named', async () => {
  const { site, ntfyUrl, press, change } = await openAfterFirstEvening()
  await change('Buttons on the phone', ['Which buttons', 'acknowledge'], press, SAVE)
  const [old] = site.written().channels
  const script: Exchange[] = [
    ['Discord webhook', `${ntfyUrl}/${OTHER_TOPIC}`],
    SOUNDED,
    ['Which buttons should ntfy have', ENTER],
    press,
    SAVE,
  ]
  const { output } = await change('Where alerts go', ...script)
  const { channels } = site.written()
  expect(channels).toMatchObject([{ name: 'ntfy', buttons: 'acknowledge' }])
  expect(readFileSync(channels[0].topic.file, 'utf8')).toBe(`${OTHER_TOPIC}\n`)
  expect(output).not.toContain('ntfy-2')
  expect(output).toContain(`no longer uses ${old.answerTopic.file} and ${old.topic.file}.`)
  expect(readFileSync(old.topic.file, 'utf8')).toBe(`${TOPIC}\n`)
})

test('with a second channel, the owner chooses which one to replace or remove', async () => {
  const { site, change } = await openAfterFirstEvening()
  const discord = new DiscordEmulator()
  await change('A second channel', ['Discord webhook', (await serve(discord)) + discord.path], SOUNDED, SAVE)
  await change('Where alerts go', pick(site, 'Remove ntfy'), SAVE)
  expect(readMenu(site)['Where alerts go']).toBe('ntfy and discord')
  expect(site.written().channels).toMatchObject([{ name: 'discord' }])
})

test('a change that is cancelled or declined at any question leaves every file as it was', async () => {
  const { site, ntfyUrl, press, change } = await openAfterFirstEvening()
  const readFiles = () => Object.entries(site.files()).filter(([name]) => /^(?:config|ntfy)/.test(name))
  const before = readFiles()
  const scripts: Record<string, Exchange[]> = {
    'Where alerts go': [['Discord webhook', `${ntfyUrl}/${OTHER_TOPIC}`], SOUNDED, SAVE],
    'Buttons on the phone': [['Which buttons', 'repair'], press, SAVE],
  }
  for (const [title, script] of Object.entries(scripts)) {
    for (const [index, [question]] of script.entries())
      expect((await change(title, ...script.slice(0, index), [question, CANCEL])).exit).toBe('interrupted')
    expect((await change(title, ...script.slice(0, -1), [SAVE[0], false])).exit).toBe('no')
    expect(readFiles()).toEqual(before)
  }
})

test('each small entry asks only its own question', async () => {
  const { site, change } = await openAfterFirstEvening()
  await change('Quiet hours', ['Quiet hours', 'none'], SAVE)
  await change('When it rings', ['Ring only when', false], SAVE)
  await change('Applications', ['Find and watch', false], SAVE)
  await change('Proxmox and its nodes', pick(site, 'Say which'), ['Which of these apply', ['pve1']], SAVE)
  expect(readMenu(site)).toMatchObject({
    'Quiet hours': 'none',
    'When it rings': 'for every critical alert',
    Applications: 'not searched for',
  })
  await change('Applications', ['Find and watch', true], SAVE)
  expect(site.written()).toMatchObject({ applications: { discover: true }, hosts: [{ mayBeOff: true }] })
})

test('a repair whose privilege the token lacks gets it from an administrator', async () => {
  const { site, change } = await openScripted()
  const { output } = await change(
    'What is repaired',
    ['What should the watchdog repair', ['guests.recover']],
    SAVE,
    ['How do you want to grant them', 'login'],
    ['Administrator', ENTER],
    ['Password for root@pam', LAB_ROOT.password],
  )
  expect(output).toMatch(/Granted VM.PowerMgmt.*setup act/s)
  expect((await site.check()).ok).toBe(true)
})

test('a change with a token that has been deleted does not blame the cluster alone', async () => {
  const { site, change } = await openScripted()
  site.access.users.get('watchdog@pve').tokens.clear()
  const { output } = await change('What is repaired', ['What should the watchdog repair', ['guests.recover']], SAVE)
  expect(output).toMatch(/is not responding or rejects watchdog@pve!watchdog.*proxmox check/)
})

test.for([
  ['Where alerts go', 'Discord webhook'],
  ['A heartbeat monitor', 'Heartbeat ping URL'],
  ['A router or NAS', 'Name of a device'],
  ['When a check warns', 'Which limit'],
  ['The web page', 'Choose a password'],
  ['A smart plug or BMC', 'ddress'],
  ['A UPS', 'upsd'],
  ['SSH and updates', 'root access to the nodes'],
  ['A Backup Server', 'Backup Server'],
  ['Newer Docker images', 'Docker host'],
  ['The whole setup again', 'What else do you want to set up'],
])('the entry "%s" leads to the questions of its step', async ([title, question]) => {
  const { change } = await openScripted()
  expect((await change(title, [question, CANCEL])).exit).toBe('interrupted')
})

test('the menu replaces the API token as --replace-token does', async () => {
  const { site, change } = await openScripted()
  const readToken = () => readFileSync(site.written().proxmox[0].token.secret.file, 'utf8')
  const before = readToken()
  await change(
    'Proxmox and its nodes',
    pick(site, 'Replace the API token'),
    ['Password for root@pam', LAB_ROOT.password],
    SAVE,
  )
  expect(readToken()).not.toBe(before)
  expect((await site.check()).ok).toBe(true)
})

test('a power device is changed and removed as by the options of its step', async () => {
  const { site, change } = await openScripted()
  const { address, ports } = site.lab.strip('strip')
  const login = { username: LAB_CREDENTIALS.username, devicePasswordFile: site.secret(LAB_CREDENTIALS.password) }
  await site.setup('power', { device: address, port: ports.klap, ...login, outlet: ['pve1=0'], yes: true })
  const { output } = await change('A smart plug or BMC', pick(site, 'Also power-cycle'), SAVE)
  expect([site.written().recovery.onWedged, output]).toEqual(['cycle', expect.stringContaining('unsaved data')])
  await change('A smart plug or BMC', pick(site, 'Remove'), SAVE)
  expect(site.written().powerDevices ?? []).toEqual([])
})

test('a site without Proxmox or a channel has no entries that could not work', async () => {
  const site = await SetupSite.open()
  writeFileSync(site.file, 'stateDirectory: state\nhosts: [{ name: pve1, address: 127.0.0.1 }]\n')
  await site.setup(undefined, {}, [[MENU, CANCEL]])
  const menu = readMenu(site)
  expect(menu).toMatchObject({ 'Where alerts go': 'nowhere', 'Proxmox and its nodes': 'not connected' })
  expect(['What is repaired', 'Quiet hours', 'SSH and updates'].filter((title) => title in menu)).toEqual([])
})

test.for([{ yes: true }, { start: false }, { grantLater: true }, { skip: 'page' }, { restartGuests: false }])(
  'with the option %o, setup has no menu',
  async (options) => {
    const { site } = await openScripted()
    const { exit } = await site.setup(undefined, options, [['What else do you want to set up', CANCEL]])
    expect(exit).toBe('interrupted')
  },
)

test('without a terminal, setup has no menu', async () => {
  const { site } = await openScripted()
  expect((await site.setup(undefined, {})).output).toMatch(/Connected to cluster.*--channel-file/s)
})

test.for([
  ['at its last question', {}, [[ACT, CANCEL]]],
  ['before the installer’s grant', { grantLater: true }, []],
] as const)('a first setup that was left %s goes on, and only then has a menu', async ([, flags, lastQuestions]) => {
  const { site, options } = await openWithService()
  const script: Exchange[] = [['What should the watchdog do', ['restarts']], SAVE]
  await site.setup(undefined, { ...options, ...flags, skip: 'notifications,page' }, [...script, ...lastQuestions])
  expect((await site.setup(undefined, {}, [[ACT, CANCEL]])).output).toContain('The first setup was interrupted')
  expect((await site.setup(undefined, {}, [[ACT, false]])).exit).toBe('ok')
  await site.setup(undefined, {}, [
    [MENU, 'Let it act'],
    [ACT, true],
  ])
  expect(site.written().mode).toBe('act')
})
