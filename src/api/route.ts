import type { z } from 'zod'

export type Route = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /**
   * The listeners that serve the route. `both` is the read-only API. `socket` is the Unix socket, and also the HTTP
   * port for the roles that access.ts lists. `port` is the HTTP port only.
   */
  readonly on: 'both' | 'socket' | 'port'
  readonly says: string
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly answer: z.ZodType
  /** If set, the response is an endless stream of server-sent events, each of which matches the `answer` schema. */
  readonly stream?: true
  /** The HTTP status of a refused request. The body then has the same schema as a successful response. */
  readonly noWith?: number
}
