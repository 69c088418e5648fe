import { assert, expect, test } from 'vitest'
import type { Silence } from '../alert-catalog/types.ts'
import { createIgnoreFilter } from '../alerts/routing/ignoring.ts'
import { createRisk, getRiskId, type Risk, type RiskDetails } from '../risk-catalog/risk.ts'
import { buildAcceptance, markAccepted } from './acceptance.ts'

const riskWith = (details: RiskDetails = {}) =>
  createRisk('unrecoverable-host', 'It stays down.', { cause: 'storm', subjects: ['pve1', 'pve2'], ...details })

function accept(...risks: Risk[]): Silence {
  const built = buildAcceptance(getRiskId(risks[0]!), risks, [])
  assert(built.ok)
  return { ...built.rule, id: 1, startsMs: 0, by: 'anna', comment: '' }
}

test.each<[string, RiskDetails, true | undefined]>([
  ['stays accepted if it concerns fewer hosts', { subjects: ['pve2'] }, true],
  ['stays accepted if it becomes milder', { severity: 'info' }, true],
  ['returns for another host', { subjects: ['pve2', 'pve3'] }, undefined],
  ['returns for another cause', { cause: 'alone' }, undefined],
  ['returns if it becomes graver', { severity: 'critical' }, undefined],
])('an accepted risk %s', (_, details, expected) => {
  expect(markAccepted([riskWith(details)], [accept(riskWith())])[0]?.isAccepted).toBe(expected)
})

test('a risk cannot be accepted twice, or before it is listed', () => {
  const id = getRiskId(riskWith())
  expect(buildAcceptance(id, [riskWith()], [accept(riskWith())])).toMatchObject({ code: 'already-ignored' })
  expect(buildAcceptance(id, [], [])).toMatchObject({ code: 'unknown-risk' })
})

test('accepting a risk ignores its own alerts and no others', () => {
  const labels = (device: string, outlet: string) => ({ alertname: 'OutletStaysOff', device, outlet })
  const rule = accept(riskWith({ alerts: [labels('a', '1')] }), riskWith({ alerts: [labels('b', '2')] }))
  const isIgnored = createIgnoreFilter([rule, accept(riskWith())])
  expect([labels('a', '1'), labels('b', '2'), labels('a', '2')].map(isIgnored)).toEqual([true, true, false])
})
