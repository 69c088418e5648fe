import type { z } from 'zod'

export type Route = {
  readonly method: 'GET' | 'POST'
  readonly path: string
  /**
   * `both`: the read-only API. `socket`: for whoever may open the Unix socket, and on the port for those whom
   * `access.ts` names. `port`: only on the port.
   */
  readonly on: 'both' | 'socket' | 'port'
  readonly says: string
  readonly query?: z.ZodType
  readonly body?: z.ZodType
  readonly answer: z.ZodType
  /** An endless answer of server-sent events, each of which carries one `answer`. */
  readonly stream?: true
  /** Answers in the same form with this status where the answer is no. */
  readonly noWith?: number
}
