import type { Hold } from '../../codes.ts'
import { formatCount, formatDurationText } from '../../format.ts'
import type { RestartEvidence, RestartWait } from '../../state/features/applications.ts'
import { elapsedMs, MINUTE_MS } from '../../time.ts'

// This file decides whether to restart a guest whose applications are down.

/** The time that the owner has to cancel a restart, from the delivery of its announcement. */
export const NOTICE_MS = 5 * MINUTE_MS
/** The time that a guest has to shut down, boot and answer before its owner is called. */
export const RESTART_LIMIT_MS = 10 * MINUTE_MS
export const MAX_DAILY_RESTARTS = 3
/** An interrupted restart gets its time anew only at this interval, because each extension is a write. */
const EXTEND_EVERY_MS = 2 * MINUTE_MS
const DELIVERY_LIMIT_MS = 5 * MINUTE_MS
/** An announced restart waits this long for a hold to end, and is then withdrawn. */
const HOLD_LIMIT_MS = 2 * MINUTE_MS
/** An older announcement does not outlast an absence of the watchdog, because its owner no longer expects the restart. */
const EVIDENCE_LIMIT_MS = 20 * MINUTE_MS

const UNDELIVERED: Hold = { code: 'unannounced', sentence: 'Its warning has not been delivered yet.' }
const INTERNET_AWAY: Hold = {
  code: 'internet',
  sentence: 'Its DNS may be failing only because the internet has been away.',
}
const UNHEARD: Hold = {
  code: 'unheard',
  sentence: 'The watchdog cannot tell now whether you have pressed “Cancel the restart”.',
}

export type RestartDecision =
  /** `extend` begins the wait for a restart's result anew. `end` forgets the restart. */
  | { readonly action: 'nothing' | 'announce' | 'cancel' | 'restart' | 'extend' | 'end' }
  | { readonly action: 'hold' | 'withdraw'; readonly hold: Hold }
  /** An announced restart is not due yet. */
  | { readonly action: 'wait'; readonly wait: RestartWait }
  | { readonly action: 'fail'; readonly sentence: string; readonly wasCancelled?: true }

/** `globalHold` is the result of `findGlobalResetBlocker`, or of `findOrderHold` for an operator's order. */
export function decideRestart(evidence: RestartEvidence, globalHold: Hold | undefined): RestartDecision {
  if (evidence.isOrdered) return decideOrder(evidence, globalHold)
  const { restart, applications, announcement, mayRestart, now } = evidence
  const isBroken = listNewReasons(evidence).length > 0
  const causes = applications.filter(({ isCause }) => isCause)
  const isOver = !isBroken && causes.length === 0
  switch (restart?.stage) {
    case undefined:
    case 'failed': {
      if (restart !== undefined && isOver && listReasons(evidence).length === 0) return { action: 'end' }
      if (!isBroken || !mayRestart) return { action: 'nothing' }
      const hold = findRestartHold(evidence) ?? globalHold
      return hold === undefined ? { action: 'announce' } : { action: 'hold', hold }
    }
    case 'announced':
      if (!isBroken || !mayRestart || isNameServerBack(evidence) || isDnsExcused(evidence)) return { action: 'end' }
      return followAnnouncement(evidence, Math.abs(elapsedMs(restart.at, now)), findRestartHold(evidence) ?? globalHold)
    case 'sent': {
      if (isOver) return { action: 'end' }
      const isReturning = causes.length > 0 && causes.every(({ isAnswering }) => isAnswering)
      const waitedMs = Math.abs(elapsedMs(restart.at, now))
      if (evidence.isInterrupted && waitedMs >= EXTEND_EVERY_MS) return { action: 'extend' }
      if (isReturning || waitedMs < RESTART_LIMIT_MS) return { action: 'nothing' }
      return {
        action: 'fail',
        sentence: `A restart of the guest has not helped within ${formatDurationText(RESTART_LIMIT_MS)}.`,
      }
    }
    case 'cancelled':
      if (isOver) return { action: 'end' }
      if (announcement?.isAcknowledged !== false) return { action: 'nothing' }
      return { action: 'fail', sentence: 'The restart of the guest was cancelled.', wasCancelled: true }
  }
}

/** An order needs neither consent nor an announcement, and is not limited to one for each outage. */
function decideOrder(
  { restart, applications, blocker }: RestartEvidence,
  globalHold: Hold | undefined,
): RestartDecision {
  const refuse = (hold: Hold) => ({ action: 'hold', hold }) as const
  if (globalHold !== undefined) return refuse(globalHold)
  if (restart?.stage === 'sent') return refuse({ code: 'in-progress', sentence: 'It is already being restarted.' })
  if (blocker !== undefined) return refuse(blocker)
  if (applications.some(({ isDown, isLooping }) => isDown || isLooping)) return { action: 'restart' }
  return refuse({ code: 'wrong-state', sentence: 'None of its applications is down.' })
}

/**
 * Returns the applications that call for a restart: all of them if all are down, or else the essential ones that are. A DNS
 * counts only once it is down, and a redirect to an application that is down does not count.
 */
