import { stripFinalPeriod } from '../../../core/format.ts'
import { openStartLink } from '../../../drivers/channels/telegram/start-link.ts'
import type { Dialogue } from '../dialogue.ts'
import { SEND_TIMEOUT_MS } from './test-messages.ts'

/** Lets the owner open a link to the bot, and returns that chat. This reads the bot's updates, so it must not be shared. */
export async function findTelegramChat(dialogue: Dialogue, bot: { token: string; apiUrl?: string }) {
  const opened = await openStartLink(bot, AbortSignal.timeout(SEND_TIMEOUT_MS))
  if (opened.ok) dialogue.print('copy', opened.link)
  const found = opened.ok
    ? await dialogue.waitFor('Open this link, and press "Start"', (signal) => opened.waitForChat(signal))
    : opened
  if (found?.ok === false) dialogue.print('warning', `Your chat was not found: ${stripFinalPeriod(found.sentence)}.`)
  return found?.ok ? found.chat : undefined
}
