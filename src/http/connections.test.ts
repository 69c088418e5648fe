import { EventEmitter } from 'node:events'
import type { IncomingMessage, Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { afterEach, describe, expect, it } from 'vitest'
import { FakeAlerting, fakeGate, HOOK_TOKEN } from '../../test/faces/fake-alerting.ts'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { RawConnection } from '../../test/faces/raw-http.ts'
import { call, startTestServer, type TestServer, until } from '../../test/faces/serving.ts'
import { ConnectionLimiter, MAX_CONNECTIONS } from './connections.ts'

/** A fake server whose connections, requests and responses are driven by the test. */
class Crowd {
  readonly server = new EventEmitter()
  readonly messages: string[] = []
  nowMs = 0

  constructor() {
    new ConnectionLimiter(this.server as Server, {
      classifyRequest: ({ url }) => (url === '/hooks/generic' ? 'brings' : 'reads'),
      onNotice: (sentence) => this.messages.push(sentence),
      nowMs: () => this.nowMs,
    })
  }

  come(remoteAddress = '10.0.0.5'): Socket {
    const socket = Object.assign(new EventEmitter(), { remoteAddress, destroyed: false, destroy: () => {} })
    socket.destroy = () => {
      socket.destroyed = true
    }
    this.server.emit('connection', socket)
    return socket as unknown as Socket
  }

  many(count: number): Socket[] {
    return Array.from({ length: count }, () => this.come())
  }

  /** Starts a request, and returns a function that ends its response. */
  ask(socket: Socket, url = '/metrics'): () => void {
    const outgoing = new EventEmitter()
    this.server.emit('request', { socket, url } as IncomingMessage, outgoing as ServerResponse)
    return () => outgoing.emit('close')
  }
}

const open = (sockets: readonly Socket[]) => sockets.filter(({ destroyed }) => !destroyed).length

describe('when many connections are open', () => {
  it('the longest idle connection is closed first, and new or busy ones are kept', () => {
    const crowd = new Crowd()
    const [first, second, third, ...rest] = crowd.many(256) as [Socket, Socket, Socket, ...Socket[]]
    crowd.ask(first)
    crowd.ask(second)()
    crowd.come()
    expect(open([first, second, third, ...rest])).toBe(256)
    crowd.nowMs = 1_000
    crowd.come()
    expect([first, second, third].map(({ destroyed }) => destroyed)).toEqual([false, false, true])
  })

  it('a new connection is accepted even if all are busy, and hook deliveries are dropped last', () => {
    const crowd = new Crowd()
    const hook = crowd.come()
    crowd.ask(hook, '/hooks/generic')
    const busy = crowd.many(MAX_CONNECTIONS - 1)
    for (const socket of busy) crowd.ask(socket)
    expect(crowd.come().destroyed).toBe(true)
    crowd.nowMs = 10_000
    const next = crowd.come()
    expect([next.destroyed, hook.destroyed, open(busy)]).toEqual([false, false, MAX_CONNECTIONS - 2])
    for (let count = 0; count < MAX_CONNECTIONS; count += 1) crowd.ask(crowd.come(), '/hooks/generic')
    expect([hook.destroyed, open(busy)]).toEqual([true, 0])
  })

  it('an error from accepting a connection is logged, and an error from listening is not', () => {
    const crowd = new Crowd()
    crowd.server.emit('error', Object.assign(new Error(), { syscall: 'listen', code: 'EADDRINUSE' }))
    crowd.server.emit('error', Object.assign(new Error(), { syscall: 'accept', code: 'EMFILE' }))
    expect(crowd.messages).toEqual(['Cannot accept new connections (EMFILE); 0 currently open.'])
  })

  it('the client with the most connections is logged once a minute', () => {
    const crowd = new Crowd()
    crowd.come('10.0.0.9')
    crowd.many(2 * MAX_CONNECTIONS)
    expect(crowd.messages).toEqual([expect.stringMatching(/512 of them from 10\.0\.0\.5; the limit is 512.*\(1 since/)])
    crowd.nowMs = 60_000
    crowd.come()
    expect(crowd.messages).toHaveLength(2)
  })
})

describe('a thousand idle connections', () => {
  const connections: RawConnection[] = []
  let served: TestServer
  afterEach(async () => {
    for (const each of connections.splice(0)) each.end()
    await served.close()
  })

  it('a thousand idle connections are logged, and block neither health checks, hooks nor the control socket', async () => {
    const daemon = new FakeDaemon()
    daemon.alerting = new FakeAlerting()
    served = await startTestServer(daemon, () => fakeGate())
    for (let count = 0; count < 1_000; count += 1) connections.push(new RawConnection(served.url))
    await Promise.all(connections.map(({ socket }) => new Promise((resolve) => socket.once('connect', resolve))))
    expect((await fetch(`${served.url}/healthz`)).status).toBe(200)
    const headers = { authorization: `Bearer ${HOOK_TOKEN}` }
    const init = { method: 'POST', body: '{"title":"X"}', headers }
    expect((await fetch(`${served.url}/hooks/generic`, init)).status).toBe(200)
    expect(await call(served.socketPath, 'GET', '/api/v1/health')).toMatchObject({ status: 200 })
    await until(() => connections.filter(({ socket }) => socket.destroyed).length >= 1_000 - MAX_CONNECTIONS)
    expect(served.notices).toEqual([expect.stringContaining('from 127.0.0.1')])
  })
})

describe('a malformed request', () => {
  it.each([
    [`GET / HTTP/1.1\r\nx: ${'x'.repeat(20_000)}\r\n\r\n`, '431', '16 KiB'],
    ['hello\r\n\r\n', '400', 'HTTP/1.1'],
  ])('a malformed request gets a response that explains the problem', async (text, status, words) => {
    const served = await startTestServer()
    const connection = new RawConnection(served.url)
    connection.send(text)
    await connection.closed
    expect(connection.text).toContain(`HTTP/1.1 ${status}`)
    expect(connection.text).toContain(words)
    await served.close()
  })
})
