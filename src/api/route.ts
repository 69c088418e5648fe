import type { z } from 'zod'

export type Route = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /**
   * Where the route is served:
   * - `both`: on the Unix socket and the HTTP port. The read-only API uses this value.
   * - `socket`: on the Unix socket. `HTTP_ACCESS_RULES` can also allow the route over HTTP for callers with a given
   * role.
   * - `port`: on the HTTP port only.
   */
  readonly on: 'both' | 'socket' | 'port'
  readonly description: string
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly response: z.ZodType
  /** If set, the response is an endless stream of server-sent events, each of which matches the `response` schema. */
  readonly stream?: true
  /** The HTTP status code for a refused request. The response body still matches the `response` schema. */
  readonly refusalStatus?: number
}
