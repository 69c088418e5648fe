import { describe, expect, it } from 'vitest'
import { configurationJsonSchema, type JsonSchema } from '../config/json-schema.ts'
import { REGISTRIES } from './registry.ts'

describe('the registries', () => {
  it('every driver is registered under its own name', () => {
    for (const [kind, probe] of Object.entries(REGISTRIES.probes)) expect(probe.kind).toBe(kind)
    for (const [name, { driver }] of Object.entries(REGISTRIES.drivers)) expect(driver).toBe(name)
    for (const [name, { type }] of Object.entries(REGISTRIES.channels)) expect(type).toBe(name)
    for (const [name, { type }] of Object.entries(REGISTRIES.heartbeats)) expect(type).toBe(name)
  })

  it('every registered schema rejects unknown keys and describes each key', () => {
    const bare: string[] = []
    const loose: string[] = []
    const walk = (schema: JsonSchema, path: string) => {
      if (schema.properties !== undefined && schema.additionalProperties !== false) loose.push(path)
      for (const [key, property] of Object.entries(schema.properties ?? {})) {
        // The variants of a union are described by the key that contains them.
        const withinForm = path.includes('|')
        const isKind = path.endsWith('probes[]|')
        if (property.description === undefined && (!withinForm || isKind) && !isKind) bare.push(`${path}.${key}`)
        walk(property, `${path}.${key}`)
      }
      if (schema.items) walk(schema.items, `${path}[]`)
      for (const form of schema.anyOf ?? []) walk(form, `${path}|`)
      for (const form of schema.oneOf ?? []) walk(form, path)
    }
    walk(configurationJsonSchema(REGISTRIES), '')
    expect({ packagesWithoutDeps: bare, loose }).toEqual({ packagesWithoutDeps: [], loose: [] })
  })
})
