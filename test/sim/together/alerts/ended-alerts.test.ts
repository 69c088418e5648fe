import { expect, test } from 'vitest'
import { backupLogLines } from '../../../../src/lab/world/cluster/tasks.ts'
import { INSIDE, open } from '../guest-night.ts'

test('a backup failure and an OOM kill that have ended are not raised again after a restart', async () => {
  const night = await open(INSIDE)
  const listRaised = () =>
    night.site.diary.filter((line) => /trouble-observed.*(last backup job|OOM killer)/.test(line))
  night.addTask({ type: 'vzdump', id: '', finalStatus: "could not activate storage 'local'" })
  night.act('guest-oom', { guest: 'minecraft' })
  await night.wait(2)
  night.addTask({ type: 'vzdump', id: '', lines: backupLogLines(['wiki', 'postgres'].map(night.guest), false) })
  await night.wait(11)
  expect(night.messages()).toMatch(/no longer failing.*minecraft.*running again/s)
  night.pushTasksOutOfList()
  night.crash()
  await night.wait(5)
  expect(listRaised()).toHaveLength(2)
})
