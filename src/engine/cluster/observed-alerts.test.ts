import { expect, test } from 'vitest'
import { ahead, MINUTE } from '../../../test/faces/clock.ts'
import { AlertConditionReporter } from './observed-alerts.ts'

test.each([
  ['words after a minute', 'It has been 90 % full and read-only for 5 min.', 1],
  ['figures after an hour', 'It has been 99 % full for 5 min.', 60],
  ['age at no time', 'It has been 90 % full for 1 h 5 min.', undefined],
])('a firing alert takes over its new %s', (_, sentence, expectedMinute) => {
  const finding = { name: 'PveStorageFull', subject: 'home/nas', holds: true } as const
  const raised = { holds: true, sentence: 'It has been 90 % full for 5 min.' }
  const dispatchedMinutes: number[] = []
  let minute = 0
  const reporter = new AlertConditionReporter({
    alerts: () => ({ 'PveStorageFull/home/nas': { ...finding, state: 'firing', raised } }),
    clock: { now: () => ahead(minute * MINUTE) },
    dispatch: () => dispatchedMinutes.push(minute),
  } as never)
  reporter.reportFindings([{ ...finding, ...raised }], [])
  for (; minute < 90; minute += 0.5) reporter.reportFindings([{ ...finding, sentence }], reporter.open())
  expect(dispatchedMinutes[1]).toBe(expectedMinute)
})

test('a further fault of a firing alert is passed on once it has been found for five minutes without a break', () => {
  const finding = { name: 'PveCephWarning', subject: 'home', holds: true, sentence: 'Ceph warns.' } as const
  const raised = { ...finding, facts: { extent: ['OLD'] } }
  const risesAt: number[] = []
  let minute = 0
  const reporter = new AlertConditionReporter({
    alerts: () => ({ 'PveCephWarning/home': { ...finding, state: 'firing', raised } }),
    clock: { now: () => ahead(minute * MINUTE) },
    dispatch: ({ facts }) => facts.extent.includes('NEW') && risesAt.push(minute),
  } as never)
  for (; minute < 12; minute += 1) {
    const extent = minute === 4 ? ['OLD'] : ['OLD', 'NEW']
    reporter.reportFindings([{ ...finding, facts: { extent } }], reporter.open())
  }
  expect(risesAt[0]).toBe(10)
})
