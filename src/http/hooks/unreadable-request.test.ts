import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { FakeAlerting, fakeGate, HOOK_TOKEN } from '../../../test/faces/fake-alerting.ts'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { RawConnection } from '../../../test/faces/raw-http.ts'
import { startTestServer, type TestServer, until } from '../../../test/faces/serving.ts'

let served: TestServer
let alerting: FakeAlerting
beforeEach(async () => {
  alerting = new FakeAlerting()
  const daemon = new FakeDaemon()
  daemon.alerting = alerting
  served = await startTestServer(daemon, () => fakeGate())
})
afterEach(async () => {
  await served.close()
  expect(served.faults).toEqual([])
})

const BEARER = { authorization: `Bearer ${HOOK_TOKEN}` }
const call = (path: string, body: string | undefined, init: RequestInit = {}) =>
  fetch(`${served.url}${path}`, { method: 'POST', headers: BEARER, ...init, ...(body === undefined ? {} : { body }) })
/** Builds the body that a template without escaping would produce. */
const careless = (message: string) => `{"title": "Backup failed", "message": "${message}", "severity": "error"}`

describe('an unreadable hook request', () => {
  it('a body with raw line breaks becomes the intended alert, and the response reports the repair', async () => {
    const answer = await call('/hooks/proxmox', careless('VMID  Name\n100   web\n'))
    expect(await answer.json()).toMatchObject({ accepted: 1, reasons: [expect.stringContaining('raw line breaks')] })
    expect(alerting.alerts).toMatchObject([
      { severity: 'critical', annotations: { summary: 'Backup failed', description: 'VMID  Name\n100   web' } },
    ])
  })

  it.each([
    ['/hooks/proxmox', careless('the disk "sda" is full')],
    ['/hooks/proxmox', careless('x').slice(0, -4)],
    ['/hooks/generic', 'title: Backup failed\nseverity: error'],
    ['/hooks/generic', '"Backup failed, severity=error"'],
    ['/hooks/alertmanager', `{"alerts": ["Backup failed severity: error"]}`],
  ])('an unreadable request to the %s hook is forwarded as text: %s', async (path, body) => {
    const answer = await call(path, body)
    expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining('forwarded as text')])
    expect(alerting.alerts).toMatchObject([
      {
        status: 'notice',
        severity: 'critical',
        labels: { alertname: 'HookCallUnreadable' },
        annotations: { summary: expect.stringContaining('Backup failed') },
      },
    ])
  })

  it('forwarded text has secrets and the token redacted, and is limited in length', async () => {
    const pair = Buffer.from(`am:${HOOK_TOKEN}`).toString('base64')
    const secrets = [
      `token is ${HOOK_TOKEN} ${pair}`,
      '"db_password": "s3cret \\" s3cret"',
      "api-key = 's3cret s3cret'",
      'Authorization: Bearer s3cret',
      'mysql --password s3cret',
      'https://root:s3cret@nas/',
      '-----BEGIN PRIVATE KEY-----\ns3cret\n-----END PRIVATE KEY-----',
    ].join('\n')
    await call('/hooks/generic', `Disk full\n${secrets}\n\u0007${'x'.repeat(50_000)}`, {
      headers: { authorization: `Basic ${pair}` },
    })
    const [alert] = alerting.alerts
    expect(JSON.stringify(alert)).not.toMatch(new RegExp(`s3cret|${HOOK_TOKEN}|${pair}|u0007`))
    expect(alert?.annotations.description).toHaveLength(2000)
  })

  it('a hook request that is empty, too large or not a POST still raises a notice', async () => {
    expect((await call('/hooks/proxmox', '')).status).toBe(400)
    expect((await call('/hooks/proxmox', 'x'.repeat(200_000))).status).toBe(413)
    expect((await call('/hooks/proxmox', undefined, { method: 'GET' })).status).toBe(405)
    expect(alerting.alerts.map(({ annotations }) => annotations.description)).toEqual([
      expect.stringContaining('The body is empty'),
      expect.stringContaining('the limit is 65,536'),
      expect.stringContaining('xxx'),
      expect.stringContaining('The request used GET'),
    ])
  })

  it('a hook request that is cut off is reported if its sender does not retry', async () => {
    const body = careless('x')
    const head = (path: string) =>
      `POST ${path} HTTP/1.1\r\nhost: w\r\nauthorization: Bearer ${HOOK_TOKEN}\r\ncontent-length: 5000\r\n\r\n`
    for (const path of ['/hooks/alertmanager', '/hooks/proxmox']) {
      const connection = new RawConnection(served.url)
      connection.send(head(path) + body)
      await new Promise((resolve) => connection.socket.once('ready', resolve))
      connection.end()
      await connection.closed
    }
    await until(() => alerting.alerts.length > 0)
    expect(alerting.alerts).toMatchObject([{ source: 'proxmox', severity: 'critical' }])
  })

  it('an unreadable request is reported once an hour if its sender retries', async () => {
    await call('/hooks/alertmanager', 'x')
    await call('/hooks/alertmanager', 'x')
    const [first, second] = alerting.alerts
    expect(first).toEqual(second)
  })

  it('an unreadable request that cannot be stored gets a retryable error', async () => {
    alerting.commit = { ok: false, code: 'full', sentence: 'The disk is full.' }
    expect((await call('/hooks/proxmox', 'x')).status).toBe(503)
  })

  it.each(['POST', 'GET', 'PUT'])('a %s request without the right token raises no notice', async (method) => {
    const body = method === 'GET' ? undefined : 'Backup failed'
    for (const headers of [{}, { authorization: 'Bearer wrong' }]) {
      for (const path of ['/hooks/proxmox', '/hooks/generic', '/hooks/alertmanager']) {
        expect((await call(path, body, { method, headers })).status).toBeGreaterThanOrEqual(400)
      }
    }
    expect(alerting.taken).toEqual([])
  })
})
