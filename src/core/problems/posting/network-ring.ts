import { getRoundState } from '../../state/initial.ts'
import { elapsedMs } from '../../time.ts'
import { getChannelRecord, type ProblemRecord } from '../grouping/record.ts'
import { asOutage } from '../grouping/types.ts'
import { confirmNetworkRing } from '../loudness/rules.ts'
import type { Site } from '../types.ts'
import { deferAction } from '../wording/message-text.ts'
import type { ProblemMessage } from './types.ts'

/**
 * Applies `confirmNetworkRing` to a message for a channel outside the local network. Returns the message to send, or
 * `wait`. Call it only for a message that quiet hours have let through.
 */
export function holdNetworkRing(
  { state, now }: Site,
  record: ProblemRecord,
  channel: string,
  message: ProblemMessage,
): ProblemMessage | 'wait' {
  const { text, sendOptions } = message
  const { rings = [] } = sendOptions
  const { isolatedSince } = getRoundState(state)
  const isOnlyNetwork = rings.length > 0 && rings.every(({ kind }) => kind === 'interruption' || kind === 'repeats')
  if (!isOnlyNetwork || asOutage(record.cause)?.origin !== 'network' || isolatedSince === undefined) return message
  const sincePostMs = Math.abs(now.wallMs - (getChannelRecord(record, channel)?.postedMs ?? 0))
  const verdict = confirmNetworkRing({
    hasPostedSinceLoss: sincePostMs < elapsedMs(isolatedSince, now),
    hasProbedSincePost: sincePostMs >= 2 * state.policy.intervalMs,
  })
  if (verdict === 'wait') return 'wait'
  if (verdict === 'ring') return message
  return {
    ...message,
    text: { ...text, ...verdict, lines: deferAction(text) },
    sendOptions: { ...sendOptions, severity: verdict.severity, rings: [], covers: [] },
  }
}
