/** A type that equals `Value` only if every field of `Value`, at any depth, also exists in `Type`. */
type Exact<Value, Type> = Value extends readonly (infer Item)[]
  ? readonly Exact<Item, Type extends readonly (infer ExpectedItem)[] ? ExpectedItem : never>[]
  : Value extends object
    ? {
        [Field in keyof Value]: Field extends keyof Type
          ? Exact<Value[Field], NonNullable<Type[Field]>>
          : FieldMissingFromPolicyType
      }
    : Value

/**
 * If a compiler error mentions this type, a configuration field is missing from the policy type in `core`. Add the
 * field to the policy type, or remove it from the object that is passed to `exactly`.
 */
type FieldMissingFromPolicyType = { readonly notInThePolicyType: never }

/**
 * Returns an identity function that rejects, at compile time, any field that `Type` does not declare. TypeScript itself
 * allows extra fields that come from a spread. The check keeps configuration fields from being copied into a policy by
 * accident, which matters because `state export` writes the policy to a file.
 */
export function exactly<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
