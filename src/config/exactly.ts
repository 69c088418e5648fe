/** A type that equals `Value` only if every field of `Value`, at any depth, also exists in `Type`. */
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
type UnexpectedFieldMarker = { readonly notInThePolicyType: never }

/**
 * Returns an identity function that fails to compile if its argument has a field that `Type` does not declare.
 * TypeScript normally allows such fields if they come from a spread. `state export` writes the policy to a file, so
 * configuration fields must not be copied into the policy by accident.
 */
export function exactTypeChecker<Type>() {
  return <Value extends Type>(value: Value & Exact<Value, Type>): Type => value
}
