import type { FollowUp } from '../../alerts/delivery/events.ts'
import { rateFollowUp } from '../loudness/rules.ts'
import type { NotificationContext, PostDecision } from './types.ts'

export const FOLLOW_UP_SENTENCES: Readonly<Record<FollowUp, string>> = {
  unhelped: 'The repair that was ordered from the phone has not helped, or not for long.',
  lasting: 'A button was pressed at least twelve hours ago, and this is still not over.',
}

/** The follow-up to a press is always posted. It never quietens a ring that is due anyway. */
export function withFollowUp({ followUp, members }: NotificationContext, decision: PostDecision): PostDecision {
  if (followUp === undefined || !members.some(({ alert }) => alert.status === 'firing')) return decision
  const text = { ...decision.text, lines: [FOLLOW_UP_SENTENCES[followUp], ...decision.text.lines] }
  if (followUp === 'lasting' && decision.isPost) return { ...decision, text }
  const rate: PostDecision['rate'] = (draft) => ({ ...draft, ...rateFollowUp(followUp, draft), planned: false })
  return { ...decision, text, isPost: true, rate }
}