export function listReasons({ applications }: Pick<RestartEvidence, 'applications'>): RestartEvidence['applications'] {
  const counted = applications.filter(({ isDown, isAnswering, protocol, redirectsTo }) => {
    const isMereRedirect = redirectsTo !== undefined && applications[redirectsTo]?.isDown
    return isDown || !(protocol === 'dns' || (isMereRedirect && isAnswering))
  })
  if (counted.every(({ isDown }) => isDown)) return counted
  return counted.filter(({ isDown, isEssential }) => isDown && isEssential)
}

/** An outage has one restart, so an application that it has not cured is no reason for another. */
const listNewReasons = (evidence: RestartEvidence) => listReasons(evidence).filter(({ isUncured }) => !isUncured)

/** A restart would take the names away from the whole house, unless they are gone already. */
export function isSparedAsNameServer({
  isNameServer,
  applications,
}: Pick<RestartEvidence, 'isNameServer' | 'applications'>): boolean {
  return isNameServer === true && applications.some(({ protocol, isOverdue }) => protocol === 'dns' && !isOverdue)
}

function isNameServerBack({ isNameServer, applications }: RestartEvidence): boolean {
  return isNameServer === true && applications.some(({ protocol, isDown }) => protocol === 'dns' && !isDown)
}

/** Some name servers forward the probe's query, or run out of workers, while the internet is away. */
function isDnsExcused({ isInternetAway, applications }: RestartEvidence): boolean {
  const isSilent = applications.some(({ protocol, isDown, isRefused }) => protocol === 'dns' && isDown && !isRefused)
  return isInternetAway === true && isSilent
}

/**
 * Reports whether a hold comes only from an absence of the watchdog, after which it has to prove the failure again. The
 * stored evidence keeps the announcement alive meanwhile, but permits no restart.
 */
function isBeingProvenAgain(evidence: RestartEvidence, { code }: Hold): boolean {
  const unproven = listNewReasons(evidence).filter(({ isOverdue }) => !isOverdue)
  const isUnread = code === 'settling' || code === 'cluster-unknown'
  return isUnread && unproven.length > 0 && unproven.every(({ wasOverdue }) => wasOverdue)
}

function followAnnouncement(
  evidence: RestartEvidence,
  announcedForMs: number,
  hold: Hold | undefined,
): RestartDecision {
  const { announcement, now } = evidence
  if (announcement?.isAcknowledged) return { action: 'cancel' }
  if (announcement?.sentMs === undefined) {
    const reason = announcement?.isMuted
      ? 'you had muted the warning that announces it'
      : 'the warning that announces it has reached no channel'
    const sentence = `The guest will not be restarted, because ${reason}.`
    return announcedForMs < DELIVERY_LIMIT_MS
      ? { action: 'wait', wait: { hold: hold ?? UNDELIVERED } }
      : { action: 'fail', sentence }
  }
  const noticeMs = Math.min(announcedForMs, Math.abs(now.wallMs - announcement.sentMs))
  const heardMs = Math.min(noticeMs, announcement.heardForMs ?? noticeMs)
  if (hold !== undefined && noticeMs >= NOTICE_MS) {
    const mayWait = isBeingProvenAgain(evidence, hold)
      ? noticeMs < EVIDENCE_LIMIT_MS
      : heardMs < NOTICE_MS + HOLD_LIMIT_MS
    return { action: mayWait ? 'hold' : 'withdraw', hold }
  }
  // This wait needs no limit, because the application rings at its usual deadline.
  if (announcement.isUnheard) return { action: 'hold', hold: UNHEARD }
  if (heardMs >= NOTICE_MS) return { action: 'restart' }
  return { action: 'wait', wait: hold === undefined ? { dueMs: now.wallMs + NOTICE_MS - heardMs } : { hold } }
}

function findRestartHold(evidence: RestartEvidence): Hold | undefined {
  const { applications, announcement, blocker, recentRestarts } = evidence
  if (blocker !== undefined) return blocker
  if (isSparedAsNameServer(evidence))
    return { code: 'name-server', sentence: 'It is the name server, and its DNS is not down.' }
  if (isDnsExcused(evidence)) return INTERNET_AWAY
  if (announcement?.isAcknowledged) return { code: 'acknowledged', sentence: 'The failure has been acknowledged.' }
  if (applications.some(({ wasUnavailable }) => wasUnavailable))
    return { code: 'unavailable', sentence: 'An application has responded with 503, as it does during an upgrade.' }
  const reasons = listNewReasons(evidence)
  const inGuest = reasons.filter(({ isInGuest }) => isInGuest)
  if (inGuest.length === 0) return { code: 'elsewhere', sentence: 'The URL does not lead to the guest’s own address.' }
  if (!inGuest.some(({ hasAnsweredInThisRun }) => hasAnsweredInThisRun))
    return {
      code: 'never-answered',
      sentence: 'The application has not been seen to respond since the guest started.',
    }
  if (!reasons.every(({ isOverdue }) => isOverdue))
    return { code: 'settling', sentence: 'The application is being given time to recover.' }
  if (recentRestarts < MAX_DAILY_RESTARTS) return undefined
  return {
    code: 'daily-budget',
    sentence: `It was restarted ${formatCount(recentRestarts, 'time')} in the last 24 hours.`,
  }
}
