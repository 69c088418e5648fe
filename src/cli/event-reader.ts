import { type ClientRequest, request } from 'node:http'
import { type Event, eventSchema } from '../api/events.ts'
import { ROUTES } from '../api/routes.ts'
import { parseJson } from '../core/json.ts'
import type { Result } from '../core/result.ts'
import { buildRequestPath, type CallOptions, type CliFailure, connectionFailure } from './client.ts'
import { unreadableReplyFailure } from './unreadable-reply.ts'

/** The connection is considered dead if nothing arrives for this long, not even a keep-alive. */
const MAX_IDLE_MS = 45_000

export type StreamResult = Result<unknown, CliFailure>

/**
 * Reads the event stream until it ends or `signal` is aborted. `handlers.onOpen` is called when the server accepts the
 * subscription. All later events are passed to `handlers.onEvent`.
 */
export function readEvents(
  socketPath: string,
  query: CallOptions['query'],
  handlers: { readonly onOpen?: () => void; readonly onEvent: (event: Event) => void },
  signal: AbortSignal,
): Promise<StreamResult> {
  return new Promise((resolve) => {
    const outgoing = request({
      socketPath,
      path: buildRequestPath(ROUTES.stream.path, { query }),
      timeout: MAX_IDLE_MS,
      signal,
    })
    outgoing.on('timeout', () => outgoing.destroy(Object.assign(new Error('timeout'), { code: 'ETIMEDOUT' })))
    outgoing.on('error', (error) => resolve(signal.aborted ? { ok: true } : connectionFailure(socketPath, error)))
    outgoing.on('close', () => resolve({ ok: true }))
    handleStreamResponse(socketPath, outgoing, handlers, resolve)
    outgoing.end()
  })
}

function handleStreamResponse(
  socketPath: string,
  outgoing: ClientRequest,
  handlers: { readonly onOpen?: () => void; readonly onEvent: (event: Event) => void },
  resolve: (result: StreamResult) => void,
): void {
  outgoing.on('response', (incoming) => {
    if (incoming.statusCode !== 200) {
      resolve({
        ok: false,
        exit: 'unavailable',
        sentence: `The watchdog rejected the event stream request (HTTP ${incoming.statusCode}).`,
      })
      outgoing.destroy()
      return
    }
    let text = ''
    let opened = false
    incoming.setEncoding('utf8')
    incoming.on('error', () => resolve({ ok: true }))
    incoming.on('data', (chunk: string) => {
      if (!opened) handlers.onOpen?.()
      opened = true
      text += chunk
      const frames = text.split('\n\n')
      text = frames.pop() ?? ''
      for (const frame of frames) {
        const next = parseEventFrame(frame)
        if (next?.success === false) {
          resolve(unreadableReplyFailure(socketPath, 'one of its events cannot be read'))
          outgoing.destroy()
          return
        }
        if (next !== undefined) handlers.onEvent(next.data)
      }
    })
  })
}

/** Returns undefined for a frame without data, such as a keep-alive. */
function parseEventFrame(frame: string) {
  const data = frame.split('\n').find((line) => line.startsWith('data: '))
  if (data === undefined) return undefined
  return eventSchema.safeParse(parseJson(data.slice('data: '.length)))
}
