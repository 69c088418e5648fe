import { expect, test } from 'vitest'
import { FakeDaemon } from '../../../test/faces/fake-daemon.ts'
import { powerCyclingState } from '../../../test/faces/situation.ts'
import { buildHostReport } from '../../http/views/hosts.ts'
import type { HostReport } from '../status.ts'
import { describeHostPower } from './explain.ts'
import { describePowerRequests } from './power.ts'

const report = buildHostReport(new FakeDaemon(powerCyclingState()), 'pve2') as HostReport
const describePower = (host: Partial<HostReport['host']>) =>
  describeHostPower({ ...report, host: { ...report.host, ...host } }).join('\n')

test('the cycles of an outage are counted only while the host is down, and only if there were any', () => {
  const { outage } = report.host
  expect(describePower({})).toContain('2 of 5 power cycles in this outage')
  expect(describePower({ verdict: 'up', failures: 0 })).not.toContain('outage')
  expect(describePower({ outage: outage && { ...outage, cycles: 0 } })).not.toContain('outage')
})

test('the last reading of an outlet whose device is not responding is marked as old', () => {
  const outlets = report.host.outlets.map((outlet) => ({ ...outlet, state: 'on' as const, watts: 95, stale: true }))
  expect(describePower({ outlets })).toMatch(/^strip\/1 {2}was on {2}its device is not responding/)
})

test('the request for a manual cycle has no timer beside that of the cycle', () => {
  const at = '2027-01-15T08:00:00.000Z'
  const times = { made: { at, agoMs: 0 }, ends: { at, inMs: 3_600_000 }, renewed: false }
  const request = { id: 'r1', target: 'pve2', purpose: 'operator', by: 'anna', reason: '', goal: 'cycle' } as const
  expect(describePowerRequests([{ ...request, ...times, blocks: [] }])).toEqual([
    'pve2: power cycle (requested by anna)',
  ])
})
