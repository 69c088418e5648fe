import { expect, test } from 'vitest'
import { buildClusterViews, guest, task, timedReading } from '../../../../test/support/core/cluster/lab.ts'
import { MissingGuests } from './missing-guests.ts'

/** Returns the statuses of the guests after guest 101 has been left out of the lists for some seconds. */
function listAfter(seconds: number, tasks = []) {
  const [kept, gone] = [guest(100, 'pve1'), guest(101, 'pve1')]
  const missing = new MissingGuests()
  missing.follow(timedReading({ guests: [kept, gone] }, seconds + 10), tasks)
  for (const ageS of [seconds, 0]) missing.follow(timedReading({ guests: [kept] }, ageS), tasks)
  const { views } = missing.complete(buildClusterViews({ guests: [kept] }))
  return views.pve1.resources.value.guests.map(({ status }) => status)
}

test('a guest that leaves the list is unknown for two minutes, unless it was destroyed', () => {
  expect(listAfter(110)).toEqual(['running', 'unknown'])
  expect(listAfter(130)).toEqual(['running'])
  expect(listAfter(10, [task('qmdestroy', 'pve1', '101')])).toEqual(['running'])
})

test('a guest that was known before a restart of the watchdog is unknown too if the first list lacks it', () => {
  const kept = guest(100, 'pve1')
  const missing = new MissingGuests([kept, { id: 'lxc/101', node: 'pve1', name: 'wiki' }])
  const list = (ageS: number) => {
    missing.follow(timedReading({ guests: [kept] }, ageS))
    return missing.complete(buildClusterViews({ guests: [kept] })).views.pve1.resources.value.guests
  }
  expect(list(130)).toMatchObject([kept, { vmid: 101, type: 'lxc', name: 'wiki', status: 'unknown' }])
  expect(list(0)).toEqual([kept])
})
