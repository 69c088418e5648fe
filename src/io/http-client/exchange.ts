import type { ClientRequest, IncomingMessage } from 'node:http'
import type { TLSSocket } from 'node:tls'
import type { Pin } from '../tls/pinning.ts'
import { type BodyOptions, type ResponseBody, readBody } from './read-body.ts'

export type ExchangeOptions = BodyOptions & {
  readonly body?: string | Uint8Array
  /** The timeout for the whole exchange, including reading the response body. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
  /** How to verify the server's certificate. Each new connection is verified before anything is sent. */
  readonly pin?: Pin
  /** Called once the connection is established. Nothing is sent if it returns false. */
  readonly canSend?: () => boolean
  /** Called before the connection is closed, if the exchange failed after the request was sent. */
  readonly onAbandon?: () => void
  /** Called with each chunk of the response body as it arrives, before any decompression. */
  readonly onData?: (chunk: Buffer) => void
}

export type ExchangeResponse = ResponseBody & {
  readonly ok: true
  readonly incoming: IncomingMessage
  readonly wireBytes: number
}

export type ExchangeError = {
  readonly ok: false
  /**
   * The reason for the failure. `invalid` means that the request is not valid HTTP, `late` means that `canSend`
   * returned false, and `truncated` means that the response body was cut off.
   */
  readonly cause: 'invalid' | 'connection' | 'untrusted' | 'late' | 'timeout' | 'aborted' | 'truncated' | 'too-large'
  /** Node's error code (such as `ECONNRESET`) or the reason for rejecting the certificate. Empty if neither applies. */
  readonly detail: string
  readonly wasSent: boolean
  /**
   * Whether the request used a keep-alive connection that the server had already closed. If so, a retry on a new
   * connection may succeed.
   */
  readonly isStaleConnection: boolean
  readonly wireBytes: number
}

/**
 * Sends the request that `open` creates and reads the whole response. It never follows a redirect and never rejects.
 * The caller chooses the connection (TLS, agent or Unix socket) and writes the error messages.
 */
export function exchange(
  open: () => ClientRequest,
  options: ExchangeOptions,
): Promise<ExchangeResponse | ExchangeError> {
  const { signal, timeoutMs, pin, canSend } = options
  const { promise, resolve } = Promise.withResolvers<ExchangeResponse | ExchangeError>()
  let outgoing: ClientRequest | undefined
  let wasSent = false
  let finished = false
  let wireBytes = 0
  const finish = (result: ExchangeResponse | ExchangeError) => {
    finished = true
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
    // Defer the cleanup until Node's current event handler has returned. Resetting the TCP socket of a TLS connection
    // closes the socket immediately. If that happens inside a handler, Node 24 frees its HTTP parser twice and crashes
    // during a later request.
    queueMicrotask(() => {
      if (!result.ok && wasSent) options.onAbandon?.()
      // `destroy` does not close a keep-alive connection that has already been returned to its agent's pool.
      outgoing?.destroy()
    })
    resolve(result)
  }
  const fail = (cause: ExchangeError['cause'], detail = '', isStaleConnection = false) =>
    finish({ ok: false, cause, detail, wasSent, isStaleConnection, wireBytes })
  const abort = () => fail('aborted')
  const timer = timeoutMs === undefined ? undefined : setTimeout(() => fail('timeout'), timeoutMs)

  const receive = (incoming: IncomingMessage) => {
    incoming.on('data', (chunk: Buffer) => {
      wireBytes += chunk.length
      options.onData?.(chunk)
    })
    readBody(incoming, options, {
      onTooLarge: () => fail('too-large'),
      onError: (error) => fail('truncated', getErrorCode(error)),
      onEnd: ({ text, droppedBytes }) => {
        const response = { ok: true, incoming, text, wireBytes, droppedBytes } as const
        // A quick response can arrive before Node has noted that the request was written. The connection returns to
        // its pool only after that, and would be closed by finishing now.
        if (outgoing?.writableFinished) finish(response)
        else setImmediate(finish, response)
      },
    })
  }

  const start = (request: ClientRequest) => {
    outgoing = request
    request.on('response', receive)
    request.on('error', (error) => {
      const code = getErrorCode(error)
      fail('connection', code, request.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE'))
    })
    const send = () => {
      if (finished) return
      if (canSend?.() === false) return fail('late')
      wasSent = true
      request.end(options.body)
    }
    if (pin === undefined && canSend === undefined) return send()
    request.on('socket', (socket) => {
      if (request.reusedSocket) return send()
      socket.once(request.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
        const certificateError = pin?.getRejectionReason(socket as TLSSocket)
        if (certificateError === undefined) send()
        else fail('untrusted', certificateError)
      })
    })
  }

  signal?.addEventListener('abort', abort, { once: true })
  try {
    if (signal?.aborted) abort()
    else start(open())
  } catch (error) {
    fail('invalid', getErrorCode(error))
  }
  return promise
}

function getErrorCode(error: unknown): string {
  const { code, name } = error as NodeJS.ErrnoException
  return code ?? name ?? 'UNKNOWN'
}
