import { MINUTE_MS } from '../../time.ts'
import { listFurtherGuests, listFurtherStopKeys } from '../wording/news.ts'
import type { NotificationContext, PostDecision } from './types.ts'

/** Newcomers are collected for this long, so that one post names them all within five minutes. */
export const NEWCOMER_WAIT_MS = 3 * MINUTE_MS

/** A further failure in a problem is posted as a first one would be, also where any other change is only an edit. */
export function withFurtherFailures(context: NotificationContext, decision: PostDecision): PostDecision {
  const { channelRecord, nowMs } = context
  const { news = [], named, postedMs = 0 } = channelRecord ?? {}
  const hasStoppedAgain = listFurtherStopKeys(context, nowMs).some((key) => !news.includes(key))
  const hasFurtherGuest = named !== undefined && listFurtherGuests(context, named).length > 0
  const isDue = hasStoppedAgain || (hasFurtherGuest && nowMs - postedMs >= NEWCOMER_WAIT_MS)
  const isPost = decision.isPost || (postedMs > 0 && isDue)
  return { ...decision, isPost, news: [...decision.news, ...listFurtherStopKeys(context)] }
}
