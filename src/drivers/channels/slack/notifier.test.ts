import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import {
  alertMarker,
  findAlertMarkers,
  numberedMessage,
} from '../../../../test/support/drivers/channels/numbered-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { SlackEmulator, type SlackOptions } from '../../../../test/support/emulators/channels/slack.ts'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import type { SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import { schema } from './driver.ts'
import { SlackNotifier } from './notifier.ts'

const open: ChannelServer[] = []
afterEach(() => Promise.all(open.splice(0).map((server) => server.stop())))

async function bench(options: SlackOptions = {}, settings: Record<string, unknown> = {}) {
  const manners = new SlackEmulator({
    service: 'T12345678/B12345678/hunter2hunter2hunter2xx',
    bucket: { maxCalls: 1000, windowMs: 1000, now: () => 0 },
    ...options,
  })
  const server = await ChannelServer.open(manners)
  open.push(server)
  const webhook = new InMemorySecret(`${server.url}${manners.path}`)
  const parsed = schema.omit({ webhook: true }).parse(settings)
  const notifier = new SlackNotifier('ops', { ...parsed, webhook })
  const send = (request: Partial<SendRequest> = {}) =>
    notifier.send({ message: sampleMessage(), isPlainText: false, ...request }, neverAborted)
  return { manners, server, notifier, send }
}

function refusalIn(outcome: SendOutcome) {
  if (outcome.ok) throw new Error('a refusal was expected')
  expect(JSON.stringify(outcome)).not.toMatch(/hunter2|T12345678|B12345678/)
  return outcome
}

/** These alerts are so long that three fill a post. */
const long = sampleMessage({
  title: 'much is down',
  alerts: Array.from({ length: 7 }, (_, nth) =>
    sampleAlert({ incident: nth, summary: `${alertMarker(nth)} is down`, description: 'long '.repeat(2000) }),
  ),
})

describe('a message', () => {
  it('a Slack message is posted in the configured thread', async () => {
    const { manners, send } = await bench({}, { thread: '1503435956.000247' })
    await send()
    expect(manners.messages).toMatchObject([{ thread: '1503435956.000247' }])
  })

  it('a Slack message has a heading, text and links', async () => {
    const { manners, send } = await bench()
    const outcome = await send({ message: sampleMessage({ late: 'delivered 3 h late' }) })
    expect(outcome).toEqual({ ok: true })
    expect(manners.messages).toEqual([
      {
        notification: '🔥 CRITICAL pve3 is down',
        visibleTexts: [
          '🔥 CRITICAL pve3 is down',
          'delivered 3 h late',
          [
            'fired 2026-03-01 03:10',
            'No probe of pve3 has answered for 90 s.',
            '2026-03-01 03:10 A power cycle has begun.',
          ].join('\n'),
          '',
        ],
        links: ['https://example.org/runbook#host-down|Runbook'],
        pinged: [],
      },
    ])
  })

  it('a Slack message pings only the configured mentions, and only for firing alerts', async () => {
    const { manners, send } = await bench({}, { mention: ['here', 'user:U12345678', 'group:S12345678', 'here'] })
    const evil = sampleMessage({ title: '<!channel> <@U99999999>', late: '<!everyone>' })
    await send({ message: evil })
    await send({ message: { ...evil, status: 'resolved' } })
    await send({ message: { ...evil, kind: 'drill' } })
    await send({ message: { ...evil, kind: 'test' }, isPlainText: true })
    const all = ['here', '@U12345678', 'subteam^S12345678']
    expect(manners.messages.map(({ pinged }) => pinged)).toEqual([all, [], [], all])
  })

  it.each([false, true])('a silent Slack message mentions nobody (plain text: %s)', async (isPlainText) => {
    const { manners, send } = await bench({}, { mention: ['here'] })
    await send({ message: sampleMessage({ isSilent: true }), isPlainText })
    expect(manners.messages).toMatchObject([{ pinged: [] }])
  })

  it('Slack accepts any message, with every alert once and in order', async () => {
    const { manners, send } = await bench()
    await fc.assert(
      fc.property(numberedMessage, fc.boolean(), async (message, isPlainText) => {
        manners.messages.length = 0
        expect(await send({ message, isPlainText })).toEqual({ ok: true })
        expect(findAlertMarkers(manners.messages.map(({ visibleTexts }) => visibleTexts))).toEqual(
          message.alerts.map((_, nth) => alertMarker(nth)),
        )
        expect(manners.messages.flatMap(({ pinged }) => pinged)).toEqual([])
        for (const link of manners.messages.flatMap(({ links }) => links)) expect(link).toMatch(/\|(?:Runbook|Source)$/)
      }),
      { numRuns: 30, endOnFailure: true },
    )
  })
})

