/** An error response. Its text is used as both the HTTP reason phrase and the message. */
export class PveHttpError extends Error {
  override name = 'Refusal'
  readonly status: number
  readonly errors: Readonly<Record<string, string>> | undefined
  /** The delay before the response is sent, in milliseconds of real time. */
  readonly afterMs: number

  constructor(status: number, text: string, options: { errors?: Record<string, string>; afterMs?: number } = {}) {
    super(text)
    this.status = status
    this.errors = options.errors
    this.afterMs = options.afterMs ?? 0
  }
}

/** Returns the error that the cluster file system gives for a write without quorum. */
export function noQuorumError(afterMs: number): PveHttpError {
  return new PveHttpError(500, "unable to open file '/etc/pve/local/lock': Permission denied", { afterMs })
}
