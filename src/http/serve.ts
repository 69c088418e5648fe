import type { Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { CodedFailure, Result } from '../core/result.ts'
import type { Access } from '../ports/access.ts'
import type { HookGate } from '../ports/alerting.ts'
import type { Daemon } from '../ports/daemon.ts'
import { socketApp, tcpApp } from './apps.ts'
import type { TlsFiles } from './certificate.ts'
import type { ConnectionRules } from './connections.ts'
import { isForHooks, serveHooks } from './hooks/serve-hooks.ts'
import { closeServer, type ListenFailureCode, listenSocket, listenTcp } from './listen.ts'
import { createMetrics } from './metrics/metrics.ts'

export { SOCKET_NAME } from '../api/socket-name.ts'

export type HttpOptions = {
  readonly daemon: Daemon
  readonly socketPath: string
  /** 0 for any free one. */
  readonly port: number
  /** An address of this machine; every address without it. */
  readonly host?: string
  /** The port speaks HTTPS with these, and nothing at all until they can be used. */
  readonly tls?: TlsFiles
  readonly access: Access
  /** Who may hand alerts and heartbeats in, on the TCP side; asked at each call. Without it nobody may. */
  readonly hooks?: () => HookGate
  /** Called with each internal error that became a 500. */
  readonly onFault?: (error: unknown) => void
  /** Called with a sentence for the log when a client keeps itself or others from being served. */
  readonly onNotice?: (sentence: string) => void
}

export type Side<Value> = Result<Value, CodedFailure<ListenFailureCode>>

export type Http = {
  /** Each side stands on its own: a port in use must not keep the watchdog from watching, nor from being ordered. */
  readonly socket: Side<{ readonly path: string }>
  tcp(): Side<{ readonly port: number }>
  /** Tries the port again if it is not served yet; answers what `tcp` answers from then on. */
  retryTcp(): Promise<Side<{ readonly port: number }>>
  /** Graceful: event streams end, answers under way are finished, the socket's file is removed. */
  close(): Promise<void>
}

const CLOSED: HookGate = { maxBodyBytes: 0 }

export async function serveHttp(options: HttpOptions): Promise<Http> {
  const { daemon, socketPath, port, host, tls, access, onFault, onNotice } = options
  const metrics = createMetrics(daemon)
  const closing = new AbortController()
  const onSocket = socketApp({ daemon, metrics, closing: closing.signal, onFault })
  const onPort = tcpApp({ daemon, metrics, access, control: onSocket, closing: closing.signal, onFault })
  const hooks = serveHooks({ daemon, gate: options.hooks ?? (() => CLOSED), onFault, onNotice })
  const servers: Server[] = []

  const kindOf: ConnectionRules['kindOf'] = (incoming) => (isForHooks(incoming) ? 'brings' : 'reads')
  const tryTcp = async (): Promise<Side<{ readonly port: number }>> => {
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
