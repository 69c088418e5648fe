import { shouldRun } from '../cluster/guest-state.ts'
import type { GuestModel } from '../cluster/model-types.ts'
import { findNodeBootMs } from '../cluster/node-times.ts'
import type { ApplicationReport, ApplicationStatus } from '../state/features/applications.ts'
import { addMs, MINUTE_MS } from '../time.ts'
import type { Standing } from './condition.ts'
import { findConsoleExcuse } from './console.ts'
import { findStartExcuse, keepCurrent } from './excuses.ts'
import { isLetRing, readChoice } from './ringing.ts'
import type { ApplicationFailure, Excuse, GuestFacts } from './types.ts'

// This file says which of a guest's dead applications ring, and what excuses them.

/** However its restart is delayed, an application rings once its probes have failed for this long. */
const RESTART_PATIENCE_MS = 28.5 * MINUTE_MS
/** By then, the applications that failed up to three minutes later are down too. */
const WITH_OTHERS_MS = 10 * MINUTE_MS
/** An application gets this long after its guest's first sign of life, even if the boot was stuck until then. */
const AFTER_SIGN_MS = 2.5 * MINUTE_MS

/** An alert that is still firing does not ring while its guest has a later failure, or is coming back from one. */
export const SUPERSEDED: Excuse = { code: 'superseded', sentence: 'Something else has happened to the guest since.' }
const ANSWERING: Excuse = { code: 'answer', sentence: 'It has responded to the last probe.' }
/** A boot is seen before its task, and may cure an application whose ring a console has held back. */
const STARTING: Excuse = { code: 'boot', sentence: 'Its guest has just booted.' }
const INTERNET_AWAY: Excuse = { code: 'internet', sentence: 'A DNS may fail while the internet is away.' }
const ONLY_WARNS: Excuse = { code: 'choice', sentence: 'You have chosen “Only warn” for it.' }

/**
 * Reports whether a guest without "Start at boot" has stopped without a task or a known failure, and has an application
 * that rings and may not be off for this long. That permits no start, because the stop may be a `poweroff` from inside.
 */
export function isMissedForApplication(guest: GuestModel, standing: Standing, { evidence, now }: GuestFacts): boolean {
  const { condition, stop, stoppedMs = now.wallMs } = standing
  const hasNoKnownCause = stop === undefined ? guest.isStoppedWithoutQuorum : stop.cause === 'unknown'
  if (condition !== 'stopped' || !hasNoKnownCause || shouldRun(guest) !== false) return false
  if (evidence.guestRuns?.[guest.id]?.seenS === undefined) return false
  const { applications = [] } = evidence.applications?.describe(guest) ?? {}
  return applications
    .filter(isLetRing)
    .some(({ downAfterMs }) => downAfterMs === undefined || now.wallMs - stoppedMs >= downAfterMs)
}

export function listApplicationFailures(
  guest: GuestModel,
  standing: Standing,
  report: ApplicationReport,
  facts: GuestFacts,
): ApplicationFailure[] {
  const guestExcuse = findGuestExcuse(guest, standing, facts)
  return report.applications.flatMap((application) => {
    if (application.state !== 'down' || application.down === undefined) return []
    const { sinceMs } = application.down
    const choice = readChoice(application, report)
    const rings = choice === 'ring'
    const probeExcuse = findProbeExcuse(guest, report, application, facts)
    const excuses = [
      guestExcuse,
      findRestartExcuse(guest, report, application, facts),
      findImminentRestartExcuse(report, sinceMs),
      probeExcuse,
      ...(rings ? listOwnersWork(guest, standing, report, sinceMs, application, facts) : []),
      guestExcuse && SUPERSEDED,
      application.isAnswering ? ANSWERING : undefined,
      application.protocol === 'dns' && !application.isRefused && report.isInternetAway ? INTERNET_AWAY : undefined,
      choice === 'warn' ? ONLY_WARNS : undefined,
      application.isStarting && probeExcuse ? { ...STARTING, untilMs: probeExcuse.untilMs } : undefined,
    ]
    return { application, sinceMs, rings, excuses: keepCurrent(excuses, facts) }
  })
}

