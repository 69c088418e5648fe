import { request } from 'node:http'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeAlerting, fakeGate, HOOK_TOKEN, RELAY_TOKEN } from '../../../test/faces/fake-alerting.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { RawConnection } from '../../../test/faces/raw-http.ts'
import { startTestServer, type TestServer, until } from '../../../test/faces/serving.ts'
import { apiErrorSchema } from '../../api/errors.ts'
import { heartbeatResponse, hookResponse, relayResponse } from '../../api/hooks.ts'
import { InMemorySecret } from '../../config/secret.ts'
import { watchdogDriver, schema as watchdogSettings } from '../../drivers/heartbeats/watchdog.ts'
import type { WebhookAuth } from '../../ports/alerting.ts'

let served: TestServer
let alerting: FakeAlerting
let gate: WebhookAuth
beforeEach(async () => {
  gate = fakeGate()
  alerting = new FakeAlerting()
  const daemon = new FakeDaemon()
  daemon.alerting = alerting
  served = await startTestServer(daemon, () => gate)
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})

const BEARER = { authorization: `Bearer ${HOOK_TOKEN}` }
const alert = { status: 'firing', labels: { alertname: 'NodeDown', host: 'pve2' }, startsAt: '2025-03-01T11:55:00Z' }
const payload = (...alerts: unknown[]) => JSON.stringify({ version: '4', alerts })
const post = (path: string, body: string | Buffer, headers: Record<string, string> = BEARER) =>
  fetch(`${served.url}${path}`, { method: 'POST', body, headers, redirect: 'manual' })
const errorOf = async (answer: Response) => apiErrorSchema.parse(await answer.json()).error

