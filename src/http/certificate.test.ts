import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest'
import { Caller, PASSWORD } from '../../test/faces/caller.ts'
import { startTestServer, type TestServer, until } from '../../test/faces/serving.ts'
import { selfSigned } from '../../test/sockets/certificate.ts'
import { addUser } from '../app/access/manage-accounts.ts'
import { CERTIFICATE_CHECK_MS } from './certificate.ts'
import { MAX_CONNECTIONS } from './connections.ts'
import { serveHttp } from './serve.ts'

const directory = mkdtempSync(join(tmpdir(), 'watchdog-tls-'))
const tls = { certificateFile: join(directory, 'cert.pem'), keyFile: join(directory, 'key.pem') }
const [first, second] = [selfSigned('first'), selfSigned('second')]
let served: TestServer

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  writeFileSync(tls.certificateFile, first.cert)
  writeFileSync(tls.keyFile, first.key)
  served = await startTestServer(undefined, undefined, { tls })
})
afterEach(async () => {
  await served.close()
  vi.useRealTimers()
})
afterAll(() => rmSync(directory, { recursive: true }))

const trusting = ({ cert }: { cert: string }) => new Caller(served.url, {}, cert)
const checkUntil: typeof until = (holds) =>
  until(() => {
    vi.advanceTimersByTime(CERTIFICATE_CHECK_MS)
    return holds()
  })

it('a renewed certificate is served without a restart, and an incomplete renewal is ignored', async () => {
  writeFileSync(tls.certificateFile, second.cert)
  await checkUntil(() => served.notices.length > 0)
  expect(await trusting(first).status('/healthz')).toBe(200)
  writeFileSync(tls.keyFile, second.key)
  await checkUntil(() =>
    trusting(second)
      .status('/healthz')
      .then(Boolean, () => false),
  )
  expect(served.notices[0]).toMatch(/does not match the certificate.*is still in use/)
})

it('with TLS, cookies are secure, bad requests are explained, and plain HTTP gets no response', async () => {
  await addUser(served.directory, { name: 'anna', password: PASSWORD, role: 'viewer' })
  expect((await trusting(first).logIn('anna')).headers['set-cookie']?.[0]).toContain('; Secure')
  expect((await trusting(first).call('/healthz', undefined, { big: 'x'.repeat(17_000) })).text).toContain('KiB')
  await expect(new Caller(served.url.replace('https', 'http')).call('/healthz')).rejects.toThrow()
})

it('connections that never start a TLS handshake count towards the limit, and are closed to make room', async () => {
  for (let n = 0; n < MAX_CONNECTIONS; n++)
    await once(connect(Number(new URL(served.url).port), '127.0.0.1'), 'connect')
  expect(await trusting(first).status('/healthz')).toBe(200)
  expect(served.notices.join()).toContain('closed to make room')
})

it('until the TLS files are usable, the port stays closed and the socket works', async (test) => {
  rmSync(tls.keyFile)
  const { daemon, access } = served
  const http = await serveHttp({ daemon, access, tls, socketPath: join(directory, 's'), port: 0, host: '127.0.0.1' })
  test.onTestFinished(() => http.close())
  expect(http.socket.ok).toBe(true)
  expect(http.tcp()).toMatchObject({ sentence: expect.stringContaining('key.pem cannot be read (ENOENT)') })
  writeFileSync(tls.keyFile, '')
  expect(await http.retryTcpListen()).toMatchObject({
    sentence: expect.stringContaining('unencrypted key in PEM format'),
  })
  writeFileSync(tls.keyFile, first.key)
  expect((await http.retryTcpListen()).ok).toBe(true)
})
