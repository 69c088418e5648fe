import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { createConfiguredChannel, findButtonProblem } from '../../src/app/alerting/create-channels.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'
import { ChannelForm } from '../../src/cli/setup/channels/form.ts'
import { toAndroidLink } from '../../src/cli/setup/channels/subscribe.ts'
import { Dialogue } from '../../src/cli/setup/dialogue.ts'
import { findConfigurationRisks } from '../../src/config/risks/risks.ts'
import { generateTopic, isGeneratedTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { type ChannelMode, ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { TelegramEmulator } from '../support/emulators/channels/telegram.ts'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const CONFIG = 'stateDirectory: state\nhosts: [{ name: pve1, address: 127.0.0.1 }]\n'
const SAVE: Exchange[] = [
  ['Quiet hours', ENTER],
  ['Save these changes', ENTER],
]

const SUBSCRIBED: Exchange = ['How do you want to subscribe', 'done']
const ADD_NOTHING = ['Discord webhook', 'Another channel', 'Heartbeat ping URL', 'test ring'].map(
  (question): Exchange => [question, ENTER],
)

function writeChannels(site: SetupSite, channels: object[], ring = 'when-needed') {
  writeFileSync(site.file, `${CONFIG}alerts: { ring: ${ring} }\nchannels: ${JSON.stringify(channels)}\n`)
}

async function serve(emulator) {
  const server = await ChannelServer.open(emulator)
  onTestFinished(() => server.stop())
  return server
}

async function openSite(ntfy = new NtfyEmulator()) {
  const site = await SetupSite.open()
  writeFileSync(site.file, CONFIG)
  const { host } = new URL((await serve(ntfy)).url)
  const press: Exchange = ['Press "Test"', () => ntfy.press(ntfy.messages.at(-1), 'Test') === 200]
  const add = (url: string, ...script: Exchange[]) =>
    site.setup('notifications', { channelFile: site.secret(url.replace('HOST', host)), channelType: 'ntfy' }, [
      ['Did your phone sound', ENTER],
      ...script,
      ['Heartbeat ping URL', ENTER],
      ...SAVE,
    ])
  /** Offers buttons to a channel that was written by hand, with a topic that can be guessed. */
  function changeOpenChannel(key: 'topic' | 'url', ...script: Exchange[]) {
    const settings =
      key === 'url'
        ? { type: 'url', url: { file: site.secret(`ntfy://${host}/my-topic?scheme=http`) } }
        : { type: 'ntfy', server: `http://${host}`, topic: { file: site.secret('my-topic') } }
    writeChannels(site, [{ name: 'phone', ...settings }])
    return site.setup('notifications', {}, [...ADD_NOTHING, ...script])
  }
  const readSecret = (key: string) => readFileSync(site.written().channels[0][key].file, 'utf8').trim()
  return { site, host, ntfy, press, add, changeOpenChannel, readSecret }
}

test.each([
  ['acknowledge', 'topic'],
  ['repair', 'topic'],
  ['repair', 'url'],
] as const)('for "%s", setup replaces an open topic under %s, and waits for a press from there', async (mode, key) => {
  const { site, ntfy, press, changeOpenChannel, readSecret } = await openSite()
  const { output } = await changeOpenChannel(key, ['Which buttons', mode], SUBSCRIBED, press, ...SAVE)
  const { topic, actions } = ntfy.messages[0]
  expect(isGeneratedTopic(topic)).toBe(true)
  expect(readSecret(key)).toContain(topic)
  expect(site.written().channels[0].buttons).toBe(mode)
  expect(output).toMatch(new RegExp(`Whoever can read the topic.*${topic}.*Your press has arrived`, 's'))
  expect(output).not.toContain(actions[0].body)
})

test('a new topic is shown as a QR code for each kind of phone, and rings only once the owner has subscribed', async () => {
  const { host, ntfy, press, changeOpenChannel, readSecret } = await openSite()
  const subscribe = () => {
    expect(ntfy.messages).toEqual([])
    return ENTER
  }
  const { output } = await changeOpenChannel(
    'topic',
    ['Which buttons', 'repair'],
    ['How do you want to subscribe', 'android'],
    ['open the link', ENTER],
    ['Another phone', 'iphone'],
    ['copy the text', ENTER],
    ['Another phone', subscribe],
    press,
    ...SAVE,
  )
  const topic = readSecret('topic')
  expect(output).toContain(`\nntfy://${host}/${topic}?secure=false\n? Scan it`)
  expect(output).toContain(`\n${topic}\n? Scan it`)
  expect(ntfy.messages[0]).toMatchObject({ topic, priority: 5 })
  expect(output).toMatch(/home network.*VPN.*Press "Test"/s)
})

test.each([
  ['https://ntfy.sh', 'ntfy://ntfy.sh/topic'],
  ['https://example.org:8443', 'ntfy://example.org:8443/topic'],
  ['https://example.org/ntfy', undefined],
])('the link that subscribes Android to a topic on %s is %s', (server, link) => {
  expect(toAndroidLink(server, 'topic')).toBe(link)
})

test('setup reports an answer topic that would be refused, and replaces only that', async () => {
  const { site, host, ntfy, press, readSecret } = await openSite()
  const topic = generateTopic()
  const channel = {
    name: 'phone',
    type: 'ntfy',
    server: `http://${host}`,
    topic,
    answerTopic: 'mine',
    buttons: 'repair',
  }
  writeChannels(site, [channel], 'critical')
  const { output } = await site.setup('notifications', {}, [...ADD_NOTHING, ['Which buttons', ENTER], press, ...SAVE])
  expect(output).toMatch(/buttons of phone would fail: its answerTopic.*Which buttons/s)
  expect(isGeneratedTopic(readSecret('answerTopic'))).toBe(true)
  expect(site.written().channels[0].topic).toBe(topic)
  expect(ntfy.messages[0]).toMatchObject({ topic, priority: 4 })
})

test('setup gives no buttons to a second channel of one bot, and does not read that bot', async () => {
  const site = await SetupSite.open()
  const telegram = new TelegramEmulator()
  const server = await serve(telegram)
  const bot = { type: 'telegram', apiUrl: server.url, token: { file: site.secret(telegram.token) } }
  writeChannels(site, [
    { name: 'owner', ...bot, chats: 42, buttons: 'repair' },
    { name: 'partner', ...bot, chats: 43 },
  ])
  const { output } = await site.setup('notifications', {}, [
    ...ADD_NOTHING,
    ['test ring', ENTER],
    ['Which buttons should owner', ENTER],
    ['Which buttons should partner', 'acknowledge'],
    SAVE[0],
  ])
  expect(output).toContain('not set up: owner has buttons on the same bot')
  expect(site.written().channels[1].buttons).toBeUndefined()
  expect(server.requests).toEqual([])
})

test('if two channels of one bot have buttons, setup says that both are still on, and how to end that', async () => {
  const site = await SetupSite.open()
  const telegram = new TelegramEmulator()
  const bot = { type: 'telegram', apiUrl: (await serve(telegram)).url, token: { file: site.secret(telegram.token) } }
  writeChannels(site, [
    { name: 'owner', ...bot, chats: 42, buttons: 'repair' },
    { name: 'partner', ...bot, chats: 43, buttons: 'acknowledge' },
  ])
  const answer = (...script: Exchange[]) =>
    site.setup('notifications', {}, [...ADD_NOTHING, ['test ring', ENTER], ...script])
  const listModes = () => site.written().channels.map(({ buttons }) => buttons)

  const kept = await answer(['should owner', 'acknowledge'], ['should partner', ENTER], SAVE[0])
  expect(kept.output).toMatch(/should partner have\?\n.*still on for owner and partner.*"None".*chats in one channel/)
  expect(kept.output).not.toContain('not set up')
  expect(listModes()).toEqual(['repair', 'acknowledge'])

  const solved = await answer(['should owner', 'none'], ['should partner', ENTER], ...SAVE)
  expect(solved.output).toMatch(/on for owner and partner.*"None".*\n\? Which buttons should owner/)
  expect(solved.output.split('should owner')[1]).not.toContain('same bot')
  expect(listModes()).toEqual([undefined, 'acknowledge'])
})

/** Connects the cluster with a token that lacks VM.PowerMgmt, and then adds `buttons: repair` to the file. */
async function openSiteWithoutPrivilege() {
  const site = await SetupSite.open()
  await site.setup('proxmox', site.asRoot())
  const topics = { topic: generateTopic(), answerTopic: generateTopic() }
  const channel = { name: 'phone', type: 'ntfy', server: 'http://127.0.0.1', ...topics, buttons: 'repair' }
  writeFileSync(site.file, `${site.text()}channels: ${JSON.stringify([channel])}\n`)
  return site
}

const HOW_TO_GRANT = /still needs VM.PowerMgmt on \/vms.*buttons: repair.*proxmox role --user watchdog@pve/s

test.each([
  ['without a terminal', undefined],
  ['on a terminal', []],
])('`setup --yes` %s warns and goes on if only the buttons lack a privilege', async (_, script) => {
  const site = await openSiteWithoutPrivilege()
  const { exit, output } = await site.setup('proxmox', { yes: true, mayBeOff: 'pve2' }, script)
  expect(exit).toBe('ok')
  expect(output).toMatch(HOW_TO_GRANT)
  expect(site.written().hosts[1].mayBeOff).toBe(true)
})

test('`setup --yes` grants the privilege of the buttons if it can log in, and goes on if it cannot', async () => {
  const site = await openSiteWithoutPrivilege()
  const refused = await site.setup('proxmox', { yes: true, passwordFile: site.secret('outdated') })
  expect(refused).toMatchObject({ exit: 'ok', output: expect.stringMatching(HOW_TO_GRANT) })
  expect(refused.output).toContain('rejected the login')
  const granted = await site.setup('proxmox', { yes: true, passwordFile: site.asRoot().passwordFile })
  expect(granted).toMatchObject({ exit: 'ok', output: expect.stringContaining('Granted VM.PowerMgmt') })
})

test('`setup --yes` does not override the roles that an owner chose for the sake of the buttons', async () => {
  const site = await openSiteWithoutPrivilege()
  for (const entry of site.access.acl.filter(({ roleid }) => roleid.startsWith('ProxmoxWatchdog'))) {
    site.access.roles.set(`Own${entry.roleid}`, site.access.roles.get(entry.roleid))
    Object.assign(entry, { roleid: `Own${entry.roleid}`, path: '/', propagate: 1 })
  }
  const acl = structuredClone(site.access.acl)
  const { exit, output } = await site.setup('proxmox', site.asRoot())
  expect({ exit, acl: site.access.acl }).toEqual({ exit: 'ok', acl })
  expect(output).toContain('would override')
  expect(output).toMatch(HOW_TO_GRANT)
})

test.each([{ restartGuests: true }, { revokePrivileges: true }])(
  '`setup --yes` with %o still needs a password, although the buttons do not',
  async (options) => {
    const site = await openSiteWithoutPrivilege()
    expect((await site.setup('proxmox', { yes: true, ...options })).exit).toBe('usage')
  },
)

async function openProtectedSite(mode: ChannelMode | 'stopped', buttons?: string) {
  const site = await SetupSite.open()
  const server = await serve(new NtfyEmulator({ authorization: 'Bearer tk_1' }))
  const login = { server: server.url, token: { file: site.secret('tk_1') }, timeout: '500ms' }
  writeChannels(site, [{ name: 'phone', type: 'ntfy', ...login, topic: 'mine', answerTopic: 'answers', buttons }])
  if (mode === 'stopped') await server.stop()
  else server.mode = mode
  return site
}

test.each([
  ['error', 'repair', /500/],
  ['hang', 'repair', /no complete response/],
  ['stopped', 'repair', /refused/i],
  ['garbage', 'repair', /not from ntfy/],
  ['error', undefined, /500/],
] as const)(
  'with the ntfy fault %s and buttons: %s, setup says that it could not check the topics, and keeps them',
  async (mode, buttons, reason) => {
    const site = await openProtectedSite(mode, buttons)
    const before = site.files()
    const { output } = await site.setup('notifications', {}, [...ADD_NOTHING, ['Which buttons', 'repair'], SAVE[0]])
    expect(/could not check whether the topic is protected.*/.exec(output)?.[0]).toMatch(reason)
    expect(output).not.toMatch(/would fail|anyone who guesses|ntfy access|watchdog-[0-9a-f]{32}/)
    expect(site.files()).toEqual(before)
  },
)

test('with buttons that repair, setup grants VM.PowerMgmt, and `proxmox check` demands it', async () => {
  const { site, press, host } = await openSite()
  rmSync(site.file)
  const declined = { restartGuests: false, resetHungVms: false, skip: 'notifications,power,ups,ssh,pbs,page' }
  await site.setup(undefined, { ...site.asRoot(), ...declined })
  const check = async () => (await site.check()).features.find(({ feature }) => feature === 'repair-buttons')
  expect(await check()).toMatchObject({ wanted: false, missing: [{ privilege: 'VM.PowerMgmt' }] })

  const channelFile = site.secret(`http://${host}/${generateTopic()}`)
  const options = { channelFile, channelType: 'ntfy', passwordFile: site.asRoot().passwordFile }
  const { output } = await site.setup('notifications', options, [
    ['Did your phone sound', ENTER],
    ['Which buttons', 'repair'],
    press,
    ['Heartbeat ping URL', ENTER],
    ...SAVE,
    ['Administrator', ENTER],
  ])
  expect(output).toMatch(/Granted VM.PowerMgmt on \/vms/)
  expect(await check()).toMatchObject({ wanted: true, missing: [] })
})

test('without a test press, the channel keeps the topic on which the phone has rung, and gets no buttons', async () => {
  const { site, changeOpenChannel, readSecret } = await openSite()
  const script: Exchange[] = [['Which buttons', 'repair'], SUBSCRIBED, ['Press "Test"', ENTER], SAVE[0]]
  const { output } = await changeOpenChannel('topic', ...script)
  expect(output).toContain('The buttons were not set up')
  expect(Object.keys(site.written().channels[0])).toEqual(['name', 'type', 'server', 'topic'])
  expect(readSecret('topic')).toBe('my-topic')
})

test('a protected topic is kept, and setup says how to let a press into a closed server', async () => {
  const writeOnlyTopics: string[] = []
  const { site, ntfy, press, add, readSecret } = await openSite(
    new NtfyEmulator({ authorization: 'Bearer tk_1', writeOnlyTopics }),
  )
  const grantAndPress = () => {
    writeOnlyTopics.push(new URL(ntfy.messages[1].actions[0].url).pathname.slice(1))
    return press[1]()
  }
  const { output } = await add('http://:tk_1@HOST/my-topic', ['Which buttons', 'repair'], [press[0], grantAndPress])
  expect(output).toContain(`ntfy access everyone ${writeOnlyTopics[0]} write-only`)
  expect([site.written().channels[0].buttons, readSecret('topic')]).toEqual(['repair', 'my-topic'])
})

test('a later setup adds buttons to an existing channel, keeps them on Enter, and removes them', async () => {
  const { site, press, add, readSecret } = await openSite()
  const topic = generateTopic()
  await add(`http://HOST/${topic}`, ['Which buttons', ENTER])
  const answer = async (...script: Exchange[]) => {
    await site.setup('notifications', {}, [...ADD_NOTHING, ...script])
    return site.written().channels[0].buttons
  }
  expect(await answer(['Which buttons', 'acknowledge'], press, ...SAVE)).toBe('acknowledge')
  expect(readSecret('topic')).toBe(topic)
  expect(await answer(['Which buttons', ENTER], SAVE[0])).toBe('acknowledge')
  expect(await answer(['Which buttons', 'none'], ...SAVE)).toBeUndefined()
})

test('a channel that asks for repairs on an open topic gets no buttons, and a risk says why', async () => {
  const text = `${CONFIG}channels: [{ name: phone, type: ntfy, server: 'http://127.0.0.1', topic: a, answerTopic: b, buttons: repair }]`
  const { configuration } = loadConfiguration({ file: 'config.yaml', text, env: {} })
  const risks = findConfigurationRisks(configuration, { revealSecrets: true, findButtonProblem })
  expect(risks.map(({ code }) => code)).toContain('channel-buttons')
  expect((await createConfiguredChannel(configuration.alerting.channels[0])).policy.buttons).toBeUndefined()
})

test.each([
  ['of its own finds its chat through a link', true, '77'],
  ['that is shared is never read, and its owner is told where to find the chat', false, '55'],
])('a Telegram bot %s', async (_, isOwn, chat) => {
  const telegram = new TelegramEmulator()
  const server = await serve(telegram)
  const printed: string[] = []
  const prompts = {
    secret: async (question) => (question.includes('Bot token') ? telegram.token : ''),
    select: async () => 'telegram',
    confirm: async () => isOwn,
    text: async () => '55',
    print: (_style, text) => printed.push(text),
    async wait(progress) {
      telegram.openLink(printed[0], 77)
      await Array.fromAsync(progress)
      return true
    },
  }
  const form = new ChannelForm(new Dialogue(NULL_CLI.terminal, {}, prompts), { telegramApiUrl: server.url })
  expect((await form.ask(false)).address).toBe(`telegram://${telegram.token}@telegram?chats=${chat}`)
  expect([form.isBotShared, server.requests.length === 0]).toEqual([!isOwn, !isOwn])
  expect(printed.join().includes('web.telegram.org')).toBe(!isOwn)
})
