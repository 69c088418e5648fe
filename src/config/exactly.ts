/** Resolves to `Value` only if it has no field, at any depth, that `Type` lacks. */
type Exact<Value, Type> = Value extends readonly (infer Item)[]
  ? readonly Exact<Item, Type extends readonly (infer Wanted)[] ? Wanted : never>[]
  : Value extends object
    ? {
        [Field in keyof Value]: Field extends keyof Type
          ? Exact<Value[Field], NonNullable<Type[Field]>>
          : NotInThePolicyType
      }
    : Value

/** If a compiler error mentions this type, add the field to the core's type or remove it before spreading the rest. */
type NotInThePolicyType = { readonly notInThePolicyType: never }

/**
 * Rejects extra fields at compile time, which TypeScript allows in a spread. Configuration sections are spread into
 * policies, and policies are exported in situation files, so no field may end up in one unnoticed.
 */
export function exactly<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
