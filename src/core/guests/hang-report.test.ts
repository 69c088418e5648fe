import { expect, test } from 'vitest'
import { NOW } from '../../../test/support/core/cluster/lab.ts'
import { EMPTY_APPLICATION_RECORD } from '../state/features/applications.ts'
import { addMs, HOUR_MS, MINUTE_MS } from '../time.ts'
import { findReportableHang } from './hang-report.ts'

test.each([
  [4, 'failed', 'of-process'],
  [3.5, 'failed', undefined],
  [4, 'answered', undefined],
])('after %f minutes without its monitor, a VM whose application has %s has the hang %s', (minutes, outcome, hang) => {
  const unresponsiveSince = addMs(NOW, -minutes * MINUTE_MS)
  const monitor = { observations: { sample: { state: 'unresponsive' }, sampledAt: NOW, unresponsiveSince } }
  const applications = {
    policy: { checks: [{ id: '80', path: '/', choice: 'ring' }] },
    record: EMPTY_APPLICATION_RECORD,
    observations: { checkedAt: addMs(NOW, -30_000), health: { 80: { reply: { outcome } } } },
    uptimeMs: HOUR_MS,
    now: NOW,
  }
  expect(findReportableHang({}, monitor, applications, {})).toBe(hang)
})
