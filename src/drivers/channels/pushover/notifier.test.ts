import * as fc from 'fast-check'
import { afterEach, describe, expect, it } from 'vitest'
import { expectFailure, FAULTS, neverAborted } from '../../../../test/support/drivers/channels/faults.ts'
import { hostileMessage, missingAlertIndexes } from '../../../../test/support/drivers/channels/hostile-message.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import {
  computeRepeatSeconds,
  PushoverEmulator,
  type PushoverOptions,
} from '../../../../test/support/emulators/channels/pushover.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import { ChannelServer } from '../../../lab/servers/channels/channel-server.ts'
import type { Message, SendOutcome, SendRequest } from '../../../ports/notifier.ts'
import type { PushoverSettings } from './driver.ts'
import { pushoverDriver } from './driver.ts'

const TOKEN = 'azGDORePK8gMaC0QOYAMyEEuzJnyUi'
const USER = 'uQiRzpo4DXghDmr9QzzfQu27cmVRsG'
const open: ChannelServer[] = []
afterEach(async () => {
  for (const server of open.splice(0)) await server.stop()
})

async function lab(options: PushoverOptions = {}, own: Partial<PushoverSettings> = {}) {
  const manners = new PushoverEmulator({ token: TOKEN, user: USER, ...options })
  const server = await ChannelServer.open(manners)
  open.push(server)
  const settings: PushoverSettings = {
    token: new InMemorySecret(TOKEN),
    user: new InMemorySecret(USER),
    untilAcknowledged: 'emergency',
    repeatEvery: 60_000,
    repeatFor: 3_600_000,
    apiUrl: server.url,
    timeout: 5_000,
    ...own,
  }
  const notifier = await pushoverDriver.create('pager', settings)
  return { manners, server, notifier, send: (request: SendRequest) => notifier.send(request, neverAborted) }
}

const rich = (message: Message = sampleMessage()): SendRequest => ({ message, isPlainText: false })
const many = sampleMessage({
  severity: 'emergency',
  alerts: Array.from({ length: 50 }, (_, index) =>
    sampleAlert({ summary: `alert ${index}.`, description: 'x'.repeat(4000) }),
  ),
})

describe('repeating messages', () => {
  const emergency = sampleMessage({ severity: 'emergency', alerts: [sampleAlert({ severity: 'emergency' })] })
  const over = sampleMessage({ key: 'n43-mail', severity: 'emergency', status: 'resolved' })
  const refOf = (outcome: SendOutcome) => (outcome.ok ? outcome.ref : undefined) ?? ''

  it('a repeating message is cancelled when its resolution is sent', async () => {
    const { manners, send } = await lab()
    const edit = refOf(await send(rich(emergency)))
    expect(manners.activeEmergencyMessages.size).toBe(1)
    expect(await send({ ...rich(over), edit })).toEqual({ ok: true })
    expect(manners.activeEmergencyMessages.size).toBe(0)
    expect(manners.messages.map(({ priority }) => priority)).toEqual(['2', '0'])
  })

  it('an update silently cancels a repeating message, including a duplicate from a lost response', async () => {
    const { manners, server, send } = await lab()
    server.mode = 'lost'
    server.modeRequestsRemaining = 1
    await send(rich(emergency))
    const edit = refOf(await send(rich(emergency)))
    expect(manners.activeEmergencyMessages.size).toBe(2)
    expect(await send({ ...rich(emergency), edit, isSilentEdit: true })).toEqual({ ok: true })
    expect([manners.activeEmergencyMessages.size, manners.messages.length]).toEqual([0, 2])
    expect(await send({ ...rich(emergency), edit, isSilentEdit: true })).toEqual({ ok: true })
  })

  it('a failed cancellation is retried before the resolution is sent', async () => {
    const { manners, server, send } = await lab()
    const edit = refOf(await send(rich(emergency)))
    server.mode = 'error'
    expect(await send({ ...rich(over), edit })).toMatchObject({ ok: false, retryAdvice: 'later' })
    server.mode = 'up'
    expect(await send({ ...rich(over), edit })).toEqual({ ok: true })
    expect(manners.messages).toHaveLength(2)
  })

  it('a message that does not repeat has no reference', async () => {
    const { send } = await lab()
    expect(await send(rich())).toEqual({ ok: true })
  })
})

