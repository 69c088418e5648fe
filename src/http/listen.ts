import { chmodSync, lstatSync, unlinkSync } from 'node:fs'
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http'
import { connect } from 'node:net'
import { isMainThread } from 'node:worker_threads'
import { createAdaptorServer } from '@hono/node-server'
import type { Hono } from 'hono'
import type { CodedFailure, Result } from '../core/result.ts'
import { failure } from '../core/result.ts'
import type { ServerFactory, TlsFiles } from './certificate.ts'
import { ConnectionLimiter, type ConnectionLimiterOptions, handleClientErrors } from './connections.ts'

export type ListenFailureCode =
  | 'port-in-use'
  | 'port-forbidden'
  | 'no-such-address'
  | 'socket-path-too-long'
  | 'socket-in-use'
  | 'socket-not-ours'
  | 'socket-failed'
  | 'certificate-unusable'
  | 'listen-failed'

type ServerListenResult = Result<{ server: Server }, CodedFailure<ListenFailureCode>>

const HEADERS_TIMEOUT_MS = 10_000
const REQUEST_TIMEOUT_MS = 30_000
const KEEP_ALIVE_MS = 10_000
/**
 * How often Node checks connections for timeouts. With the default of 30 s, a slow client could stay connected for up
 * to 30 s after its timeout.
 */
const TIMEOUT_CHECK_INTERVAL_MS = 1_000
const CLOSE_GRACE_MS = 1_000
const IDLE_SWEEP_INTERVAL_MS = 20

/** Handles a request and returns true, or returns false to pass it on to the app. */
export type RawHandler = (incoming: IncomingMessage, outgoing: ServerResponse) => boolean

const LIMITER_BY_SERVER = new WeakMap<Server, ConnectionLimiter>()

function createAppServer(
  app: Hono,
  rules: ConnectionLimiterOptions,
  rawHandler: RawHandler = () => false,
  create: ServerFactory = createServer,
): Server {
  const createWithRawHandler = (_: unknown, appListener: RequestListener): Server =>
    create({ connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS }, (incoming, outgoing) => {
      if (!rawHandler(incoming, outgoing)) appListener(incoming, outgoing)
    })
  const server = createAdaptorServer({
    fetch: app.fetch,
    createServer: createWithRawHandler as typeof createServer,
  }) as Server
  server.headersTimeout = HEADERS_TIMEOUT_MS
  server.requestTimeout = REQUEST_TIMEOUT_MS
  server.keepAliveTimeout = KEEP_ALIVE_MS
  const connections = new ConnectionLimiter(server, rules)
  LIMITER_BY_SERVER.set(server, connections)
  handleClientErrors(server, connections)
  return server
}

/**
 * Waits until the server is listening. If it fails to start, the promise resolves with the error. Later server errors
 * do not crash the process.
 */
export function waitUntilListening(
  server: Server,
  listen: (server: Server) => void,
): Promise<NodeJS.ErrnoException | undefined> {
  return new Promise((resolve) => {
    server.on('error', resolve)
    server.once('listening', () => resolve(undefined))
    listen(server)
  })
}

/**
 * Stops accepting connections, lets in-flight responses finish, and closes the remaining connections after one second.
 */
export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    const forceCloseTimer = setTimeout(() => {
      server.closeAllConnections()
      LIMITER_BY_SERVER.get(server)?.closeAll()
    }, CLOSE_GRACE_MS)
    // A busy keep-alive connection becomes idle when its response ends. Check periodically to close such connections.
    const sweepTimer = setInterval(() => server.closeIdleConnections(), IDLE_SWEEP_INTERVAL_MS)
    server.close(() => {
      clearTimeout(forceCloseTimer)
      clearInterval(sweepTimer)
      resolve()
    })
    server.closeIdleConnections()
  })
}

export type TcpOptions = {
  readonly port: number
  /** The address to bind. The default is all IPv6 and IPv4 addresses. */
  readonly host?: string | undefined
  readonly tls?: TlsFiles
  readonly limits: ConnectionLimiterOptions
  /** This handler sees each request before the app does. */
  readonly preHandler: RawHandler
}

