import type { Route } from '../api/route.ts'
import { sanitizeLine } from '../core/escape.ts'
import { isRecord } from '../core/json.ts'
import type { Failure } from '../core/result.ts'
import type { ExitStatus } from './exit-codes.ts'

// A watchdog keeps running its old version until it is restarted. This file says what became of an order if a reply of
// such a watchdog cannot be read.

type CliFailure = Failure<{ exit: ExitStatus }>

export function unreadableReplyFailure(socketPath: string, reason: string): CliFailure {
  const sentence = `The program listening on ${socketPath} is not compatible with this version (${reason}). If you have just upgraded, restart the watchdog.`
  return { ok: false, exit: 'protocol', sentence }
}

export const isUnreadable = (reply: { readonly ok: true } | CliFailure): reply is CliFailure & { exit: 'protocol' } =>
  !reply.ok && reply.exit === 'protocol'

/** Adds to the unreadable reply to an order what its HTTP status and its fields `ok` and `sentence` still say. */
export function withOrderOutcome(failure: CliFailure, route: Route, status: number, body: unknown): CliFailure {
  const { ok, sentence } = isRecord(body) ? body : {}
  const detail = typeof sentence === 'string' ? `: ${sanitizeLine(sentence)}` : '.'
  if (status === route.refusalStatus)
    return { ok: false, exit: 'no', sentence: `The request was refused${detail}\n${failure.sentence}` }
  if (status === 200 && ok === true)
    return { ok: false, exit: 'unknownOutcome', sentence: `The request was accepted${detail}\n${failure.sentence}` }
  return {
    ...failure,
    sentence: `The request was sent, but it is not known whether it was accepted.\n${failure.sentence}`,
  }
}

/** Returns the failure of a command that cannot send its order without the reply to an earlier request. */
export function toUnsentFailure(failure: CliFailure): CliFailure {
  return failure.exit === 'protocol' ? { ...failure, sentence: `${failure.sentence} Nothing was done.` } : failure
}

/** Returns the failure of a command whose order was accepted, but which cannot read the progress. */
export function toUnfollowedFailure(failure: CliFailure): CliFailure {
  const sentence = `The request was accepted, but its progress cannot be shown.\n${failure.sentence}`
  return { ok: false, exit: 'unknownOutcome', sentence }
}
