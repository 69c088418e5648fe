import { expect, it } from 'vitest'
import { z } from 'zod'
import { issuesToProblems } from './issues.ts'
import { VariableOrigins } from './origins.ts'

/** Returns the problems of `data`, and how often the schema issues were accessed to find them. */
function checked(schema: z.ZodType, data: unknown) {
  let devicePolls = 0
  const get = (issue: object, key: PropertyKey) => {
    devicePolls += 1
    return Reflect.get(issue, key)
  }
  const issues = (schema.safeParse(data).error?.issues ?? []).map((issue) => new Proxy<typeof issue>(issue, { get }))
  const problems = issuesToProblems(issues, data, { origins: new VariableOrigins() }, () => ({}))
  return { problems, devicePolls }
}

it('ten times as many values out of range take ten times the work', () => {
  const ports = (count: number) => checked(z.array(z.number().min(1)), Array(count).fill(0))
  const many = ports(1_000)
  expect(many.problems).toHaveLength(1_000)
  expect(many.devicePolls).toBeLessThanOrEqual(12 * ports(100).devicePolls)
})

it('a string in place of a list is not also reported as too long', () => {
  const { problems } = checked(z.array(z.array(z.number()).max(1)), ['text', [1, 2]])
  expect(problems.map(({ path }) => path)).toEqual(['[0]', '[1]'])
})
