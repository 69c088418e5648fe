import type { DrillChannelResult } from '../../api/alerts.ts'
import type { StatusMessage } from '../../api/page.ts'
import { describePlannedGuests, describePlannedHost, summarizeUpdatePlan } from '../../api/text/updates.ts'
import type { UpdatePlan } from '../../api/updates.ts'
import type { PlanCheckResponse } from '../../api/ups.ts'
import { formatCount } from '../../core/format.ts'
import type { Reply } from '../data/api-client.ts'

/**
 * The API response to an action. Operator commands, notification drills, power failure rehearsals and update plans each
 * have their own format.
 */
export type ActionResponse =
  | { readonly ok: boolean; readonly sentence: string; readonly hasWarning?: boolean }
  | { readonly legs: readonly DrillChannelResult[] }
  | { readonly parts: readonly PlanCheckResponse[] }
  | UpdatePlan

const TONE_BY_CHECK_RESULT = { ok: 'ok', hint: 'warning', failed: 'critical' } as const

export function describeActionReply(reply: Reply<ActionResponse>): readonly StatusMessage[] {
  if (!reply.ok) {
    // Show an unknown outcome as a warning. If it looked like a failure, the user might retry and cut the power twice.
    if (reply.code === 'unclear') return [{ tone: 'warning', sentence: reply.sentence }]
    return reply.code === 'no-reply' || reply.code === 'internal'
      ? [
          {
            tone: 'warning',
            sentence: `${reply.sentence} The action may have been carried out anyway. Check the events before you try again.`,
          },
        ]
      : [{ tone: 'critical', sentence: `Not done: ${reply.sentence}` }]
  }
  const response = reply.value
  if ('objections' in response) return describeUpdatePlan(response)
  if ('legs' in response) return describeDrillResults(response.legs)
  if ('parts' in response) return describePlanCheckResults(response.parts)
  const { ok, hasWarning, sentence } = response
  return [{ tone: ok ? (hasWarning ? 'warning' : 'ok') : 'critical', sentence }]
}

export const isPlainSuccess = (messages: readonly StatusMessage[]) => messages.every(({ tone }) => tone === 'ok')

function describeUpdatePlan(plan: UpdatePlan): readonly StatusMessage[] {
  const objections = [plan, ...plan.hosts].flatMap((item) => item.objections)
  return [
    summarizeUpdatePlan(plan),
    ...objections.map(({ sentence }): StatusMessage => ({ tone: 'critical', sentence })),
    ...plan.hosts.flatMap((host): StatusMessage[] => [
      {
        tone: host.objections.length === 0 && host.packages !== undefined ? 'ok' : 'warning',
        sentence: [`${describePlannedHost(host)}.`, ...describePlannedGuests(host), host.ifRebootHangs ?? ''].join(' '),
      },
      ...host.warnings.map((sentence): StatusMessage => ({ tone: 'warning', sentence })),
    ]),
  ]
}

/** Lists the results of a rehearsal. Failures come first, so that none is hidden below a screenful of successes. */
function describePlanCheckResults(checks: readonly PlanCheckResponse[]): readonly StatusMessage[] {
  if (checks.length > 0 && checks.every(({ result }) => result === 'ok'))
    return [
      {
        tone: 'ok',
        sentence: `The rehearsal has passed ${formatCount(checks.length, 'check')}, and found no problem.`,
      },
    ]
  return (['failed', 'hint', 'ok'] as const).flatMap((result) =>
    checks
      .filter((check) => check.result === result)
      .map(({ about, sentence }) => ({
        tone: TONE_BY_CHECK_RESULT[result],
        sentence: `${about}: ${result}. ${sentence}`,
      })),
  )
}

export function describeDrillResults(results: readonly DrillChannelResult[]): readonly StatusMessage[] {
  if (results.length === 0) return [{ tone: 'warning', sentence: 'No channel was tested.' }]
  return results.map(({ channel, ok, sentence }) => ({
    tone: ok ? 'ok' : 'critical',
    sentence: `${channel}: ${ok ? 'ok' : 'failed'}. ${sentence}`,
  }))
}
