import { expect, test } from 'vitest'
import { upgradeRow } from './upgrade.ts'

const down = [
  { id: '80', outageMs: 1 },
  { id: '81', outageMs: 5 },
]
const cancelled = { stage: 'failed', sentence: 'The restart of the guest was cancelled.' }

test.each([
  ['announced', { stage: 'announced' }, 2, { overdueIds: ['81'] }, undefined],
  ['sent', { stage: 'sent' }, 12, {}, 5],
  ['sent in vain', { stage: 'failed' }, 12, {}, 5],
  ['cancelled', cancelled, 2, { wasCancelled: true }, undefined],
])('a restart that 0.10.0 has %s gets its evidence and its outcome', (_, fields, wallMs, added, restartedOutageMs) => {
  const restart = { announcedMs: 10, outageMs: 5, ...fields }
  const row = { applications: [], down, restart, restarts: [{ wallMs }] }
  const upgraded = upgradeRow('guestApplications', row)
  expect(upgraded).toEqual({ ...row, restart: { ...restart, ...added }, restartedOutageMs })
  expect(upgradeRow('guestApplications', upgraded)).toEqual(upgraded)
})
