/**
 * The result of an operation that can fail in expected ways; only internal errors throw. `Value` holds the fields of a
 * success, such as `{ value: T }`.
 */
export type Result<Value = unknown, Failed extends Failure = Failure> =
  | ({ readonly ok: true } & Readonly<Value>)
  | Failed

/**
 * An expected failure. `sentence` is a message for the user and never contains a secret. `More` adds further fields.
 */
export type Failure<More = unknown> = { readonly ok: false; readonly sentence: string } & Readonly<More>

/** A failure that callers can distinguish by its code. The code is stable, because it is also a metric label. */
export type CodedFailure<Code extends string = string> = Failure<{ code: Code }>

export function failure<Code extends string>(code: Code, sentence: string): CodedFailure<Code> {
  return { ok: false, code, sentence }
}
