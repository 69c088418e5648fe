import type { GuestCondition } from '../alert-catalog/guest-conditions.ts'
import type { BootsByNode } from '../cluster/boots.ts'
import type { ExternalFacts } from '../cluster/external-facts.ts'
import type { GuestStop } from '../cluster/guest-stops.ts'
import type { ClusterModel } from '../cluster/model-types.ts'
import type { ApplicationReport, ApplicationStatus } from '../state/features/applications.ts'
import type { LifeSign } from '../state/features/guests.ts'
import type { Instant } from '../time.ts'

/** The assessment reads these facts about a cluster. The context of a check has all of them. */
export type GuestFacts = {
  readonly model: ClusterModel
  readonly boots: BootsByNode
  readonly evidence: ExternalFacts
  readonly now: Instant
  /** Says whether a node is being stopped, and why it may be away. */
  presence(node: string): { readonly stop: string | undefined; readonly reason: string | undefined }
}

/**
 * Why a guest does not work.
 * - `person`: a task shows that somebody has stopped or paused it. A VM that has gone to sleep counts too.
 * - `plan`: the watchdog has stopped it for an update, and will start it again.
 * - `unexplained`: it was shut down from inside or has crashed, or a task has left it off that should not have.
 */
export type GuestCause = 'failure' | 'person' | 'plan' | 'unexplained'

/**
 * What each excuse does while it lasts.
 * - `waives`: the owner does not expect the guest to work, so its alerts end.
 * - `delays`: no new alert fires, and one that is firing goes on.
 * - `quiets`: the alert fires, but does not ring.
 */
export const EXCUSE_EFFECTS = {
  tag: 'waives',
  hibernation: 'waives',
  sleep: 'waives',
  'first-start': 'waives',
  task: 'delays',
  node: 'delays',
  repair: 'delays',
  guest: 'delays',
  settling: 'delays',
  console: 'quiets',
  start: 'quiets',
  reset: 'quiets',
  superseded: 'quiets',
  answer: 'quiets',
  choice: 'quiets',
  boot: 'quiets',
  internet: 'quiets',
} as const

/** The times are missing if they are not known, as for the end of a task. */
export type Excuse = {
  readonly code: keyof typeof EXCUSE_EFFECTS
  readonly sentence: string
  readonly sinceMs?: number
  readonly untilMs?: number
}

export type Excused = { readonly excuses: readonly Excuse[] }

/** The wait for a guest's first sign of life after a failure or a reported stop. */
export type BootWait = {
  readonly signs: readonly LifeSign[]
  /** The time from which the wait counts. Its pauses so far have lasted for `pausedMs`. */
  readonly sinceMs: number
  readonly pausedMs: number
  /** True while none of the signs is being probed, so that the guest is neither stuck nor back. */
  readonly isPaused: boolean
  /** False on an instance that does not ask the guest itself, and may therefore raise no alarm. */
  readonly isAsked: boolean
  /** True if that stop was no failure. Neither is the boot then, until it is stuck. */
  readonly isRoutine?: boolean
  /** True during the first minutes of the boot. */
  readonly isEarly: boolean
}

/** An application that is down. */
export type ApplicationFailure = Excused & {
  readonly application: ApplicationStatus
  /** When it last worked. */
  readonly sinceMs: number
  /** Whether the owner wants to be woken for it. */
  readonly rings: boolean
}

/** All times are on the watchdog's wall clock. */
export type GuestAssessment = Excused & {
  readonly condition: GuestCondition
  /** Since when the guest or an application that rings has not worked. A boot, a task or a console does not move this. */
  readonly sinceMs?: number
  /** When the present condition began. For a stop, the time until its node has booted is left out. */
  readonly failedMs?: number
  /** Undefined if the guest works, or if nothing explains yet why it has not started. */
  readonly cause?: GuestCause
  /** True if a person has stopped the guest, and does not expect it to come back by itself. */
  readonly isLeftOff: boolean
  /** True if only an application that rings says that the guest should run, and it has stopped by itself. */
  readonly isMissedForApplication?: boolean
  /** The details of a stop or a pause, for the sentences about it. */
  readonly stop?: GuestStop
  /** When the guest was first seen stopped. This identifies the stop. */
  readonly stoppedMs?: number
  /** Set while a running guest owes a sign of life, even if it has hung or frozen since. */
  readonly wait?: BootWait
  /** Set if any of its applications is in trouble. `applications` has those that are down. */
  readonly report?: ApplicationReport
  readonly applications: readonly ApplicationFailure[]
  /** While a failure of the guest's own lasts, the number of those within a day, including this one. */
  readonly failureCount?: number
}
