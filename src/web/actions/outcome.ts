import type { DrillChannelResult } from '../../api/alerts.ts'
import type { StatusMessage } from '../../api/page.ts'
import type { UpdatePlan } from '../../api/updates.ts'
import type { RehearsalCheckResult } from '../../api/ups.ts'
import { describePlannedGuests, describePlannedHost, planVerdict } from '../../api/words/updates.ts'
import type { Reply } from '../data/call.ts'

/** The response to an action: the result of an order, a drill, a rehearsal or an update plan. */
export type ActionResponse =
  | { readonly ok: boolean; readonly sentence: string }
  | { readonly legs: readonly DrillChannelResult[] }
  | { readonly parts: readonly RehearsalCheckResult[] }
  | UpdatePlan

const REHEARSAL_TONES = { ok: 'ok', hint: 'warning', failed: 'critical' } as const

export function outcomeOf(reply: Reply<ActionResponse>): readonly StatusMessage[] {
  if (!reply.ok) {
    // An unknown outcome is not shown as a failure, because the user might then cut the power a second time.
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
  const answer = reply.value
  if ('objections' in answer) return updatePlanMessages(answer)
  if ('legs' in answer) return drillMessages(answer.legs)
  if ('parts' in answer) return rehearsalMessages(answer.parts)
  return [{ tone: answer.ok ? 'ok' : 'critical', sentence: answer.sentence }]
}

function updatePlanMessages(plan: UpdatePlan): readonly StatusMessage[] {
  const objections = [plan, ...plan.hosts].flatMap((each) => each.objections)
  return [
    planVerdict(plan),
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
function rehearsalMessages(parts: readonly RehearsalCheckResult[]): readonly StatusMessage[] {
  return (['failed', 'hint', 'ok'] as const).flatMap((result) =>
    parts
      .filter((part) => part.result === result)
      .map(({ about, sentence }) => ({ tone: REHEARSAL_TONES[result], sentence: `${about}: ${result}. ${sentence}` })),
  )
}

export function drillMessages(legs: readonly DrillChannelResult[]): readonly StatusMessage[] {
  if (legs.length === 0) return [{ tone: 'warning', sentence: 'No channel was tested.' }]
  return legs.map(({ channel, ok, sentence }) => ({
    tone: ok ? 'ok' : 'critical',
    sentence: `${channel}: ${ok ? 'ok' : 'failed'}. ${sentence}`,
  }))
}
