import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { selfSigned } from '../../sockets/certificate.ts'

/**
 * Imitates the responses of TrueNAS to a client without a login. nginx passes /api to the middleware, serves /ui
 * itself, and redirects everything else to /ui (truenas/middleware 01b6743, nginx.conf.mako). /api/versions was added
 * in 25.04, and REST was removed in 26.
 */
export class TrueNas {
  version = 24
  /** Whether nginx no longer passes on the paths of the REST API. */
  redirectsRest = false
  /** Whether the middleware runs, for each upcoming request. The last value applies to all later requests. */
  middleware = [true]
  port = 0
  readonly #server = createServer(selfSigned('truenas'), ({ url = '' }, response) => {
    const status = this.#status(url)
    response.writeHead(status, status === 302 ? { location: '/ui/' } : {}).end()
  })

  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    this.port = (this.#server.address() as AddressInfo).port
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }

  #status(path: string): number {
    if (path.startsWith('/ui')) return 200
    if (path === '/not-in-allowlist') return 403
    const isRest = path.startsWith('/api/v2.0/')
    if (!path.startsWith('/api') || (isRest && this.redirectsRest)) return 302
    const isUp = this.middleware.length > 1 ? this.middleware.shift() : this.middleware[0]
    if (!isUp) return 502
    if (isRest && this.version < 26) return 401
    return path === '/api/versions' && this.version >= 25 ? 200 : 404
  }
}