describe('service failures', () => {
  it.each(FAULTS)('the Slack fault $mode is classified', async ({ mode, ...refusal }) => {
    const { server, send, manners } = await bench({}, { timeout: '500ms' })
    holdTimeouts(500, () => mode === 'hang' && server.requests.length > 0)
    server.mode = mode
    expect(refusalIn(await send())).toMatchObject(refusal)
    expect(manners.messages.length).toBe(mode === 'lost' ? 1 : 0)
  })

  it('a slow Slack response is awaited', async () => {
    const { server, send } = await bench()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send()).toEqual({ ok: true })
  })

  it.each([
    ['channel_not_found', 'not-found'],
    ['channel_is_archived', 'not-found'],
    ['action_prohibited', 'credentials-refused'],
    ['no_team', 'not-found'],
  ] as const)('the Slack error %s is permanent', async (channelError, code) => {
    const { send } = await bench({ channelError })
    const refusal = refusalIn(await send())
    expect(refusal).toMatchObject({ code, retryAdvice: 'never' })
    expect(refusal.sentence).toContain(channelError)
  })

  it('a deleted Slack webhook is a permanent failure', async () => {
    const { server } = await bench()
    const webhook = new InMemorySecret(`${server.url}/services/T12345678/B12345678/hunter2hunter2old`)
    const outcome = await new SlackNotifier('ops', { webhook, mention: [], timeout: 5000 }).send(
      { message: sampleMessage(), isPlainText: false },
      neverAborted,
    )
    expect(refusalIn(outcome)).toMatchObject({
      code: 'not-found',
      retryAdvice: 'never',
      sentence: 'the server returned HTTP 404: no_service',
    })
  })

  it('parts of the webhook URL that Slack echoes are redacted', async () => {
    const { manners, send } = await bench()
    manners.reply = ({ path }) => ({ status: 400, body: `bad request to ${path} with ${path.slice(-23)}` })
    expect(refusalIn(await send()).sentence).toBe('the server returned HTTP 400: bad request to *** with ***')
  })

  it('a rejected Slack message falls back to the plain form and then fails permanently', async () => {
    const { manners, send } = await bench()
    manners.reply = () => ({ status: 400, body: 'invalid_blocks' })
    expect(refusalIn(await send())).toMatchObject({ code: 'rejected', retryAdvice: 'plain' })
    expect(refusalIn(await send({ isPlainText: true }))).toMatchObject({ code: 'rejected', retryAdvice: 'never' })
  })

  it.each(['', 'not a url hunter2', 'ftp://hunter2/x'])('the invalid Slack webhook %j is rejected', async (text) => {
    const notifier = new SlackNotifier('ops', { webhook: new InMemorySecret(text), mention: [], timeout: 5000 })
    const outcome = await notifier.send({ message: sampleMessage(), isPlainText: false }, neverAborted)
    expect(refusalIn(outcome)).toMatchObject({ code: 'rejected', retryAdvice: 'later' })
  })

  it('an unreadable Slack secret is a retryable failure', async () => {
    const notifier = new SlackNotifier('ops', schema.parse({ webhook: { env: 'NO_SUCH_WEBHOOK' } }))
    const outcome = await notifier.send({ message: sampleMessage(), isPlainText: false }, neverAborted)
    expect(refusalIn(outcome)).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
  })
})

describe('a message of several posts', () => {
  it('Slack delivery resumes after a rate limit and posts nothing twice', async () => {
    let now = 0
    const { manners, send } = await bench({ bucket: { maxCalls: 1, windowMs: 7000, now: () => now } })
    let progress: string | undefined
    const waits: unknown[] = []
    for (let tries = 0; tries < 10; tries++) {
      const outcome = await send({ message: long, ...(progress === undefined ? {} : { progress }) })
      if (outcome.ok) break
      const refusal = refusalIn(outcome)
      expect(refusal).toMatchObject({ code: 'rate-limited', retryAdvice: 'later' })
      progress = refusal.progress
      waits.push(refusal.retryAfterMs)
      now += refusal.retryAfterMs ?? 0
    }
    expect(waits).toEqual([7000, 7000])
    expect(manners.messages).toHaveLength(3)
    expect(findAlertMarkers(manners.messages.map(({ visibleTexts }) => visibleTexts))).toEqual(
      long.alerts.map((_, nth) => alertMarker(nth)),
    )
  })

  it('a Slack message can switch to the plain form between posts', async () => {
    const { manners, send } = await bench()
    const reply = manners.reply.bind(manners)
    manners.reply = (request) =>
      manners.messages.length === 1 ? { status: 400, body: 'invalid_blocks' } : reply(request)
    const refusal = refusalIn(await send({ message: long }))
    manners.reply = reply
    expect(refusal.retryAdvice).toBe('plain')
    expect(await send({ message: long, isPlainText: true, progress: refusal.progress ?? '' })).toEqual({ ok: true })
    expect(findAlertMarkers(manners.messages.map(({ visibleTexts }) => visibleTexts))).toEqual(
      long.alerts.map((_, nth) => alertMarker(nth)),
    )
  })

  it('a fully sent Slack message is not sent again', async () => {
    const { server, send } = await bench()
    const progress = JSON.stringify({ alerts: 7, ids: ['ok', 'ok', 'ok'] })
    expect(await send({ message: long, progress })).toEqual({ ok: true })
    expect(server.requests).toEqual([])
  })
})
