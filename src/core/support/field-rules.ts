import { isRecord } from '../json.ts'
import type { Instant } from '../time.ts'
import type { NameKind } from './pseudonyms.ts'

/**
 * Says where a string comes from, and thereby how it is exported.
 *
 * - A `code` is chosen by the program, and is kept.
 * - `text` is any sentence. It may quote a person or another system, so it is hidden unless the owner asks for it.
 * - A name of any `NameKind` is replaced as a whole, and so are a `subnet` and the `alias` of an outlet.
 * - A `key` is a name, or several that the program has joined, as in `main/qemu/100`. Each name is replaced.
 * - An `alert` is a key that begins with the name of an alert, and an `action-key` is an action of an update as JSON.
 */
export type StringRule = NameKind | 'code' | 'text' | 'subnet' | 'alias' | 'key' | 'alert' | 'action-key'

export type StringFilter = (value: string, rule: Exclude<StringRule, 'code'>) => string

export const HIDDEN = '(hidden)'

type Keys<T> = T extends unknown ? keyof T : never
type ValueOf<T, Key> = T extends unknown ? (Key extends keyof T ? T[Key] : never) : never
type Items<T> = T extends readonly (infer Item)[] ? Items<Item> : NonNullable<T>
type ItemRule<T, Objects = Exclude<Extract<T, object>, Instant>> = [Objects] extends [never]
  ? string extends T
    ? StringRule
    : 'keep'
  : [Extract<T, string | number>] extends [never]
    ? ObjectRule<Objects>
    : never
type ObjectRule<Objects> = string extends keyof Objects
  ? readonly [values: Rule<Objects[keyof Objects]>, keys?: Rule<string>]
  : { readonly [Key in Keys<Objects>]: Rule<ValueOf<Objects, Key>> }

/**
 * Says what a support file may contain of a value of type `T`. It does not compile unless it names every field.
 *
 * - `keep` is for numbers, booleans, instants and fixed sets of strings.
 * - An object has a rule for each field.
 * - A record has `[rule]`, or `[rule, keyRule]` if the rule of its keys is not `key`.
 * - A list has the rule of its items.
 * - A function chooses the rule after looking at the value.
 */
export type Rule<T> = 'omit' | ItemRule<Items<T>> | ((value: Items<T>) => AnyRule)

export type AnyRule = 'omit' | 'keep' | StringRule | object

const repeatRule =
  <const R>(rule: R) =>
  <Key extends string>(...fields: Key[]) =>
    Object.fromEntries(fields.map((field) => [field, rule])) as NoInfer<Record<Key, R>>

export const keep = repeatRule('keep')
export const codes = repeatRule('code')
export const keys = repeatRule('key')
export const text = repeatRule('text')

/** Returns the rule for a field that holds either one of the codes in `pattern`, or something that others chose. */
export function codeIf(pattern: RegExp, otherwise: StringRule = 'name'): (value: string) => StringRule {
  return (value) => (pattern.test(value) ? 'code' : otherwise)
}

const INSTANT = { ...keep('wallMs', 'monoMs'), bootId: 'id' }

/**
 * Yields the allowed parts of a value as JSON, in small pieces, so that the caller can pause between them. A field that
 * the rule does not name is left out, and a value of another type than the rule expects becomes null.
 */
export function* writeAllowed(value: unknown, rule: AnyRule, replace: StringFilter): Generator<string> {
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
  else if (rule === 'keep' || rule === 'code' || typeof value === 'boolean') yield JSON.stringify(value ?? null)
  else if (typeof value === 'string' && typeof rule === 'string') yield JSON.stringify(replace(value, rule))
  else yield 'null'
}

function* writeFields(value: Record<string, unknown>, rules: object, replace: StringFilter): Generator<string> {
  const hasFreeKeys = Array.isArray(rules)
  let separator = ''
  yield '{'
  for (const [key, field] of Object.entries(value)) {
    const rule: AnyRule = Object.getOwnPropertyDescriptor(rules, hasFreeKeys ? 0 : key)?.value ?? 'omit'
    if (field === undefined || rule === 'omit') continue
    const [name] = hasFreeKeys ? writeAllowed(key, rules[1] ?? 'key', replace) : [JSON.stringify(key)]
    yield `${separator}${name}:`
    yield* writeAllowed(field, rule, replace)
    separator = ','
  }
  yield '}'
}
