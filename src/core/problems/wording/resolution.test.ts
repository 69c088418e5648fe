import { expect, test } from 'vitest'
import { MINUTE, NOON } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import {
  buildClusterViews,
  buildGuestConfig,
  guest,
  type TestClusterSpec,
} from '../../../../test/support/core/cluster/lab.ts'
import { buildClusterModel } from '../../cluster/model.ts'
import { addMs } from '../../time.ts'
import { assignAlertToCause } from '../grouping/causes.ts'
import type { ProblemRecord } from '../grouping/record.ts'
import { isAwaitingGuests } from '../grouping/settling.ts'
import type { Cause, ProblemContext } from '../grouping/types.ts'
import type { ProblemAlert } from '../types.ts'
import { buildResolutionSummary, withoutReturnedGuests } from './resolution.ts'

const CAUSE: Cause = {
  ...{ id: 'host/pve1', kind: 'host', severity: 'critical', planned: false, title: 'pve1 is down' },
  ...{ host: 'pve1', hosts: ['pve1'], cluster: 'home', sinceMs: NOON.wallMs - 30 * MINUTE },
}
const GUESTS = ['home/qemu/100']
const goneFor = (minutes: number): ProblemRecord => ({
  ...{ key: 1, cause: CAUSE, members: [], guests: GUESTS, channels: {} },
  goneMs: NOON.wallMs - minutes * MINUTE,
})
const siteWith = (spec: TestClusterSpec): ProblemContext => ({
  ...{ state: healthySiteState(), now: NOON, previousGuestsByCause: { [CAUSE.id]: GUESTS } },
  clusters: [buildClusterModel(buildClusterViews({ ...spec, now: NOON }), NOON)],
})
const withStatus = (status: string) => ({
  guests: [guest(100, 'pve1', { status })],
  configs: { 'qemu/100': buildGuestConfig() },
})

test.each([
  ['is stopped', withStatus('stopped'), ', but g100 (100) is still down', 'g100 (100) is down'],
  ['has no status', withStatus('unknown'), ', but g100 (100) is not known to be running', 'g100 (100) may be down'],
  ['cannot be read', { nodes: [] }, '', 'The state of its guests is unknown'],
])('the end of an outage waits for a guest that %s, and is then no all-clear', (_, spec, suffix, line) => {
  const site = siteWith(spec)
  expect([4, 5].map((minutes) => isAwaitingGuests(site, goneFor(minutes), []))).toEqual([true, false])
  const summary = buildResolutionSummary(site, goneFor(5), [])
  expect(summary).toMatchObject({
    title: `pve1 is back after 25 min${suffix}`,
    isClean: false,
  })
  expect([...(summary.calledDown?.sentences ?? []), ...(summary.stillOpen ?? [])]).toEqual([line])
})

test('the guests are back when their records have ended, however long before that they were listed as running', () => {
  const site = siteWith({ guests: [guest(100, 'pve2')] })
  const backMs = NOON.wallMs - 2 * MINUTE
  const summary = buildResolutionSummary(site, { ...goneFor(9), downEndsMs: { 'guest/home/qemu/100': backMs } }, [])
  expect(summary).toMatchObject({ title: 'pve1 is back after 21 min', overMs: backMs, guests: { back: 1, backMs } })
  expect(summary.lines.at(-1)).toBe('Its guest is running again after 28 min.')
})

test('a dead host does not explain the crash of a guest long after HA has moved it', () => {
  const site = siteWith({ guests: [guest(100, 'pve2', { status: 'stopped' })] })
  const labels = { alertname: 'PveGuestDown', cluster: 'home', guest: 'qemu/100' }
  const causeAfter = (minutes: number) => {
    const alert = {
      name: labels.alertname,
      labels,
      text: { finding: '' },
      severity: 'critical',
      startsMs: CAUSE.sinceMs + minutes * MINUTE,
    }
    return assignAlertToCause(site, alert as unknown as ProblemAlert, [CAUSE])?.cause.id
  }
  expect([causeAfter(3), causeAfter(25)]).toEqual(['host/pve1', undefined])
})

test('the ending in dry-run takes the return of a host from its outage, as the record does, even if it is noticed later', () => {
  const site = siteWith({})
  const recoveredAt = addMs(NOON, -5_000)
  const outage = { id: 'o', startedAt: NOON, verdict: 'down', cycles: 0, wouldCycles: 1, recoveredAt } as const
  const state = { ...site.state, hosts: { pve1: { host: 'pve1', cycleTimes: [], outage } } }
  const cause = { ...CAUSE, wouldCycleMs: recoveredAt.wallMs - 10 * MINUTE }
  expect(buildResolutionSummary({ ...site, state }, { ...goneFor(0), cause }, []).lines[0]).toContain('needless')
})

test.each([
  ['running', true],
  ['stopped', false],
  ['unknown', false],
])('a guest that the power failure plan gave up on counts as restored only if it runs now: %s', (status, isClean) => {
  const site = siteWith(withStatus(status))
  const guests = { 'home/qemu/100': { name: 'g100', guest: 'qemu/100', step: 'given-up' } }
  const outage = { phase: 'over', startedAt: NOON, endedAt: NOON, units: {}, hosts: {}, clusters: {}, guests }
  const state = { ...site.state, powerOutages: { outage } }
  const cause = { ...CAUSE, id: 'power', kind: 'power' }
  const summary = buildResolutionSummary({ ...site, state }, { ...goneFor(0), cause }, [])
  expect(summary.isClean).toBe(isClean)
  expect(summary.lines.some((line) => line.includes('g100 (100)'))).toBe(!isClean)
})

test('a late summary leaves out the guest that is back, and still names the one that is not', () => {
  const guests = ['home/qemu/100', 'home/qemu/101']
  const withFirst = (status: string) => ({
    ...siteWith({ guests: [guest(100, 'pve1', { status }), guest(101, 'pve1', { status: 'stopped' })] }),
    previousGuestsByCause: { [CAUSE.id]: guests },
  })
  const record = { ...goneFor(5), guests }
  const ending = buildResolutionSummary(withFirst('stopped'), record, [])
  expect(withoutReturnedGuests(withFirst('running'), { ...record, ending }).ending).toMatchObject({
    title: 'pve1 is back after 25 min',
    stillOpen: ['g101 (101) is down'],
    isClean: false,
    isQuiet: false,
  })
})
