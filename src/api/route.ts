import type { z } from 'zod'

export type Route = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /**
   * Where the route is served. `both` means the Unix socket and the HTTP port, and is used for the read-only API.
   * `socket` means the Unix socket, and also the HTTP port for the roles that access.ts lists. `port` means only the
   * HTTP port.
   */
  readonly on: 'both' | 'socket' | 'port'
  readonly description: string
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly response: z.ZodType
  /** If set, the response is an endless stream of server-sent events, each of which matches the `response` schema. */
  readonly stream?: true
  /** The HTTP status of a refused request. The body then has the same schema as a successful response. */
  readonly refusalStatus?: number
}
