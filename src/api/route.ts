import type { z } from 'zod'

export type Route = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /**
   * Where the route is served. `both` is the read-only API. `socket` is the Unix socket, and also the port for the
   * roles that access.ts lists. `port` is the HTTP port only.
   */
  readonly on: 'both' | 'socket' | 'port'
  readonly says: string
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly answer: z.ZodType
  /** If set, the response is an endless stream of server-sent events, each of which carries one `answer`. */
  readonly stream?: true
  /** The HTTP status of a refusal. Its body has the same schema as that of a success. */
  readonly noWith?: number
}
