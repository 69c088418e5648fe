import { writeFileSync } from 'node:fs'
import { beforeEach, expect, test } from 'vitest'
import { createConfiguredChannel } from '../../src/app/alerting/create-channels.ts'
import { loadConfiguration } from '../../src/app/configuration/load.ts'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import type { NtfyMessage } from '../../src/lab/servers/channels/ntfy-publish-request.ts'
import { type PhonePost, playButtonStory } from '../e2e/site/button-story.ts'
import { run } from '../faces/command-line.ts'
import { ENTER, type Exchange, SetupSite } from '../setup/site.ts'
import { missingPeers } from './find-peer.ts'
import { NTFY_PASSWORD, pressButton, startNtfy } from './ntfy.ts'

const UNKNOWN_KEY = '0'.repeat(32)

beforeEach(({ skip }) => {
  const reason = missingPeers('ntfy')
  if (reason !== undefined) skip(reason)
})

function toPhonePost(post: NtfyMessage): PhonePost {
  const { title, message, priority = 3, actions = [] } = post
  const buttons = actions
    .filter(({ action }) => action === 'http')
    .map(({ label, url = '' }) => ({
      label,
      press: () => pressButton(post, label),
      // A stranger cannot read the ring, and so does not have its key.
      pressAsStranger: () => fetch(url, { method: 'POST', body: UNKNOWN_KEY }),
    }))
  return { text: `${title}\n${message}`, isSilent: priority < 3, buttons }
}

test('a dead application rings through a real ntfy server, and only the first press outside a pause restarts its guest', async () => {
  const ntfy = await startNtfy()
  const [topic, answerTopic] = [generateTopic(), generateTopic()]

  await playButtonStory({
    configureChannel: () => ({ type: 'ntfy', server: ntfy.url, topic, answerTopic }),
    listPosts: async () => (await ntfy.listMessages(topic)).map(toPhonePost),
  })

  const messages = await ntfy.listMessages(topic)
  expect(messages.find(({ title }) => title?.includes('CRITICAL'))?.priority).toBe(5)
  // The owner has pressed four times, and the unknown key gets no answer.
  expect(messages.filter(({ title }) => title === 'Watchdog')).toHaveLength(4)
})

/** Returns what the watchdog would find out at the press of a remedy. */
async function checkAtPress(file: string) {
  const loaded = loadConfiguration({ file, env: {} })
  const channel = (loaded.ok && loaded.configuration.alerting.channels[0]) || expect.unreachable()
  const { notifier } = await createConfiguredChannel(channel)
  return notifier.presses?.checkPrivacy(AbortSignal.timeout(60_000))
}

test.each([
  ['without a login', false, /risk: .*answerTopic/],
  ['with a login', true, /note: .*answerTopic/],
])(
  '%s, an answer topic that a real ntfy server shows to everyone is reported, and setup replaces it',
  async (_, hasLogin, report) => {
    const [ntfy, site, topic] = [await startNtfy({ isClosed: hasLogin }), await SetupSite.open(), generateTopic()]
    if (hasLogin) {
      await ntfy.administer('user', 'add', 'dog')
      await ntfy.administer('access', 'everyone', '*', 'read-write')
    }
    const login = hasLogin && { username: 'dog', password: { file: site.secret(NTFY_PASSWORD) } }
    const channel = {
      name: 'phone',
      type: 'ntfy',
      server: ntfy.url,
      topic,
      answerTopic: 'mine',
      buttons: 'repair',
      ...login,
    }
    const hosts = [{ name: 'pve1', address: site.address() }]
    writeFileSync(
      site.file,
      JSON.stringify({ stateDirectory: 'state', hosts, alerts: { ring: 'when-needed' }, channels: [channel] }),
    )
    expect(await checkAtPress(site.file)).toMatchObject({ ok: false })
    expect((await run(['config', 'check', site.file])).out).toMatch(report)

    const accept = (...questions: string[]) => questions.map((question): Exchange => [question, ENTER])
    const { output } = await site.setup('notifications', {}, [
      ...accept('Discord webhook', 'Another channel', 'Heartbeat ping URL', 'test ring', 'Which buttons'),
      ['Press "Test"', async () => (await pressButton((await ntfy.listMessages(topic))[0], 'Test')) === 200],
      ...accept('Quiet hours', 'Save these changes'),
    ])
    expect(output).toMatch(/would fail: .*answerTopic.*Your press has arrived/s)
    expect((await ntfy.listMessages(topic))[0]?.priority).toBe(5)
    expect(await checkAtPress(site.file)).toEqual({ ok: true })
    expect((await run(['config', 'check', site.file])).out).not.toContain('answerTopic')
  },
)
