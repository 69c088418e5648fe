/** A type that equals `Value` only if every field of `Value`, at any depth, also exists in `Type`. */
type Exact<Value, Type> = Value extends readonly (infer Item)[]
  ? readonly Exact<Item, Type extends readonly (infer Wanted)[] ? Wanted : never>[]
  : Value extends object
    ? {
        [Field in keyof Value]: Field extends keyof Type
          ? Exact<Value[Field], NonNullable<Type[Field]>>
          : FieldMissingFromPolicyType
      }
    : Value

/**
 * If a compiler error mentions this type, a configuration field is missing from the policy type in `core`. Add the
 * field there, or omit it from the spread.
 */
type FieldMissingFromPolicyType = { readonly notInThePolicyType: never }

/**
 * Rejects extra fields at compile time, even in a spread, where TypeScript allows them. This keeps configuration fields
 * from ending up unnoticed in a policy, which `state export` writes to a file.
 */
export function exactly<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
