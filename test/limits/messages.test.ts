import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { InMemorySecret } from '../../src/config/secret.ts'
import { alertmanagerDriver } from '../../src/drivers/channels/alertmanager/driver.ts'
import { commandChannelDriver } from '../../src/drivers/channels/command/driver.ts'
import * as discord from '../../src/drivers/channels/discord/layout.ts'
import { emailDriver } from '../../src/drivers/channels/email/driver.ts'
import { gotifyDriver } from '../../src/drivers/channels/gotify/driver.ts'
import { ntfyDriver } from '../../src/drivers/channels/ntfy/driver.ts'
import { pushoverDriver } from '../../src/drivers/channels/pushover/driver.ts'
import * as slack from '../../src/drivers/channels/slack/layout.ts'
import * as telegram from '../../src/drivers/channels/telegram/layout.ts'
import { AlertPath } from '../../src/engine/alerting/alert-path.ts'
import { ChannelServer } from '../../src/lab/servers/channels/channel-server.ts'
import { NtfyEmulator } from '../../src/lab/servers/channels/ntfy.ts'
import { parseMail } from '../peers/mail.ts'
import { MailServer } from '../peers/smtp.ts'
import { selfSigned } from '../sockets/certificate.ts'
import { neverAborted } from '../support/drivers/channels/faults.ts'
import { sampleAlert, sampleMessage } from '../support/drivers/channels/sample-message.ts'
import { GotifyEmulator } from '../support/emulators/channels/gotify.ts'
import { PushoverEmulator } from '../support/emulators/channels/pushover.ts'
import { parseHtml } from '../support/emulators/channels/telegram-html.ts'
import { FakeChannel } from '../support/engine/alert-channel.ts'
import { alertPolicy } from '../support/engine/alert-samples.ts'
import { ManualClock } from '../support/engine/manual-clock.ts'
import {
  openInMemoryAlertStore,
  sampleDelivery,
  sampleIncident,
  sampleIncidentEvent,
  sampleNotification,
  transactOrThrow,
} from '../support/store/alerts/samples.ts'

const TOKENS = Array.from({ length: 50 }, (_, index) => `alert${index}of`)
const tokensIn = (sent: unknown) => JSON.stringify(sent).match(/\balert\d+of\b/g) ?? []
const fullOf = (description: string) =>
  sampleMessage({ alerts: TOKENS.map((summary) => sampleAlert({ summary, description })) })
const LONG = fullOf('Lüfter '.repeat(1_000))
const SHORT = fullOf('')
const RICH = { message: LONG, isPlainText: false }
const PLAIN = { message: LONG, isPlainText: true }

const SECRET = 'x'.repeat(30)
const token = new InMemorySecret(SECRET)
const timeout = 120_000
const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + each, 0)

async function urlOf(manners: Parameters<typeof ChannelServer.open>[0]): Promise<string> {
  const server = await ChannelServer.open(manners)
  onTestFinished(() => server.stop())
  return server.url
}

/** There are several posts, none is larger than `max`, and together they hold every alert once, in order. */
function expectSplit<Post>(posts: readonly Post[], max: number, sizeOf: (post: Post) => number): void {
  expect(posts.length).toBeGreaterThan(1)
  expect(Math.max(...posts.map(sizeOf))).toBeLessThanOrEqual(max)
  expect(tokensIn(posts)).toEqual(TOKENS)
}

test('a full message is split for Telegram', () => {
  const posts = [...telegram.splitIntoTelegramPosts(0, LONG, false)].map(({ body }) => parseHtml(body.text))
  const texts = posts.map((parsed) => (parsed.ok ? parsed.text : ''))
  expectSplit(texts, 4_096, ({ length }) => length)
})

test('a full message is split for Discord', () => {
  for (const message of [LONG, SHORT]) {
    const posts = [...discord.splitIntoPosts(0, { message, isPlainText: false, mention: [] })].map(
      ({ body }) => body.embeds,
    )
    expectSplit(posts, 10, ({ length }) => length)
    expectSplit(posts, 6_000, (embeds) => sum(embeds.map(discord.embedLength)))
  }
})

test('a full message is split for Slack', () => {
  for (const message of [LONG, SHORT]) {
    const posts = [...slack.splitIntoSlackPosts(0, { message, isPlainText: false, mention: [] })].map(
      ({ body }) => body.blocks ?? [],
    )
    expectSplit(posts, 15, (blocks) => tokensIn(blocks).length)
    expectSplit(posts, 9_000, (blocks) =>
      sum(blocks.map((each) => (each.type === 'section' ? each.text.text.length : 0))),
    )
  }
})

