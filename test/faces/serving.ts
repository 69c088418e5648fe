import { mkdtempSync, rmSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createAccess } from '../../src/app/access/access.ts'
import { SystemClock } from '../../src/app/system-clock.ts'
import type { Configuration } from '../../src/config/configuration.ts'
import { type HttpServers, SOCKET_NAME, serveHttp } from '../../src/http/serve.ts'
import type { Access } from '../../src/ports/access.ts'
import type { WebhookAuth } from '../../src/ports/alerting.ts'
import { FakeDaemon } from './fake-daemon.ts'

type Settings = Partial<Configuration['http']>

export type TestServer = {
  readonly daemon: FakeDaemon
  readonly http: HttpServers
  readonly access: Access
  readonly directory: string
  readonly socketPath: string
  readonly url: string
  readonly faults: unknown[]
  readonly notices: string[]
  /** The audit messages that the real daemon would report as events. */
  readonly recorded: string[]
  /** Applies these settings on top of the defaults. */
  configure(settings: Settings): void
  close(): Promise<void>
}

/** Serves the API on a real port and a real Unix socket, backed by a fake daemon. */
export async function startTestServer(
  daemon = new FakeDaemon(),
  getWebhookAuth?: () => WebhookAuth,
  initial: Settings = {},
): Promise<TestServer> {
  const directory = mkdtempSync(join(tmpdir(), 'watchdog-faces-'))
  const socketPath = join(directory, SOCKET_NAME)
  const faults: unknown[] = []
  const notices: string[] = []
  const recorded: string[] = []
  let settings = initial
  const access = createAccess({
    stateDirectory: directory,
    clock: new SystemClock(),
    settings: () => ({ listen: '127.0.0.1', port: 8000, read: 'local', ...settings }),
    record: (sentence) => recorded.push(sentence),
    log: (_level, sentence) => notices.push(sentence),
  })
  const http = await serveHttp({
    access,
    tls: initial.tls,
    daemon,
    socketPath,
    port: 0,
    host: '127.0.0.1',
    ...(getWebhookAuth === undefined ? {} : { getWebhookAuth }),
    onInternalError: (error) => faults.push(error),
    onNotice: (sentence) => notices.push(sentence),
  })
  const tcp = http.tcp()
  if (!http.socket.ok || !tcp.ok) throw new Error('the test cannot listen')
  return {
    daemon,
    http,
    access,
    directory,
    socketPath,
    faults,
    notices,
    recorded,
    configure: (next) => {
      settings = next
    },
    url: `${initial.tls === undefined ? 'http' : 'https'}://127.0.0.1:${tcp.port}`,
    close: async () => {
      await http.close()
      access.close()
      rmSync(directory, { recursive: true, force: true })
    },
  }
}

export type Answer = {
  readonly status: number
  readonly body: unknown
  readonly headers: Record<string, string | string[] | undefined>
}

export function call(socketPath: string, method: string, path: string, body?: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const outgoing = request({ socketPath, method, path }, (incoming) => {
      let text = ''
      incoming.setEncoding('utf8')
      incoming.on('data', (chunk) => {
        text += chunk
      })
      incoming.on('end', () =>
        resolve({ status: incoming.statusCode ?? 0, body: JSON.parse(text), headers: incoming.headers }),
      )
      incoming.on('error', reject)
    })
    outgoing.on('error', reject)
    outgoing.end(body)
  })
}

/** Waits until a condition is true. Only the test's own timeout limits the wait. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 5))
}
