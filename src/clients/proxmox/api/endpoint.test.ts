import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { selfSigned } from '../../../../test/sockets/certificate.ts'
import { closedPort } from '../../../../test/sockets/listeners.ts'
import { PveServer, type ResponseScript } from '../../../../test/support/clients/proxmox/pve-server.ts'
import { recordedStatus } from '../../../../test/support/clients/proxmox/recorded.ts'
import { ManualClock } from '../../../../test/support/engine/manual-clock.ts'
import { InMemorySecret } from '../../../config/secret.ts'
import type { TlsSettings } from '../../../io/tls/pinning.ts'
import type { ProxmoxAuth } from '../settings.ts'
import { Endpoint } from './endpoint.ts'
import { Semaphore } from './semaphore.ts'

const key = selfSigned('pve1')
const SECRET = '11111111-2222-3333-4444-555555555555'
const TOKEN: ProxmoxAuth = { kind: 'token', id: 'watchdog@pve!eyes', secret: new InMemorySecret(SECRET) }
const STATUS = { method: 'GET', path: '/cluster/status' } as const
const FOR = { section: 'status' }

const open: { close(): unknown }[] = []
afterEach(async () => {
  for (const each of open.splice(0).reverse()) await each.close()
})

async function serving(script: ResponseScript): Promise<PveServer> {
  const server = await new PveServer(key, script).start()
  open.push(server)
  return server
}

type Options = { readonly auth?: ProxmoxAuth; readonly tls?: TlsSettings | 'usual'; readonly clock?: ManualClock }

function endpointAt(url: string, options: Options = {}): Endpoint {
  const { auth = TOKEN, tls = { verify: false }, clock = new ManualClock() } = options
  const parts = { clock, auth, timeoutMs: 10_000, clusterSemaphore: new Semaphore(4) }
  const endpoint = new Endpoint({ url }, tls === 'usual' ? parts : { ...parts, tls })
  open.push(endpoint)
  return endpoint
}

async function failing(script: ResponseScript, options: Options = {}) {
  const server = await serving(script)
  const outcome = await endpointAt(server.url, options).call(STATUS, FOR)
  if (outcome.ok) throw new Error('it was expected to fail')
  return { ...outcome, server }
}

