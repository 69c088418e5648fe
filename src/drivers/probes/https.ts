import { isIP } from 'node:net'
import { z } from 'zod'
import { duration, port } from '../../config/values.ts'
import { type LoadPinResult, loadPin, type Pin, type TlsSettings, tlsSchema } from '../../io/tls/pinning.ts'
import type { ProbeDriver } from '../../ports/probe.ts'
import type { ProbeDeps } from './deps.ts'
import { buildHttpRequest, readHttpResponse, requestPathSchema } from './socket/response-checks.ts'

const schema = z.strictObject({
  port: port().default(8006).describe('The TCP port. Proxmox VE uses 8006.'),
  path: requestPathSchema(),
  timeout: duration(100)
    .prefault('5s')
    .describe(
      'How long to wait for a response. If the host accepts the connection but does not respond, the probe confirms only that the kernel is running.',
    ),
  tls: tlsSchema().default({ verify: false }),
})

export type HttpsSettings = z.output<typeof schema>

/**
 * The HTTPS probe, which uses a raw TLS connection without an HTTP agent. A response with any status proves that
 * userland is alive. A certificate that does not match the pinned one proves only that the kernel is alive. A CA file
 * is cached once it has been read successfully, so changing it requires a reload.
 */
export const https: ProbeDriver<HttpsSettings, ProbeDeps> = {
  kind: 'https',
  schema,
  getLivenessLevel: () => 'userland',
  maxDurationMs: ({ timeout }) => timeout,
  async create(deps) {
    const { createSocketProbe } = await import('./socket/probe.ts')
    const { runSocketExchange } = await import('./socket/exchange.ts')
    const { connect } = await import('node:tls')
    const pins = new Map<string, Pin>()
    return createSocketProbe<HttpsSettings>(
      'https',
      deps,
      async ({ address: name, settings }, address, timeoutMs, signal) => {
        const pin = loadCachedPin(pins, settings.tls)
        if (!pin.ok) return { outcome: 'probe-broken', proves: 'none', durationMs: 0, detail: pin.sentence }
        return runSocketExchange({
          address,
          port: settings.port,
          timeoutMs,
          signal,
          tls: { connect, pin: pin.pin, servername: isIP(name) === 0 ? name : undefined },
          // Node returns the server's certificate only once, and the check of a fingerprint takes it.
          readsCertificate: !('fingerprint' in settings.tls),
          request: buildHttpRequest(name, settings.port, settings.path),
          read: readHttpResponse,
        })
      },
    )
  },
}

function loadCachedPin(pins: Map<string, Pin>, settings: TlsSettings): LoadPinResult {
  const key = JSON.stringify(settings)
  const cached = pins.get(key)
  if (cached) return { ok: true, pin: cached }
  const loaded = loadPin(settings)
  if (loaded.ok) pins.set(key, loaded.pin)
  return loaded
}
