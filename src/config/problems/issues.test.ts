import { expect, it } from 'vitest'
import { z } from 'zod'
import { issueProblems } from './issues.ts'
import { VariableOrigins } from './origins.ts'

/** Returns the problems of `data`, and how often the schema issues were accessed to find them. */
function checked(schema: z.ZodType, data: unknown) {
  let looks = 0
  const get = (issue: object, key: PropertyKey) => {
    looks += 1
    return Reflect.get(issue, key)
  }
  const issues = (schema.safeParse(data).error?.issues ?? []).map((issue) => new Proxy<typeof issue>(issue, { get }))
  const problems = issueProblems(issues, data, { origins: new VariableOrigins() }, () => ({}))
  return { problems, looks }
}

it('ten times as many values out of range take ten times the work', () => {
  const ports = (count: number) => checked(z.array(z.number().min(1)), Array(count).fill(0))
  const many = ports(1_000)
  expect(many.problems).toHaveLength(1_000)
  expect(many.looks).toBeLessThanOrEqual(12 * ports(100).looks)
})

it('a string in place of a list is not also reported as too long', () => {
  const { problems } = checked(z.array(z.array(z.number()).max(1)), ['text', [1, 2]])
  expect(problems.map(({ path }) => path)).toEqual(['[0]', '[1]'])
})
