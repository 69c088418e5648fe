import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { z } from 'zod'
import { alertingWithProblems, LEGS } from '../../../test/faces/alert-situation.ts'
import type { FakeAlerting } from '../../../test/faces/fake-alerting.ts'
import { call, startTestServer, type TestServer } from '../../../test/faces/serving.ts'
import {
  alertChangeResponse,
  alertingReportSchema as alertingSchema,
  alertListSchema,
  alertReportSchema,
  alertSchema,
  channelTestResponse,
  deliveryListSchema,
  drillSchema,
  silenceListSchema,
  silenceResponse,
} from '../../api/alerts.ts'
import { apiErrorSchema } from '../../api/errors.ts'
import { ROUTES } from '../../api/routes.ts'
import { healthSchema } from '../../api/status.ts'

let served: TestServer
let alerting: FakeAlerting
beforeEach(async () => {
  served = await startTestServer()
  alerting = alertingWithProblems()
  served.daemon.alerting = alerting
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})

const get = (path: string) => fetch(`${served.url}${path}`)
const post = (path: string, body: object | string) =>
  call(served.socketPath, 'POST', path, typeof body === 'string' ? body : JSON.stringify(body))

/** Asserts that a body matches its schema, and has no extra fields. */
function exactly<Schema extends z.ZodType>(schema: Schema, body: unknown): z.output<Schema> {
  const parsed = schema.parse(body)
  expect(parsed).toEqual(body)
  return parsed
}