describe('a hook for alerts', () => {
  it('an alert hook responds after the alerts are stored, and the response matches its schema', async () => {
    const answer = await post('/hooks/alertmanager', payload(alert, { labels: 5 }))
    expect(answer.status).toBe(200)
    expect(answer.headers.get('cache-control')).toBe('no-store')
    const body = await answer.json()
    expect(hookResponse.parse(body)).toEqual(body)
    expect(body).toMatchObject({ accepted: 1, rejected: 1, reasons: [expect.stringContaining('alerts.1.labels')] })
    expect(alerting.alerts).toMatchObject([
      { source: 'alertmanager', labels: { host: 'pve2' } },
      {
        labels: { alertname: 'HookCallUnreadable' },
        annotations: { description: expect.stringContaining('"labels": 5') },
      },
    ])
    expect(alerting.counted).toEqual({ alertmanager: { accepted: 1, invalid: 1 } })
  })

  it('the Proxmox and generic hooks accept any content type', async () => {
    const headers = { ...BEARER, 'content-type': 'application/x-www-form-urlencoded' }
    expect((await post('/hooks/proxmox', '{"title":"Test notification","severity":"info"}', headers)).status).toBe(200)
    expect((await post('/hooks/generic/', '{"title":"Disk full"}', headers)).status).toBe(200)
    expect(alerting.alerts.map(({ source }) => source)).toEqual(['proxmox', 'generic'])
  })

  it.each([
    ['bearer', '', BEARER],
    ['basic', '', { authorization: `Basic ${Buffer.from(`am:${HOOK_TOKEN}`).toString('base64')}` }],
    ['query', `?token=${HOOK_TOKEN}`, {}],
  ])('an alert hook accepts authentication by %s', async (_, query, headers) => {
    expect((await post(`/hooks/generic${query}`, '{"title":"X"}', headers as Record<string, string>)).status).toBe(200)
  })

  it.each([
    ['nothing', '', {}],
    ['another token', '', { authorization: 'Bearer wrong-one' }],
    ['an empty token', '?token=', {}],
    ['another scheme', '', { authorization: `Digest ${HOOK_TOKEN}` }],
  ])('an alert hook rejects a request with %s, and stores nothing', async (_, query, headers) => {
    const answer = await post(`/hooks/alertmanager${query}`, payload(alert), headers as Record<string, string>)
    expect(answer.status).toBe(401)
    expect(answer.headers.get('www-authenticate')).toMatch(/^Bearer .*, Basic /)
    expect((await errorOf(answer)).code).toBe('unauthorized')
    expect(alerting.taken).toEqual([])
    expect(alerting.counted).toEqual({ alertmanager: { unauthorized: 1 } })
    await post(`/hooks/alertmanager${query}`, payload(alert), headers as Record<string, string>)
    const sentence =
      'Rejected a request from 127.0.0.1 to the alertmanager hook: The token or password is missing or wrong.'
    expect(served.notices).toEqual([sentence])
  })

  it('an alert hook reports a failed write, and says when to retry', async () => {
    alerting.commit = { ok: false, code: 'full', sentence: 'The disk is full.' }
    const answer = await post('/hooks/alertmanager', payload(alert))
    expect(answer.status).toBe(503)
    expect(answer.headers.get('retry-after')).toBe('5')
    expect((await errorOf(answer)).sentence).toContain('The disk is full.')
    expect(alerting.counted).toEqual({ alertmanager: { unavailable: 1 } })
  })

  it.each(['GET', 'HEAD', 'PUT', 'DELETE', 'OPTIONS', 'PATCH'])(
    'an alert hook counts a %s request as invalid',
    async (method) => {
      const answer = await fetch(`${served.url}/hooks/alertmanager`, { method, headers: BEARER })
      expect(answer.status).toBe(405)
      expect(answer.headers.get('allow')).toBe('POST')
      expect(alerting.counted).toEqual({ alertmanager: { invalid: 1 } })
    },
  )

  it.each([
    ['nothing', '', 'empty'],
    ['blanks', '  \n', 'empty'],
    ['no JSON', '{"alerts":[', 'not JSON'],
    ['a bomb of brackets', '['.repeat(60_000), 'is nested more than'],
    ['a bomb of objects', '{"a":'.repeat(10_000), 'is nested more than'],
    ['a number', '5', 'object'],
    ['no alerts', '{}', 'alerts'],
    ['only wrong alerts', payload({ labels: {} }), 'alerts.0.labels'],
  ])('an alert hook rejects %s with a reason', async (_, body, reason) => {
    const answer = await post('/hooks/alertmanager', body)
    expect(answer.status).toBe(400)
    expect((await errorOf(answer)).sentence).toContain(reason)
    expect(alerting.counted).toEqual({ alertmanager: { invalid: 1 } })
  })

  it('an alert hook rejects an oversized body, declared or not, without affecting other connections', async () => {
    const declared = await post('/hooks/alertmanager', ' '.repeat(200_000))
    expect([declared.status, (await errorOf(declared)).code]).toEqual([413, 'too-large'])
    const stream = new ReadableStream({
      start: (controller) => {
        for (let index = 0; index < 50; index += 1) controller.enqueue(Buffer.from(' '.repeat(10_000)))
        controller.close()
      },
    })
    const init = { method: 'POST', body: stream, headers: BEARER, duplex: 'half' } as RequestInit
    expect((await fetch(`${served.url}/hooks/alertmanager`, init)).status).toBe(413)
    expect(alerting.counted).toEqual({ alertmanager: { 'too-large': 2 } })
    expect((await post('/hooks/alertmanager', payload(alert))).status).toBe(200)
  })

  it('an alert hook accepts a payload of exactly the maximum size', async () => {
    const body = payload(alert)
    gate = fakeGate({ maxBodyBytes: Buffer.byteLength(body) })
    expect((await post('/hooks/alertmanager', body)).status).toBe(200)
    gate = fakeGate({ maxBodyBytes: Buffer.byteLength(body) - 1 })
    expect((await post('/hooks/alertmanager', body)).status).toBe(413)
  })

  it('an alert hook is not found if hooks are not configured', async () => {
    gate = { maxBodyBytes: 1024 }
    for (const path of [
      '/hooks/alertmanager',
      '/hooks/proxmox',
      '/hooks/generic',
      '/heartbeats/home',
      '/relay/states',
    ]) {
      const answer = await post(path, payload(alert))
      expect(answer.status, path).toBe(404)
      expect((await errorOf(answer)).sentence).toMatch(/configured|expected/)
    }
    expect(alerting.counted).toEqual({})
  })

  it.each([
    '/hooks/',
    '/hooks/other',
    '/hooks/alertmanager/x',
    '/hooks/%61lertmanager',
    '/relay/',
    '/relay/x',
    '/heartbeats/',
  ])('there is no hook at %s', async (path) => {
    const answer = await post(path, payload(alert))
    expect([answer.status, (await errorOf(answer)).code]).toEqual([404, 'not-found'])
  })

  it('an alert hook reports that alerting is not running', async () => {
    served.daemon.alerting = undefined
    expect((await post('/hooks/alertmanager', payload(alert))).status).toBe(503)
    expect((await post('/hooks/alertmanager', payload(alert), {})).status).toBe(401)
  })

  it('alert hooks are served on the port and not on the socket', async () => {
    const status = await new Promise((resolve, reject) => {
      const outgoing = request({
        socketPath: served.socketPath,
        method: 'POST',
        path: '/hooks/generic',
        headers: BEARER,
      })
      outgoing.on('response', (incoming) => resolve(incoming.resume().statusCode)).on('error', reject)
      outgoing.end('{"title":"X"}')
    })
    expect(status).toBe(404)
  })
})

