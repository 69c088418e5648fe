import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'

type Schema = z.core.JSONSchema.BaseSchema

const ANNOTATIONS = ['$schema', 'description', 'readOnly', 'default', 'deprecated']

/** Lists the places at which `reader` may reject a value that `writer` allows. */
export function listSchemaBreaks(writer: z.ZodType, reader: z.ZodType, path: string): string[] {
  return compare(z.toJSONSchema(writer, { io: 'input' }), z.toJSONSchema(reader, { io: 'input' }), path)
}

function compare(writer: Schema, reader: Schema, path: string): string[] {
  return listVariants(writer).flatMap((written) => {
    const variants = listVariants(reader)
    const ofSameType = variants.filter(({ type }) => type === written.type)
    const attempts = (ofSameType.length > 0 ? ofSameType : variants).map((read) => compareVariant(written, read, path))
    return attempts.sort((a, b) => a.length - b.length)[0] ?? []
  })
}

function listVariants(schema: Schema): Schema[] {
  const variants = schema.anyOf ?? schema.oneOf
  if (variants !== undefined) return variants.flatMap(listVariants)
  if (Array.isArray(schema.type)) return schema.type.map((type) => ({ ...schema, type }))
  const { const: value, ...rest } = schema
  return [value === undefined ? schema : { ...rest, enum: [value] }]
}

function compareVariant(writer: Schema, reader: Schema, path: string): string[] {
  return Object.entries(reader).flatMap(([keyword, expected]) => {
    const actual = writer[keyword]
    if (ANNOTATIONS.includes(keyword) || isDeepStrictEqual(actual, expected)) return []
    switch (keyword) {
      case 'enum':
        return subtract(actual ?? ['anything'], expected).map((value) => `${path} may be ${value}`)
      case 'required':
        return subtract(expected, actual ?? []).map((name) => `${path}.${name} may be missing`)
      case 'properties':
        return Object.keys(expected).flatMap((name) =>
          actual?.[name] ? compare(actual[name], expected[name], `${path}.${name}`) : `${path}.${name} was removed`,
        )
      case 'items':
      case 'propertyNames':
      case 'additionalProperties':
        return compare(actual ?? {}, expected, `${path}[]`)
      default:
        return `${path} has another ${keyword}`
    }
  })
}

const subtract = (values: unknown[], others: unknown[]) => values.filter((value) => !others.includes(value))