describe('reading about alerts', () => {
  it('alert responses match their schemas on both the port and the socket', async () => {
    const cases = [
      ['/api/v1/alerts', alertListSchema],
      ['/api/v1/alerts/11', alertReportSchema],
      ['/api/v1/alerts/12', alertReportSchema],
      ['/api/v1/alerting', alertingSchema],
      ['/api/v1/silences', silenceListSchema],
      ['/api/v1/deliveries', deliveryListSchema],
      ['/healthz', healthSchema],
    ] as const
    for (const [path, schema] of cases) {
      const answer = await get(path)
      expect(answer.status, path).toBe(200)
      const body = await answer.json()
      exactly(schema, body)
      expect((await call(served.socketPath, 'GET', path)).body).toEqual(body)
    }
  })

  it('the alert list is filtered, sorted newest first, and paged', async () => {
    const ids = async (query: string) =>
      alertListSchema.parse(await (await get(`/api/v1/alerts?${query}`)).json()).alerts.map(({ id }) => id)
    expect(await ids('')).toEqual([12, 11, 9, 8, 7])
    expect(await ids('status=firing')).toEqual([12, 11, 9])
    expect(await ids('limit=2')).toEqual([12, 11])
    expect(await ids('limit=2&before=11')).toEqual([9, 8])
    for (const query of ['limit=0', 'limit=1001', 'status=on', 'before=x', 'nonsense=1']) {
      expect((await get(`/api/v1/alerts?${query}`)).status, query).toBe(400)
    }
  })

  it('an alert is returned with its full history', async () => {
    const report = alertReportSchema.parse(await (await get('/api/v1/alerts/11')).json())
    expect(report).toMatchObject({
      alert: { name: 'HostDown', summary: 'pve2 is down', started: { agoMs: 300_000 } },
      timeline: [{ kind: 'fired' }, { kind: 'note' }, { kind: 'failed' }],
      deliveries: [
        { channel: 'phone', delivered: {} },
        { channel: 'chat', due: { inMs: 40_000 } },
      ],
      inhibits: 1,
    })
    expect(report.deliveries[0]?.due).toBeUndefined()
    expect(alertReportSchema.parse(await (await get('/api/v1/alerts/12')).json())).toMatchObject({
      alert: { muted: { by: 'inhibition', id: 11 } },
      extra: { notification_reason: 'new' },
    })
  })

  it.each(['10', '0', 'x', '-1', '1e1', '99999999999999999999', '__proto__', '%00'])(
    'the alert ID %s returns 404',
    async (id) => {
      const answer = await get(`/api/v1/alerts/${id}`)
      expect([answer.status, apiErrorSchema.parse(await answer.json()).error.code]).toEqual([404, 'no-such-alert'])
    },
  )

  it('the delivery list can be filtered to dead letters', async () => {
    const body = deliveryListSchema.parse(await (await get('/api/v1/deliveries?state=dead&channel=chat')).json())
    expect(body.deliveries.map(({ id }) => id)).toEqual([22, 19])
    expect((await get('/api/v1/deliveries?state=lost')).status).toBe(400)
  })

  it('the health check summarizes alerting, and still works if alerting fails', async () => {
    served.daemon.proved = { isHealthy: false, reasons: ['chat takes nothing.'] }
    expect(healthSchema.parse(await (await get('/healthz')).json())).toMatchObject({
      proved: { healthy: false, reasons: ['chat takes nothing.'] },
      alerting: { firing: { critical: 1 }, queued: 17, dead: 2, channels: 3, failing: [{ channel: 'chat' }] },
    })
    alerting.status = () => {
      throw new Error('database disk image is malformed')
    }
    const answer = await get('/healthz')
    expect(answer.status).toBe(200)
    expect(healthSchema.parse(await answer.json()).alerting).toBeUndefined()
  })

  it('the alert routes report that alerting is not running', async () => {
    served.daemon.alerting = undefined
    for (const path of [
      '/api/v1/alerts',
      '/api/v1/alerts/1',
      '/api/v1/alerting',
      '/api/v1/silences',
      '/api/v1/deliveries',
    ]) {
      const answer = await get(path)
      expect([answer.status, apiErrorSchema.parse(await answer.json()).error.code], path).toEqual([503, 'unavailable'])
    }
    expect((await post('/api/v1/alerts/11/ack', { by: 'cli:anna' })).status).toBe(503)
    expect(healthSchema.parse(await (await get('/healthz')).json()).alerting).toBeUndefined()
  })

  it('an alert without a summary is shown by its name, and hostile labels are returned unchanged', async () => {
    const labels = { alertname: 'X', evil: '\u001b[2J<script>' }
    alerting.incidents = [{ ...(alerting.incidents[0] as never as object), labels, annotations: {} } as never]
    const body = alertListSchema.parse(await (await get('/api/v1/alerts')).json())
    expect(alertSchema.parse(body.alerts[0])).toMatchObject({ summary: 'X', labels })
  })
})

