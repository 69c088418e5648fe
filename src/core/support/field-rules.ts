import { isRecord } from '../json.ts'
import type { Instant } from '../time.ts'
import type { NameKind } from './pseudonyms.ts'

/** How a string is exported: as a name, a subnet or any other text. A `code` is chosen by the program and is kept. */
export type StringRule = NameKind | 'subnet' | 'text' | 'code'

type Keys<T> = T extends unknown ? keyof T : never
type ValueOf<T, Key> = T extends unknown ? (Key extends keyof T ? T[Key] : never) : never
type Items<T> = T extends readonly (infer Item)[] ? Items<Item> : NonNullable<T>
type ItemRule<T, Objects = Exclude<Extract<T, object>, Instant>> = [Objects] extends [never]
  ? string extends T
    ? StringRule
    : 'keep' | 'text'
  : string extends keyof Objects
    ? readonly [Rule<Objects[keyof Objects]>]
    : { readonly [Key in Keys<Objects>]: Rule<ValueOf<Objects, Key>> }

/**
 * Says what a support file may contain of a value of type `T`. It does not compile unless it names every field.
 *
 * - `keep` is for numbers, booleans, instants and fixed sets of strings.
 * - An object has a rule for each field, and `[rule]` is for a record, whose keys are exported as text.
 * - A list has the rule of its items.
 * - A function chooses the rule after looking at the value.
 */
export type Rule<T> = 'omit' | ItemRule<Items<T>> | ((value: Items<T>) => AnyRule)

export type AnyRule = 'omit' | 'keep' | StringRule | object

const repeatRule =
  <const R>(rule: R) =>
  <Key extends string>(...keys: Key[]) =>
    Object.fromEntries(keys.map((key) => [key, rule])) as NoInfer<Record<Key, R>>

export const keep = repeatRule('keep')
export const text = repeatRule('text')

const INSTANT = { ...keep('wallMs', 'monoMs'), bootId: 'id' }

/**
 * Yields the allowed parts of a value as JSON, in small pieces, so that the caller can pause between them. A field that
 * the rule does not name is left out.
 */
export function* writeAllowed(
  value: unknown,
  rule: AnyRule,
  replace: (text: string, rule: StringRule) => string,
): Generator<string> {
  if (Array.isArray(value)) {
    yield '['
    for (const [index, item] of value.entries()) {
      if (index > 0) yield ','
      yield* writeAllowed(item, rule, replace)
    }
    yield ']'
  } else if (typeof rule === 'function') yield* writeAllowed(value, rule(value), replace)
  else if (rule === 'omit') yield 'null'
  else if (isRecord(value)) yield* writeFields(value, typeof rule === 'object' ? rule : INSTANT, replace)
  else if (typeof value !== 'string' || rule === 'keep' || rule === 'code') yield JSON.stringify(value ?? null)
  else yield JSON.stringify(replace(value, typeof rule === 'string' ? rule : 'text'))
}

function* writeFields(
  value: Record<string, unknown>,
  rules: object,
  replace: (text: string, rule: StringRule) => string,
): Generator<string> {
  const hasFreeKeys = Array.isArray(rules)
  let separator = ''
  yield '{'
  for (const [key, field] of Object.entries(value)) {
    const rule: AnyRule = Object.getOwnPropertyDescriptor(rules, hasFreeKeys ? 0 : key)?.value ?? 'omit'
    if (field === undefined || rule === 'omit') continue
    yield `${separator}${JSON.stringify(hasFreeKeys ? replace(key, 'text') : key)}:`
    yield* writeAllowed(field, rule, replace)
    separator = ','
  }
  yield '}'
}