describe('a call', () => {
  test('a call sends the token and returns the data with the times of both clocks', async () => {
    const server = await serving(() => ({
      data: [1],
      gzip: true,
      headers: { date: 'Fri, 20 Nov 2026 18:47:28 GMT' },
    }))
    const outcome = await endpointAt(server.url).call(STATUS, FOR)
    expect(outcome).toMatchObject({ ok: true, value: { data: [1], clockS: 1_795_200_448.5 } })
    expect(server.receivedRequests[0]?.headers).toMatchObject({
      authorization: `PVEAPIToken=watchdog@pve!eyes=${SECRET}`,
    })
    expect(server.violations).toEqual([])
  })

  test('a token secret may include the token ID as a prefix', async () => {
    const server = await serving(() => ({ data: [] }))
    const auth: ProxmoxAuth = { ...TOKEN, secret: new InMemorySecret(`watchdog@pve!eyes=${SECRET}`) }
    await endpointAt(server.url, { auth }).call(STATUS, FOR)
    expect(server.receivedRequests[0]?.headers.authorization).toBe(`PVEAPIToken=watchdog@pve!eyes=${SECRET}`)
  })

  test('a call reuses the connection of the previous call', async () => {
    const server = await serving(() => ({ data: [] }))
    const endpoint = endpointAt(server.url)
    for (let i = 0; i < 5; i += 1) expect(await endpoint.call(STATUS, FOR)).toMatchObject({ ok: true })
    expect(server.connections).toBe(1)
  })

  test('reads and pings that are due together share one connection', async () => {
    const server = await serving(() => ({ data: [] }))
    const endpoint = endpointAt(server.url)
    const ping = { method: 'POST', path: '/nodes/{node}/qemu/{vmid}/agent/ping', params: { node: 'pve1', vmid: 100 } }
    const outcomes = await Promise.all([STATUS, ping, STATUS].map((request) => endpoint.call(request, FOR)))
    expect(outcomes.map(({ ok }) => ok)).toEqual([true, true, true])
    expect(server.connections).toBe(1)
  })

  test('a read that hangs holds up the next for a quarter of a second', async () => {
    const never = new Promise(() => {})
    const server = await serving(({ path }) => ({ data: [], delayUntil: path === '/version' ? never : undefined }))
    const clock = new ManualClock()
    const endpoint = endpointAt(server.url, { clock })
    void endpoint.call({ method: 'GET', path: '/version' }, FOR)
    const next = endpoint.call(STATUS, FOR)
    await clock.advance(250)
    expect(await next).toMatchObject({ ok: true })
    expect(server.connections).toBe(2)
  })

  test('a call opens a new connection if the idle one was closed', async () => {
    let calls = 0
    const server = await serving(() => {
      calls += 1
      return calls === 2 ? { disconnect: true } : { data: [] }
    })
    const endpoint = endpointAt(server.url)
    await endpoint.call(STATUS, FOR)
    expect(await endpoint.call(STATUS, FOR)).toMatchObject({ ok: true })
    expect(server.connections).toBe(2)
  })

  test.each(['/cluster/ha/status/arm-ha', '/nodes/pve1/qemu/100/agent/exec'])(
    'a write to %s uses its own connection and is never sent twice',
    async (path) => {
      const server = await serving(({ method }) => (method === 'POST' ? { disconnect: true } : { data: [] }))
      const endpoint = endpointAt(server.url)
      await endpoint.call(STATUS, FOR)
      const write = { method: 'POST', path } as const
      const outcome = await endpoint.call(write, { section: 'action' })
      expect(outcome).toMatchObject({ ok: false, code: 'unreachable', mayHaveArrived: true })
      expect(server.getRequestsForPath(path)).toHaveLength(1)
      expect(server.connections).toBe(2)
    },
  )

  test('a call percent-encodes cursors and UPIDs', async () => {
    const server = await serving(() => ({ data: [] }))
    const endpoint = endpointAt(server.url)
    const startcursor = 's=ab;i=9;b=cd;m=1;t=2;x=3'
    await endpoint.call({ method: 'GET', path: '/nodes/{node}/journal', params: { node: 'pve1', startcursor } }, FOR)
    const upid = 'UPID:pve1:000000B5:0004ADF7:6B009470:vzdump:10/1:watchdog@pve!admin:'
    const path = '/nodes/{node}/tasks/{upid}/status'
    await endpoint.call({ method: 'GET', path, params: { node: 'pve1', upid } }, FOR)
    expect(server.receivedRequests[0]?.params).toEqual({ startcursor })
    expect(decodeURIComponent(server.receivedRequests[1]?.path ?? '')).toBe(`/nodes/pve1/tasks/${upid}/status`)
    expect(server.violations).toEqual([])
  })

  test('calls, bytes and errors are counted', async () => {
    let status = 200
    const server = await serving(() => ({ status, data: [] }))
    const endpoint = endpointAt(server.url)
    await endpoint.call(STATUS, FOR)
    status = 403
    await endpoint.call(STATUS, FOR)
    expect(endpoint.stats()).toEqual([
      {
        endpoint: server.url,
        section: 'status',
        calls: 2,
        bytes: 22,
        errors: { forbidden: 1 },
        lastDurationMs: expect.any(Number),
      },
    ])
  })
})

describe('certificate verification', () => {
  const fingerprint = new X509Certificate(key.cert).fingerprint256

  test('an endpoint with the pinned certificate is trusted', async () => {
    const server = await serving(() => ({ data: [] }))
    expect(await endpointAt(server.url, { tls: { fingerprint } }).call(STATUS, FOR)).toMatchObject({ ok: true })
  })

  test('an endpoint with a certificate from the pinned CA is trusted', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'pve-ca-'))
    open.push({ close: () => rmSync(folder, { recursive: true }) })
    const ca = join(folder, 'ca.pem')
    writeFileSync(ca, key.cert)
    const server = await serving(() => ({ data: [] }))
    expect(await endpointAt(server.url, { tls: { ca } }).call(STATUS, FOR)).toMatchObject({ ok: true })
  })

  test('nothing is sent to an endpoint with a different certificate, and the error names that certificate', async () => {
    const wrong = fingerprint.replace(/^../, fingerprint.startsWith('00') ? '11' : '00')
    const { code, sentence, server } = await failing(() => ({ data: [] }), { tls: { fingerprint: wrong } })
    expect(code).toBe('fingerprint-mismatch')
    expect(sentence).toContain(fingerprint)
    expect(server.receivedRequests).toEqual([])
  })

  test('a self-signed certificate is rejected unless it is pinned', async () => {
    const { code, sentence, server } = await failing(() => ({ data: [] }), { tls: 'usual' })
    expect(code).toBe('tls')
    expect(sentence).toMatch(/specify the cluster CA or the certificate fingerprint/)
    expect(server.receivedRequests).toEqual([])
  })

  test('a call fails if the CA file does not exist', async () => {
    const { code, sentence } = await failing(() => ({ data: [] }), { tls: { ca: '/nowhere/ca.pem' } })
    expect(code).toBe('tls')
    expect(sentence).toMatch(/nowhere.*ENOENT/)
  })

  test('an endpoint without TLS is rejected', async () => {
    const outcome = await endpointAt('http://127.0.0.1:1').call(STATUS, FOR)
    expect(outcome).toMatchObject({ ok: false, code: 'tls', sentence: expect.stringMatching(/https/) })
  })
})

