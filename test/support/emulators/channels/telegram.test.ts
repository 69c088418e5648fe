import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ChannelServer } from '../../../../src/lab/servers/channels/channel-server.ts'
import { TelegramEmulator } from './telegram.ts'
import { parseHtml } from './telegram-html.ts'

let manners: TelegramEmulator
let server: ChannelServer
let now = 0
beforeEach(async () => {
  now = 0
  manners = new TelegramEmulator({
    chats: { '-1': { topics: [7] }, '-2': { kicked: true }, '-3': { movedTo: -1 } },
    bucket: { maxCalls: 3, windowMs: 4000, now: () => now },
    now: () => now,
  })
  server = await ChannelServer.open(manners)
})
afterEach(() => server.stop())

async function call(method: string, body: unknown, { type = 'application/json', token = manners.token } = {}) {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  const answer = await fetch(`${server.url}/bot${token}/${method}`, {
    method: 'POST',
    headers: { 'content-type': type },
    body: text,
  })
  const found = (await answer.json()) as { description?: string; result?: { message_id: number }; parameters?: unknown }
  return { status: answer.status, ...found }
}

const send = (body: object) => call('sendMessage', { chat_id: -1, ...body })
const x = (length: number) => 'x'.repeat(length)

describe('the Telegram emulator', () => {
  it.each([
    [{ text: 'a', chat_id: undefined }, 400, 'Bad Request: chat_id is empty'],
    [{ text: 'a', chat_id: -9 }, 400, 'Bad Request: chat not found'],
    [{ text: 'a', chat_id: 'toString' }, 400, 'Bad Request: chat not found'],
    [{ text: 'a', chat_id: -2 }, 403, 'Forbidden: bot was kicked from the supergroup chat'],
    [{ text: 'a', message_thread_id: 8 }, 400, 'Bad Request: message thread not found'],
    [{}, 400, 'Bad Request: message text is empty'],
    [{ text: ' \n ' }, 400, 'Bad Request: message text is empty'],
    [{ text: '<b></b>', parse_mode: 'HTML' }, 400, 'Bad Request: message text is empty'],
    [{ text: x(4097) }, 400, 'Bad Request: message is too long'],
    [{ text: `<b>${x(4097)}</b>`, parse_mode: 'HTML' }, 400, 'Bad Request: message is too long'],
    [{ text: 'a', parse_mode: 'BBCode' }, 400, 'Bad Request: unsupported parse_mode'],
  ])('Telegram rejects %j', async (body, status, description) => {
    expect(await send(body)).toMatchObject({ status, ok: false, error_code: status, description })
    expect(manners.messages).toEqual([])
  })

  it('Telegram rejects unknown tokens and methods, and reports the new ID of a migrated group', async () => {
    expect(await call('sendMessage', {}, { token: '1:x' })).toMatchObject({ status: 401, description: 'Unauthorized' })
    expect(await call('sendMessage', {}, { token: 'x' })).toMatchObject({ status: 404, description: 'Not Found' })
    expect(await call('sendSticker', {})).toMatchObject({ status: 404 })
    expect(await call('getMe', {})).toMatchObject({ status: 200, ok: true })
    expect(await call('sendMessage', '{')).toMatchObject({ status: 400 })
    expect(await call('sendMessage', '{"chat_id":-1,"text":"a"}', { type: 'text/plain' })).toMatchObject({
      status: 400,
    })
    expect(await send({ chat_id: -3, text: 'a' })).toMatchObject({ parameters: { migrate_to_chat_id: -1 } })
    const form = { type: 'application/x-www-form-urlencoded' }
    expect(await call('sendMessage', 'chat_id=-1&text=a&disable_notification=true', form)).toMatchObject({
      status: 200,
    })
    expect(manners.messages).toMatchObject([{ text: 'a', silent: true }])
  })

  it('Telegram measures the length of a message after parsing its markup', async () => {
    const text = `<b>${'&amp;'.repeat(4000)}</b> @someone <a href="https://x.y/?a=1&amp;b">l</a>`
    expect((await send({ text, parse_mode: 'HTML' })).status).toBe(200)
    expect(manners.messages).toMatchObject([{ links: ['https://x.y/?a=1&b'], called: ['@someone'] }])
  })

  it('Telegram lets a bot edit and delete its messages', async () => {
    const id = (await send({ text: 'a', message_thread_id: 7 })).result?.message_id
    const edit = (body: object) => call('editMessageText', { chat_id: -1, message_id: id, ...body })
    expect((await edit({ text: 'a' })).description).toMatch(/^Bad Request: message is not modified: specified new/)
    expect(await edit({ text: 'b' })).toMatchObject({ status: 200 })
    expect(manners.messages).toMatchObject([{ text: 'b', edits: 1, thread: 7 }])
    now += 4000
    expect((await edit({ text: 'b', message_id: 1 })).description).toBe('Bad Request: message to edit not found')
    expect(await call('deleteMessage', { chat_id: -1, message_id: id })).toMatchObject({ status: 200, result: true })
    expect(manners.messages).toEqual([])
  })

  it('Telegram enforces its rate limit for each chat', async () => {
    for (let nth = 0; nth < 3; nth++) expect((await send({ text: 'a' })).status).toBe(200)
    now += 500
    expect(await send({ text: 'a' })).toMatchObject({
      status: 429,
      description: 'Too Many Requests: retry after 4',
      parameters: { retry_after: 4 },
    })
    now += 3500
    expect((await send({ text: 'a' })).status).toBe(200)
  })
})