describe('a message', () => {
  it('tapping a Pushover message opens the card of its alert', async () => {
    const { manners, send } = await lab()
    const pageUrl = 'https://dog.example.org/#/alerts/7'
    await send(rich(sampleMessage({ alerts: [sampleAlert({ pageUrl, link: 'https://pve3.example.org/' })] })))
    expect(manners.messages).toMatchObject([{ url: pageUrl }])
  })

  it('a Pushover message arrives with all its fields', async () => {
    const { manners, send } = await lab({}, { device: 'phone,tablet', sound: 'siren' })
    expect(await send(rich())).toMatchObject({ ok: true })
    expect(manners.messages).toEqual([
      {
        token: TOKEN,
        user: USER,
        title: '🔥 CRITICAL pve3 is down',
        message: expect.stringContaining('fired 2026-03-01 03:10'),
        priority: '1',
        url: 'https://example.org/runbook#host-down',
        url_title: 'Runbook',
        device: 'phone,tablet',
        sound: 'siren',
      },
    ])
  })

  it.each([
    ['emergency', 'firing', 'alerts', '2'],
    ['critical', 'firing', 'alerts', '1'],
    ['warning', 'firing', 'alerts', '0'],
    ['info', 'firing', 'alerts', '-1'],
    ['emergency', 'notice', 'alerts', '1'],
    ['emergency', 'resolved', 'alerts', '0'],
    ['info', 'resolved', 'alerts', '-1'],
    ['emergency', 'firing', 'test', '1'],
  ] as const)(
    'a Pushover message with severity %s, status %s and kind %s has priority %s',
    async (severity, status, kind, priority) => {
      const { manners, send } = await lab()
      await send(rich(sampleMessage({ severity, status, kind })))
      expect(manners.messages[0]?.priority).toBe(priority)
    },
  )

  it.each([
    ['never', 'emergency', '1'],
    ['emergency', 'critical', '1'],
    ['critical', 'critical', '2'],
    ['critical', 'emergency', '2'],
    ['critical', 'warning', '0'],
  ] as const)(
    'with untilAcknowledged %s, severity %s has priority %s',
    async (untilAcknowledged, severity, priority) => {
      const { manners, send } = await lab({}, { untilAcknowledged })
      await send(rich(sampleMessage({ severity })))
      expect(manners.messages[0]?.priority).toBe(priority)
    },
  )

  it.each(['firing', 'resolved'] as const)(
    'a silent Pushover message that is %s has a low priority',
    async (status) => {
      const { manners, send } = await lab()
      await send(rich(sampleMessage({ severity: 'warning', status, isSilent: true })))
      expect(manners.messages[0]?.priority).toBe('-1')
    },
  )

  it.each([
    [30, 1500, '30'],
    [60, 3600, '72'],
    [30, 10_800, '216'],
  ])(
    'an emergency that should repeat every %i s lasts for %i s, with repeats %s s apart',
    async (everyS, forS, retry) => {
      const { manners, send } = await lab({}, { repeatEvery: everyS * 1000, repeatFor: forS * 1000 })
      await send(rich(sampleMessage({ severity: 'emergency' })))
      expect(manners.messages.map(computeRepeatSeconds)).toEqual([forS])
      expect(manners.messages[0]).toMatchObject({ priority: '2', retry, expire: String(forS) })
    },
  )

  it('a Pushover message shows markup literally and links only to web pages', async () => {
    const { manners, send } = await lab()
    const evil = '<b>x</b> &amp; a=b&priority=2\r\n'
    const alerts = [sampleAlert({ description: evil, link: 'javascript:alert(1)', runbookUrl: 'tel:110' })]
    await send(rich(sampleMessage({ alerts })))
    expect(manners.messages[0]?.message).toContain('<b>x</b> &amp; a=b&priority=2\n')
    expect(Object.keys(manners.messages[0] ?? {})).toEqual(['token', 'user', 'title', 'message', 'priority'])
  })

  it('the plain form is delivered if Pushover rejects a setting', async () => {
    const { manners, send } = await lab({}, { sound: 'trumpet' })
    expect(await send(rich())).toMatchObject({
      code: 'rejected',
      retryAdvice: 'plain',
      sentence: 'the server returned HTTP 400: sound name is invalid',
    })
    expect(await send({ ...rich(), isPlainText: true })).toMatchObject({ ok: true })
    expect(manners.messages[0]).not.toHaveProperty('sound')
  })

  it('both Pushover forms respect the limits and lose no alert', async () => {
    const { manners, send } = await lab({ monthlyLimit: Number.MAX_SAFE_INTEGER })
    await fc.assert(
      fc.property(hostileMessage, fc.boolean(), async (message, isPlainText) => {
        manners.messages.length = 0
        expect(await send({ message, isPlainText })).toMatchObject({ ok: true })
        expect(
          missingAlertIndexes(
            manners.messages.map(({ message = '' }) => message),
            message,
          ),
        ).toEqual([])
      }),
      { numRuns: 40 },
    )
  })
})

