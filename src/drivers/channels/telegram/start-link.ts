import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { z } from 'zod'
import { InMemorySecret } from '../../../config/secret.ts'
import type { Result } from '../../../core/result.ts'
import { callBot, NOT_TELEGRAM_MESSAGE } from './client.ts'
import { schema } from './driver.ts'
import { MIN_READ_INTERVAL_MS, UpdateReader } from './updates.ts'

type ChatResult = Result<{ chat: string; user: string }>

export type StartLink = {
  readonly link: string
  /** Waits until someone has opened the link and pressed Start, a request fails, or `signal` aborts. */
  waitForChat(signal: AbortSignal): Promise<ChatResult>
}

const botSchema = z.object({ username: z.string().regex(/^\w+$/) })
const messageSchema = z.object({ text: z.string(), chat: z.object({ id: z.int() }), from: z.object({ id: z.int() }) })

/**
 * Creates a link that reveals the chat of the person who opens it (https://core.telegram.org/bots/features#deep-linking).
 * Its code is random, because anyone can write to a bot. Waiting consumes the bot's updates, so it must not be shared.
 */
export async function openStartLink(
  { token, apiUrl }: { readonly token: string; readonly apiUrl?: string | undefined },
  signal: AbortSignal,
): Promise<Result<StartLink>> {
  const server = schema.pick({ apiUrl: true, timeout: true }).safeParse({ apiUrl })
  if (!server.success) return { ok: false, sentence: `apiUrl: ${server.error.issues[0]?.message}` }
  const bot = { ...server.data, token: new InMemorySecret(token) }
  const response = await callBot(bot, 'getMe', {}, signal)
  if (!response.ok) return response
  const username = botSchema.safeParse(response.value).data?.username
  if (username === undefined) return { ok: false, sentence: NOT_TELEGRAM_MESSAGE }
  const reader = new UpdateReader(bot, 'message')
  const checked = await reader.checkBot(signal)
  if (!checked.ok) return checked
  const code = randomBytes(16).toString('hex')
  return {
    ok: true,
    link: `https://t.me/${username}?start=${code}`,
    waitForChat: (waitSignal) => waitForText(reader, `/start ${code}`, waitSignal),
  }
}

async function waitForText(reader: UpdateReader, text: string, signal: AbortSignal): Promise<ChatResult> {
  for (;;) {
    const result = await reader.read(signal)
    if (!result.ok) return result
    for (const update of result.updates) {
      const message = messageSchema.safeParse(update).data
      if (message?.text === text) return { ok: true, chat: String(message.chat.id), user: String(message.from.id) }
    }
    // If the signal aborts, the next read reports it.
    await sleep(MIN_READ_INTERVAL_MS, undefined, { signal }).catch(() => undefined)
  }
}
