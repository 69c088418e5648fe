import { spawn } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { type KeyPair, selfSigned } from '../../../test/sockets/certificate.ts'
import { blackhole, closedPort, type Listener, listener, tlsListener } from '../../../test/sockets/listeners.ts'
import { holdTimeouts } from '../../../test/support/held-timeouts.ts'
import type { ProbeDriver, ProbeResult } from '../../ports/probe.ts'
import type { ProbeDeps } from './deps.ts'
import { http } from './http.ts'
import { https } from './https.ts'
import type { Canary } from './socket/canary.ts'
import { buildHttpRequest } from './socket/response-checks.ts'
import { tcp } from './tcp.ts'

const never = new AbortController().signal
/** The timeout for a probe that must give up. No other probe reaches its timeout, however busy the machine is. */
const SHORT = '400ms'
const opened: Listener[] = []
let dir: string
let pair: KeyPair
let other: KeyPair

beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'sockets-'))
  pair = selfSigned('host')
  other = selfSigned('other', '127.0.0.9')
  writeFileSync(join(dir, 'host.pem'), pair.cert)
  writeFileSync(join(dir, 'other.pem'), other.cert)
})
afterAll(() => rmSync(dir, { recursive: true, force: true }))
afterEach(async () => {
  for (const listening of opened.splice(0)) await listening.close()
})

async function kept(listening: Promise<Listener>): Promise<number> {
  const one = await listening
  opened.push(one)
  return one.port
}

type Options = { address?: string; deadlineMs?: number; signal?: AbortSignal; deps?: ProbeDeps }

async function ask<S>(kind: ProbeDriver<S, ProbeDeps>, settings: object, options: Options = {}): Promise<ProbeResult> {
  const probe = await kind.create(options.deps)
  const target = {
    id: 'pve1/x',
    address: options.address ?? '127.0.0.1',
    settings: kind.schema.parse({ timeout: '60s', ...settings }),
  }
  const answers = await probe.round([target], options.deadlineMs ?? 120_000, options.signal ?? never)
  await probe.close()
  expect(answers).toHaveLength(1)
  expect(answers[0]?.id).toBe('pve1/x')
  expect(answers[0]?.durationMs).toBeGreaterThanOrEqual(0)
  return answers[0] as ProbeResult
}

/** Starts a listener that sends these parts and then hangs. The short timeout does not expire before they have arrived. */
function hangingAfter(...parts: string[]): Promise<Listener> {
  let hasSent = false
  holdTimeouts(400, () => hasSent)
  return listener(async (socket) => {
    for (const part of parts) {
      await sleep(50)
      socket.write(part)
    }
    // The probe reads the last part before the next immediate runs.
    await new Promise((resolve) => setImmediate(resolve))
    hasSent = true
  })
}

const answering = (text: string) => (socket: Socket) => {
  socket.once('data', () => socket.end(text))
}
const alive = (detail: RegExp) => ({ outcome: 'life', proves: 'userland', detail: expect.stringMatching(detail) })
const kernel = (detail: RegExp) => ({ outcome: 'life', proves: 'kernel', detail: expect.stringMatching(detail) })
const broken = (detail: RegExp) => ({ outcome: 'probe-broken', proves: 'none', detail: expect.stringMatching(detail) })
const silence = (detail: RegExp) => ({ outcome: 'silence', proves: 'none', detail: expect.stringMatching(detail) })

describe('settings', () => {
  test('the socket probe settings have defaults', () => {
    expect(https.schema.parse({})).toEqual({ port: 8006, path: '/', timeout: 5000, tls: { verify: false } })
    expect(http.schema.parse({})).toEqual({ port: 80, path: '/', timeout: 5000 })
    expect(tcp.schema.parse({ port: 22 })).toEqual({ port: 22, timeout: 5000 })
    expect(https.maxDurationMs(https.schema.parse({ timeout: '7s' }))).toBe(7000)
  })

  test('invalid socket probe settings are refused', () => {
    expect(tcp.schema.safeParse({}).success).toBe(false)
    expect(tcp.schema.safeParse({ port: 22, banner: 'a', bannerPattern: 'b' }).success).toBe(false)
    expect(tcp.schema.safeParse({ port: 22, bannerPattern: '(' }).success).toBe(false)
    expect(https.schema.safeParse({ path: '/ HTTP/1.1\r\nX: y' }).success).toBe(false)
    expect(https.schema.safeParse({ prot: 8006 }).success).toBe(false)
  })

  test('a TCP probe only proves userland if it waits for a banner', () => {
    expect(tcp.getLivenessLevel(tcp.schema.parse({ port: 22 }))).toBe('kernel')
    expect(tcp.getLivenessLevel(tcp.schema.parse({ port: 22, banner: 'SSH-' }))).toBe('userland')
  })
})

