import { expect, test } from 'vitest'
import { listMilestoneKeys } from './news.ts'

const BOOT_MS = 1_000_000
const CALLS = [{ kind: 'failure', failureMs: 0 }]

test.each([
  ['is news if the owner was called before its boot', CALLS, BOOT_MS - 1, ['stuck']],
  ['is no news after a post during its boot', CALLS, BOOT_MS + 1, []],
  ['is left to the ring if the owner has not been called', undefined, BOOT_MS - 1, []],
])('a stuck VM %s', (_, calls, postedMs, keys) => {
  const cause = { kind: 'host' }
  const members = [{ alert: { name: 'PveGuestStuck', status: 'firing', downMs: BOOT_MS } }]
  expect(listMilestoneKeys({ cause, members, record: { cause, members, calls } }, true, postedMs)).toEqual(keys)
})
