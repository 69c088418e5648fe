import { z } from 'zod'
import { isRecord } from '../core/json.ts'
import { type Path, valueAt } from './path.ts'
import type { Registries } from './registry.ts'
import { configurationSchema } from './schema/configuration.ts'
import { formatDuration } from './values.ts'

/** The subset of JSON Schema (2020-12) that the configuration schema produces. */
export type JsonSchema = {
  type?: string | string[]
  description?: string
  default?: unknown
  const?: unknown
  enum?: unknown[]
  properties?: Record<string, JsonSchema>
  required?: string[]
  additionalProperties?: boolean | JsonSchema
  items?: JsonSchema
  anyOf?: JsonSchema[]
  oneOf?: JsonSchema[]
  allOf?: JsonSchema[]
  minimum?: number
  maximum?: number
  pattern?: string
  [other: string]: unknown
}

/**
 * Returns the JSON Schema of the configuration file. Editors and the documentation generator use it. The loader also
 * uses it to suggest corrections.
 */
export function configurationJsonSchema(registries: Registries): JsonSchema {
  const schema = z.toJSONSchema(configurationSchema(registries), {
    io: 'input',
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => rewriteDurationDefault(zodSchema, jsonSchema as JsonSchema),
  }) as JsonSchema
  for (const section of Object.values(schema.properties ?? {})) {
    // Allow null, so that editors accept a section such as `hosts:` with only comments under it, as is common in a new
    // file.
    if (section.type === 'array' || section.type === 'object') section.type = [section.type, 'null']
  }
  return schema
}

/** Rewrites a default given in milliseconds as a duration string. */
function rewriteDurationDefault(zodSchema: z.core.$ZodTypes, schema: JsonSchema): void {
  const { def } = zodSchema._zod
  if (def.type !== 'default' || typeof def.defaultValue !== 'number' || schema.type !== 'string') return
  schema.default = formatDuration(def.defaultValue)
}

/**
 * Returns the schemas that could describe `value`. If `schema` is a union, a discriminator key such as `driver` selects
 * the members. If no member matches, all members are returned.
 */
export function matchingAlternatives(schema: JsonSchema, value: unknown): JsonSchema[] {
  const options = schema.oneOf ?? schema.anyOf
  if (options === undefined) return [schema]
  const matches = options.filter((option) => matchesAlternative(option, value))
  return (matches.length > 0 ? matches : options).flatMap((option) => matchingAlternatives(option, value))
}

function matchesAlternative(option: JsonSchema, value: unknown): boolean {
  if (
    isRecord(value) &&
    option.properties === undefined &&
    option.additionalProperties === undefined &&
    !option.anyOf
  ) {
    return false
  }
  if (!isRecord(value)) return true
  return Object.entries(option.properties ?? {}).every(([key, { const: expectedValue }]) => {
    return expectedValue === undefined || value[key] === expectedValue
  })
}

/** Returns every schema that could describe the value at `path` in `data`. */
export function findSchemasAtPath(root: JsonSchema, data: unknown, path: Path): JsonSchema[] {
  let found = matchingAlternatives(root, data)
  for (let length = 1; length <= path.length; length++) {
    const segment = path[length - 1] as string | number
    const value = valueAt(data, path.slice(0, length))
    found = found
      .flatMap((schema) => childSchemas(schema, segment))
      .flatMap((schema) => matchingAlternatives(schema, value))
  }
  return found
}

function childSchemas(schema: JsonSchema, segment: string | number): JsonSchema[] {
  if (typeof segment === 'number') return schema.items === undefined ? [] : [schema.items]
  const properties = schema.properties ?? {}
  if (Object.hasOwn(properties, segment)) return [properties[segment] as JsonSchema]
  return typeof schema.additionalProperties === 'object' ? [schema.additionalProperties] : []
}

/** Returns the keys that the map at `path` may have. */
export function listAllowedKeys(root: JsonSchema, data: unknown, path: Path): string[] {
  return [...new Set(findSchemasAtPath(root, data, path).flatMap((schema) => Object.keys(schema.properties ?? {})))]
}

/**
 * Returns the names of the top-level sections that have `key` as a direct child. Sections that are lists are skipped.
 */
export function findSectionsWithKey(root: JsonSchema, key: string): string[] {
  return Object.entries(root.properties ?? {})
    .filter(([, section]) => Object.hasOwn(section.properties ?? {}, key))
    .map(([name]) => name)
}

/** Returns every key that can appear anywhere in the file. */
export function collectSchemaKeys(schema: JsonSchema): ReadonlySet<string> {
  const keys = new Set<string>()
  const stack = [schema]
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    for (const [key, child] of Object.entries(next.properties ?? {})) {
      keys.add(key)
      stack.push(child)
    }
    stack.push(...(next.oneOf ?? []), ...(next.anyOf ?? []), ...(next.allOf ?? []), ...(next.items ? [next.items] : []))
  }
  return keys
}
