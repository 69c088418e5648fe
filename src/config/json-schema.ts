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
 * Returns the JSON Schema of the configuration file. It is used by editors, for the generated documentation and to
 * suggest corrections.
 */
export function configurationJsonSchema(registries: Registries): JsonSchema {
  const schema = z.toJSONSchema(configurationSchema(registries), {
    io: 'input',
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => formatDefault(zodSchema, jsonSchema as JsonSchema),
  }) as JsonSchema
  for (const section of Object.values(schema.properties ?? {})) {
    // A new file often has `hosts:` with only comments under it, and editors should accept that.
    if (section.type === 'array' || section.type === 'object') section.type = [section.type, 'null']
  }
  return schema
}

/** Rewrites a default given in milliseconds as a duration string. */
function formatDefault(declared: z.core.$ZodTypes, schema: JsonSchema): void {
  const { def } = declared._zod
  if (def.type !== 'default' || typeof def.defaultValue !== 'number' || schema.type !== 'string') return
  schema.default = formatDuration(def.defaultValue)
}

/**
 * Returns the schemas that could describe `value`. A union is expanded and narrowed by its constant keys if possible.
 */
export function matchingAlternatives(schema: JsonSchema, value: unknown): JsonSchema[] {
  const options = schema.oneOf ?? schema.anyOf
  if (options === undefined) return [schema]
  const fitting = options.filter((option) => matchesAlternative(option, value))
  return (fitting.length > 0 ? fitting : options).flatMap((option) => matchingAlternatives(option, value))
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
  return Object.entries(option.properties ?? {}).every(([key, { const: wanted }]) => {
    return wanted === undefined || value[key] === wanted
  })
}

/** Returns every schema that could describe the value at `path` in `data`. */
export function schemasAt(root: JsonSchema, data: unknown, path: Path): JsonSchema[] {
  let found = matchingAlternatives(root, data)
  for (let length = 1; length <= path.length; length++) {
    const step = path[length - 1] as string | number
    const value = valueAt(data, path.slice(0, length))
    found = found
      .flatMap((schema) => childSchemas(schema, step))
      .flatMap((schema) => matchingAlternatives(schema, value))
  }
  return found
}

function childSchemas(schema: JsonSchema, step: string | number): JsonSchema[] {
  if (typeof step === 'number') return schema.items === undefined ? [] : [schema.items]
  const properties = schema.properties ?? {}
  if (Object.hasOwn(properties, step)) return [properties[step] as JsonSchema]
  return typeof schema.additionalProperties === 'object' ? [schema.additionalProperties] : []
}

/** Returns the keys that the map at `path` may have. */
export function keysAt(root: JsonSchema, data: unknown, path: Path): string[] {
  return [...new Set(schemasAt(root, data, path).flatMap((schema) => Object.keys(schema.properties ?? {})))]
}

/** Returns the names of the top-level sections that accept `key` directly. Lists are not searched. */
export function sectionsWithKey(root: JsonSchema, key: string): string[] {
  return Object.entries(root.properties ?? {})
    .filter(([, section]) => Object.hasOwn(section.properties ?? {}, key))
    .map(([name]) => name)
}

/** Returns every key that can appear anywhere in the file. */
export function allKeys(schema: JsonSchema): ReadonlySet<string> {
  const keys = new Set<string>()
  const open = [schema]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    for (const [key, child] of Object.entries(next.properties ?? {})) {
      keys.add(key)
      open.push(child)
    }
    open.push(...(next.oneOf ?? []), ...(next.anyOf ?? []), ...(next.allOf ?? []), ...(next.items ? [next.items] : []))
  }
  return keys
}