describe('a connection to the hooks', () => {
  const head = (length: number, extra = '') =>
    `POST /hooks/alertmanager HTTP/1.1\r\nhost: w\r\nauthorization: Bearer ${HOOK_TOKEN}\r\ncontent-length: ${length}\r\n${extra}\r\n`

  it('a hook connection stays open for the next request, even after a rejection', async () => {
    const connection = new RawConnection(served.url)
    const body = payload(alert)
    connection.send(head(body.length) + body)
    await connection.answers(1)
    connection.send(`${head(1)}x`)
    await connection.answers(2)
    connection.send(`POST /hooks/generic HTTP/1.1\r\nhost: w\r\ncontent-length: 3\r\n\r\n{}.`)
    await connection.answers(3)
    // Send two pipelined requests at once.
    connection.send((head(body.length) + body).repeat(2))
    expect(await connection.answers(5)).toEqual(['200', '400', '401', '200', '200'])
    connection.end()
  })

  it('a hook connection that closes in the middle of a body delivers no alert', async () => {
    const connection = new RawConnection(served.url)
    connection.send(head(500) + payload(alert))
    await new Promise((resolve) => connection.socket.once('ready', resolve))
    connection.end()
    await connection.closed
    expect((await post('/hooks/alertmanager', payload(alert))).status).toBe(200)
    expect(alerting.taken).toHaveLength(1)
  })

  it('an unauthorized hook client gets its response before it sends the body', async () => {
    const connection = new RawConnection(served.url)
    connection.send('POST /hooks/alertmanager HTTP/1.1\r\nhost: w\r\ncontent-length: 4000000000\r\n\r\n')
    expect(await connection.answers(1)).toEqual(['401'])
    connection.end()
  })

  it('a hook client may send its body one byte at a time', async () => {
    const connection = new RawConnection(served.url)
    const body = payload({ ...alert, labels: { alertname: 'Größe' } })
    connection.send(head(Buffer.byteLength(body)))
    for (const byte of Buffer.from(body)) connection.send(Buffer.from([byte]))
    expect(await connection.answers(1)).toEqual(['200'])
    expect(alerting.alerts[0]?.labels.alertname).toBe('Größe')
    connection.end()
  })

  it('64 concurrent hook requests all get a response', async () => {
    for (let round = 0; round < 10; round += 1) {
      const answers = await Promise.all(Array.from({ length: 64 }, () => post('/hooks/alertmanager', payload(alert))))
      expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]))
    }
    expect(alerting.taken).toHaveLength(640)
  })
})

describe('a heartbeat', () => {
  it.each(['POST', 'GET', 'HEAD'])('a heartbeat sent with %s is accepted', async (method) => {
    const answer = await fetch(`${served.url}/heartbeats/home`, { method, headers: BEARER })
    expect(answer.status).toBe(200)
    if (method !== 'HEAD') {
      const body = await answer.json()
      expect(heartbeatResponse.parse(body)).toEqual(body)
    }
    expect(alerting.beats).toEqual([['home', { isHealthy: true, reasons: [] }]])
    expect(alerting.counted).toEqual({ heartbeats: { accepted: 1 } })
  })

  it('a heartbeat may report an unhealthy sender, and may have unknown fields', async () => {
    const body = { status: 'ill', reasons: ['No round for 90 s.'], sender: 'attic', later: 1 }
    expect((await post('/heartbeats/home', JSON.stringify(body))).status).toBe(200)
    const beat = { isHealthy: false, reasons: ['No round for 90 s.'], sender: 'attic' }
    expect(alerting.beats).toEqual([['home', beat]])
  })

  it('a heartbeat from another watchdog is accepted', async () => {
    const token = new InMemorySecret(HOOK_TOKEN)
    const settings = {
      ...watchdogSettings.parse({ url: served.url, expectedAs: 'home', token: { env: 'UNUSED' } }),
      token,
    }
    const sender = await watchdogDriver.create('home', settings)
    const report = { isHealthy: true, reasons: [], sender: 'attic' }
    const { signal } = new AbortController()
    expect(await sender.send(report, signal)).toEqual({ ok: true })
    expect(await sender.send({ ...report, isHealthy: false, reasons: ['No round for 90 s.'] }, signal)).toEqual({
      ok: true,
    })
    expect(alerting.beats.map(([, beat]) => beat)).toEqual([
      { isHealthy: true, reasons: [], sender: 'attic' },
      { isHealthy: false, reasons: ['No round for 90 s.'], sender: 'attic' },
    ])
  })

  it('a heartbeat with an unexpected name is not found, and is counted', async () => {
    for (const name of ['other', '..%2Fhome', '__proto__', 'a%20b']) {
      const answer = await post(`/heartbeats/${name}`, '')
      expect([answer.status, (await errorOf(answer)).code], name).toEqual([404, 'not-found'])
    }
    expect((await post('/heartbeats/%E0%A4%A', '')).status).toBe(404)
    expect(alerting.counted).toEqual({ heartbeats: { invalid: 4 } })
  })

  it.each(['{', '[]', '"ok"', '{"status":"fine"}', '{"reasons":"x"}', '{"reasons":[1]}', 'done', 'status=OK'])(
    'a heartbeat with %s still counts as a sign of life',
    async (body) => {
      const answer = await post('/heartbeats/home', body)
      expect([answer.status, await answer.text()]).toEqual([200, expect.stringContaining('Could not parse')])
      expect(alerting.beats).toMatchObject([['home', { isHealthy: true }]])
    },
  )

  it.each(['{"status":"Ill","reasons":"x"}', 'status=failed&reasons=x', '{"status": "ill", "reas'])(
    'a heartbeat can report an unhealthy sender with %s',
    async (body) => {
      await post('/heartbeats/home', body)
      expect(alerting.beats).toMatchObject([['home', { isHealthy: false }]])
    },
  )

  it('a heartbeat may have its own token', async () => {
    gate = {
      maxBodyBytes: 1024,
      checkHeartbeat: (name, authorization, token) =>
        (authorization ?? token) === `${name === 'home' ? 'Bearer ' : ''}own-${name}`,
    }
    const own = { authorization: 'Bearer own-home' }
    expect((await post('/heartbeats/home', '', own)).status).toBe(200)
    expect((await fetch(`${served.url}/heartbeats/other?token=own-other`)).status).toBe(404)
    expect((await post('/heartbeats/home', '')).status).toBe(401)
    expect((await post('/hooks/generic', '{"title":"X"}', own)).status).toBe(404)
  })

  it('a heartbeat that cannot be stored gets a retryable error', async () => {
    alerting.commit = { ok: false, code: 'full', sentence: 'The disk is full.' }
    expect((await post('/heartbeats/home', '')).status).toBe(503)
  })
})

