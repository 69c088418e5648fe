import { expect, test } from 'vitest'
import { buildClusterViews, guest, NOW, NOW_S, task } from '../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../cluster/model.ts'
import { getNodeTimes } from '../cluster/node-times.ts'
import { type Counters, followCounters, mayHaveBeenChanged } from './changed-guests.ts'

const always = (minute: number) => minute
const until = (last: number) => (minute: number) => Math.min(minute, last)
const never = () => 0

/** `sent` and `written` return a counter for each minute of a boot. Returns the first minute with a sign of life. */
function findActiveMinute(type, sent, written): number | undefined {
  let before: Counters | undefined
  for (let minute = 1; minute <= 60; minute += 1) {
    const row = { uptimeS: minute * 60, netOutBytes: sent(minute), diskWriteBytes: written(minute) }
    const { counters, isActive } = followCounters(before, { type, row })
    if (isActive) return minute
    before = counters
  }
  return undefined
}

test.each([
  ['a VM that sends and writes after its boot is active', 'qemu', always, always, 8],
  ['a container only has to send', 'lxc', always, never, 8],
  ['a silent container is not active', 'lxc', until(2), always, undefined],
  ['a VM that sticks after five minutes is not active', 'qemu', until(5), until(5), undefined],
  ['a VM that keeps trying to boot from the network is not active', 'qemu', always, never, undefined],
  ['a VM that checks its file system is not active', 'qemu', never, always, undefined],
  ['a row without writes does not make the next one a write', 'qemu', always, (at) => (at === 7 ? 0 : 5), undefined],
  ['an early packet and a late write do not add up', 'qemu', until(9), (at) => (at < 40 ? 1 : 2), undefined],
])('%s', (_, type, sent, written, minute) => {
  expect(findActiveMinute(type, sent, written)).toBe(minute)
})

const WATCHDOG = 'watchdog@pve!main'
const toModel = (tasks) => buildClusterModel(buildClusterViews({ guests: [guest(100, 'pve1')], tasks }), NOW)
const start = (startS: number, by = 'root@pam') =>
  task('qmstart', 'pve1', '100', { startS, endS: startS, status: 'OK', by })
const { bootedS } = getNodeTimes(toModel([]), 'pve1')

test.each([
  ['its owner has started it', true, NOW_S - 600, [start(NOW_S - 610)]],
  ['the watchdog has started it', false, NOW_S - 600, [start(NOW_S - 590, WATCHDOG)]],
  ['its owner’s start came before the failure', false, NOW_S - 600, [start(NOW_S - 900)]],
  ['it has started with its node', false, bootedS, [start(bootedS + 60)]],
  [
    'a late bulk start has started it',
    false,
    bootedS,
    [start(NOW_S - 600), task('startall', 'pve1', '', { startS: NOW_S - 700 })],
  ],
])('whether a guest may have been changed after a failure if %s is %s', (_, expected, sinceS, tasks) => {
  const model = { ...toModel(tasks), authId: WATCHDOG }
  expect(mayHaveBeenChanged(model.guests[0], { sinceS, kinds: ['ping'] }, model)).toBe(expected)
})
