import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { LAB_CERTIFICATE, LAB_KEY } from './certificate.ts'
import { Listener, type ListenerMode } from './listener.ts'

export const SSH_BANNER = 'SSH-2.0-OpenSSH_9.2p1 Debian-2+deb12u3\r\n'

/** The listeners of one simulated host: an HTTPS server that imitates pveproxy, and a port that sends an SSH banner. */
export type HostServer = {
  readonly address: string
  readonly httpsPort: number
  readonly bannerPort: number
  set(mode: ListenerMode): Promise<void>
  stop(): Promise<void>
}

/** Serves a request to `/api2/`. `isResponding` reports whether the simulated host is still able to respond. */
export type ApiRequestHandler = (
  request: IncomingMessage,
  response: ServerResponse,
  isResponding: () => boolean,
) => Promise<void>

export async function serveHost(
  name: string,
  address: string,
  ports: { readonly https: number; readonly banner: number },
  serveApi?: ApiRequestHandler,
  cert = LAB_CERTIFICATE,
): Promise<HostServer> {
  const webServer = createServer({ key: LAB_KEY, cert, requestTimeout: 0, headersTimeout: 0 })
  // Idle connections are never closed, because a hung host would not close them either.
  webServer.keepAliveTimeout = 0
  webServer.on('clientError', (_error, socket) => socket.destroy())
  const https = await Listener.open(address, ports.https, (socket) => webServer.emit('connection', socket))
  webServer.on('request', (request, response) => {
    if (!https.isResponding()) return
    if (serveApi !== undefined && request.url?.startsWith('/api2/') === true) {
      void serveApi(request, response, () => https.isResponding()).catch(() => response.destroy())
    } else {
      respondLikePveproxy(name, request, response)
    }
  })
  const banner = await openSshBannerPort(address, ports.banner, https)
  return {
    address,
    httpsPort: https.port,
    bannerPort: banner.port,
    set: async (mode) => {
      await Promise.all([https.set(mode), banner.set(mode)])
    },
    stop: async () => {
      await Promise.all([https.stop(), banner.stop()])
    },
  }
}

async function openSshBannerPort(address: string, port: number, https: Listener): Promise<Listener> {
  try {
    return await Listener.open(address, port, (socket) => {
      socket.write(SSH_BANNER)
      socket.resume()
    })
  } catch (error) {
    await https.stop()
    throw error
  }
}

function respondLikePveproxy(name: string, request: IncomingMessage, response: ServerResponse): void {
  request.resume()
  response.setHeader('Server', 'pve-api-daemon/3.0')
  if (request.url?.startsWith('/api2/') === true) {
    response.writeHead(401, 'No ticket', { 'Content-Type': 'application/json' }).end('{"data":null}')
    return
  }
  response
    .writeHead(200, { 'Content-Type': 'text/html; charset=utf-8' })
    .end(`<!DOCTYPE html><title>${name} - Proxmox Virtual Environment</title>\n`)
}