describe('http', () => {
  test.each([200, 301, 401, 404, 501, 595])('HTTP status %i counts as alive', async (status) => {
    const port = await kept(listener(answering(`HTTP/1.1 ${status} Whatever\r\nContent-Length: 0\r\n\r\n`)))
    expect(await ask(http, { port })).toMatchObject(alive(new RegExp(`^HTTP ${status}$`)))
  })

  test('the HTTP probe accepts a fragmented HTTP/1.0 status line without a reason phrase', async () => {
    const port = await kept(hangingAfter('HTT', 'P/1.0 401\r\n'))
    expect(await ask(http, { port, timeout: SHORT })).toMatchObject(alive(/401/))
  })

  test('the HTTP probe sends one request for the configured host and path, and closes the connection', async () => {
    let heard = ''
    let closed: () => void
    const closing = new Promise<void>((resolve) => {
      closed = resolve
    })
    const act = (socket: Socket) => {
      socket.on('data', (chunk) => {
        heard += chunk
        socket.write('HTTP/1.1 200 OK\r\n')
      })
      socket.on('close', () => closed())
    }
    const port = await kept(listener(act))
    await ask(http, { port, path: '/status?a=1' })
    await closing
    expect(heard).toBe(
      `GET /status?a=1 HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\nUser-Agent: proxmox-watchdog\r\nConnection: close\r\n\r\n`,
    )
  })

  test('a partial status line followed by a timeout only proves the kernel', async () => {
    const port = await kept(hangingAfter('HTTP/1.1 20'))
    expect(await ask(http, { port, timeout: SHORT })).toMatchObject(kernel(/only 'HTTP\/1.1 20' in 400ms/))
  })

  test('a partial status line followed by a close only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.end('HTTP/1.1 20')))
    expect(await ask(http, { port })).toMatchObject(kernel(/sent only 'HTTP/))
  })

  test('a response that is not HTTP is quoted without its control characters', async () => {
    const port = await kept(listener((socket) => socket.write('SSH-2.0-x\u001b[2J\r\n')))
    expect(await ask(http, { port })).toMatchObject(kernel(/^not HTTP: 'SSH-2.0-x\.\[2J\.\.'$/))
  })

  test('the HTTP probe stops reading an endless first line', async () => {
    const port = await kept(listener((socket) => socket.write(`HTTP/1.1 200 ${'x'.repeat(9000)}`)))
    expect(await ask(http, { port })).toMatchObject(kernel(/not HTTP/))
  })

  test('an accepted HTTP connection without a response only proves the kernel', async () => {
    const port = await kept(listener(() => {}))
    expect(await ask(http, { port, timeout: SHORT })).toMatchObject(kernel(/sent nothing in 400ms/))
  })

  test('an HTTP connection that is accepted and closed only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.end()))
    expect(await ask(http, { port })).toMatchObject(kernel(/closed it without responding/))
  })

  test('an HTTP connection that is accepted and reset only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.once('data', () => socket.resetAndDestroy())))
    expect(await ask(http, { port })).toMatchObject(kernel(/failed \(ECONNRESET\)/))
  })
})

describe('https', () => {
  const unauthorized = answering('HTTP/1.1 401 No ticket\r\n\r\n')
  const fingerprint = () => new X509Certificate(pair.cert).fingerprint256

  test('any HTTPS status counts as alive', async () => {
    const port = await kept(tlsListener(unauthorized, pair))
    expect(await ask(https, { port })).toMatchObject(alive(/^HTTP 401$/))
  })

  test('the HTTPS probe accepts the pinned fingerprint', async () => {
    const port = await kept(tlsListener(unauthorized, pair))
    expect(await ask(https, { port, tls: { fingerprint: fingerprint() } })).toMatchObject(alive(/401/))
    const plain = fingerprint().replaceAll(':', '').toLowerCase()
    expect(await ask(https, { port, tls: { fingerprint: plain } })).toMatchObject(alive(/401/))
  })

  test('a wrong fingerprint only proves the kernel, and no request is sent', async () => {
    let heard = 0
    const act = (socket: Socket) => {
      socket.on('data', () => {
        heard += 1
      })
    }
    const port = await kept(tlsListener(act, other))
    expect(await ask(https, { port, tls: { fingerprint: fingerprint() } })).toMatchObject(
      kernel(/does not match the pinned fingerprint \(got [0-9A-F:]{95}\)/),
    )
    expect(heard).toBe(0)
  })

  test('the HTTPS probe accepts a certificate from the pinned authority', async () => {
    const port = await kept(tlsListener(unauthorized, pair))
    expect(await ask(https, { port, tls: { ca: join(dir, 'host.pem') } })).toMatchObject(alive(/401/))
  })

  test('a certificate from another authority only proves the kernel', async () => {
    const port = await kept(tlsListener(unauthorized, pair))
    expect(await ask(https, { port, tls: { ca: join(dir, 'other.pem') } })).toMatchObject(
      kernel(/not signed by the configured CA/),
    )
  })

  test('a certificate for another address only proves the kernel', async () => {
    const port = await kept(tlsListener(unauthorized, other))
    expect(await ask(https, { port, tls: { ca: join(dir, 'other.pem') } })).toMatchObject(
      kernel(/for a different address/),
    )
  })

  test('a missing CA file makes the probe broken rather than the host down', async () => {
    const port = await kept(tlsListener(unauthorized, pair))
    expect(await ask(https, { port, tls: { ca: join(dir, 'none.pem') } })).toMatchObject(broken(/none.pem/))
  })

  test('plain HTTP on an HTTPS port only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')))
    expect(await ask(https, { port })).toMatchObject(kernel(/TLS handshake failed/))
  })

  test('an unanswered TLS handshake only proves the kernel', async () => {
    const port = await kept(listener(() => {}))
    expect(await ask(https, { port, timeout: SHORT })).toMatchObject(kernel(/sent nothing in 400ms/))
  })

  test('a reset during the TLS handshake only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.once('data', () => socket.resetAndDestroy())))
    expect(await ask(https, { port })).toMatchObject(kernel(/TLS handshake failed/))
  })

  test('a TLS connection without a response only proves the kernel', async () => {
    const port = await kept(tlsListener(() => {}, pair))
    expect(await ask(https, { port, timeout: SHORT })).toMatchObject(kernel(/sent nothing in 400ms/))
  })
})