describe('failed calls', () => {
  test.each([
    [401, "no such token 'eyes' for user 'watchdog@pve'", 'unauthorized', /no such token/],
    [403, 'Permission check failed (/nodes/pve1, Sys.Modify)', 'forbidden', /needs Sys\.Modify on \/nodes\/pve1/],
    [
      403,
      'Permission check failed (/storage/nas, Datastore.Audit|Datastore.AllocateSpace)',
      'forbidden',
      /needs Datastore\.Audit or Datastore\.AllocateSpace on \/storage\/nas/,
    ],
    [403, 'Permission check failed', 'forbidden', /Permission check failed/],
    [400, 'Parameter verification failed.', 'rejected', /Parameter verification failed/],
    [404, 'Not Found', 'not-supported', /does not support this API call/],
    [501, "Method 'GET /cluster/status' is unknown", 'not-supported', /does not support this API call/],
    [595, 'No route to host', 'peer-unreachable', /No route to host/],
    [596, 'Connection timed out', 'peer-unreachable', /timed out/],
    [500, "cfs-lock 'file-replication_cfg' error: no quorum!", 'no-quorum', /no quorum/],
    [500, 'cluster not ready - no quorum?', 'no-quorum', /no quorum/],
    [500, "hostname lookup 'pve9' failed - failed to get address info", 'not-found', /pve9/],
    [500, "Configuration file 'nodes/a/qemu-server/9.conf' does not exist", 'not-found', /does not exist/],
    [500, 'Permission denied', 'server-error', /Permission denied/],
    [503, 'Service Unavailable', 'server-error', /503/],
    [302, 'Found', 'malformed-answer', /redirect/],
    [204, 'No Content', 'malformed-answer', /204/],
  ])('the response %i %s fails with %s', async (status, reason, code, sentence) => {
    const failure = await failing(() => ({ status, reason, body: '' }))
    expect(failure).toMatchObject({ code, sentence: expect.stringMatching(sentence) })
    expect(failure.sentence).toContain(failure.server.url)
    expect(failure.sentence).toContain('GET /cluster/status')
  })

  test.each([
    ['healthy/cluster_ceph_status', 'not-supported'],
    ['healthy/cluster_ha_groups', 'not-supported'],
    ['healthy/nodes_pve1_time', 'server-error'],
    ['nodedown/nodes_pve3_status', 'peer-unreachable'],
  ])('the recorded response %s fails with %s', async (name, code) => {
    expect((await failing(() => ({ ...recordedStatus(name), body: '' }))).code).toBe(code)
  })

  test('a write that fails with permission denied is attributed to a lack of quorum', async () => {
    const server = await serving(() => ({ status: 500, reason: 'unable to open file - Permission denied', data: null }))
    const params = { 'resource-mode': 'freeze' }
    const request = { method: 'POST', path: '/cluster/ha/status/disarm-ha', params } as const
    const outcome = await endpointAt(server.url).call(request, { section: 'action' })
    expect(outcome).toMatchObject({ ok: false, code: 'no-quorum', mayHaveArrived: false })
  })

  test('parameter errors are reported by name', async () => {
    const body = JSON.stringify({ data: null, errors: { timeframe: 'value xy is none of the choices' } })
    const { sentence } = await failing(() => ({ status: 400, reason: 'Parameter verification failed.', body }))
    expect(sentence).toContain('timeframe: value xy is none of the choices')
  })

  test('an HTML response is reported as malformed', async () => {
    const body = '<!DOCTYPE html><html><title>Router</title></html>'
    expect(await failing(() => ({ body, headers: { 'content-type': 'text/html' } }))).toMatchObject({
      code: 'malformed-answer',
      sentence: expect.stringMatching(/HTML.*port 8006/),
    })
  })

  test.each([
    ['', /an empty body/],
    ['{"data":[1,2', /incomplete JSON/],
    ['[]', /does not look like a Proxmox API response/],
    ['{"errors":1}', /does not look like a Proxmox API response/],
    ['7', /does not look like a Proxmox API response/],
  ])('the response body %j is reported as malformed', async (body, sentence) => {
    expect(await failing(() => ({ body }))).toMatchObject({
      code: 'malformed-answer',
      sentence: expect.stringMatching(sentence),
    })
  })

  test.each([false, true])('a truncated response fails the call (gzip: %s)', async (gzip) => {
    const data = Array.from({ length: 500 }, (_, i) => `line ${i} ${Math.sin(i)}`)
    expect(await failing(() => ({ data, gzip, closeAfterBytes: 900 }))).toMatchObject({
      code: 'malformed-answer',
      sentence: expect.stringMatching(/closed the connection mid-response after 900 bytes/),
    })
  })

  test('a response larger than 8 MiB fails with an error that names the limit', async () => {
    const { code, sentence } = await failing(() => ({ data: 'x'.repeat(8 * 1024 * 1024) }))
    expect([code, sentence]).toEqual(['too-large', expect.stringMatching(/8 MiB|8,?388,?608/)])
  })

  test('a small compressed response fails if it expands beyond the limit', async () => {
    const server = await serving(() => ({ data: 'x'.repeat(5_000_000), gzip: true }))
    const outcome = await endpointAt(server.url).call(STATUS, { ...FOR, maxBytes: 1_000_000 })
    expect(outcome).toMatchObject({ ok: false, code: 'too-large' })
    expect(endpointAt(server.url)).toBeDefined()
  })

  test('a refused connection is reported as unreachable', async () => {
    const outcome = await endpointAt(`https://127.0.0.1:${await closedPort()}`).call(STATUS, FOR)
    expect(outcome).toMatchObject({
      ok: false,
      code: 'unreachable',
      sentence: expect.stringMatching(/ECONNREFUSED/),
      deadService: 'pveproxy',
      mayHaveArrived: false,
    })
  })

  test('a late response is reported as a timeout', async () => {
    const clock = new ManualClock()
    const server = await serving(() => ({ data: [], delayUntil: new Promise(() => {}) }))
    const pending = endpointAt(server.url, { clock }).call(STATUS, FOR)
    while (server.receivedRequests.length === 0) await clock.settle()
    await clock.advance(9_999)
    await clock.advance(1)
    expect(await pending).toMatchObject({
      ok: false,
      code: 'timeout',
      sentence: expect.stringMatching(/did not send a complete response within 10 s/),
      mayHaveArrived: true,
    })
  })

  test('the timeout of a call includes the time that it waits for a slot', async () => {
    const clock = new ManualClock()
    const server = await serving(() => ({ data: [], delayUntil: new Promise(() => {}) }))
    const endpoint = endpointAt(server.url, { clock })
    const pending = Array.from({ length: 6 }, () => endpoint.call(STATUS, FOR))
    await clock.advance(250)
    while (server.receivedRequests.length < 4) await clock.settle()
    await clock.advance(9_750)
    const outcomes = await Promise.all(pending)
    expect(outcomes.map((outcome) => !outcome.ok && outcome.code)).toEqual(Array(6).fill('timeout'))
  })

  test('a call is aborted when the caller cancels it or the endpoint is closed', async () => {
    const server = await serving(() => ({ data: [], delayUntil: new Promise(() => {}) }))
    const clock = new ManualClock()
    const endpoint = endpointAt(server.url, { clock })
    const gone = new AbortController()
    const pending = [endpoint.call(STATUS, { ...FOR, signal: gone.signal }), endpoint.call(STATUS, FOR)]
    await clock.advance(250)
    while (server.receivedRequests.length < 2) await clock.settle()
    gone.abort()
    expect(await pending[0]).toMatchObject({ ok: false, code: 'aborted' })
    endpoint.close()
    expect(await pending[1]).toMatchObject({ ok: false, code: 'aborted' })
    expect(await endpoint.call(STATUS, FOR)).toMatchObject({ ok: false, code: 'aborted' })
  })
})
