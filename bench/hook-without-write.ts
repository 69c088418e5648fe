import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { serveHooks } from '../src/http/hooks/serve-hooks.ts'
import type { Alerting } from '../src/ports/alerting.ts'
import type { Daemon } from '../src/ports/daemon.ts'

/**
 * This program serves the real alert webhook endpoints, backed by a stub that acknowledges alerts without storing them.
 */
const alerting = {
  accept: () => new Promise((resolve) => setImmediate(() => resolve({ ok: true }))),
  countWebhookResult: () => {},
} as unknown as Alerting
const hookAuth = { maxBodyBytes: 4 * 1024 * 1024, check: () => true }
const handleHook = serveHooks({ daemon: { alerting } as unknown as Daemon, getAuth: () => hookAuth })

const server = createServer((request, response) => {
  if (!handleHook(request, response)) response.writeHead(404).end()
})
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port))
process.stdin.resume().on('end', () => process.exit(0))
