import type { UpsHearing, UpsReading } from '../core/state/features/ups-site.ts'
import type { NutFailure } from './protocol.ts'

/** The variables of one UPS by their names, such as `ups.status`. */
export type NutVariables = Readonly<Record<string, string>>

const HEARINGS: Readonly<Record<NutFailure, UpsHearing>> = {
  unreachable: 'unreachable',
  timeout: 'unreachable',
  tls: 'refused',
  broken: 'broken',
  'access-denied': 'refused',
  'unknown-ups': 'unknown-ups',
  'data-stale': 'stale',
  'driver-not-connected': 'driver-gone',
  'not-supported': 'refused',
  refused: 'broken',
}

export function hearingOf(code: NutFailure): UpsHearing {
  return HEARINGS[code]
}

/** `BY` is bypass in one old driver (metasys). */
const SAME: Readonly<Record<string, string>> = { BY: 'BYPASS' }
const MAX_TEXT = 200

/** What the variables of a UPS say. A number that is none is left out. */
export function readingOf(
  base: Pick<UpsReading, 'ups' | 'at' | 'connection'>,
  status: string,
  variables: NutVariables,
): UpsReading {
  const tokens = status
    .toUpperCase()
    .split(/\s+/)
    .filter((token) => token !== '' && token !== 'WAIT')
    .map((token) => SAME[token] ?? token)
  // upsd says WAIT until it has heard the driver; a driver that cannot read its UPS leaves the status empty.
  if (tokens.length === 0 || (/\bWAIT\b/i.test(status) && !tokens.includes('OL') && !tokens.includes('OB'))) {
    return { ...base, hearing: 'waiting', status: [], sentence: 'Its driver has not reported a status yet.' }
  }
  const nominalWatts = amount(variables['ups.realpower.nominal'], WATTS)
  const loadPercent = amount(variables['ups.load'], PERCENT)
  const reported = amount(variables['ups.realpower'], WATTS)
  const reckoned =
    nominalWatts === undefined || loadPercent === undefined ? undefined : (nominalWatts * loadPercent) / 100
  return {
    ...base,
    hearing: 'heard',
    status: tokens,
    chargePercent: amount(variables['battery.charge'], PERCENT),
    lowChargePercent: amount(variables['battery.charge.low'], PERCENT),
    runtimeMs: runtime(variables['battery.runtime']),
    lowRuntimeMs: runtime(variables['battery.runtime.low']),
    loadPercent,
    watts: reported ?? reckoned,
    nominalWatts,
    inputVolts: amount(variables['input.voltage'], VOLTS),
    model: variables['device.model'] ?? variables['ups.model'],
    alarm: text(variables['ups.alarm']),
    testFailed: failedTest(variables['ups.test.result']),
  }
}

/** How much of ours one of a unit is; without a unit it is one of NUT's own. */
type Units = Readonly<Record<string, number>>
const PERCENT: Units = { '': 1, '%': 1, percent: 1 }
const WATTS: Units = { '': 1, w: 1, watt: 1, watts: 1, kw: 1_000 }
const VOLTS: Units = { '': 1, v: 1, volt: 1, volts: 1 }
const MINUTE_MS = 60_000
const TIME: Units = {
  '': 1_000,
  s: 1_000,
  sec: 1_000,
  secs: 1_000,
  second: 1_000,
  seconds: 1_000,
  m: MINUTE_MS,
  min: MINUTE_MS,
  mins: MINUTE_MS,
  minute: MINUTE_MS,
  minutes: MINUTE_MS,
  h: 60 * MINUTE_MS,
  hour: 60 * MINUTE_MS,
  hours: 60 * MINUTE_MS,
}

/**
 * Most drivers print a number. Some pass on what the UPS says (masterguard, victronups, adelsystem_cbi), with a unit or
 * with the comma of their locale; below 0, `N/A` and the like is a number that the UPS does not have.
 */
function amount(said: string | undefined, units: Units): number | undefined {
  const [, number = '', unit = ''] = /^\s*\+?(\d+(?:[.,]\d+)?)\s*([a-z%]*)\.?\s*$/i.exec(said ?? '') ?? []
  const factor = units[unit.toLowerCase()]
  return number === '' || factor === undefined ? undefined : Number(number.replace(',', '.')) * factor
}

/** As much as fits into the two bytes of a UPS is what some say below a load that they can reckon with. */
const ENDLESS_MS = 65_535_000

function runtime(said: string | undefined): number | undefined {
  const ms = amount(said, TIME)
  return ms === undefined || ms >= ENDLESS_MS ? undefined : Math.round(ms)
}

/**
 * An APC's own two letters, which apcsmart and apcupsd-ups pass on: insufficient battery capacity, too much load, a
 * warning.
 */
const APC_FAILURES: Readonly<Record<string, string>> = {
  BT: 'insufficient battery capacity (BT)',
  NG: 'failed, perhaps by overload (NG)',
  WN: 'a warning (WN)',
}

/**
 * The words differ by driver (`Done and error`, `Battery failed`, `FAIL`, `Bad battery pack: replace`, `Change Battery`,
 * `Failed;Source: Internal`); that it was not made, is under way or was given up is no failure.
 */
function failedTest(said = ''): string | undefined {
  const ofApc = APC_FAILURES[said.trim()]
  if (ofApc !== undefined) return ofApc
  const isGood = /\b(?:no|without) (?:fail|error|warning)/i.test(said)
  return !isGood && /fail|error|warning|\bbad\b|replace|change/i.test(said) ? text(said) : undefined
}

function text(said: string | undefined): string | undefined {
  const line = (said ?? '').replaceAll(/[\s\p{C}]+/gu, ' ').trim()
  if (line === '') return undefined
  return line.length <= MAX_TEXT ? line : `${line.slice(0, MAX_TEXT - 1)}…`
}