describe('tcp', () => {
  test('an accepted TCP connection proves the kernel', async () => {
    const port = await kept(listener(() => {}))
    expect(await ask(tcp, { port })).toMatchObject(kernel(/^connection accepted$/))
  })

  test('the TCP probe accepts a banner that arrives in pieces', async () => {
    const act = (socket: Socket) => {
      socket.write('SS')
      setTimeout(() => socket.write('H-2.0-OpenSSH_9.2\r\n'), 50)
    }
    const port = await kept(listener(act))
    expect(await ask(tcp, { port, banner: 'SSH-2.0-' })).toMatchObject(alive(/^banner 'SSH-2.0-OpenSSH_9.2'$/))
  })

  test('a wrong banner only proves the kernel', async () => {
    const port = await kept(listener((socket) => socket.write('220 mail\r\n')))
    expect(await ask(tcp, { port, banner: 'SSH-2.0-' })).toMatchObject(kernel(/unexpected banner '220 mail\.\.'/))
  })

  test('a missing banner only proves the kernel', async () => {
    const port = await kept(listener(() => {}))
    expect(await ask(tcp, { port, banner: 'SSH-2.0-', timeout: SHORT })).toMatchObject(kernel(/sent nothing/))
  })

  test('a partial banner only proves the kernel', async () => {
    const port = await kept(hangingAfter('SSH'))
    expect(await ask(tcp, { port, banner: 'SSH-2.0-', timeout: SHORT })).toMatchObject(kernel(/only 'SSH'/))
  })

  test('a banner pattern matches after other lines', async () => {
    const act = (socket: Socket) => {
      socket.write('welcome\r\n')
      setTimeout(() => socket.write('220 ready\r\n'), 50)
    }
    const port = await kept(listener(act))
    expect(await ask(tcp, { port, bannerPattern: '220 \\w+' })).toMatchObject(alive(/banner/))
  })

  test('the TCP probe stops reading a flood that never matches the banner pattern', async () => {
    const act = (socket: Socket) => {
      const flood = () => socket.write('x'.repeat(65_536), (error) => error ?? setImmediate(flood))
      flood()
    }
    const port = await kept(listener(act))
    expect(await ask(tcp, { port, bannerPattern: '^220' })).toMatchObject(kernel(/unexpected response 'xxx/))
  })
})

describe.each([
  ['tcp', tcp],
  ['http', http],
  ['https', https],
])('%s without a connection', (_name, kind) => {
  const any = kind as ProbeDriver<unknown, ProbeDeps>

  test('a refused connection proves the kernel', async () => {
    expect(await ask(any, { port: await closedPort() })).toMatchObject(kernel(/^connection refused$/))
  })

  test('a connection attempt without a reply counts as not responding', async () => {
    const port = await kept(blackhole())
    expect(await ask(any, { port, timeout: SHORT })).toMatchObject(silence(/^no reply within 400ms$/))
  })

  test('a missing reply counts as broken if the self-test also fails', async () => {
    const port = await kept(blackhole())
    const dead: Canary = { probe: async () => 'no answer in 5s', close: async () => {} }
    const answer = await ask(any, { port, timeout: SHORT }, { deps: { openCanary: () => dead } })
    expect(answer).toMatchObject(broken(/connection test failed, so the result is unknown: no answer in 5s/))
  })

  test('a failed self-test does not invalidate a reply', async () => {
    const dead: Canary = { probe: async () => 'no answer in 5s', close: async () => {} }
    const answer = await ask(any, { port: await closedPort() }, { deps: { openCanary: () => dead } })
    expect(answer).toMatchObject(kernel(/refused/))
  })

  test('the probe is broken for a name that does not resolve', async () => {
    const sentence = 'could not resolve pve1 (ENOTFOUND)'
    const resolve = async () => ({ ok: false as const, sentence, noSuchName: true })
    const answer = await ask(any, { port: 1 }, { address: 'pve1', deps: { resolve } })
    expect(answer).toMatchObject({ ...broken(/could not resolve/), noSuchName: true })
  })

  test('a name is resolved before it is probed', async () => {
    const port = await closedPort()
    const resolve = async () => ({ ok: true as const, address: '127.0.0.1' })
    expect(await ask(any, { port }, { address: 'pve1', deps: { resolve } })).toMatchObject(kernel(/refused/))
  })

  test('an aborted probe is reported as broken at once', async () => {
    const port = await kept(blackhole())
    const controller = new AbortController()
    const answer = ask(any, { port, timeout: '50s' }, { signal: controller.signal, deadlineMs: 60_000 })
    setTimeout(() => controller.abort(), 100)
    expect(await answer).toMatchObject(broken(/cancelled/))
    expect(await ask(any, { port }, { signal: AbortSignal.abort() })).toMatchObject(broken(/cancelled/))
  })

  test('a missing reply does not count if the deadline left less than half of the timeout', async () => {
    const port = await kept(blackhole())
    const answer = await ask(any, { port, timeout: '5s' }, { deadlineMs: 600 })
    expect(answer).toMatchObject(broken(/not enough time was left in the probe interval \(no reply within \d+ms\)/))
  })
})

describe('a round with many targets', () => {
  test('a round probes each target once within its deadline, even if most of them hang', async () => {
    const dead = await kept(blackhole())
    const living = await kept(listener((socket) => socket.write('SSH-2.0-x\r\n')))
    const probe = await tcp.create()
    const targets = Array.from({ length: 400 }, (_, i) => ({
      id: `h${i}/tcp`,
      address: '127.0.0.1',
      settings: tcp.schema.parse({ port: i % 4 === 3 ? living : dead, banner: 'SSH', timeout: '1s' }),
    }))
    // At its initial concurrency, the round would take more than nine seconds.
    const answers = await probe.round(targets, 7000, never)
    await probe.close()
    expect(new Set(answers.map(({ id }) => id)).size).toBe(400)
    expect(answers).toHaveLength(400)
    expect(answers.filter(({ outcome }) => outcome === 'life')).toHaveLength(100)
    expect(answers.filter(({ outcome }) => outcome === 'silence')).toHaveLength(300)
  })

  test('running out of file descriptors breaks only the probes that could not connect', async () => {
    const script = fileURLToPath(new URL('../../../test/sockets/few-descriptors.ts', import.meta.url))
    const port = await kept(blackhole())
    const child = spawn('/bin/sh', ['-c', 'ulimit -n 64; exec "$0" "$1" "$2"', process.execPath, script, `${port}`], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let said = ''
    for await (const chunk of child.stdout) said += chunk
    const answers = JSON.parse(said) as ProbeResult[]
    expect(answers).toHaveLength(200)
    const starved = answers.filter(({ detail }) => /EMFILE/.test(detail))
    expect(starved.length).toBeGreaterThan(0)
    expect(starved.every(({ outcome }) => outcome === 'probe-broken')).toBe(true)
    expect(answers.some(({ outcome }) => outcome === 'life')).toBe(false)
  })

  test('replies that arrived while the event loop was blocked are read before the timeout', async () => {
    const living = await kept(listener((socket) => socket.write('SSH-2.0-x\r\n')))
    const probe = await tcp.create()
    const settings = tcp.schema.parse({ port: living, timeout: '300ms' })
    const answering = probe.round([{ id: 'a', address: '127.0.0.1', settings }], 10_000, never)
    await new Promise((resolve) => setImmediate(resolve))
    const until = performance.now() + 500
    while (performance.now() < until);
    expect((await answering)[0]).toMatchObject({ outcome: 'life' })
    await probe.close()
  })
})

test('the Host header of a probe has a port only if that is not a default one', () => {
  expect(buildHttpRequest('photos.example.com', 443, '/')).toContain('Host: photos.example.com\r\n')
  expect(buildHttpRequest('photos.example.com', 8443, '/')).toContain('Host: photos.example.com:8443\r\n')
})