describe('changing something about alerts', () => {
  const by = 'cli:anna'

  it('a change to alerts is rejected on the port without a login', async () => {
    for (const route of Object.values(ROUTES).filter(({ on, method }) => on === 'socket' && method === 'POST')) {
      const path = route.path.replace(':id', '11')
      expect((await fetch(`${served.url}${path}`, { method: 'POST', body: '{}' })).status, path).toBe(
        route === ROUTES.backup ? 405 : 401,
      )
    }
    expect(alerting.asked).toEqual([])
  })

  it.each([
    ['/api/v1/alerts/11/ack', { by, comment: 'mine' }, alertChangeResponse, ['acknowledge', 11, by, 'mine']],
    ['/api/v1/alerts/11/ack', { by }, alertChangeResponse, ['acknowledge', 11, by, '']],
    [
      '/api/v1/silences',
      { by, matchers: ['host=nas'], forMs: 7_200_000 },
      silenceResponse,
      ['silence', { by, matchers: ['host=nas'], forMs: 7_200_000, comment: '' }],
    ],
    ['/api/v1/silences/3/end', { by }, alertChangeResponse, ['endSilence', 3, by]],
    ['/api/v1/deliveries/replay', { by }, alertChangeResponse, ['replay', {}, by]],
    ['/api/v1/deliveries/replay', { by, ids: [19] }, alertChangeResponse, ['replay', { ids: [19] }, by]],
    ['/api/v1/deliveries/replay', { by, channel: 'chat' }, alertChangeResponse, ['replay', { channel: 'chat' }, by]],
    ['/api/v1/alerting/test', {}, channelTestResponse, ['test', undefined]],
    ['/api/v1/alerting/test', { channel: 'chat' }, channelTestResponse, ['test', 'chat']],
    ['/api/v1/alerting/drill', { channel: 'phone' }, drillSchema, ['drill', 'phone']],
  ] as const)('a POST to %s with %j is passed on to alerting', async (path, body, schema, asked) => {
    const answer = await post(path, body)
    expect(answer.status).toBe(200)
    exactly(schema, answer.body)
    expect(alerting.asked).toEqual([asked])
  })

  it('the response to a drill lists each leg', async () => {
    const { body } = await post('/api/v1/alerting/drill', {})
    expect(drillSchema.parse(body)).toMatchObject({ ok: false, legs: LEGS })
    alerting.legs = LEGS.slice(0, 1)
    expect(channelTestResponse.parse((await post('/api/v1/alerting/test', {})).body).ok).toBe(true)
  })

  it('a test or drill of an unknown channel is refused', async () => {
    for (const path of ['/api/v1/alerting/test', '/api/v1/alerting/drill']) {
      const unknown = await post(path, { channel: 'pager' })
      expect(unknown.status).toBe(409)
      expect(apiErrorSchema.parse(unknown.body).error.sentence).toContain('phone, chat, console')
      alerting.known = {}
      expect(apiErrorSchema.parse((await post(path, {})).body).error.sentence).toContain(
        'No notification channel is configured',
      )
      alerting.known = alertingWithProblems().known
    }
    expect(alerting.asked).toEqual([])
  })

  it('a refused alert change returns 409 with the reason', async () => {
    alerting.answer = { ok: false, code: 'unknown', sentence: 'There is no alert 11.' }
    for (const [path, body] of [
      ['/api/v1/alerts/11/ack', { by }],
      ['/api/v1/silences', { by, matchers: ['x=y'], forMs: 1000 }],
      ['/api/v1/silences/3/end', { by }],
      ['/api/v1/deliveries/replay', { by }],
    ] as const) {
      expect(await post(path, body), path).toMatchObject({ status: 409, body: alerting.answer })
    }
  })

  it.each([
    ['/api/v1/alerts/11/ack', ''],
    ['/api/v1/alerts/11/ack', {}],
    ['/api/v1/alerts/11/ack', { by: 'a b' }],
    ['/api/v1/alerts/11/ack', { by, comment: 'a\nb' }],
    ['/api/v1/alerts/11/ack', { by, force: true }],
    ['/api/v1/silences', { by, matchers: [], forMs: 1000 }],
    ['/api/v1/silences', { by, matchers: ['a=b'] }],
    ['/api/v1/silences', { by, matchers: ['a=b'], forMs: 10 }],
    ['/api/v1/silences', { by, matchers: ['a=b\u001b[31m'], forMs: 1000 }],
    ['/api/v1/deliveries/replay', { by, ids: [] }],
    ['/api/v1/deliveries/replay', { by, ids: [1], channel: 'chat' }],
    ['/api/v1/alerting/drill', { channel: 5 }],
  ])('a POST to %s rejects the body %j', async (path, body) => {
    const answer = await post(path, body)
    expect([answer.status, apiErrorSchema.parse(answer.body).error.code]).toEqual([400, 'bad-request'])
    expect(alerting.asked).toEqual([])
  })

  it('alerts and silences are addressed only by numeric ID', async () => {
    expect((await post('/api/v1/alerts/x/ack', { by })).status).toBe(404)
    expect((await post('/api/v1/silences/x/end', { by })).status).toBe(404)
    expect(alerting.asked).toEqual([])
  })
})