/** A start is the owner's attempt at a cure if it came after the failure. A restart has its own time. */
function listOwnersWork(
  guest: GuestModel,
  standing: Standing,
  { restart }: ApplicationReport,
  sinceMs: number,
  { relapse }: ApplicationStatus,
  facts: GuestFacts,
): (Excuse | undefined)[] {
  const atConsole = findConsoleExcuse(guest, standing, relapse?.isLasting ? relapse.sinceMs : sinceMs, facts)
  const start = findStartExcuse(guest, facts)
  return [atConsole, restart === undefined && (start.sinceMs ?? 0) > sinceMs ? start : undefined]
}

/** A guest and its applications fail as one, and the guest has alerts of its own. */
function findGuestExcuse(
  guest: GuestModel,
  { condition, cause, stop }: Standing,
  facts: GuestFacts,
): Excuse | undefined {
  if (condition === 'working') {
    if (facts.evidence.isHangSuspected?.(guest.id)) return { code: 'guest', sentence: 'The VM may be hung.' }
    const hasJustBooted = facts.evidence.wasReportedHung?.(guest.id, addMs(facts.now, -AFTER_SIGN_MS))
    return hasJustBooted ? { code: 'settling', sentence: 'The guest has only just come back.' } : undefined
  }
  // Only the alert about its application tells of a guest that has gone to sleep, or that a restart has left off.
  if ((condition === 'frozen' && cause === 'person') || stop?.cause === 'restart') return undefined
  return { code: 'guest', sentence: 'The guest itself does not work.' }
}

/** The time before the last boot of the guest's node does not count, because that boot may cure the application too. */
function findPatienceEndMs({ node }: GuestModel, failedForMs: number, { model, now }: GuestFacts): number {
  const bootedMs = findNodeBootMs(model, node)
  return Math.max(now.wallMs - failedForMs, bootedMs) + RESTART_PATIENCE_MS
}

function findRestartExcuse(
  guest: GuestModel,
  { restart }: ApplicationReport,
  { down, failedForMs = 0 }: ApplicationStatus,
  facts: GuestFacts,
): Excuse | undefined {
  if (restart === undefined || restart.stage === 'failed' || (down?.sinceMs ?? 0) >= restart.announcedMs)
    return undefined
  const sinceMs = restart.announcedMs
  // The owner knows of a restart that they have ordered or cancelled.
  if (restart.isOrdered || restart.stage === 'cancelled')
    return { code: 'repair', sentence: 'The guest is being restarted.', sinceMs }
  const untilMs = findPatienceEndMs(guest, failedForMs, facts)
  return { code: 'repair', sentence: 'A restart has been announced.', sinceMs, untilMs }
}

/** Applications seldom fail in the same minute. The first waits for the others if the guest will then be restarted. */
function findImminentRestartExcuse(
  { mayRestart, restart, restartHold, applications }: ApplicationReport,
  sinceMs: number,
): Excuse | undefined {
  const isHeld = restartHold !== undefined && restartHold.code !== 'name-server'
  if (!mayRestart || restart !== undefined || isHeld) return undefined
  const others = applications.filter(
    ({ state, protocol, isRedirectToDeadPort }) =>
      !['down', 'ignored', 'learning'].includes(state) &&
      !(state === 'up' && (protocol === 'dns' || isRedirectToDeadPort)),
  )
  const willBeDown = ({ state, downAfterMs }: ApplicationStatus) => state === 'failing' && downAfterMs === undefined
  if (others.length === 0 || !others.every(willBeDown)) return undefined
  return {
    code: 'settling',
    sentence: 'The guest’s other applications are failing too.',
    untilMs: sinceMs + WITH_OTHERS_MS,
  }
}

function findProbeExcuse(
  guest: GuestModel,
  { restart, excuse }: ApplicationReport,
  { isProvenDown, isStarting, failedForMs = 0 }: ApplicationStatus,
  facts: GuestFacts,
): Excuse | undefined {
  // Its time is over, unless it has begun to answer.
  if (restart?.stage === 'failed' && failedForMs > 0) return undefined
  if (!isProvenDown)
    return { code: 'settling', sentence: excuse?.sentence ?? 'The application is being given time to recover.' }
  const isRestartLate = restart !== undefined && facts.now.wallMs >= findPatienceEndMs(guest, failedForMs, facts)
  return isStarting && !isRestartLate ? { ...findStartExcuse(guest, facts), code: 'settling' } : undefined
}