test('a full message is split for ntfy', async () => {
  const manners = new NtfyEmulator({ burst: Number.POSITIVE_INFINITY })
  const notifier = await ntfyDriver.create('ntfy', { server: await urlOf(manners), topic: token, timeout })
  expect(await notifier.send(RICH, neverAborted)).toMatchObject({ ok: true })
  const texts = manners.messages.map(({ message }) => message)
  expectSplit(texts, 4_096, (text) => Buffer.byteLength(text))
})

test('a full message is split for Pushover', async () => {
  const manners = new PushoverEmulator({ token: SECRET, user: SECRET })
  const repeating = { untilAcknowledged: 'emergency', repeatEvery: 60_000, repeatFor: 3_600_000 } as const
  const settings = { ...repeating, apiUrl: await urlOf(manners), token, user: token, timeout }
  const notifier = await pushoverDriver.create('pushover', settings)
  expect(await notifier.send(RICH, neverAborted)).toMatchObject({ ok: true })
  const texts = manners.messages.map(({ message = '' }) => message)
  expectSplit(texts, 1_024, (text) => [...text].length)
})

test('a full message is split for Gotify', async () => {
  const manners = new GotifyEmulator({ appToken: SECRET })
  const notifier = await gotifyDriver.create('gotify', { server: await urlOf(manners), token, timeout })
  expect(await notifier.send(RICH, neverAborted)).toMatchObject({ ok: true })
  const texts = manners.messages.map(({ message }) => message)
  expectSplit(texts, 12_000, (text) => [...text].length)
})

test('a mail that is too large for the server arrives as 64 KiB of plain text', async () => {
  const server = await MailServer.open('none', selfSigned('mail'), { size: 200_000 })
  onTestFinished(() => server.stop())
  const where = { host: '127.0.0.1', port: server.port, security: 'none', timeout } as const
  const notifier = await emailDriver.create('mail', { ...where, from: 'watchdog@example.org', to: ['ops@example.org'] })
  expect(await notifier.send(RICH, neverAborted)).toMatchObject({ code: 'too-large', retryAdvice: 'plain' })
  expect(await notifier.send(PLAIN, neverAborted)).toMatchObject({ ok: true })
  const { parts } = parseMail(server.mails.at(-1)?.raw ?? '')
  expect(parts.map(({ text }) => Math.round(Buffer.byteLength(text) / 1024))).toEqual([64])
})

test('alerts that are too large for an Alertmanager all arrive with short texts', async () => {
  let last = ''
  const url = await urlOf({
    name: 'small',
    reply({ text }) {
      last = text
      return { status: text.length > 50_000 ? 413 : 200, body: '' }
    },
    rateLimitReply: () => ({ status: 429, body: '' }),
  })
  const notifier = await alertmanagerDriver.create('am', { servers: [url], timeout, firingFor: 3_600_000 })
  expect(await notifier.send(RICH, neverAborted)).toMatchObject({ code: 'too-large', retryAdvice: 'plain' })
  expect(await notifier.send(PLAIN, neverAborted)).toMatchObject({ ok: true })
  expect(tokensIn(last)).toEqual(TOKENS)
})

test('a command gets 32 KiB of text in its environment, and everything on standard input', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'watchdog-limits-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const script = 'cat > "$0/input"; printf %s "$WATCHDOG_ALERT_TEXT" > "$0/text"'
  const notifier = await commandChannelDriver.create('siren', {
    command: ['/bin/sh', '-c', script, directory],
    env: {},
    timeout,
  })
  expect(await notifier.send(RICH, neverAborted)).toEqual({ ok: true })
  const text = readFileSync(join(directory, 'text'), 'utf8')
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(32 * 1024)
  expect(text.at(-1)).toBe('…')
  const { alerts } = JSON.parse(readFileSync(join(directory, 'input'), 'utf8'))
  expect(alerts).toMatchObject(LONG.alerts.map(({ description }) => ({ description })))
})

test('a replay takes 10,000 dead letters and says so, and the next takes the rest', () => {
  const { alerts: store } = openInMemoryAlertStore()
  transactOrThrow(store, (rows) => {
    const about = rows.insertIncident(sampleIncident('down')).id
    for (let count = 0; count < 10_001; count += 1) {
      const { id } = rows.insertNotification(sampleNotification(), [])
      rows.insertDelivery(sampleDelivery({ notification: id, channel: 'chat', state: 'dead' }), [
        sampleIncidentEvent(about, { key: `${id}` }),
      ])
    }
  })
  const path = new AlertPath({
    clock: new ManualClock(),
    store,
    policy: alertPolicy(),
    channels: [new FakeChannel('chat')],
    minuteOfDay: () => 0,
    random: () => 0.5,
    sender: 'watchdog',
    onObservation: () => {},
    log: () => {},
  })
  expect(path.replay({}, 'root').sentence).toMatch(
    /^10000 undelivered messages .* Repeat the command to send the rest\.$/,
  )
  expect(path.replay({}, 'root').sentence).toBe('1 undelivered message is being sent again.')
})
