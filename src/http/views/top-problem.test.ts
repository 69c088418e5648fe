import { expect, test } from 'vitest'
import type { ProblemRow } from '../../api/page.ts'
import type { Status } from '../../api/status.ts'
import type { ClusterModel } from '../../core/cluster/model-types.ts'
import { findTopProblem, isUnreadable } from './top-problem.ts'

const FULL_DISK = { id: 'full-disk', kind: 'alert', cluster: 'home', tone: 'warning' }
const FAILING_DISK = { id: 'failing-disk', kind: 'alert', cluster: 'home', tone: 'critical' }
const REJECTED = { id: 'rejected', kind: 'alert', cluster: 'spare', tone: 'warning', runbook: 'pveapiunreadable' }
const SPARE_OFF = { id: 'spare-off', kind: 'host', host: 'spare', tone: 'info', planned: true }

/** Each problem serves as its own row. */
function findTopId(problems: readonly object[], unreadableClusters: readonly string[]): string | undefined {
  const status = { problems, hosts: [{ name: 'spare', verdict: 'down' }] } as unknown as Status
  return findTopProblem(problems as ProblemRow[], status, unreadableClusters)?.id
}

test('a standalone node that is off on purpose does not hide a warning about another one', () => {
  expect(findTopId([FULL_DISK, SPARE_OFF], ['spare'])).toBe('full-disk')
})

test('a node that is off on purpose comes before an old warning about itself', () => {
  expect(findTopId([{ ...FULL_DISK, cluster: 'spare' }, SPARE_OFF], ['spare'])).toBe('spare-off')
})

test('a rejected token comes before a warning about another cluster, but not before a critical problem', () => {
  expect(findTopId([FULL_DISK, REJECTED, SPARE_OFF], ['spare'])).toBe('rejected')
  expect(findTopId([FAILING_DISK, REJECTED], ['spare'])).toBe('failing-disk')
})

test.for([
  ['stale', true],
  ['no-quorum', false],
])('whether an untrusted cluster whose node is %s counts as unreadable: %s', ([viewQuality, expected]) => {
  expect(isUnreadable({ trusted: false, nodes: [{ viewQuality }] } as ClusterModel)).toBe(expected)
})
