import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Access } from '../ports/access.ts'
import type { WebhookAuth } from '../ports/alerting.ts'
import type { Daemon } from '../ports/daemon.ts'
import { socketApp, tcpApp } from './apps.ts'
import type { TlsFiles } from './certificate.ts'
import type { ConnectionRules } from './connections.ts'
import { isHookRequest, serveHooks } from './hooks/serve-hooks.ts'
import { closeServer, type ListenFailureCode, listenSocket, listenTcp } from './listen.ts'
import { createMetrics } from './metrics/metrics.ts'

export { SOCKET_NAME } from '../api/socket-name.ts'

export type HttpOptions = {
  readonly daemon: Daemon
  readonly socketPath: string
  /** The TCP port, or 0 to pick any free one. */
  readonly port: number
  /** The local address to bind. The default is all addresses. */
  readonly host?: string
  /** If this is set, the port serves HTTPS. The port is not opened until the certificate and key files are usable. */
  readonly tls?: TlsFiles
  readonly access: Access
  /**
   * Returns the current webhook credentials and limits. It is called for each request. If it is not set, all hooks are
   * disabled.
   */
  readonly hooks?: () => WebhookAuth
  /** Called with each internal error that caused an HTTP 500 response. */
  readonly onFault?: (error: unknown) => void
  /** Called with a log message when a client is rejected or prevents others from being served. */
  readonly onNotice?: (sentence: string) => void
}

export type ListenResult<Value> = Result<Value, CodedFailure<ListenFailureCode>>

export type HttpServers = {
  /**
   * The result of listening on the Unix socket. It is separate from the TCP result, because a port conflict must not
   * stop the watchdog from monitoring or accepting commands.
   */
  readonly socket: ListenResult<{ readonly path: string }>
  tcp(): ListenResult<{ readonly port: number }>
  /** Tries again to listen on the port if that failed before, and returns the new result of `tcp`. */
  retryTcp(): Promise<ListenResult<{ readonly port: number }>>
  /** Shuts down gracefully: it ends event streams, finishes in-flight responses and removes the socket file. */
  close(): Promise<void>
}

const HOOKS_DISABLED: WebhookAuth = { maxBodyBytes: 0 }

export async function serveHttp(options: HttpOptions): Promise<HttpServers> {
  const { daemon, socketPath, port, host, tls, access, onFault, onNotice } = options
  const metrics = createMetrics(daemon)
  const closing = new AbortController()
  const onSocket = socketApp({ daemon, metrics, closing: closing.signal, onFault })
  const onPort = tcpApp({ daemon, metrics, access, control: onSocket, closing: closing.signal, onFault })
  const hooks = serveHooks({ daemon, gate: options.hooks ?? (() => HOOKS_DISABLED), onFault, onNotice })
  const servers: Server[] = []

  const kindOf: ConnectionRules['kindOf'] = (incoming) => (isHookRequest(incoming) ? 'brings' : 'reads')
  const tryTcp = async (): Promise<ListenResult<{ readonly port: number }>> => {
    const tcp = await listenTcp(onPort, { port, host, tls, rules: { onNotice, kindOf }, first: hooks })
    if (!tcp.ok) return tcp
    servers.push(tcp.server)
    if (closing.signal.aborted) await closeServer(tcp.server)
    return { ok: true, port: (tcp.server.address() as AddressInfo | null)?.port ?? port }
  }
  const control = await listenSocket(onSocket, socketPath, onNotice)
  if (control.ok) servers.push(control.server)
  let tcp = await tryTcp()
  return {
    socket: control.ok ? { ok: true, path: socketPath } : control,
    tcp: () => tcp,
    retryTcp: async () => {
      if (!tcp.ok && !closing.signal.aborted) tcp = await tryTcp()
      return tcp
    },
    close: async () => {
      closing.abort()
      await Promise.all(servers.map(closeServer))
      metrics.close()
    },
  }
}
