import type { Result } from '../result.ts'
import type { Calendar } from './calendar.ts'
import { INVALID_TIME_HINT, type Moment, parseMoment } from './moment.ts'

/** The time range to show. `atMs` is the point in time that the user asked about. */
export type Window = { readonly fromMs: number; readonly toMs: number; readonly atMs?: number }
export type WindowOptions = { readonly at?: string; readonly from?: string; readonly to?: string }
export type WindowResult = Result<{ window: Window }>

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS

/**
 * Converts the user's options to a time range: around `--at` (or that whole day), between `--from` and `--to`, or the
 * last hour by default. The range never extends into the future.
 */
export function parseTimeWindow({ at, from, to }: WindowOptions, nowMs: number, calendar: Calendar): WindowResult {
  if (at !== undefined && (from !== undefined || to !== undefined)) {
    return { ok: false, sentence: '--at cannot be combined with --from or --to.' }
  }
  const read = (option: string, text: string | undefined) => {
    const moment = text === undefined ? undefined : parseMoment(text, nowMs, calendar)
    return text !== undefined && moment === undefined ? invalidTimeError(option, text) : { moment }
  }
  const point = read('--at', at)
  const begin = read('--from', from)
  const end = read('--to', to)
  for (const each of [point, begin, end]) if ('sentence' in each) return { ok: false, sentence: each.sentence }
  const moments = [point, begin, end].map((each) => ('moment' in each ? each.moment : undefined))
  if (moments.some((moment) => moment !== undefined && moment.wallMs > nowMs)) {
    return { ok: false, sentence: 'That time is in the future.' }
  }
  const [around, first, last] = moments
  if (around !== undefined) return { ok: true, window: windowAroundMoment(around, nowMs, calendar) }
  const toMs = last === undefined ? nowMs : Math.min(nowMs, endOfMomentMs(last, calendar))
  const fromMs = first?.wallMs ?? toMs - HOUR_MS
  if (fromMs >= toMs) return { ok: false, sentence: '--from must be before --to.' }
  return { ok: true, window: { fromMs, toMs } }
}

function invalidTimeError(option: string, text: string): { readonly sentence: string } {
  return { sentence: `${option} ${text}: ${INVALID_TIME_HINT}.` }
}

/**
 * Returns a time range around a point in time. Older data has a lower resolution, so the range is wider for older
 * times.
 */
function windowAroundMoment(moment: Moment, nowMs: number, calendar: Calendar): Window {
  const { wallMs, length } = moment
  if (length === 'day') return { fromMs: wallMs, toMs: Math.min(nowMs, endOfMomentMs(moment, calendar)) }
  const agoMs = nowMs - wallMs
  const halfMs = agoMs < DAY_MS - HOUR_MS ? HOUR_MS / 2 : agoMs < 29 * DAY_MS ? DAY_MS / 2 : 7 * DAY_MS
  return { fromMs: wallMs - halfMs, toMs: Math.min(nowMs, wallMs + halfMs), atMs: wallMs }
}

/** Returns the given point in time, or the following midnight if the user gave only a day. */
function endOfMomentMs({ wallMs, length }: Moment, calendar: Calendar): number {
  if (length === 'moment') return wallMs
  const civil = calendar.civil(wallMs)
  return calendar.wallMs({ ...civil, day: civil.day + 1 })
}