describe("Telegram's HTML parser", () => {
  it.each([
    ['a &lt;b&gt; &amp; &quot;c&quot; &#38; &#x26; &unknown; & x', 'a <b> & "c" & & &unknown; & x'],
    ['<b>a <i>b</i></b> > c', 'a b > c'],
    ['<pre><code class="language-sh">a</code></pre>', 'a'],
  ])('Telegram renders the HTML %s as %s', (source, text) => {
    expect(parseHtml(source)).toMatchObject({ ok: true, text })
  })

  it.each([
    ['ä <div>a</div>', 'Unsupported start tag "div" at byte offset 3'],
    ['a < b', 'Unsupported start tag "" at byte offset 2'],
    ['<@123>', 'Unsupported start tag "@123" at byte offset 0'],
    ['<b>a', 'Can\'t find end tag corresponding to start tag "b"'],
    ['a</b>', 'Unexpected end tag at byte offset 1'],
    ['<b>a</i>', 'Unmatched end tag at byte offset 4, expected "</b>", found "</i>"'],
  ])('Telegram rejects the HTML %s', (source, words) => {
    expect(parseHtml(source)).toEqual({ ok: false, description: `Bad Request: can't parse entities: ${words}` })
  })
})

describe('the buttons and updates of the Telegram emulator', () => {
  const press = () => manners.sendPress({ id: 1, chat: '-1' }, 'data', 42)
  const getUpdates = async (body = {}) => (await call('getUpdates', body)).result

  it.each([
    [x(64), 200],
    ['é'.repeat(33), 400],
    ['', 400],
  ])('a button with the data "%s" gets HTTP %i', async (data, status) => {
    const keyboard = { inline_keyboard: [[{ text: 'a', callback_data: data }]] }
    expect(await send({ text: 'a', reply_markup: keyboard })).toMatchObject({ status })
  })

  it('a press is kept for 150 seconds, and a message for a day', async () => {
    press()
    manners.openLink('https://t.me/lab_bot?start=a', 42)
    now = 149_000
    expect(await getUpdates()).toHaveLength(2)
    now = 150_000
    expect(await getUpdates()).toMatchObject([{ message: { text: '/start a' } }])
    now = 86_400_000
    expect(await getUpdates()).toEqual([])
  })

  it('a negative offset keeps only the newest update, for every reader', async () => {
    press()
    const id = press()
    await getUpdates({ offset: -1 })
    expect(await getUpdates()).toMatchObject([{ callback_query: { id } }])
  })

  it('allowed_updates is stored for the bot, and other kinds are dropped on arrival', async () => {
    await getUpdates({ allowed_updates: ['message'] })
    press()
    expect(await getUpdates({ allowed_updates: [] })).toEqual([])
  })

  it('a confirmation that is long or late is rejected', async () => {
    const query = { callback_query_id: press() }
    expect((await call('answerCallbackQuery', { ...query, text: x(201) })).status).toBe(400)
    now = 16_000
    expect((await call('answerCallbackQuery', query)).description).toContain('query is too old')
  })
})
