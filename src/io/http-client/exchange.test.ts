import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { type ExchangeOptions, exchange } from './exchange.ts'

/** Starts a server that resets the connection on `/reset`, and returns a way to call it over kept-alive connections. */
async function keptAlive() {
  const seen = { paths: [] as unknown[], connections: 0 }
  const server = createServer(({ url, socket }, response) => {
    seen.paths.push(url)
    if (url === '/reset') socket.resetAndDestroy()
    else response.end('ok')
  }).on('connection', () => seen.connections++)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const agent = new Agent({ keepAlive: true })
  onTestFinished(() => {
    agent.destroy()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  const get = (path: string, options?: Partial<ExchangeOptions>) =>
    exchange(() => request({ host: '127.0.0.1', port, path, agent }), { maxBytes: 100, ...options })
  return { seen, get }
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

test('a connection is reused after a success, and only a reused connection counts as stale', async () => {
  const { seen, get } = await keptAlive()
  expect(await get('/reset')).toMatchObject({ cause: 'connection', wasSent: true, isStaleConnection: false })
  expect(await get('/')).toMatchObject({ text: 'ok' })
  await nextTurn()
  expect(await get('/reset')).toMatchObject({ cause: 'connection', wasSent: true, isStaleConnection: true })
  expect(seen.connections).toBe(2)
})

test('a request that is reported as not sent is not written to a kept-alive connection', async () => {
  const { seen, get } = await keptAlive()
  await get('/first')
  let asked = false
  const canSend = () => (asked = true)
  // In an event loop callback, Node assigns the socket before any promise continues.
  const end = await new Promise((resolve) =>
    setImmediate(() => {
      const cancel = new AbortController()
      resolve(get('/cancelled', { signal: cancel.signal, canSend }))
      cancel.abort()
    }),
  )
  await get('/last')
  expect(end).toMatchObject({ cause: 'aborted', wasSent: false })
  expect([asked, seen.paths]).toEqual([false, ['/first', '/last']])
})

/** Gets a compressed body over a connection that confirms a write only after the response, as TLS can. */
async function getCompressed(body: Buffer, options?: Partial<ExchangeOptions>) {
  const socket = new Duplex({
    read() {},
    writev(_chunks, done) {
      this.push(`HTTP/1.1 200 OK\r\ncontent-encoding: gzip\r\ncontent-length: ${body.length}\r\n\r\n`)
      this.push(body)
      setImmediate(done)
    },
  })
  const open = () => request({ createConnection: () => socket, headers: { connection: 'keep-alive' } })
  const result = await exchange(open, { maxBytes: 3_000_000, acceptsGzip: true, ...options })
  return { ...result, isOpen: !socket.destroyed }
}

test('a connection stays open if the response arrives before the write is confirmed', async () => {
  expect(await getCompressed(gzipSync('häh'))).toMatchObject({ text: 'häh', isOpen: true })
})

test('a small compressed body is held to the limits, and fails if it is damaged', async () => {
  const body = gzipSync('x'.repeat(2_000_000))
  expect(await getCompressed(body)).toHaveProperty('text.length', 2_000_000)
  expect(await getCompressed(body, { maxBytes: 100 })).toMatchObject({ cause: 'too-large' })
  const tail = await getCompressed(gzipSync('x'.repeat(100_000)), { maxTailBytes: 100 })
  expect(tail.ok && tail.droppedBytes).toBeGreaterThan(80_000)
  expect(await getCompressed(body.subarray(0, 100))).toMatchObject({ cause: 'truncated' })
})
