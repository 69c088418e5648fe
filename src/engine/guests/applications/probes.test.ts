import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { selfSigned } from '../../../../test/sockets/certificate.ts'
import { closedPort, listener, tlsListener } from '../../../../test/sockets/listeners.ts'
import { watchOnLoopback } from '../../../../test/support/engine/application-checker.ts'
import { toEndpoint } from '../../../config/schema/applications.ts'
import { http } from '../../../drivers/probes/http.ts'
import { https } from '../../../drivers/probes/https.ts'
import { tcp } from '../../../drivers/probes/tcp.ts'
import { askNameServer } from '../../../io/dns/system.ts'
import { ApplicationProbes, type ApplicationTarget } from './probes.ts'

const LOOPBACK = '127.0.0.1'
const resolve = async (name: string) =>
  name === 'photos.test' ? { ok: true, address: LOOPBACK } : { ok: false, sentence: `${name} does not resolve` }
const probes = new ApplicationProbes(
  { http, tcp, https: { ...https, create: () => https.create({ resolve }) } },
  askNameServer,
)
afterAll(() => probes.close())

const respondWith = (status: number) => (socket: Socket) => socket.end(`HTTP/1.1 ${status} Status\r\n\r\n`)

async function serve(respond: (socket: Socket) => void, protocol = 'http') {
  const requests: string[] = []
  const accept = (socket: Socket) =>
    socket.on('data', (bytes) => {
      requests.push(String(bytes))
      respond(socket)
    })
  const { port, close } = await (protocol === 'https' ? tlsListener(accept, selfSigned('other')) : listener(accept))
  onTestFinished(close)
  return { requests, target: { protocol, host: LOOPBACK, port, path: '/' } }
}

async function probe(target: ApplicationTarget, signal = new AbortController().signal) {
  return (await probes.probe([target], signal)).get(target)
}

test('an application gets one GET, and its redirect is an answer that is not followed', async () => {
  const { target, requests } = await serve((socket) => socket.end('HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n'))
  expect(await probe({ ...target, path: '/ping' })).toMatchObject({ outcome: 'answered', httpStatus: 302 })
  expect(requests).toEqual([expect.stringMatching(/^GET \/ping HTTP\/1\.1\r\n(.+\r\n)+\r\n$/)])
})

test('a probe hangs up on a body that never ends', async () => {
  const closed = Promise.withResolvers()
  const { target } = await serve((socket) => {
    const sendMore = (error?: Error | null) => error || socket.write(Buffer.alloc(65_536), sendMore)
    socket.on('close', closed.resolve).write('HTTP/1.1 200 OK\r\n\r\n', sendMore)
  })
  expect(await probe(target)).toMatchObject({ outcome: 'answered', detail: 'HTTP 200' })
  await closed.promise
})

test('only a 5xx status is a failure, over HTTP and with a self-signed certificate in the same round', async () => {
  const outcomes = { 200: 'answered', 401: 'answered', 404: 'answered', 500: 'failed', 502: 'failed', 503: 'failed' }
  const expected = new Map<ApplicationTarget, object>()
  for (const [status, outcome] of Object.entries(outcomes))
    for (const protocol of ['http', 'https']) {
      const { target } = await serve(respondWith(Number(status)), protocol)
      expected.set(target, { outcome, httpStatus: Number(status), address: LOOPBACK })
    }
  const replies = await probes.probe([...expected.keys()], new AbortController().signal)
  for (const [target, reply] of expected) expect(replies.get(target)).toMatchObject(reply)
})

test('an application with an expired certificate answers, and its probe reports the dates', async () => {
  const respond = (socket: Socket) => socket.on('data', () => respondWith(200)(socket))
  const { port, close } = await tlsListener(respond, selfSigned('old', LOOPBACK, 'ec', Date.UTC(2020, 0, 2)))
  onTestFinished(close)
  expect(await probe({ protocol: 'https', host: 'photos.test', port, path: '/' })).toMatchObject({
    outcome: 'answered',
    certificate: { notBeforeS: Date.UTC(2020, 0, 1) / 1000, notAfterS: Date.UTC(2020, 0, 3) / 1000 },
  })
})

test.each(['http', 'https', 'tcp'])('a refused %s connection is a failure at a reachable address', async (protocol) => {
  const reply = await probe({ protocol, host: LOOPBACK, port: await closedPort(), path: '/' })
  expect(reply).toMatchObject({ outcome: 'failed', detail: 'connection refused', isReachable: true })
})

test('a port that only accepts connections passes a TCP check, which sends nothing, and fails an HTTP check', async () => {
  const { target, requests } = await serve((socket) => socket.end())
  expect(await probe({ ...target, protocol: 'tcp' })).toMatchObject({ outcome: 'answered' })
  expect(await probe(target)).toMatchObject({ outcome: 'failed' })
  expect(requests).toHaveLength(1)
})

test('the name in a URL is sent as SNI and as the Host header, and its address is reported', async () => {
  const serverNames: unknown[] = []
  const { target, requests } = await serve((socket) => {
    serverNames.push((socket as TLSSocket).servername)
    respondWith(200)(socket)
  }, 'https')
  const reply = await probe(toEndpoint({ url: `https://photos.test:${target.port}/ping?full=1#top` }))
  expect(reply).toMatchObject({ outcome: 'answered', address: LOOPBACK })
  expect(serverNames).toEqual(['photos.test'])
  expect(requests[0]).toContain(`GET /ping?full=1 HTTP/1.1\r\nHost: photos.test:${target.port}\r\n`)
})