describe('a message of several posts', () => {
  it('only the first Pushover post requires acknowledgement, and delivery resumes after a fault', async () => {
    const { manners, server, send } = await lab()
    const stop = server.watch(() => {
      server.mode = 'error'
      server.modeRequestsRemaining = 1
      stop()
    })
    const outcome = expectFailure(await send(rich(many)))
    expect(outcome).toMatchObject({ code: 'server-error', retryAdvice: 'later', retryAfterMs: 5000 })
    expect(await send({ ...rich(many), progress: outcome.progress ?? '' })).toMatchObject({ ok: true })
    expect(manners.messages.map(({ priority }) => priority)).toEqual([
      '2',
      ...manners.messages.slice(1).map(() => '-1'),
    ])
    const sent = manners.messages.flatMap(({ message = '' }) => message.match(/alert \d+\./g) ?? [])
    expect(sent).toEqual(many.alerts.map(({ summary }) => summary))
  })
})

describe('service failures', () => {
  it.each(FAULTS)('the Pushover fault $mode is classified', async ({ mode, code, retryAdvice, mayHaveArrived }) => {
    const { server, manners, send } = await lab({}, { timeout: mode === 'hang' ? 200 : 20_000 })
    server.mode = mode
    const outcome = expectFailure(await send(rich()))
    expect(outcome).toMatchObject({ code, retryAdvice, mayHaveArrived })
    expect(JSON.stringify(outcome)).not.toMatch(/azGDORePK|uQiRzpo4/)
    expect(manners.messages).toHaveLength(mode === 'lost' ? 1 : 0)
  })

  it('a slow Pushover response is awaited', async () => {
    const { server, send } = await lab()
    server.mode = 'slow'
    server.responseDelayMs = 50
    expect(await send(rich())).toMatchObject({ ok: true })
  })

  it.each([
    ['far away', 4_000_000_000, 3_600_000],
    ['over', 1, 5000],
  ])('an exhausted monthly quota is retried (reset time: %s)', async (_, quotaResetAtSeconds, waitMs) => {
    const { send } = await lab({ monthlyLimit: 0, quotaResetAtSeconds })
    expect(await send(rich())).toEqual({
      ok: false,
      code: 'rate-limited',
      retryAdvice: 'later',
      sentence: 'the server returned HTTP 429: application has exceeded its limit of 0 messages',
      retryAfterMs: waitMs,
      mayHaveArrived: false,
    })
  })

  it.each([
    ['token', { token: new InMemorySecret('s3cretWrong') }],
    ['user', { user: new InMemorySecret('s3cretWrong') }],
  ])('an unknown Pushover %s is a permanent credentials failure', async (_, own) => {
    const { send } = await lab({}, own)
    const outcome = expectFailure(await send(rich()))
    expect(outcome).toMatchObject({ code: 'credentials-refused', retryAdvice: 'never', mayHaveArrived: false })
    expect(JSON.stringify(outcome)).not.toContain('s3cret')
  })

  it('nothing is sent to Pushover while a key is unreadable', async () => {
    const { send, server } = await lab({}, { user: new Secret({ env: 'NO_SUCH_PUSHOVER_USER' }) })
    expect(await send(rich())).toMatchObject({ code: 'secret-missing', retryAdvice: 'later' })
    expect(server.requests).toEqual([])
  })
})
