import { isAlert } from '../../alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { AlertSeverity, Incident } from '../../alert-catalog/types.ts'
import type { ChannelRecord } from '../grouping/record.ts'
import type { Situation } from '../grouping/situation.ts'
import type { ProblemAlert } from '../types.ts'
import { isAvailabilityAtStake, listRings, type RingGround } from './rings.ts'
import { getStatus } from './status.ts'

// This file names the facts that the rules in rules.ts read.

/** An `addendum` is a post that names only the alerts that have joined a problem. */
export type MessageForm = 'post' | 'addendum' | 'edit'

export type OpenFacts = {
  readonly form: MessageForm
  /** The severity of what the message says. */
  readonly severity: AlertSeverity
  readonly isOwnerNeeded: boolean
  /** True if there is a ground to wake the owner, whether or not it has rung. */
  readonly hasGroundToRing: boolean
  readonly unrung: readonly RingGround[]
  /** True if something is down or about to be. */
  readonly isAvailabilityAtStake: boolean
  /** True if the owner may have caused the failure on purpose. */
  readonly mayBeIntended: boolean
  /** True if something is down whose assessment keeps it from ringing for now. */
  readonly isRingHeld: boolean
  /** True if a ring is held, because the owner is at the console of the guest. */
  readonly isOwnerAtConsole: boolean
  /** True if all that is wrong is a NAS that may only be asleep. */
  readonly mayBeAsleep: boolean
  /** True if the watchdog has announced the restart of a guest, whose application rings only if that does not cure it. */
  readonly isRestartAnnounced: boolean
  /** True if the message reminds the channel of an earlier post. */
  readonly isReminder: boolean
  /** A rise of an alert's `Extent` does not count, because that is only posted. Nor does a relapse that has rung. */
  readonly hasCriticalAlertWorsened: boolean
  readonly wasLastPostRing: boolean
  /** True if the channel has just rung for the same failing disk, in another problem. */
  readonly hasRungForDisk: boolean
}

export type ClosingFacts = {
  readonly mayBeSilent: boolean
  readonly isRingOwed: boolean
  readonly isAllBack: boolean
  /** True if each thing that remains is posted by an alert of its own. */
  readonly hasRestOwnPosts: boolean
}

export type PlainFacts = {
  readonly mayBeSilent: boolean
  /** The severity of what the message says. */
  readonly severity: AlertSeverity
  /** True for a post about a failure that has rung, and whose cause has cleared since. */
  readonly hasRungAndEnded?: boolean
  /** The severities of the problem's alerts that still fire. */
  readonly remaining?: readonly AlertSeverity[]
  /** True if everything in the message is harmless. In a summary, only what has ended is. */
  readonly isHarmless?: boolean
  readonly isResolved?: boolean
  /** True if a summary leads with a problem whose ring is still owed. */
  readonly isRingOwed?: boolean
}

export type NetworkFacts = { readonly hasPostedSinceLoss: boolean; readonly hasProbedSincePost: boolean }

type ChannelSituation = Situation & {
  readonly channel: string
  readonly channelRecord: ChannelRecord | undefined
  readonly hasRungForDisk?: boolean
}

type Draft = {
  readonly severity: AlertSeverity
  readonly isReminder: boolean
  readonly worsened: readonly ProblemAlert[]
  readonly mayBeAsleep: boolean
}

/** Gathers the facts about a message as if it were a new post. */
export function gatherOpenFacts(situation: ChannelSituation, draft: Draft): OpenFacts {
  const { severity, isReminder, worsened, mayBeAsleep } = draft
  const { cause, members, down, channel, channelRecord } = situation
  const { rings = [], postedMs = 0, severity: lastSeverity = 'info' } = channelRecord ?? {}
  const hasRelapseRung = ({ isLastingRelapse, fingerprint }: ProblemAlert) =>
    isLastingRelapse && down.some(({ alerts, woken }) => alerts.includes(fingerprint) && woken.includes(channel))
  return {
    form: 'post',
    severity,
    isOwnerNeeded: getStatus(situation) === 'needs-you',
    hasGroundToRing: listRings(situation).length > 0,
    unrung: listRings(situation, { channel, rings }).map(({ ground }) => ground),
    isAvailabilityAtStake: isAvailabilityAtStake(situation),
    mayBeIntended: cause.mayBeIntended === true,
    isRingHeld: members.some(({ alert }) => alert.quiet !== undefined),
    isOwnerAtConsole: members.some(({ alert }) => alert.quiet?.code === 'console'),
    mayBeAsleep,
    isRestartAnnounced: members.some(({ alert }) => alert.isAnnouncement),
    // An alert that has outlasted another problem begins this one with a reminder.
    isReminder: isReminder && postedMs > 0,
    hasCriticalAlertWorsened: worsened.some(
      (alert) => alert.stake !== undefined && !alert.hasExtent && !hasRelapseRung(alert),
    ),
    wasLastPostRing: isCriticalOrWorse(lastSeverity),
    hasRungForDisk: situation.hasRungForDisk === true,
  }
}

/** `isOutdated` is set for a warning about the connection whose own delivery shows that the connection is back. */
export function isHarmlessAlert({ source, status, severity, labels }: Incident, isOutdated: boolean): boolean {
  if (source !== 'own') return false
  return (
    status === 'resolved' || severity === 'info' || isAlert(labels.alertname, 'ProxmoxServiceStarted') || isOutdated
  )
}
