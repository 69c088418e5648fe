import { formatDurationText } from '../../format.ts'
import type { Instant } from '../../time.ts'
import { getSenderPeriodMs, msUntilHeartbeatTimeout } from './sender-tracking.ts'
import type { ExpectedSender, SenderRecord } from './types.ts'

/** The status of a heartbeat sender as shown to users. Times are wall-clock milliseconds. */
export type SenderStatus = {
  readonly name: string
  readonly lastMs?: number
  readonly periodMs?: number
  readonly dueMs?: number
  readonly state: 'waiting' | 'well' | 'ill' | 'missing'
  readonly sentence: string
}

export function getSenderState({ missing, ill, last }: SenderRecord): SenderStatus['state'] {
  if (missing !== undefined) return 'missing'
  if (ill !== undefined) return 'ill'
  return last === undefined ? 'waiting' : 'well'
}

export function buildSenderStatus(
  expectation: ExpectedSender,
  record: SenderRecord,
  listeningSince: Instant,
  now: Instant,
): SenderStatus {
  const { name, last, missing } = record
  const period = getSenderPeriodMs(expectation, record)
  const state = getSenderState(record)
  const remainingMs = msUntilHeartbeatTimeout(expectation, record, listeningSince, now)
  return {
    name,
    lastMs: last?.wallMs,
    periodMs: period,
    ...(missing === undefined ? { dueMs: now.wallMs + remainingMs } : {}),
    state,
    sentence: describeSenderStatus(state, expectation, record, remainingMs),
  }
}

function describeSenderStatus(
  state: SenderStatus['state'],
  expectation: ExpectedSender,
  record: SenderRecord,
  remainingMs: number,
): string {
  const { name, missing, ill } = record
  if (state === 'missing') return missing?.annotations.description ?? ''
  if (state === 'ill') return ill?.annotations.description ?? ''
  const deadlineText = `It will be reported as missing unless a heartbeat arrives within ${formatDurationText(remainingMs)}.`
  if (state === 'waiting') return `${name} has not sent a heartbeat yet. ${deadlineText}`
  const period = getSenderPeriodMs(expectation, record)
  if (period === undefined)
    return `${name} is healthy; the watchdog is still learning its heartbeat interval. ${deadlineText}`
  const periodSource = expectation.intervalMs === undefined ? 'learned' : 'configured'
  return `${name} is healthy; it sends a heartbeat every ${formatDurationText(period)} (${periodSource}). ${deadlineText}`
}
