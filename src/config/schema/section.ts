import { z } from 'zod'

const UNIT = /(?:Ms|Percent|Minute)$/

type ReadonlyList<Value> = Value extends readonly (infer Item)[] ? readonly ReadonlyList<Item>[] : Value
type Fields<Parsed> = { readonly [Field in keyof Parsed]: ReadonlyList<Parsed[Field]> }

/**
 * A map in the file, declared by the names that its fields have in the program. The key in the file is that name without its
 * unit: `offHoldMs` is written `offHold: 10m`. `keys` names those that differ otherwise. Problems, the JSON Schema and the
 * reference speak of keys; the parsed value and `refine` have fields.
 */
export function section<Shape extends Record<string, z.ZodType>>(
  shape: Shape,
  keys: { readonly [Field in keyof NoInfer<Shape>]?: string } = {},
) {
  const names = Object.keys(shape).map((field) => ({ field, key: keys[field] ?? field.replace(UNIT, '') }))
  const written = Object.fromEntries(names.map(({ field, key }) => [key, shape[field] as z.ZodType]))
  if (Object.keys(written).length < names.length) throw new TypeError('two fields of a section have the same key')
  // After `transform`, one bad value would hide what a `refine` has to say about the others.
  const schema: z.ZodType = z.strictObject(written).overwrite((values) => {
    const fields: Record<string, unknown> = {}
    for (const { field, key } of names) if (values[key] !== undefined) fields[field] = values[key]
    return fields
  })
  return schema as z.ZodType<Fields<z.output<z.ZodObject<Shape>>>, object>
}