/** Serves the app on a TCP port. */
export async function listenTcp(
  app: Hono,
  { port, host, tls, limits, preHandler }: TcpOptions,
): Promise<ServerListenResult> {
  const https = tls && (await (await import('./certificate.ts')).httpsServerFactory(tls, limits.onNotice))
  if (https?.ok === false) return https
  const server = createAppServer(app, limits, preHandler, https?.create)
  const error = await waitUntilListening(server, () => server.listen({ port, host, exclusive: true }))
  if (error === undefined) return { ok: true, server }
  switch (error.code) {
    case 'EADDRINUSE':
      return {
        ok: false,
        code: 'port-in-use',
        sentence: `Port ${port} is in use by another program: stop that program, or set METRICS_PORT (http.port) to a free one.`,
      }
    case 'EACCES':
      return {
        ok: false,
        code: 'port-forbidden',
        sentence: `This user is not allowed to listen on port ${port}: set METRICS_PORT (http.port) to a port above 1023.`,
      }
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return { ok: false, code: 'no-such-address', sentence: `${host} is not an address of this machine.` }
    default:
      return {
        ok: false,
        code: 'listen-failed',
        sentence: `Cannot listen on port ${port} (${error.code ?? error.message}).`,
      }
  }
}

/** The longest path that fits into `sun_path` of unix(7), leaving room for the terminating zero. */
export const MAX_SOCKET_PATH_BYTES = 107
const SOCKET_MODE = 0o660

/**
 * Serves the app on a Unix socket with mode 0660. A stale socket file left by a dead process is replaced. Anything else
 * at the path is left alone and reported as an error.
 */
export async function listenSocket(
  app: Hono,
  path: string,
  onNotice?: (sentence: string) => void,
): Promise<ServerListenResult> {
  const bytes = Buffer.byteLength(path)
  if (bytes > MAX_SOCKET_PATH_BYTES) {
    return failure(
      'socket-path-too-long',
      `The control socket path is ${bytes} bytes long, but the limit is ${MAX_SOCKET_PATH_BYTES}: ` +
        `choose a state directory with a shorter path than ${path.replace(/\/[^/]*$/, '')}.`,
    )
  }
  const cleanupFailure = await removeStaleSocket(path)
  if (cleanupFailure !== undefined) return cleanupFailure
  // Commands and event streams may run for a long time, so the control socket never treats a request as stalled.
  const server = createAppServer(app, { onNotice, classifyRequest: () => 'takes-its-time' })
  const error = await waitUntilListening(server, () => bind(server, path))
  if (error !== undefined) return socketFailure(path, error)
  try {
    chmodSync(path, SOCKET_MODE)
  } catch (cause) {
    server.close()
    return socketFailure(path, cause as NodeJS.ErrnoException)
  }
  return { ok: true, server }
}

/**
 * Binds the Unix socket with a restrictive umask. `listen` creates the socket file, and other users must not be able to
 * connect before `chmod` runs.
 */
function bind(server: Server, path: string): void {
  if (!isMainThread) {
    // A worker thread cannot change the umask, so bind without changing it.
    server.listen(path)
    return
  }
  const mask = process.umask(0o117)
  try {
    server.listen(path)
  } finally {
    process.umask(mask)
  }
}

async function removeStaleSocket(path: string): Promise<ServerListenResult | undefined> {
  const stat = lstatSync(path, { throwIfNoEntry: false })
  if (stat === undefined) return undefined
  if (!stat.isSocket()) {
    return failure(
      'socket-not-ours',
      `${path} exists and is not a socket. Move or rename it, because the control socket needs this path.`,
    )
  }
  const probeError = await probeSocket(path)
  if (probeError === 'ENOENT') return undefined
  if (probeError !== 'ECONNREFUSED') {
    const reason =
      probeError === undefined ? 'another process is listening on it' : `a test connection failed (${probeError})`
    return failure(
      'socket-in-use',
      `The control socket ${path} ${probeError === undefined ? 'is' : 'may be'} in use: ${reason}. Each watchdog needs its own state directory.`,
    )
  }
  try {
    unlinkSync(path)
  } catch (error) {
    return socketFailure(path, error as NodeJS.ErrnoException)
  }
  return undefined
}

/**
 * Tries to connect to a Unix socket, and returns the error code, or undefined if the socket is in use. This needs no
 * timeout, because the kernel answers at once, with EAGAIN if the listener's queue is full (connect(2)).
 */
function probeSocket(path: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = connect(path)
    const done = (code: string | undefined) => {
      socket.destroy()
      resolve(code)
    }
    socket.once('connect', () => done(undefined))
    socket.once('error', (error: NodeJS.ErrnoException) => done(error.code ?? 'UNKNOWN'))
  })
}

function socketFailure(path: string, error: NodeJS.ErrnoException): ServerListenResult {
  if (error.code === 'EADDRINUSE') {
    return failure('socket-in-use', `The control socket ${path} is in use: another process has just created it.`)
  }
  return failure('socket-failed', `The control socket ${path} cannot be created (${error.code ?? error.message}).`)
}
