/**
 * A copy of `Value` in which every field that `Type` does not declare, at any depth, has the type
 * `UnexpectedFieldMarker`.
 */
type Exact<Value, Type> = Value extends readonly (infer Item)[]
  ? readonly Exact<Item, Type extends readonly (infer ExpectedItem)[] ? ExpectedItem : never>[]
  : Value extends object
    ? {
        [Field in keyof Value]: Field extends keyof Type
          ? Exact<Value[Field], NonNullable<Type[Field]>>
          : UnexpectedFieldMarker
      }
    : Value

/**
 * If a compiler error mentions this type, a configuration field is missing from the policy type in `core`. Add the
 * field to the policy type, or remove it from the object that is passed to `exactTypeChecker`.
 */
type UnexpectedFieldMarker = { readonly missingFromPolicyType: never }

/**
 * Returns an identity function that rejects extra fields at compile time. A field is extra if `Type` does not declare
 * it. TypeScript normally allows such fields if they come from a spread. The check keeps configuration fields from
 * leaking into the policy, which `state export` writes to a file.
 */
export function exactTypeChecker<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
