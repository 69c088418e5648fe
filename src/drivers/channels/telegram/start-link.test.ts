import { afterEach, beforeEach, expect, it } from 'vitest'
import { neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { TelegramEmulator } from '../../../../test/support/emulators/channels/telegram.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import { openStartLink } from './start-link.ts'

let telegram: TelegramEmulator
let server: ChannelServer
beforeEach(async () => {
  telegram = new TelegramEmulator()
  server = await ChannelServer.open(telegram)
})
afterEach(() => server.stop())

async function open(token = telegram.token) {
  const result = await openStartLink({ token, apiUrl: server.url }, neverAborted)
  if (!result.ok) throw new Error(result.sentence)
  return result
}

const waitForReader = () => expect.poll(() => telegram.updates.hasReader, { timeout: 20_000 }).toBe(true)

it('a start link waits for its own code, and returns the chat and the user', async () => {
  telegram.openLink((await open()).link, 66)
  const { link, waitForChat } = await open()
  const waiting = waitForChat(neverAborted)
  await waitForReader()
  telegram.openLink(link, 42)
  expect(await waiting).toEqual({ ok: true, chat: '42', user: '42' })
})

it('the wait for a start link can be aborted', async () => {
  const controller = new AbortController()
  const waiting = (await open()).waitForChat(controller.signal)
  await waitForReader()
  controller.abort()
  expect((await waiting).ok).toBe(false)
})

it('there is no start link for a wrong token, or for a bot whose messages cannot be read', async () => {
  await expect(open('1:wrong')).rejects.toThrow('401')
  await expect(open('wrong')).rejects.toThrow('not of the form')
  telegram.updates.allowedKinds = ['callback_query']
  await expect(open()).rejects.toThrow('allowed_updates')
  telegram.webhookUrl = 'https://home.example/'
  await expect(open()).rejects.toThrow('webhook')
})
