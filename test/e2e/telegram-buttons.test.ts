import { expect, test } from 'vitest'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { TelegramEmulator, type TelegramMessage } from '../support/emulators/channels/telegram.ts'
import { type PhonePost, playButtonStory } from './site/button-story.ts'

const GROUP = '-1001234567890'
const OWNER = '424242'
const STRANGER = '666666'

function toPhonePost(telegram: TelegramEmulator, message: TelegramMessage): PhonePost {
  const buttons = (message.buttons ?? []).map(({ label, data }) => ({
    label,
    press: () => telegram.sendPress(message, data, OWNER),
    pressAsStranger: () => telegram.sendPress(message, data, STRANGER),
  }))
  return { text: message.text, isSilent: message.silent, buttons }
}

test('a dead application rings on Telegram, and only the owner’s first press outside a pause restarts its guest', async (context) => {
  const telegram = new TelegramEmulator({ chats: { [GROUP]: {} } })
  const server = await ChannelServer.open(telegram)
  context.onTestFinished(() => server.stop())

  await playButtonStory({
    user: OWNER,
    showsEdits: true,
    configureChannel: (site) => ({
      type: 'telegram',
      apiUrl: server.url,
      token: site.secret('bot-token', telegram.token),
      chats: GROUP,
      users: OWNER,
    }),
    listPosts: () => telegram.messages.map((message) => toPhonePost(telegram, message)),
  })

  expect(telegram.confirmedPresses).toHaveLength(4)
  await expect.poll(() => telegram.updates.hasReader).toBe(false)
  expect(telegram.messages.flatMap(({ buttons = [] }) => buttons)).toEqual([])
})
