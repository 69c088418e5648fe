import type { SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { failureWithProgress, isAllSent, type PostResult, readProgress, sendParts } from './parts.ts'
import { type TextLimits, type TextPart, textParts } from './text-parts.ts'

/**
 * Sends a message as plain text in as many posts as needed. A retry resumes at the first unsent alert, even if the rest
 * is now split differently. The returned reference is the ID of the last post.
 */
export async function sendText(
  { message, progress }: SendRequest,
  limits: TextLimits,
  way: { readonly withinMs: number; readonly signal: AbortSignal },
  post: (part: TextPart) => Promise<PostResult>,
): Promise<SendOutcome> {
  let done = readProgress(progress)
  if (!isAllSent(done, message.alerts.length)) {
    const parts = textParts(message, limits, done.alerts).map((part) => ({ alerts: part.alerts.length, body: part }))
    const end = await sendParts(parts, done, post, { ...way, now: () => performance.now() })
    if (end.stopped !== undefined) return failureWithProgress(end.stopped, end.progress)
    done = end.progress
  }
  return { ok: true, ref: done.ids.at(-1) }
}
