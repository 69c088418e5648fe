import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Access } from '../ports/access.ts'
import type { WebhookAuth } from '../ports/alerting.ts'
import type { Daemon } from '../ports/daemon.ts'
import { createSocketApp, createTcpApp } from './apps.ts'
import type { TlsFiles } from './certificate.ts'
import type { ConnectionLimiterOptions } from './connections.ts'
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
  /** Called on each request to get the current webhook credentials and limits. If unset, all webhooks are disabled. */
  readonly getWebhookAuth?: () => WebhookAuth
  /** Called with each internal error that caused an HTTP 500 response. */
  readonly onInternalError?: (error: unknown) => void
  /**
   * Called with a warning to log, for example when a webhook request is rejected or the connection limit is reached.
   */
  readonly onNotice?: (sentence: string) => void
}

export type ListenResult<Value> = Result<Value, CodedFailure<ListenFailureCode>>

export type HttpServers = {
  /**
   * The result of listening on the Unix socket. The socket and the TCP port are opened independently. If the port is in
   * use, the watchdog must still monitor hosts and accept commands.
   */
  readonly socket: ListenResult<{ readonly path: string }>
  tcp(): ListenResult<{ readonly port: number }>
  /** Retries listening on the TCP port if the previous attempt failed. Returns the current result, as `tcp()` does. */
  retryTcpListen(): Promise<ListenResult<{ readonly port: number }>>
  /** Shuts down gracefully: it ends event streams, finishes in-flight responses and removes the socket file. */
  close(): Promise<void>
}

const HOOKS_DISABLED: WebhookAuth = { maxBodyBytes: 0 }

export async function serveHttp(options: HttpOptions): Promise<HttpServers> {
  const { daemon, socketPath, port, host, tls, access, onInternalError, onNotice } = options
  const metrics = createMetrics(daemon)
  const closing = new AbortController()
  const controlApp = createSocketApp({ daemon, metrics, closeSignal: closing.signal, onInternalError })
  const portApp = createTcpApp({
    daemon,
    metrics,
    access,
    control: controlApp,
    closeSignal: closing.signal,
    onInternalError,
  })
  const hooks = serveHooks({
    daemon,
    getAuth: options.getWebhookAuth ?? (() => HOOKS_DISABLED),
    onInternalError,
    onNotice,
  })
  const servers: Server[] = []

  const classifyRequest: ConnectionLimiterOptions['classifyRequest'] = (incoming) =>
    isHookRequest(incoming) ? 'brings' : 'reads'
  const tryTcp = async (): Promise<ListenResult<{ readonly port: number }>> => {
    const tcp = await listenTcp(portApp, { port, host, tls, limits: { onNotice, classifyRequest }, preHandler: hooks })
    if (!tcp.ok) return tcp
    servers.push(tcp.server)
    if (closing.signal.aborted) await closeServer(tcp.server)
    return { ok: true, port: (tcp.server.address() as AddressInfo | null)?.port ?? port }
  }
  const socketResult = await listenSocket(controlApp, socketPath, onNotice)
  if (socketResult.ok) servers.push(socketResult.server)
  let tcp = await tryTcp()
  return {
    socket: socketResult.ok ? { ok: true, path: socketPath } : socketResult,
    tcp: () => tcp,
    retryTcpListen: async () => {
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
