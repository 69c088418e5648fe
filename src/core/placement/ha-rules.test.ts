import { expect, test } from 'vitest'
import { compileHaRules, getNodeLimits, isNodeAllowed, NO_CONSTRAINTS, selectPreferredNodes } from './ha-rules.ts'

const NODES = ['pve1', 'pve2', 'pve3']
const RULE = { rule: 'r', type: 'node-affinity', resources: 'vm:100,vm:1000', nodes: 'pve1:2,pve2', strict: 1 }
const RESOURCES = [{ sid: 'vm:100' }, { sid: 'vm:101' }]

const compile = (rules: readonly object[], sid = 'vm:100') =>
  compileHaRules({ resources: RESOURCES, rules }).get(sid) ?? NO_CONSTRAINTS
const listAllowed = (...rules: object[]) => NODES.filter((node) => isNodeAllowed(getNodeLimits(compile(rules)), node))

test('only an active strict HA rule restricts a guest', () => {
  const others = [
    { ...RULE, strict: 0 },
    { ...RULE, disable: 1 },
    { ...RULE, errors: {} },
  ]
  expect(listAllowed(...others)).toEqual(NODES)
  expect(listAllowed(...others, RULE)).toEqual(['pve1', 'pve2'])
  expect(listAllowed({ ...RULE, affinity: 'positive', digest: 'x', order: 1, comment: 'c' })).toEqual(['pve1', 'pve2'])
})

test('a negative node affinity rule forbids its nodes if it is strict, and otherwise leaves them for last', () => {
  const rule = { ...RULE, affinity: 'negative', nodes: 'pve1,pve2' }
  expect(listAllowed(rule)).toEqual(['pve3'])
  expect(selectPreferredNodes(compile([rule]), ['pve1', 'pve2'])).toEqual([])
  const lenient = { ...rule, strict: 0 }
  expect(listAllowed(lenient)).toEqual(NODES)
  expect(selectPreferredNodes(compile([lenient]), NODES)).toEqual(['pve3'])
  expect(selectPreferredNodes(compile([lenient]), ['pve1', 'pve2'])).toEqual(['pve1', 'pve2'])
})

test.each([
  [{ type: 'rack-affinity' }, 'type: rack-affinity'],
  [{ affinity: 'spread' }, 'affinity: spread'],
  [{ strict: 'soft' }, 'strict: soft'],
  [{ nodes: '@rack1' }, 'nodes: @rack1'],
  [{ invert: 1 }, 'invert: 1'],
  [{ type: 'resource-affinity', affinity: 'negative' }, 'nodes: pve1:2,pve2'],
])('an HA rule with %o is not understood, and affects only its own resources', (change, setting) => {
  const rules = [{ ...RULE, ...change }]
  expect(compile(rules).unknownRuleReason).toContain(`"${setting}" in the HA rule r`)
  expect(compile(rules, 'vm:101').unknownRuleReason).toBeUndefined()
  expect(compile([{ ...rules[0], disable: 1 }]).unknownRuleReason).toBeUndefined()
})

test('an unknown HA rule also affects the partners of its resources, and all resources if it names none', () => {
  const together = { rule: 't', type: 'resource-affinity', affinity: 'positive', resources: 'vm:100,vm:101' }
  expect(compile([{ ...RULE, invert: 1 }, together], 'vm:101').unknownRuleReason).toBeDefined()
  expect(compile([{ rule: 'n', type: 'new' }], 'vm:101').unknownRuleReason).toBeDefined()
})