describe('the query of the other relay', () => {
  const RELAY = { authorization: `Bearer ${RELAY_TOKEN}` }

  it('the relay hook returns a state for each key', async () => {
    alerting.keys = { a: 'delivered', b: 'held' }
    const answer = await post('/relay/states', '{"keys":["a","b","c"]}', RELAY)
    const body = await answer.json()
    expect(body).toEqual({ states: { a: 'delivered', b: 'held', c: 'unknown' } })
    expect(relayResponse.parse(body)).toEqual(body)
    expect((await post('/relay/states', '{"keys":["__proto__"]}', RELAY)).status).toBe(200)
    expect(alerting.counted).toEqual({ relay: { accepted: 2 } })
  })

  it('the relay hook requires the relay token and not the hook token', async () => {
    expect((await post('/relay/states', '{"keys":[]}')).status).toBe(401)
    expect((await post('/relay/states?token=shared-by-both-relays', '{"keys":[]}', {})).status).toBe(401)
    expect((await post('/hooks/generic', '{"title":"X"}', RELAY)).status).toBe(401)
  })

  it.each(['', '{}', '{"keys":"a"}', '{"keys":[5]}', `{"keys":[${'"a",'.repeat(1000)}"a"]}`])(
    'the relay hook rejects the body %s',
    async (body) => {
      expect((await post('/relay/states', body, RELAY)).status).toBe(400)
    },
  )
})

describe('secrets', () => {
  it('no error response of a hook contains a secret', async () => {
    const texts: string[] = []
    for (const path of [
      '/hooks/alertmanager',
      '/hooks/nothing',
      '/heartbeats/home',
      '/heartbeats/other',
      '/relay/states',
    ]) {
      for (const body of ['', `{"${HOOK_TOKEN}`, payload(alert), payload({ labels: 1 })]) {
        for (const headers of [BEARER, { authorization: `Bearer ${HOOK_TOKEN}x` }]) {
          const answer = await post(`${path}?token=${HOOK_TOKEN}y`, body, headers)
          texts.push(JSON.stringify([...answer.headers]) + (await answer.text()))
        }
      }
    }
    for (const text of texts) expect(text).not.toContain(HOOK_TOKEN)
    const health = await (await fetch(`${served.url}/healthz?token=${HOOK_TOKEN}`)).text()
    const other = await (await fetch(`${served.url}/nothing?token=${HOOK_TOKEN}`)).text()
    expect(health + other).not.toContain(HOOK_TOKEN)
  })

  it('no logged internal error of a hook contains a secret', async () => {
    alerting.accept = () => Promise.reject(new Error('a bug in the code'))
    const answer = await post('/hooks/alertmanager', payload(alert))
    expect(answer.status).toBe(500)
    expect(await answer.text()).not.toContain('bug in the code')
    await until(() => served.faults.length === 1)
    expect(String((served.faults.splice(0)[0] as Error).stack)).not.toContain(HOOK_TOKEN)
  })
})
