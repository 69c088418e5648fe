import type { Writable } from 'node:stream'
import type { HttpBindings } from '@hono/node-server'
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response'
import type { Context } from 'hono'

const HEADERS = {
  'content-type': 'text/event-stream',
  'x-content-type-options': 'nosniff',
  // These two headers ask proxies to forward each event immediately.
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}

/**
 * Starts a stream of server-sent events. `subscribe` writes directly to Node's response, so that it can detect a stalled
 * client.
 */
export function streamEvents(context: Context, subscribe: (out: Writable) => void): Response {
  const { incoming, outgoing } = context.env as HttpBindings
  if (incoming.method === 'HEAD') return context.body(null, 200, HEADERS)
  subscribe(outgoing.writeHead(200, HEADERS))
  return RESPONSE_ALREADY_SENT
}

export function formatEventFrame(data: object, id?: number): string {
  return `data: ${JSON.stringify(data)}\n${id === undefined ? '' : `id: ${id}\n`}\n`
}
