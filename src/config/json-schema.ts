import { z } from 'zod'
import { isRecord } from '../core/json.ts'
import { type Path, valueAt } from './path.ts'
import type { Registries } from './registry.ts'
import { configurationSchema } from './schema/configuration.ts'
import { formatDuration } from './values.ts'

/** The part of JSON Schema (2020-12) that our schemas turn into. Plain data. */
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

/** The schema of the configuration file as it is written: for editors, the reference in docs/, and suggestions. */
export function configurationJsonSchema(registries: Registries): JsonSchema {
  const schema = z.toJSONSchema(configurationSchema(registries), {
    io: 'input',
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => formatDefault(zodSchema, jsonSchema as JsonSchema),
  }) as JsonSchema
  for (const section of Object.values(schema.properties ?? {})) {
    // `hosts:` with nothing but comments under it is how a file begins; an editor should not complain of that.
    if (section.type === 'array' || section.type === 'object') section.type = [section.type, 'null']
  }
  return schema
}

/** A default that a schema declares in the program's units (milliseconds) is shown as it would be written. */
function formatDefault(declared: z.core.$ZodTypes, schema: JsonSchema): void {
  const { def } = declared._zod
  if (def.type !== 'default' || typeof def.defaultValue !== 'number' || schema.type !== 'string') return
  schema.default = formatDuration(def.defaultValue)
}

/** The schemas that may describe `value` at this place: a union is opened, by its constant keys where they decide. */
export function alternatives(schema: JsonSchema, value: unknown): JsonSchema[] {
  const options = schema.oneOf ?? schema.anyOf
  if (options === undefined) return [schema]
  const fitting = options.filter((option) => fits(option, value))
  return (fitting.length > 0 ? fitting : options).flatMap((option) => alternatives(option, value))
}

function fits(option: JsonSchema, value: unknown): boolean {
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

/** Every schema that may describe what stands at `path` in `data`. */
export function schemasAt(root: JsonSchema, data: unknown, path: Path): JsonSchema[] {
  let found = alternatives(root, data)
  for (let length = 1; length <= path.length; length++) {
    const step = path[length - 1] as string | number
    const value = valueAt(data, path.slice(0, length))
    found = found.flatMap((schema) => child(schema, step)).flatMap((schema) => alternatives(schema, value))
  }
  return found
}

function child(schema: JsonSchema, step: string | number): JsonSchema[] {
  if (typeof step === 'number') return schema.items === undefined ? [] : [schema.items]
  const properties = schema.properties ?? {}
  if (Object.hasOwn(properties, step)) return [properties[step] as JsonSchema]
  return typeof schema.additionalProperties === 'object' ? [schema.additionalProperties] : []
}

/** The keys that a map at `path` may have. */
export function keysAt(root: JsonSchema, data: unknown, path: Path): string[] {
  return [...new Set(schemasAt(root, data, path).flatMap((schema) => Object.keys(schema.properties ?? {})))]
}

/** The sections of the file, by name, in which `key` would be at home: one level down, not within lists. */
export function sectionsWith(root: JsonSchema, key: string): string[] {
  return Object.entries(root.properties ?? {})
    .filter(([, section]) => Object.hasOwn(section.properties ?? {}, key))
    .map(([name]) => name)
}

/** Every key that the file can have, at whatever place. */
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
