import { expect, test } from 'vitest'
import { z } from 'zod'
import { listSchemaBreaks } from './schema-breaks.ts'

const CODE = z.enum(['a', 'b'])
const nest = (fields: z.ZodRawShape) => z.record(z.string(), z.array(z.object(fields)).nullable())

test.each([
  ['a new enum value', { code: z.enum(['a', 'b', 'c']) }, 'may be c'],
  ['an enum that became a string', { code: z.string() }, 'may be anything'],
  ['a field that became optional', { code: CODE.optional() }, 'may be missing'],
  ['a field that became nullable', { code: CODE.nullable() }, 'has another type'],
  ['a removed field', {}, 'was removed'],
])('%s breaks an older reader', (_title, fields, text) => {
  expect(listSchemaBreaks(nest(fields), nest({ code: CODE }), 'reply')).toContain(`reply[][].code ${text}`)
})

test('a new field and fewer enum values break no older reader', () => {
  expect(listSchemaBreaks(nest({ code: z.literal('a'), more: CODE }), nest({ code: CODE }), 'reply')).toEqual([])
})
