/**
 * The result of an operation that can fail. Expected failures are returned, and only internal errors are thrown.
 * `Value` defines the fields of a successful result, such as `{ value: T }`.
 */
export type Result<Value = unknown, FailureType extends Failure = Failure> =
  ({ readonly ok: true } & Readonly<Value>) | FailureType

/**
 * An expected failure. `sentence` is a message for the user and never contains a secret. `Extra` adds further fields.
 */
export type Failure<Extra = unknown> = { readonly ok: false; readonly sentence: string } & Readonly<Extra>

/** A failure that callers can distinguish by its code. The code is stable, because it is also a metric label. */
export type CodedFailure<Code extends string = string> = Failure<{ code: Code }>

export function failure<Code extends string>(code: Code, sentence: string): CodedFailure<Code> {
  return { ok: false, code, sentence }
}
