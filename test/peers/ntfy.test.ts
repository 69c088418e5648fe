import { beforeEach, expect, test } from 'vitest'
import { InMemorySecret } from '../../src/config/secret.ts'
import { generateTopic, type NtfySettings, ntfyDriver } from '../../src/drivers/channels/ntfy/driver.ts'
import { neverAborted } from '../support/drivers/channels/faults.ts'
import { sampleAlert, sampleMessage } from '../support/drivers/channels/sample-message.ts'
import { missingPeers } from './find-peer.ts'
import { NTFY_PASSWORD, pressButton, startNtfy } from './ntfy.ts'

const ACKNOWLEDGE = { label: 'Acknowledge', key: 'a'.repeat(32) }
const RESTART = { label: 'Restart "wiki", VM 100', key: 'b'.repeat(32) }
const ANSWER_TOPIC = generateTopic()

beforeEach(({ skip }) => {
  const reason = missingPeers('ntfy')
  if (reason !== undefined) skip(reason)
})

/** Rings with two buttons and three runbooks on the topic `home`. */
async function ring(server: string, login: Partial<NtfySettings> = {}) {
  const settings = { server, topic: 'home', answerTopic: ANSWER_TOPIC, timeout: 60_000, ...login }
  const notifier = await ntfyDriver.create('phone', settings)
  const alerts = [1, 2, 3].map((index) => sampleAlert({ runbookUrl: `https://example.org/${index}` }))
  const request = {
    message: sampleMessage({ alerts, isNewRing: true }),
    isPlainText: false,
    buttons: [ACKNOWLEDGE, RESTART],
  }
  expect(await notifier.send(request, neverAborted)).toMatchObject({ ok: true })
  if (notifier.presses === undefined) throw new Error('the channel has no buttons')
  return notifier.presses
}

test('each press comes back once through a real ntfy server, and is answered silently', async () => {
  const ntfy = await startNtfy()
  const reader = await ring(ntfy.url)
  const [message] = await ntfy.listMessages('home')
  for (const { label, key } of [RESTART, ACKNOWLEDGE]) {
    const reading = reader.read(neverAborted)
    expect(await pressButton(message, label)).toBe(200)
    const result = await reading
    expect(result).toMatchObject({ presses: [{ key }] })
    if (result.ok) await result.presses[0]?.answer('Done.', neverAborted)
  }
  expect((await ntfy.listMessages('home')).map(({ priority }) => priority)).toEqual([5, 2, 2])
  expect(await reader.checkPrivacy(neverAborted)).toMatchObject({ sentence: expect.stringContaining('anyone who') })
})

test('a closed ntfy server passes a press on once everyone may write to the answer topic', async () => {
  const ntfy = await startNtfy({ isClosed: true })
  await ntfy.administer('user', 'add', 'dog')
  await ntfy.administer('access', 'dog', 'home', 'read-write')
  const reader = await ring(ntfy.url, { username: 'dog', password: new InMemorySecret(NTFY_PASSWORD) })
  const [message] = await ntfy.listMessages('home', 'dog')
  expect(await pressButton(message, RESTART.label)).toBe(403)
  await ntfy.administer('access', 'everyone', ANSWER_TOPIC, 'write-only')
  expect(await pressButton(message, RESTART.label)).toBe(200)

  expect(await reader.read(neverAborted)).toMatchObject({ sentence: expect.stringMatching(/403.*answerTopic/) })
  await ntfy.administer('access', 'dog', ANSWER_TOPIC, 'read-only')
  expect(await reader.read(neverAborted)).toMatchObject({ presses: [{ key: RESTART.key }] })

  expect(await reader.checkPrivacy(neverAborted)).toEqual({ ok: true })
  await ntfy.administer('access', 'everyone', 'home', 'read-only')
  expect(await reader.checkPrivacy(neverAborted)).toMatchObject({ ok: false })
})
