import { expect, onTestFinished, test, vi } from 'vitest'
import { neverAborted } from '../../../test/support/drivers/channels/faults.ts'
import { sampleMessage } from '../../../test/support/drivers/channels/sample-message.ts'
import { WebhookEmulator } from '../../../test/support/emulators/channels/webhook.ts'
import { composeReportMessage, composeTestMessage, toTestRing } from '../../core/alerts/delivery/compose.ts'
import { isHumanFacing } from '../../core/alerts/policy.ts'
import { ChannelServer } from '../../lab/servers/channels/channel-server.ts'
import type { Message } from '../../ports/notifier.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { computeConfigDigests } from '../pair/digest.ts'
import { createConfiguredChannel } from './create-channels.ts'

const SENDER = { sender: 'watchdog' }
const TEST_MESSAGE = composeTestMessage('test', 'a', SENDER, 0)
const URL_CHANNEL = { type: 'url', url: { env: 'CHANNEL_URL' } }

function load(channel: object) {
  const text = JSON.stringify({
    hosts: [{ name: 'pve1', address: '192.0.2.1' }],
    channels: [{ name: 'c', ...channel }],
  })
  return loadConfiguration({ file: 'watchdog.yaml', env: process.env, text })
}

function create(channel: object, url?: string) {
  vi.stubEnv('CHANNEL_URL', url)
  onTestFinished(() => void vi.unstubAllEnvs())
  return createConfiguredChannel(load(channel).configuration.alerting.channels[0])
}

/** Returns the body that a webhook posts. With `query`, the channel is configured as a short URL. */
async function post(sends: string | undefined, message: Message, query?: string): Promise<string> {
  const server = await ChannelServer.open(new WebhookEmulator({}))
  onTestFinished(() => server.stop())
  const channel = query === undefined ? { type: 'webhook', url: `${server.url}/hook` } : URL_CHANNEL
  const { notifier } = await create({ ...channel, sends }, `generic+${server.url}/hook?${query}`)
  await notifier.send({ message, isPlainText: false }, neverAborted)
  return server.requests[0].text
}

test.each<[string, string, Message]>([
  ['a critical post', 'ring', sampleMessage()],
  ['the test ring', 'ring', toTestRing(TEST_MESSAGE)],
  ['a warning', 'sound', sampleMessage({ severity: 'warning' })],
  ['the end of a critical alert', 'sound', sampleMessage({ status: 'resolved' })],
  ['a test', 'sound', TEST_MESSAGE],
  ['a silent post that is critical', 'silent', sampleMessage({ isSilent: true })],
  ['a drill', 'silent', composeTestMessage('drill', 'a', SENDER, 0)],
  ['the weekly report', 'silent', composeReportMessage({ id: 'a', title: 'Week', lines: [] }, SENDER, 0)],
])('with sends: problems, %s has the loudness %s', async (_, loudness, message) => {
  expect(JSON.parse(await post('problems', message))).toMatchObject({ loudness })
})

test.each([undefined, '', '$room=ops', 'template=json'])(
  'the loudness is all that sends: problems adds to the body of a webhook (query: %s)',
  async (query) => {
    const plain = await post(undefined, sampleMessage(), query)
    expect(plain).not.toContain('loudness')
    expect(await post('alerts', sampleMessage(), query)).toBe(plain)
    expect(JSON.parse(await post('problems', sampleMessage(), query))).toEqual({
      ...JSON.parse(plain),
      loudness: 'ring',
    })
  },
)

test.each([
  ['a webhook', true, { type: 'webhook', url: 'http://192.0.2.2/' }, undefined],
  ['a command', true, { type: 'command', command: ['true'] }, undefined],
  ['a generic URL', true, URL_CHANNEL, 'generic://192.0.2.2/'],
  ['an Alertmanager URL', false, URL_CHANNEL, 'alertmanager://192.0.2.2:9093'],
])('with sends: problems, %s gets posts and test rings: %s', async (_, expected, channel, url) => {
  const { policy } = await create({ ...channel, sends: 'problems' }, url)
  expect([isHumanFacing(policy.type, policy.sends), policy.ringAdvice !== undefined]).toEqual([expected, expected])
})

test('a channel that offers no choice refuses the key sends', () => {
  expect(load({ type: 'ntfy', topic: 'lab' }).ok).toBe(true)
  expect(load({ type: 'ntfy', topic: 'lab', sends: 'alerts' }).ok).toBe(false)
})

test('the instances of a pair differ if only one has sends: problems, but not if one spells out the default', () => {
  const digest = (sends?: string) =>
    computeConfigDigests(load({ type: 'command', command: ['true'], sends }).configuration)
  expect(digest('alerts')).toEqual(digest())
  expect(digest('problems')).not.toEqual(digest())
})
