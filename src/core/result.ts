/**
 * What comes of something that is expected to fail now and then; only internal errors throw. `Value` holds the fields of
 * success, such as `{ value: T }`.
 */
export type Result<Value = unknown, Failed extends Failure = Failure> =
  | ({ readonly ok: true } & Readonly<Value>)
  | Failed

/** `sentence` is for people, and never holds a secret. `More` holds further fields. */
export type Failure<More = unknown> = { readonly ok: false; readonly sentence: string } & Readonly<More>

/** A failure that callers tell apart. Its code is stable: it is a metric label, too. */
export type CodedFailure<Code extends string = string> = Failure<{ code: Code }>

export function failure<Code extends string>(code: Code, sentence: string): CodedFailure<Code> {
  return { ok: false, code, sentence }
}
