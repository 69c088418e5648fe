import { durationText } from '../../phrase.ts'
import type { At } from '../../time.ts'
import { msUntilHeartbeatTimeout, periodMs } from './expect.ts'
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

export function senderStateOf({ missing, ill, last }: SenderRecord): SenderStatus['state'] {
  if (missing !== undefined) return 'missing'
  if (ill !== undefined) return 'ill'
  return last === undefined ? 'waiting' : 'well'
}

export function senderStatusOf(
  expectation: ExpectedSender,
  watched: SenderRecord,
  graceFrom: At,
  now: At,
): SenderStatus {
  const { name, last, missing } = watched
  const period = periodMs(expectation, watched)
  const state = senderStateOf(watched)
  const left = msUntilHeartbeatTimeout(expectation, watched, graceFrom, now)
  return {
    name,
    lastMs: last?.wallMs,
    periodMs: period,
    ...(missing === undefined ? { dueMs: now.wallMs + left } : {}),
    state,
    sentence: describeSenderStatus(state, expectation, watched, left),
  }
}

function describeSenderStatus(
  state: SenderStatus['state'],
  expectation: ExpectedSender,
  watched: SenderRecord,
  left: number,
): string {
  const { name, missing, ill } = watched
  if (state === 'missing') return missing?.annotations.description ?? ''
  if (state === 'ill') return ill?.annotations.description ?? ''
  const until = `It will be reported as missing unless a heartbeat arrives within ${durationText(left)}.`
  if (state === 'waiting') return `${name} has not sent a heartbeat yet. ${until}`
  const period = periodMs(expectation, watched)
  if (period === undefined) return `${name} is healthy; its interval is being learned. ${until}`
  const known = expectation.everyMs === undefined ? 'learned' : 'configured'
  return `${name} is healthy; it sends a heartbeat every ${durationText(period)} (${known}). ${until}`
}
