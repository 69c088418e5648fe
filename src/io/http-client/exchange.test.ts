import { once } from 'node:events'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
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
