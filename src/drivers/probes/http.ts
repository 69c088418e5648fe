import { z } from 'zod'
import { duration, port } from '../../config/values.ts'
import type { ProbeDriver } from '../../ports/probe.ts'
import type { ProbeDeps } from './deps.ts'
import { httpRequest, readStatusLine, requestPathSchema } from './socket/reading.ts'

const schema = z.strictObject({
  port: port().default(80).describe('The TCP port.'),
  path: requestPathSchema(),
  timeout: duration(100)
    .prefault('5s')
    .describe(
      'How long to wait for a response. If the host accepts the connection but does not respond, only its kernel is known to be running.',
    ),
})

export type HttpSettings = z.output<typeof schema>

/** The plain HTTP probe. A response with any status proves that userland is alive. */
export const http: ProbeDriver<HttpSettings, ProbeDeps> = {
  kind: 'http',
  schema,
  provesWith: () => 'userland',
  maxMs: ({ timeout }) => timeout,
  async create(deps) {
    const { socketProbe } = await import('./socket/probe.ts')
    const { exchange } = await import('./socket/exchange.ts')
    return socketProbe<HttpSettings>('http', deps, ({ address: name, settings }, address, timeoutMs, signal) =>
      exchange({
        address,
        port: settings.port,
        timeoutMs,
        signal,
        request: httpRequest(name, settings.port, settings.path),
        read: readStatusLine,
      }),
    )
  },
}
