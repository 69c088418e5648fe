import { z } from 'zod'

const UNIT_SUFFIX = /(?:Ms|Percent|Minute)$/

type ReadonlyList<Value> = Value extends readonly (infer Item)[] ? readonly ReadonlyList<Item>[] : Value
type SectionFields<Parsed> = { readonly [Field in keyof Parsed]: ReadonlyList<Parsed[Field]> }

/**
 * Returns the schema of a section of the configuration file. Each setting has two names:
 * - The field name, such as `offHoldMs`, is used in `shape`, in the parsed value and in `refine`.
 * - The key, such as `offHold`, is used in the file, error messages, the JSON Schema and the documentation.
 *
 * By default, the key is the field name without its unit suffix. Use `keys` to choose a different key.
 */
export function section<Shape extends Record<string, z.ZodType>>(
  shape: Shape,
  keys: { readonly [Field in keyof NoInfer<Shape>]?: string } = {},
) {
  const names = Object.keys(shape).map((field) => ({ field, key: keys[field] ?? field.replace(UNIT_SUFFIX, '') }))
  const shapeByKey = Object.fromEntries(names.map(({ field, key }) => [key, shape[field] as z.ZodType]))
  if (Object.keys(shapeByKey).length < names.length) throw new TypeError('two fields in a section have the same key')
  // Use zod's `overwrite` rather than `transform`. With `transform`, one invalid value would prevent the `refine`
  // checks from reporting errors in the other values.
  const schema: z.ZodType = z.strictObject(shapeByKey).overwrite((values) => {
    const fields: Record<string, unknown> = {}
    for (const { field, key } of names) if (values[key] !== undefined) fields[field] = values[key]
    return fields
  })
  return schema as z.ZodType<SectionFields<z.output<z.ZodObject<Shape>>>, object>
}
