import { describe, expect, test } from 'vitest'
import { ago } from '../../../test/faces/clock.ts'
import { buildUpsReading, type NutVariables, parseBattery } from './reading.ts'

const BASE = { ups: 'rack', at: ago(0), connection: 1 }
const read = (status: string, variables: NutVariables = {}) => buildUpsReading(BASE, status, variables)

describe('the status of a UPS', () => {
  test.each([
    ['OL', ['OL']],
    ['  ol   chrg ', ['OL', 'CHRG']],
    ['ALARM OL RB', ['ALARM', 'OL', 'RB']],
    ['OB OFF OB', ['OB', 'OFF', 'OB']],
    ['BY LB', ['BYPASS', 'LB']],
    ['OL SOMETHING-NEW', ['OL', 'SOMETHING-NEW']],
  ])('the status "%s" is split into tokens', (status, words) => {
    expect(read(status)).toMatchObject({ hearing: 'heard', status: words })
  })

  test.each(['', '  ', 'WAIT', 'FSD WAIT'])('the status "%s" means that the driver has not reported yet', (status) => {
    expect(read(status)).toMatchObject({ hearing: 'waiting', status: [] })
  })
})

describe('numeric variables', () => {
  test.each([
    ['100', 100],
    ['085.5', 85.5],
    [' 97 %', 97],
    ['99,5', 99.5],
    ['+12', 12],
    ['-1', undefined],
    ['N/A', undefined],
    ['', undefined],
    ['0x10', undefined],
    ['1e9', undefined],
    ['12 apples', undefined],
  ])('the battery charge "%s" is interpreted', (said, percent) => {
    expect(read('OL', { 'battery.charge': said }).chargePercent).toBe(percent)
  })

  test.each([
    ['3600', 3_600_000],
    ['1080.0', 1_080_000],
    ['48.0 Minutes', 2_880_000],
    ['90 s', 90_000],
    ['1h', 3_600_000],
    ['0', 0],
    ['-1', undefined],
    ['65535', undefined],
    ['00:12:00', undefined],
    ['unknown', undefined],
  ])('the runtime "%s" is interpreted', (said, ms) => {
    expect(read('OL', { 'battery.runtime': said }).runtimeMs).toBe(ms)
  })
})

describe('the last self-test', () => {
  test.each([
    'Done and error',
    'done and warning',
    'FAIL',
    'Battery failed',
    '10s test failed',
    'Failed;Source: Internal',
    'Bad battery pack: replace',
    'UPS Internal Failure',
    'Change Battery',
  ])('the self-test result "%s" is a failure', (result) => {
    expect(read('OL', { 'ups.test.result': result }).testFailed).toBe(result)
  })

  test.each(['BT', 'NG', 'WN'])('the APC self-test code "%s" is a failure with an explanation', (result) => {
    expect(read('OL', { 'ups.test.result': result }).testFailed).toMatch(new RegExp(`^[a-z].+ \\(${result}\\)$`))
  })

  test.each([
    'Done and passed',
    'OK',
    'NO',
    'IP',
    'Passed, no errors',
    'In progress',
    'TestInProgress',
    'No test initiated',
    'Aborted',
    'Refused',
    'Not supported',
    'Impossible to test',
    '',
  ])('the self-test result "%s" is not a failure', (result) => {
    expect(read('OL', { 'ups.test.result': result }).testFailed).toBeUndefined()
  })
})

test('a UPS alarm is reported as one line of limited length', () => {
  const alarm = read('ALARM OL', { 'ups.alarm': `Replace\nbattery! ${'x'.repeat(400)}` }).alarm
  expect(alarm).toMatch(/^Replace battery! x+…$/)
  expect(alarm).toHaveLength(200)
})

test.each([
  ['battery.charge', '255', 'chargePercent'],
  ['battery.charge', '120', 'chargePercent'],
  ['battery.charge.low', '345.6', 'lowChargePercent'],
  ['battery.runtime', '59940', 'runtimeMs'],
  ['battery.runtime.low', '7200.00', 'lowRuntimeMs'],
  ['ups.load', '255', 'loadPercent'],
  ['ups.realpower', '65535', 'watts'],
  ['ups.realpower.nominal', '0', 'nominalWatts'],
  ['input.voltage', '2320.00', 'inputVolts'],
  ['ups.alarm', '0', 'alarm'],
  ['ups.alarm', 'No alarms', 'alarm'],
] as const)('%s is unknown if a UPS reports %s', (name, value, field) => {
  expect(read('OL', { [name]: value })[field]).toBeUndefined()
})

test('a power of 0 W under load is replaced by an estimate', () => {
  expect(read('OL', { 'ups.realpower': '0', 'ups.load': '25', 'ups.realpower.nominal': '400' }).watts).toBe(100)
})

test('an impossible charge is not offered to setup', () => {
  expect(parseBattery({ 'battery.charge': '255', 'battery.runtime': '600' })).toEqual({ runtimeMs: 600_000 })
})
