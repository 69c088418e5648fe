import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { buildReplicationJob, NOW_S } from '../../../../test/support/core/cluster/lab.ts'
import { replication } from './replication.ts'

test.each([
  ['sat *-1..7 15:00', 30 * 24, false],
  ['yearly', 300 * 24, false],
  ['*-05', 20 * 24, false],
  ['mon..fri 7..18:00/15', 60, false],
  ['mon..fri 7..18:00/15', 8 * 24, true],
  ['2,22:30', 61, true],
  ['0..3', 4, true],
  [undefined, 1.1, true],
  ['2015-10-21', 9_000, false],
])('a replication with the schedule %s that last ran %s hours ago is overdue: %s', (schedule, hours, isOverdue) => {
  const job = buildReplicationJob('100-0', 'pve1', { schedule, lastSyncS: NOW_S - hours * 3_600, nextSyncS: 0 })
  expect(evaluateCheck(replication, { cluster: { replication: [job] } }).failing).toHaveLength(Number(isOverdue))
})

test.each([
  ['its node has been copying for 23 hours', [], {}],
  ['its node has been copying for 25 hours', ['100-0', '101-0'], { lastTryS: NOW_S - 25 * 3_600 }],
  ['the copy has died', ['100-0', '101-0'], { isRunning: undefined }],
  ['only another node is copying', ['101-0'], { source: 'pve3' }],
  ['a later run of another job takes long', ['100-0'], { lastSyncS: NOW_S - 24 * 3_600 }],
])('if a first replication waits and %s, the overdue jobs are %j', (_, overdue, fields) => {
  const first = { lastSyncS: 0, lastTryS: 0, nextSyncS: 900 }
  const jobs = [
    buildReplicationJob('100-0', 'pve1', { ...first, isRunning: true, lastTryS: NOW_S - 23 * 3_600, ...fields }),
    buildReplicationJob('101-0', 'pve1', first),
  ]
  const { failing } = evaluateCheck(replication, { cluster: { replication: jobs } })
  expect(failing).toEqual(overdue.map((id) => `PveReplicationStale home/${id}`))
})
