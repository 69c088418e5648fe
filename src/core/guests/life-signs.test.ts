import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW, NOW_S } from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { EMPTY_APPLICATION_RECORD } from '../state/features/applications.ts'
import { addMs } from '../time.ts'
import { inferSignWait, listApplicationSigns } from './life-signs.ts'

/** The times of the VM's last sign of life, its failure and its start are in minutes before now. */
function isAwaited({ sign = 600, failure, start, isReported = false, pausedS = undefined }) {
  const model = buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1', { uptimeS: start * 60 })] }), NOW)
  const state = {
    guestRecords: { 'home/qemu/100': { signs: { kinds: ['agent'], atS: NOW_S - sign * 60, pausedS } } },
    alerts: { 'PveGuestStuck/home/qemu/100': { raised: { holds: isReported } } },
  }
  return inferSignWait(state, model, 'qemu/100', { node: 'pve1', failedS: NOW_S - failure * 60 }) !== undefined
}

test('a follower waits for a silent VM for 16 minutes after its start', () => {
  expect([1, 15, 17].map((start) => isAwaited({ failure: start + 1, start }))).toEqual([true, true, false])
})

test('a follower keeps waiting for a VM that the leader has reported as stuck', () => {
  expect(isAwaited({ failure: 61, start: 60, isReported: true })).toBe(true)
})

test('a follower that notices a failure late accepts a sign that the leader has seen since the start', () => {
  expect([6, 4].map((sign) => isAwaited({ start: 5, sign, failure: 3 }))).toEqual([true, false])
})

test('a follower does not wait for a VM that is restarted long after its failure', () => {
  expect(isAwaited({ failure: 60, start: 1 })).toBe(false)
})

test('a follower keeps waiting while the leader has paused the wait', () => {
  expect(isAwaited({ failure: 61, start: 60, pausedS: NOW_S - 55 * 60 })).toBe(true)
})

test.each([
  ['after the boot', ['application'], 40_000, 40_000],
  ['before the boot', [], 20_000, 40_000],
  ['before the failure', [], 40_000, 20_000],
])('a reply from %s shows the signs of life %j', (_, signs, uptimeMs, waitedMs) => {
  const watched = {
    policy: { checks: [{ id: '80', path: '/', choice: 'ring' }] },
    record: EMPTY_APPLICATION_RECORD,
    observations: { checkedAt: addMs(NOW, -30_000), health: { 80: { reply: { outcome: 'answered' } } } },
    uptimeMs,
    now: NOW,
  }
  expect(listApplicationSigns(watched, waitedMs)).toEqual(signs)
})
