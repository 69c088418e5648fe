import type { EventCode } from '../../codes.ts'
import { durationText } from '../../phrase.ts'
import { reportsOutputOff, statusReadingOf, upsPolicyOf, whyUpsNoLongerBlocks } from '../../queries/supply.ts'
import type { Draft } from '../../state/draft.ts'
import type { LiveUpsState, StoredUpsState, UpsPowerSource } from '../../state/features/ups.ts'
import type { UpsReading } from '../../state/features/ups-site.ts'
import type { UpsPolicy, UpsUnitPolicy } from '../../state/ups-policy.ts'
import { elapsedMs } from '../../time.ts'
import { type InterpretedReading, interpretReading } from './interpret.ts'

/**
 * The maximum age of the stored UPS state. The limit is short on battery, because a restarted watchdog continues from
 * the stored state.
 */
const PERSIST_ON_BATTERY_MS = 15_000
const PERSIST_ON_MAINS_MS = 10 * 60_000

/** Records UPS readings. Readings of a UPS that is not configured are dropped. */
export function recordUpsReadings(draft: Draft, readings: readonly UpsReading[]): void {
  const { ups } = draft.state.policy
  if (ups === undefined) return
  for (const reading of readings) {
    if (upsPolicyOf(ups, reading.ups) === undefined) continue
    const before = draft.state.upsNow[reading.ups]
    const row = draft.state.upsUnits[reading.ups]
    const meaning = reading.hearing === 'heard' ? interpretReading(reading, row, before) : undefined
    if (meaning !== undefined) recordStatus(draft, meaning, row)
    draft.put('upsNow', reading.ups, nextLiveUpsState(reading, meaning, before))
  }
}

function nextLiveUpsState(
  raw: UpsReading,
  meaning: InterpretedReading | undefined,
  before: LiveUpsState | undefined,
): LiveUpsState {
  const isHeard = meaning?.supply !== undefined
  const reading = meaning === undefined || isHeard ? (meaning?.reading ?? raw) : markUnclear(meaning.reading)
  const heard = isHeard ? reading : before?.heard
  return {
    unit: raw.ups,
    reading,
    heard,
    ...(isHeard ? {} : { silentSince: before?.silentSince ?? raw.at }),
    discharging: meaning?.discharging,
    told: before?.told ?? [],
  }
}

function markUnclear(reading: UpsReading): UpsReading {
  const sentence = `Its status is ${reading.status.join(' ')}, which does not show whether mains power is present.`
  return { ...reading, hearing: 'unclear', sentence }
}

/** Stores the status of a UPS. If it does not show the power source, the last known source is kept. */
function recordStatus(
  draft: Draft,
  { reading, supply, tells }: InterpretedReading,
  before: StoredUpsState | undefined,
): void {
  const isLow = reading.status.includes('LB')
  const fsd = classifyFsd(draft, reading, before, supply)
  if (supply === undefined && before === undefined && fsd === 'none') return
  const isSame = before !== undefined && (supply === undefined || before.supply === supply)
  const row: StoredUpsState = {
    unit: reading.ups,
    supply: supply ?? before?.supply ?? 'unknown',
    since: isSame ? before.since : reading.at,
    lastReplyAt: supply === undefined ? (before?.lastReplyAt ?? reading.at) : reading.at,
    restoredAt: supply === 'mains' && wasInterrupted(draft, before) ? reading.at : before?.restoredAt,
    low: supply === undefined ? before?.supply === 'battery' && (before.low || isLow) : supply === 'battery' && isLow,
    fsd,
    ...chargeAndRuntimeOf(supply === undefined ? before : reading),
    ...(tells.length === 0 ? {} : { tells }),
  }
  reportUpsChanges(draft, row, before, reading)
  if (before === undefined || needsPersisting(row, before)) draft.put('upsUnits', row.unit, row)
}

/**
 * Reports whether the hosts may have lost power. A UPS with a worn battery cuts its output immediately, possibly before
 * upsd reports anything.
 */
function wasInterrupted({ state }: Draft, before: StoredUpsState | undefined): boolean {
  if (before === undefined) return false
  const reported = state.upsNow[before.unit]?.told ?? []
  return before.supply !== 'mains' || reported.includes('silent') || reported.includes('off')
}

