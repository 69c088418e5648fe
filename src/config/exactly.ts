/** `Value` where it has no field that `Type` lacks, at any depth. */
type Exact<Value, Type> = Value extends readonly (infer Item)[]
  ? readonly Exact<Item, Type extends readonly (infer Wanted)[] ? Wanted : never>[]
  : Value extends object
    ? {
        [Field in keyof Value]: Field extends keyof Type
          ? Exact<Value[Field], NonNullable<Type[Field]>>
          : NotInThePolicyType
      }
    : Value

/** Where the compiler names this, add the field to the core's type, or take it out before the rest is passed on. */
type NotInThePolicyType = { readonly notInThePolicyType: never }

/**
 * Sections of the file are spread into policies, and the compiler lets a spread carry fields that the type does not have.
 * Through this it does not: a policy is exported in situation files, so nothing may get into one unnoticed.
 */
export function exactly<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
