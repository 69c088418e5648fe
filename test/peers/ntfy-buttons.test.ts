import { expect, test } from 'vitest'
import { generateTopic } from '../../src/drivers/channels/ntfy/driver.ts'
import type { NtfyMessage } from '../../src/lab/servers/channels/ntfy-publish-request.ts'
import { type PhonePost, playButtonStory } from '../e2e/site/button-story.ts'
import { missingPeers } from './find-peer.ts'
import { pressButton, startNtfy } from './ntfy.ts'

const UNKNOWN_KEY = '0'.repeat(32)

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

test('a dead application rings through a real ntfy server, and only the first press outside a pause restarts its guest', async ({
  skip,
}) => {
  const reason = missingPeers('ntfy')
  if (reason !== undefined) skip(reason)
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
