import { connect } from 'node:net'
import { formatDurationText } from '../../../../../core/format.ts'
import { fitAddressAttempts } from '../../../../../io/address-attempts.ts'
import { lookup } from '../../../../../io/dns/address-book.ts'
import {
  alwaysSend,
  classifySocketError,
  DEADLINE_PASSED_FAILURE,
  type ExchangeResult,
  type FailureCause,
  resetConnection,
  type Transport,
} from '../exchange.ts'
import type { Endpoint } from '../http.ts'
import { readFrame, xorFrame } from './cipher.ts'

/**
 * The size limit for a reply. For comparison, the `get_sysinfo` reply of a power strip with six outlets is about 2 KiB.
 */
const MAX_REPLY_BYTES = 256 * 1024

/** Implements the legacy protocol, which exchanges one obfuscated request and reply per TCP connection. */
export class XorTransport implements Transport {
  readonly kind = 'legacy'
  readonly #endpoint: Endpoint

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
  }

  discardSession(): void {}

  /** There is nothing to prepare, because each request opens its own connection. */
  async prepareSession(): Promise<void> {}

  exchange(payload: string, signal: AbortSignal, canSend = alwaysSend): Promise<ExchangeResult> {
    if (signal.aborted) {
      return Promise.resolve({
        ok: false,
        cause: 'aborted',
        description: 'the operation was cancelled',
        wasSent: false,
        stage: 'connect',
      })
    }
    const { address, port, timeoutMs } = this.#endpoint
    const { promise, resolve } = Promise.withResolvers<ExchangeResult>()
    const socket = connect({ host: address, port, lookup, ...fitAddressAttempts(timeoutMs) })
    let received: Buffer = Buffer.alloc(0)
    let wasSent = false
    const settle = (result: ExchangeResult) => {
      clearTimeout(timer)
      signal.removeEventListener('abort', onAbort)
      if (result.ok) socket.destroy()
      else resetConnection(socket)
      resolve(result)
    }
    const fail = (cause: FailureCause, description: string) => {
      settle({ ok: false, cause, description, wasSent, stage: wasSent ? 'request' : 'connect' })
    }
    const onAbort = () => fail('aborted', 'the operation was cancelled')
    const timer = setTimeout(() => {
      const what = wasSent ? 'no complete response' : 'no connection'
      fail('timeout', `${what} on port ${port} within ${formatDurationText(timeoutMs)}`)
    }, timeoutMs)
    signal.addEventListener('abort', onAbort, { once: true })
    socket.on('connect', () => {
      if (!canSend()) return settle(DEADLINE_PASSED_FAILURE)
      wasSent = true
      socket.write(xorFrame(payload))
    })
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      const frame = readFrame(received, MAX_REPLY_BYTES)
      if (frame.kind === 'oversized')
        fail(
          'garbage',
          `the response from port ${port} is too large (declared length: ${frame.declaredLengthBytes} bytes)`,
        )
      if (frame.kind === 'complete') settle({ ok: true, text: frame.text, transport: 'legacy-xor' })
    })
    socket.on('error', (error) => {
      const { cause, description } = classifySocketError(error, port)
      fail(cause, description)
    })
    socket.on('close', () =>
      fail('disconnected', `the connection to port ${port} closed before the response was complete`),
    )
    return promise
  }
}
