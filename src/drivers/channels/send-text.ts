import type { SendOutcome, SendRequest } from '../../ports/notifier.ts'
import { failureWithProgress, isAllSent, type PostResult, readProgress, sendParts } from './message-parts.ts'
import { splitIntoTextParts, type TextLimits, type TextPart } from './text-parts.ts'

/**
 * Sends a message as plain text in as many posts as needed. A retry resumes at the first unsent alert, and may group
 * the remaining alerts differently. The returned `ref` is the ID of the last post.
 */
export async function sendText(
  { message, progress }: SendRequest,
  limits: TextLimits,
  options: { readonly timeLimitMs: number; readonly signal: AbortSignal },
  post: (part: TextPart) => Promise<PostResult>,
): Promise<SendOutcome> {
  let currentProgress = readProgress(progress)
  if (!isAllSent(currentProgress, message.alerts.length)) {
    const parts = splitIntoTextParts(message, limits, currentProgress.alerts).map((part) => ({
      alertCount: part.alerts.length,
      body: part,
    }))
    const result = await sendParts(parts, currentProgress, post, { ...options, now: () => performance.now() })
    if (result.failure !== undefined) return failureWithProgress(result.failure, result.progress)
    currentProgress = result.progress
  }
  return { ok: true, ref: currentProgress.ids.at(-1) }
}
