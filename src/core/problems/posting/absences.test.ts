import { expect, test } from 'vitest'
import { MINUTE_MS } from '../../time.ts'
import { followSleep } from './absences.ts'

const member = (role: string, alert: object) => ({ role, alert: { status: 'firing', startsMs: 0, ...alert } })
const NAS = member('cause', {
  name: 'PveStorageInactive',
  stake: 'protection',
  labels: { storage: 'nas' },
  serverAbsence: 'unusual',
})

test('a NAS that may be asleep silences its problem only while nothing else is wrong', () => {
  const mayBeAsleep = (...members: object[]) => followSleep({ members, nowMs: 15 * MINUTE_MS }).mayBeAsleep
  const backup = { name: 'PveBackupFailed', labels: { guest: 'qemu/100' } }
  expect(mayBeAsleep(NAS)).toBe(true)
  expect(mayBeAsleep(NAS, member('effect', backup))).toBe(false)
  expect(mayBeAsleep(NAS, member('effect', { ...backup, status: 'resolved' }))).toBe(true)
})