function chargeAndRuntimeOf(from: Pick<StoredUpsState, 'chargePercent' | 'runtimeMs'> | undefined) {
  const { chargePercent, runtimeMs } = from ?? {}
  return {
    chargePercent,
    runtimeMs,
  }
}

function needsPersisting(row: StoredUpsState, before: StoredUpsState): boolean {
  if (row.supply !== before.supply || row.low !== before.low || row.fsd !== before.fsd) return true
  if (row.tells?.length !== before.tells?.length || row.restoredAt !== before.restoredAt) return true
  const keptMs = row.supply === 'battery' ? PERSIST_ON_BATTERY_MS : PERSIST_ON_MAINS_MS
  return elapsedMs(before.lastReplyAt, row.lastReplyAt) >= keptMs
}

/**
 * Classifies the forced shutdown (FSD) flag. The flag stays set after power returns, so obeying it at start-up would
 * cause repeated shutdowns. The flag is obeyed only if it appeared while the watchdog was connected, or while the UPS
 * was continuously on battery.
 */
function classifyFsd(
  draft: Draft,
  reading: UpsReading,
  before: StoredUpsState | undefined,
  supply: UpsPowerSource | undefined,
): StoredUpsState['fsd'] {
  if (!reading.status.includes('FSD')) return 'none'
  if (before !== undefined && before.fsd !== 'none') return before.fsd
  const last = draft.state.upsNow[reading.ups]?.heard
  const seenToCome = last !== undefined && last.connection === reading.connection && !last.status.includes('FSD')
  const onBatteryAllAlong = supply === 'battery' && before?.supply === 'battery'
  return seenToCome || onBatteryAllAlong ? 'ordered' : 'latched'
}

function reportUpsChanges(
  draft: Draft,
  row: StoredUpsState,
  before: StoredUpsState | undefined,
  { status }: UpsReading,
): void {
  const { unit } = row
  if (row.supply === 'battery' && before?.supply !== 'battery') {
    draft.report('ups-on-battery', `UPS ${unit} is on battery${describeRemaining(row)}.`)
  }
  if (row.supply === 'mains' && status.includes('OL') && before !== undefined && before.supply !== 'mains') {
    const lasted =
      before.supply === 'battery' ? ` after ${durationText(elapsedMs(before.since, row.lastReplyAt))} on battery` : ''
    draft.report('ups-on-mains', `UPS ${unit} is back on mains power${lasted}.`)
  }
  if (row.low && before?.low !== true) {
    draft.report('ups-low-battery', `The battery of UPS ${unit} is low${describeRemaining(row)}.`)
  }
  if (row.fsd === before?.fsd || row.fsd === 'none') return
  if (row.fsd === 'ordered') {
    draft.report('ups-forced-shutdown', `UPS ${unit} has signalled a forced shutdown (FSD): its power will be cut.`)
  } else {
    draft.report(
      'ups-fsd-latched',
      `UPS ${unit} already had FSD set when the watchdog first read it, so the flag is ignored. Restart upsd to clear it.`,
    )
  }
}

function describeRemaining({ chargePercent, runtimeMs }: StoredUpsState): string {
  const parts = [
    ...(chargePercent === undefined ? [] : [`${Math.round(chargePercent)} % charge`]),
    ...(runtimeMs === undefined ? [] : [`${durationText(runtimeMs)} of runtime left`]),
  ]
  return parts.length === 0 ? '' : `: ${parts.join(', ')}`
}

type ReportedUpsProblem = LiveUpsState['told'][number]

export type UpsProblem = Exclude<ReportedUpsProblem, 'silent' | 'not-awaited'>

type UpsProblemDefinition = {
  readonly code: EventCode
  readonly holds: (words: UpsReading) => boolean
  readonly say: (words: UpsReading) => string
}

