import type { UpsPollOutcome, UpsReading } from '../../core/state/features/ups-observation.ts'
import { MINUTE_MS } from '../../core/time.ts'
import type { NutFailure } from './protocol.ts'

/** The variables of one UPS, keyed by names such as `ups.status`. */
export type NutVariables = Readonly<Record<string, string>>

const POLL_STATUS_BY_FAILURE: Readonly<Record<NutFailure, UpsPollOutcome>> = {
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

export function toPollStatus(code: NutFailure): UpsPollOutcome {
  return POLL_STATUS_BY_FAILURE[code]
}

/** One old driver (metasys) reports bypass as `BY`. */
const STATUS_ALIASES: Readonly<Record<string, string>> = { BY: 'BYPASS' }
const MAX_TEXT_LENGTH = 200

// The device dumps in networkupstools/nut-ddl show values beyond these limits, such as a charge of 120, 255 or 1000 % and a
// load of 660 %. They are wrongly scaled, or stand for "not available". A charge that is estimated from the battery's
// voltage can be slightly above 100 %.
const MAX_CHARGE_PERCENT = 105
const MAX_LOW_CHARGE_PERCENT = 99
const MAX_LOAD_PERCENT = 200
const MAX_LOW_RUNTIME_MS = 60 * MINUTE_MS
const MAX_INPUT_VOLTS = 1_000

function atMost(limit: number, value: number | undefined): number | undefined {
  return value !== undefined && value <= limit ? value : undefined
}

/** Builds a reading from the variables of a UPS. Numbers that cannot be parsed or cannot be true are omitted. */
export function buildUpsReading(
  base: Pick<UpsReading, 'ups' | 'at' | 'connection'>,
  status: string,
  variables: NutVariables,
): UpsReading {
  const tokens = status
    .toUpperCase()
    .split(/\s+/)
    .filter((token) => token !== '' && token !== 'WAIT')
    .map((token) => STATUS_ALIASES[token] ?? token)
  // upsd reports WAIT until the driver has connected. A driver that cannot read its UPS leaves the status empty.
  if (tokens.length === 0 || (/\bWAIT\b/i.test(status) && !tokens.includes('OL') && !tokens.includes('OB'))) {
    return { ...base, hearing: 'waiting', status: [], sentence: 'The UPS driver has not reported a status yet.' }
  }
  const nominalWatts = parseWatts(variables['ups.realpower.nominal']) || undefined
  const loadPercent = atMost(MAX_LOAD_PERCENT, parseQuantity(variables['ups.load'], PERCENT_UNITS))
  const measuredWatts = parseWatts(variables['ups.realpower'])
  // Some UPSes that do not measure power report 0 W under load.
  const reportedWatts = measuredWatts === 0 && (loadPercent ?? 0) >= 1 ? undefined : measuredWatts
  const estimatedWatts =
    nominalWatts === undefined || loadPercent === undefined ? undefined : (nominalWatts * loadPercent) / 100
  return {
    ...base,
    hearing: 'heard',
    status: tokens,
    ...parseBattery(variables),
    lowChargePercent: atMost(MAX_LOW_CHARGE_PERCENT, parseQuantity(variables['battery.charge.low'], PERCENT_UNITS)),
    lowRuntimeMs: atMost(MAX_LOW_RUNTIME_MS, parseRuntimeMs(variables['battery.runtime.low'])),
    loadPercent,
    watts: reportedWatts ?? estimatedWatts,
    nominalWatts,
    inputVolts: atMost(MAX_INPUT_VOLTS, parseQuantity(variables['input.voltage'], VOLTAGE_UNITS)),
    model: variables['device.model'] ?? variables['ups.model'],
    serial: variables['device.serial'] ?? variables['ups.serial'],
    alarm: parseAlarm(variables['ups.alarm']),
    testFailed: parseSelfTestFailure(variables['ups.test.result']),
    offDelayMs: parseRuntimeMs(variables['ups.delay.shutdown']),
    nutVersion: /^\d+\.\d+\.\d+/.exec(variables['driver.version'] ?? '')?.[0],
  }
}

/** Maps a unit suffix such as `kw` to its conversion factor. A value without a suffix is in NUT's standard unit. */
type UnitFactors = Readonly<Record<string, number>>
const PERCENT_UNITS: UnitFactors = { '': 1, '%': 1, percent: 1 }
const POWER_UNITS: UnitFactors = { '': 1, w: 1, watt: 1, watts: 1, kw: 1_000 }
const VOLTAGE_UNITS: UnitFactors = { '': 1, v: 1, volt: 1, volts: 1 }
const TIME_UNITS: UnitFactors = {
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
 * Parses a numeric variable. Most drivers print a plain number. Some (masterguard, victronups, adelsystem_cbi) return
 * the raw text from the UPS, which may contain a unit or a decimal comma. Returns undefined if the value is
 * unavailable, which drivers indicate with a negative number or text such as `N/A`.
 */
function parseQuantity(text: string | undefined, units: UnitFactors): number | undefined {
  const [, number = '', unit = ''] = /^\s*\+?(\d+(?:[.,]\d+)?)\s*([a-z%]*)\.?\s*$/i.exec(text ?? '') ?? []
  const factor = units[unit.toLowerCase()]
  return number === '' || factor === undefined ? undefined : Number(number.replace(',', '.')) * factor
}

/** The 16-bit maximum, which stands for "not available". */
const UNKNOWN_SENTINEL = 65_535
/** If the load is too low for an estimate, some UPSes report that many seconds or minutes, and others 999 minutes. */
const isUnknownRuntime = (ms: number) => ms >= UNKNOWN_SENTINEL * 1_000 || ms === 999 * MINUTE_MS

function parseWatts(text: string | undefined): number | undefined {
  const watts = parseQuantity(text, POWER_UNITS)
  return watts === UNKNOWN_SENTINEL ? undefined : watts
}

function parseRuntimeMs(text: string | undefined): number | undefined {
  const ms = parseQuantity(text, TIME_UNITS)
  return ms === undefined || isUnknownRuntime(ms) ? undefined : Math.round(ms)
}

/** NUT omits `ups.alarm` if there is no alarm, but some drivers and servers fill it with a word for "none". */
const NO_ALARM =
  /^(?:0+|-+|no|none|n\/?a|null|ok|off|normal|unknown|false|no (?:active )?alarms?(?: present| active)?)[.!]?$/i

function parseAlarm(text: string | undefined): string | undefined {
  const alarm = sanitizeUpsText(text)
  return NO_ALARM.test(alarm ?? '') ? undefined : alarm
}

/** APC's two-letter self-test results, which the apcsmart and apcupsd-ups drivers pass on unchanged. */
const APC_SELF_TEST_FAILURES: Readonly<Record<string, string>> = {
  BT: 'insufficient battery capacity (BT)',
  NG: 'possible overload (NG)',
  WN: 'a warning (WN)',
}

/**
 * Returns the self-test result if it is a failure. The wording depends on the driver (`Done and error`, `Battery
 * failed`, `FAIL`, `Bad battery pack: replace`, `Change Battery`, `Failed;Source: Internal`). A test that was not run,
 * is in progress or was aborted is not a failure.
 */
function parseSelfTestFailure(text = ''): string | undefined {
  const apcFailure = APC_SELF_TEST_FAILURES[text.trim()]
  if (apcFailure !== undefined) return apcFailure
  const hasPassed = /\b(?:no|without) (?:fail|error|warning)/i.test(text)
  return !hasPassed && /fail|error|warning|\bbad\b|replace|change/i.test(text) ? sanitizeUpsText(text) : undefined
}

function sanitizeUpsText(text: string | undefined): string | undefined {
  const line = (text ?? '').replaceAll(/[\s\p{C}]+/gu, ' ').trim()
  if (line === '') return undefined
  return line.length <= MAX_TEXT_LENGTH ? line : `${line.slice(0, MAX_TEXT_LENGTH - 1)}…`
}

/** Returns the battery's charge and runtime. An implausible value is left undefined. */
export function parseBattery(variables: NutVariables): Pick<UpsReading, 'chargePercent' | 'runtimeMs'> {
  return {
    chargePercent: atMost(MAX_CHARGE_PERCENT, parseQuantity(variables['battery.charge'], PERCENT_UNITS)),
    runtimeMs: parseRuntimeMs(variables['battery.runtime']),
  }
}
