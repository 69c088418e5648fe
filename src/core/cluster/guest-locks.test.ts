import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW, NOW_S, task, timedReading } from '../../../test/support/core/cluster/lab.ts'
import { adviseOnLocks, isLockInUse } from './guest-locks.ts'
import { buildClusterModel } from './model.ts'

test.each([
  ['backup', 'its node’s backup job', true, { tasks: [task('vzdump', 'pve1')] }],
  ['backup', 'another node’s backup job', false, { tasks: [task('vzdump', 'pve2')] }],
  ['backup', 'the backup of another guest', false, { tasks: [task('vzdump', 'pve1', '101')] }],
  ['backup', 'a backup that has ended', false, { tasks: [task('vzdump', 'pve1', '100', { endS: NOW_S })] }],
  ['backup', 'an outdated list of tasks', true, { view: { tasks: timedReading([], 3_600) } }],
  ['snapshot', 'its snapshot', true, { tasks: [task('qmsnapshot', 'pve1', '100')] }],
  ['snapshot', 'an open console', false, { tasks: [task('vncproxy', 'pve1', '100')] }],
  ['migrate', 'its migration from another node', true, { tasks: [task('qmigrate', 'pve2', '100')] }],
  ['clone', 'the cloning of a VM', true, { tasks: [task('qmclone', 'pve2', '900')] }],
  ['create', 'the cloning of a container', true, { tasks: [task('vzclone', 'pve1', '900')] }],
])('a %s lock with %s is in use: %s', (lock, _, isInUse, spec) => {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { lock })], ...spec }), NOW)
  expect(isLockInUse(model.guests[0], model)).toBe(isInUse)
})

test.each([
  ['a lock that a backup has left', 'backup', [], ' If nothing is using the lock, run `qm unlock 100`.'],
  ['the lock of a running backup', 'backup', [task('vzdump', 'pve1')], ''],
  ['the lock of a hibernated VM', 'suspended', [], ''],
])('only a leftover lock gets the command that removes it: %s', (_, lock, tasks, advice) => {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { lock })], tasks }), NOW)
  expect(adviseOnLocks(model.guests, model)).toBe(advice)
})