/** The problems that a UPS can report about itself. Each has its own alert. */
export const UPS_PROBLEMS: Readonly<Record<UpsProblem, UpsProblemDefinition>> = {
  'replace-battery': {
    code: 'ups-replace-battery',
    holds: ({ status }) => status.includes('RB'),
    say: () => 'needs a new battery',
  },
  overload: {
    code: 'ups-overload',
    holds: ({ status }) => status.includes('OVER'),
    say: () => 'is overloaded',
  },
  bypass: {
    code: 'ups-bypass',
    holds: ({ status }) => status.includes('BYPASS') && !status.includes('OB'),
    say: () => 'is on bypass: a power failure would cut its load at once',
  },
  off: {
    code: 'ups-off',
    // Some models report `OFF` on battery while they power everything, and some during calibration.
    holds: ({ status }) => status.includes('OFF') && !status.includes('OB') && !status.includes('CAL'),
    say: () => 'reports that its output is off',
  },
  alarm: {
    code: 'ups-alarm',
    holds: ({ status, alarm }) => status.includes('ALARM') || alarm !== undefined,
    say: ({ alarm }) => (alarm === undefined ? 'reports an alarm' : `has an alarm: ${trimPunctuation(alarm)}`),
  },
  'test-failed': {
    code: 'ups-test-failed',
    holds: ({ testFailed }) => testFailed !== undefined,
    say: ({ testFailed = '' }) => `failed its last self-test: ${trimPunctuation(testFailed)}`,
  },
}

/** Removes trailing punctuation from a driver's text, so that it can be embedded in a message. */
function trimPunctuation(words: string): string {
  return words.replace(/[.!\s]+$/, '')
}

/** Reports each problem of a UPS once, and reports when a UPS responds again. */
export function reportUpsProblems(draft: Draft, policy: UpsPolicy): void {
  for (const unit of policy.units) {
    const now = draft.state.upsNow[unit.name]
    if (now === undefined) continue
    const reported = [...trackUpsResponsiveness(draft, unit, now), ...reportStatusProblems(draft, now)]
    if (reported.length !== now.told.length || reported.some((one) => !now.told.includes(one))) {
      draft.put('upsNow', unit.name, { ...now, told: reported })
    }
  }
}

function trackUpsResponsiveness(draft: Draft, unit: UpsUnitPolicy, now: LiveUpsState): ReportedUpsProblem[] {
  const { silentSince, told: reported, reading } = now
  // A UPS that reports `OFF` is not reported as unresponsive, because a separate event covers that status.
  if (silentSince === undefined || reportsOutputOff(now)) {
    if (reported.includes('silent')) draft.report('ups-heard', `UPS ${unit.name} is responding again.`)
    return []
  }
  const leftMs = unit.deadMs - elapsedMs(silentSince, draft.now)
  if (leftMs > 0 && !reported.includes('silent')) {
    draft.wakeIn(leftMs)
    return []
  }
  if (!reported.includes('silent')) {
    const row = draft.state.upsUnits[unit.name]
    const counts =
      row?.supply === 'battery' ? ' It was last seen on battery and is assumed to still be on battery.' : ''
    const why = reading.sentence ?? `Last result: ${reading.hearing}.`
    draft.report(
      'ups-silent',
      `UPS ${unit.name} has not reported a usable status for ${durationText(unit.deadMs)}. ${why}${counts}`,
    )
  }
  const rests = whyUpsNoLongerBlocks(draft.state, unit, draft.now)
  if (rests === undefined) return ['silent']
  if (!reported.includes('not-awaited')) {
    const why = `its battery must be empty by now, and ${rests}`
    draft.report('ups-not-awaited', `Host recovery is no longer waiting for UPS ${unit.name}: ${why}.`)
  }
  return ['silent', 'not-awaited']
}

function reportStatusProblems(draft: Draft, now: LiveUpsState): ReportedUpsProblem[] {
  const words = statusReadingOf(now) ?? now.heard
  if (words === undefined) return []
  const holding = (Object.keys(UPS_PROBLEMS) as UpsProblem[]).filter((trouble) => UPS_PROBLEMS[trouble].holds(words))
  for (const trouble of holding) {
    const { code, say } = UPS_PROBLEMS[trouble]
    if (!now.told.includes(trouble)) draft.report(code, `UPS ${now.unit} ${say(words)}.`)
  }
  return holding
}
