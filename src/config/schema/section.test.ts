import { expect, it } from 'vitest'
import { z } from 'zod'
import { duration } from '../values.ts'
import { section } from './section.ts'

const schema = section({ waitMs: duration(1000).prefault('5s'), goOn: z.boolean().optional() }, { goOn: 'continue' })

it('a section maps keys to fields, applies defaults and omits absent values', () => {
  expect(schema.parse({ wait: '1m', continue: false })).toStrictEqual({ waitMs: 60_000, goOn: false })
  expect(schema.prefault({}).parse(undefined)).toStrictEqual({ waitMs: 5000 })
})

it('a section does not accept a field name as a key', () => {
  expect(schema.safeParse({ waitMs: '1m' }).error?.issues).toMatchObject([{ keys: ['waitMs'] }])
})

it('a value out of range does not hide a broken rule of its section', () => {
  const ruled = schema.refine(({ goOn }) => goOn !== true, { path: ['continue'] })
  const issues = ruled.safeParse({ wait: '1ms', continue: true }).error?.issues
  expect(issues?.map(({ path }) => path)).toEqual([['wait'], ['continue']])
})

it('two fields of a section cannot share a key', () => {
  expect(() => section({ wait: z.boolean(), waitMs: duration() })).toThrow('same key')
})