test('a name that does not resolve and a cancelled probe say nothing about the application', async () => {
  const { target } = await serve(respondWith(200), 'https')
  expect(await probe({ ...target, host: 'gone.test' })).toEqual({
    outcome: 'unknown',
    detail: 'gone.test does not resolve',
  })
  expect(await probe(target, AbortSignal.abort())).toMatchObject({ outcome: 'unknown' })
})

const HINTS = `HTTP/1.1 103 Early Hints\r\nLink: </${'a'.repeat(5000)}.css>\r\n\r\n`

const respondInParts = (first: string, rest: string) => (socket: Socket) =>
  socket.write(first, () => setTimeout(() => socket.end(rest), 20))

test.each([
  ['HTTP/1.1 200 OK\r\n', 'answered', 200],
  ['HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 503 Busy\r\n', 'failed', 503],
  ['', 'failed', 103],
])('a 103 is not the answer, if %j follows it', async (rest, outcome, httpStatus) => {
  const { target } = await serve(respondInParts(HINTS, rest))
  expect(await probe(target)).toMatchObject({ outcome, httpStatus })
})

test.each([
  ['Server: Transmission\r\n\r\n', true],
  ['Server: ngi', false],
])('a 401 whose headers arrive late as %j is an answer', async (rest, namesTransmission) => {
  const { target } = await serve(respondInParts('HTTP/1.1 401 Unauthorized\r\n', rest))
  expect(await probe(target)).toMatchObject({ outcome: 'answered', namesTransmission })
})

test('a found application gets no request after its first 401, until the owner confirms it', async () => {
  const { target, requests } = await serve(respondWith(401))
  const { check, choose } = watchOnLoopback(target)
  expect(await check(3)).toMatchObject({ state: 'up', protocol: 'tcp' })
  expect(requests).toHaveLength(1)
  choose({ do: 'confirm', id: 'app' })
  expect(await check(3)).toMatchObject({ state: 'up', protocol: 'http' })
  expect(requests).toHaveLength(4)
})

test('a confirmed application gets no request after a 401 that names Transmission', async () => {
  const { target, requests } = await serve((socket) => socket.end('HTTP/1.1 401 No\r\nServer: Transmission\r\n\r\n'))
  await watchOnLoopback({ ...target, choice: 'ring' }).check(3)
  expect(requests).toHaveLength(1)
})

test.each([
  ['found', 'https'],
  ['added', 'http'],
])('a TLS port that was %s with plain HTTP keeps its choices, and is probed with %s', async (origin, protocol) => {
  const { target } = await serve(respondWith(200), 'https')
  const { check } = watchOnLoopback({ port: target.port, origin, choice: 'ring', isEssential: true })
  expect(await check(2)).toMatchObject({ id: 'app', origin, choice: 'ring', isEssential: true, protocol })
})

const tlsAlert = (description: number) => Buffer.from([21, 3, 3, 0, 2, 2, description])

test.each([
  ['knows no TLS', 'http', 'HTTP/1.1 400 Bad Request\r\n\r\n'],
  ['refuses the handshake as Caddy does', 'tcp', tlsAlert(80)],
  ['refuses the handshake as nginx does', 'tcp', tlsAlert(112)],
])('a port that answers 400 and %s gets one handshake, and stays up with %s', async (_, protocol, refusal) => {
  const isHandshake = (request: string) => !request.startsWith('GET')
  const { target, requests } = await serve((socket) =>
    isHandshake(requests.at(-1)) ? socket.end(refusal) : respondWith(400)(socket),
  )
  expect(await watchOnLoopback(target).check(3)).toMatchObject({ state: 'up', protocol })
  expect(requests.filter(isHandshake)).toHaveLength(1)
})

test('a port that stays silent and a 504 are timeouts, but a closed connection and a 502 are not', async () => {
  const schema = http.schema.transform((settings) => ({ ...settings, timeout: 100 }))
  const impatient = new ApplicationProbes({ http: { ...http, schema } })
  onTestFinished(() => impatient.close())
  const { target } = await serve(() => {})
  const replies = [(await impatient.probe([target], new AbortController().signal)).get(target)]
  for (const respond of [respondWith(504), (socket: Socket) => socket.end(), respondWith(502)])
    replies.push(await probe((await serve(respond)).target))
  expect(replies.map(({ isTimeout }) => isTimeout)).toEqual([true, true, false, false])
})

test('a confirmed application whose TLS was turned off is probed with plain HTTP', async () => {
  const { target } = await serve(respondWith(200))
  const { check } = watchOnLoopback({ port: target.port, protocol: 'https', choice: 'ring' })
  expect(await check(1)).toMatchObject({ state: 'up', protocol: 'http' })
})

test('a Plex that asks for a password at its own path too is asked only once', async () => {
  const { target, requests } = await serve(respondWith(401))
  await watchOnLoopback({ id: '32400', port: target.port, path: '/identity' }).check(3)
  expect(requests).toHaveLength(1)
})
