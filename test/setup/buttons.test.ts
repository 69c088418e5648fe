import { readFileSync, writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { createConfiguredChannel, findButtonProblem } from '../../src/app/alerting/create-channels.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { NULL_CLI } from '../../src/cli/reference.ts'
import { ChannelForm } from '../../src/cli/setup/channels/form.ts'
import { Dialogue } from '../../src/cli/setup/dialogue.ts'
import { findConfigurationRisks } from '../../src/config/risks/risks.ts'
import { isGeneratedTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { TelegramEmulator } from '../support/emulators/channels/telegram.ts'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const CONFIG = 'stateDirectory: state\nhosts: [{ name: pve1, address: 127.0.0.1 }]\n'
const SAVE: Exchange[] = [
  ['Quiet hours', ENTER],
  ['Save these changes', ENTER],
]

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
  const readSecret = (key: string) => readFileSync(site.written().channels[0][key].file, 'utf8').trim()
  return { site, ntfy, press, add, readSecret }
}

test.each([
  ['http://HOST/my-topic', 'topic'],
  ['ntfy://HOST/my-topic?scheme=http', 'url'],
])('for repairs, setup replaces the open topic of %s, and waits for a press from there', async (url, key) => {
  const { site, ntfy, press, add, readSecret } = await openSite()
  const { output } = await add(url, ['Which buttons', 'repair'], press)
  const { topic, actions } = ntfy.messages[1]
  expect(isGeneratedTopic(topic)).toBe(true)
  expect(readSecret(key)).toContain(topic)
  expect(site.written().channels[0].buttons).toBe('repair')
  expect(output).toMatch(new RegExp(`Whoever can read the topic.*${topic}.*Your press has arrived`, 's'))
  expect(output).not.toContain(actions[0].body)
})

test('without a test press, the channel keeps the topic on which the phone has rung, and gets no buttons', async () => {
  const { site, add, readSecret } = await openSite()
  const { output } = await add('http://HOST/my-topic', ['Which buttons', 'repair'], ['Press "Test"', ENTER])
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
  await add('http://HOST/my-topic', ['Which buttons', ENTER])
  const answer = async (...script: Exchange[]) => {
    const addNothing = ['Discord webhook', 'Another channel', 'Heartbeat ping URL', 'test ring']
    await site.setup('notifications', {}, [...addNothing.map((question) => [question, ENTER]), ...script])
    return site.written().channels[0].buttons
  }
  expect(await answer(['Which buttons', 'acknowledge'], press, ...SAVE)).toBe('acknowledge')
  expect(readSecret('topic')).toBe('my-topic')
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
  const form = new ChannelForm(new Dialogue(NULL_CLI.terminal, {}, prompts), server.url)
  expect((await form.ask(false)).address).toBe(`telegram://${telegram.token}@telegram?chats=${chat}`)
  expect([form.isBotShared, server.requests.length === 0]).toEqual([!isOwn, !isOwn])
  expect(printed.join().includes('web.telegram.org')).toBe(!isOwn)
})
