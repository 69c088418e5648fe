/** The protocol violations that the emulator detects. A correct client causes none of them. */
export type ViolationCode =
  | 'relay-without-context'
  | 'several-children'
  | 'short-child-id'
  | 'child-id-prefixed-twice'
  | 'unusual-http'
  | 'cookie-with-attributes'
  | 'bad-sequence'
  | 'bad-signature'
  | 'malformed-request'
  | 'concurrent-query'

export type ProtocolViolation = {
  readonly atMs: number
  readonly strip: string
  readonly code: ViolationCode
  readonly detail: string
}

/** An entry in the device's request log. `child` is the outlet number. */
export type LoggedQuery = {
  readonly atMs: number
  readonly realNowMs: number
  readonly transport: string
  /** A comma-separated list of `module.method` names. */
  readonly methods: string
  readonly child?: number
  readonly arguments: unknown
}

/** A log of limited size that drops its oldest entry when it is full. */
export class BoundedLog<T> {
  readonly #limit: number
  readonly #entries: T[] = []

  constructor(limit: number) {
    this.#limit = limit
  }

  add(entry: T): void {
    if (this.#entries.length >= this.#limit) this.#entries.shift()
    this.#entries.push(entry)
  }

  all(): readonly T[] {
    return [...this.#entries]
  }
}
