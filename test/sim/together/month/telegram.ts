import { InMemorySecret } from '../../../../src/config/secret.ts'
import { schema } from '../../../../src/drivers/channels/telegram/driver.ts'
import { TelegramNotifier } from '../../../../src/drivers/channels/telegram/notifier.ts'
import { ChannelServer } from '../../../../src/lab/servers/channels/channel-server.ts'
import { neverAborted } from '../../../support/drivers/channels/faults.ts'
import { TelegramEmulator } from '../../../support/emulators/channels/telegram.ts'
import type { Arrival } from '../../problems/audience.ts'
import type { Post } from '../ordinary/posts.ts'
import { isRing } from '../sites/arrivals.ts'

/**
 * Sends posts through the real driver, to learn which of them make a sound. That needs real sockets, so the site must be
 * closed. `afterMs` counts from the start of the simulation.
 */
export async function hearOnTelegram(arrivals: readonly Arrival[]): Promise<Post[]> {
  const telegram = new TelegramEmulator({ chats: { 42: {} }, bucket: { maxCalls: 10_000, windowMs: 1_000 } })
  const server = await ChannelServer.open(telegram)
  const settings = schema.omit({ token: true }).parse({ chats: 42, apiUrl: server.url })
  const notifier = new TelegramNotifier('telegram', { ...settings, token: new InMemorySecret(telegram.token) })
  const posts: Post[] = []
  try {
    for (const arrival of arrivals) {
      const earlierCount = telegram.messages.length
      const outcome = await notifier.send({ message: arrival.message, isPlainText: false }, neverAborted)
      if (!outcome.ok) throw new Error(outcome.sentence)
      const isSilent = telegram.messages.slice(earlierCount).every(({ silent }) => silent)
      const loudness = isRing(arrival) ? 'rings' : isSilent ? 'silent' : 'normal'
      posts.push({ afterMs: arrival.atMs, text: arrival.text, loudness })
    }
  } finally {
    await server.stop()
  }
  return posts
}
