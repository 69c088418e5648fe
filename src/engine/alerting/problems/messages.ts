import { findReportedCondition } from '../../../core/alert-catalog/guest-conditions.ts'
import { isAlert } from '../../../core/alert-catalog/names.ts'
import { isCriticalOrWorse } from '../../../core/alert-catalog/severity.ts'
import type { AlertEvent, AlertSeverity, Incident } from '../../../core/alert-catalog/types.ts'
import { findFollowUp, hasTag } from '../../../core/alerts/delivery/events.ts'
import { isIgnoreRule } from '../../../core/alerts/routing/muting.ts'
import { isDeferredByQuietHours, selectReceivers } from '../../../core/alerts/routing/routing.ts'
import { formatUtcTime } from '../../../core/problems/dry-run.ts'
import { findLingeringAlerts, indexFlappingAlerts, toProblemAlert } from '../../../core/problems/grouping/alerts.ts'
import { mayBeLastMessage } from '../../../core/problems/grouping/last-message.ts'
import { getChannelRecord, listCalledReasons, type ProblemRecord } from '../../../core/problems/grouping/record.ts'
import { type Situation, toSituation } from '../../../core/problems/grouping/situation.ts'
import { asOutage, type ProblemContext, type ProblemMember } from '../../../core/problems/grouping/types.ts'
import { hasJustRung, isSameDiskFailure, listDiskAlerts } from '../../../core/problems/loudness/disk-rings.ts'
import type { Level } from '../../../core/problems/loudness/rules.ts'
import { getStatus } from '../../../core/problems/loudness/status.ts'
import { wasInheritedByLeader } from '../../../core/problems/posting/handover.ts'
import {
  findPostHold,
  nextProblemMessage,
  type PostHold,
  recordSentMessage,
} from '../../../core/problems/posting/notify.ts'
import { getRingMode } from '../../../core/problems/posting/ring-modes.ts'
import type { ProblemMessage, ProblemSendOptions } from '../../../core/problems/posting/types.ts'
import { withoutAnsweredApplications } from '../../../core/problems/wording/awaited-applications.ts'
import { withoutRelapses } from '../../../core/problems/wording/relapses.ts'
import { withoutReturnedGuests } from '../../../core/problems/wording/resolution.ts'
import { findClockStep } from '../../../core/queries/clock-step.ts'
import type { AlertingSetup } from '../deps.ts'
import { findMuteCause } from '../intake/problem-silences.ts'
import type { AlertTransaction } from '../transaction-runner.ts'
import { listDown, markWoken } from './down-list.ts'
import { getProblemRecord, listProblemRecords, saveChannelRecord } from './records.ts'

// This file builds the notification messages for problems and records which ones were sent to each channel. A problem
// is a group of alerts with a common cause.

export type LoadedProblemMember = ProblemMember & { readonly incident: Incident; readonly hasLeftProblem: boolean }

/** The options for sending a problem notification. `key` identifies the problem's record. */
export type SentProblemMessage = ProblemSendOptions & { readonly key: number }

const MAX_TIMELINE_ENTRIES = 20

/**
 * A flapping alert keeps firing long after its condition has cleared. If it is only a consequence, it counts as resolved
 * from that moment, so that it does not hold up the end of the problem.
 */
export function loadProblemMembers(
  { rows, setup }: AlertTransaction,
  { members }: ProblemRecord,
): readonly LoadedProblemMember[] {
  const incidents = new Map(rows.incidents(members.map(({ id }) => id)).map((incident) => [incident.id, incident]))
  const site = setup.site?.()
  const flapping = site && indexFlappingAlerts(site.state)
  const lingering = site && findLingeringAlerts(site.state)
  return members.flatMap(({ id, role, left }) => {
    const incident = incidents.get(id)
    if (incident === undefined) return []
    const isFiringEffect = role === 'effect' && incident.status === 'firing'
    const { overSince, raised } = (isFiringEffect && flapping?.get(incident.fingerprint)) || {}
    const ending =
      overSince &&
      ({ status: 'resolved', endsMs: overSince.wallMs, text: { finding: raised?.sentence ?? '' } } as const)
    const isLingering = lingering?.has(incident.fingerprint)
    return [
      {
        incident,
        alert: { ...toProblemAlert(incident, site), isLingering, ...ending },
        role,
        hasLeftProblem: left === true,
      },
    ]
  })
}

export function loadSituation(
  tx: AlertTransaction,
  record: ProblemRecord,
  members = loadProblemMembers(tx, record),
): Situation {
  const isMerged = asOutage(record.cause)?.parts !== undefined
  const silenced = (isMerged ? tx.rows.incidents(record.members.map(({ id }) => id)) : [])
    .filter(({ status, muted }) => status === 'firing' && muted?.by === 'silence')
    .map(({ fingerprint }) => fingerprint)
  return { ...toSituation(record, members, listDown(tx), tx.nowMs), silenced }
}

/** The mark of an incident that has ended is not kept up to date, although a mute may have begun or ended since. */
export function isMuted(tx: AlertTransaction, incident: Incident): boolean {
  const isMarked = incident.muted?.by === 'silence'
  if (incident.status === 'firing' || !incident.told) return isMarked
  const cause = findMuteCause(tx, incident)
  return cause?.kind === 'silence' && (isMarked || !isIgnoreRule(cause.silence))
}

/** A message that reaches a person through the internet must not say that the internet connection is down. */
export function isDisprovedByDelivery({ setup }: AlertTransaction, incident: Incident, channel: string): boolean {
  const isUplinkDown = incident.source === 'own' && isAlert(incident.labels.alertname, 'WatchdogUplinkDown')
  return isUplinkDown && incident.status === 'firing' && setup.isHumanFacing(channel) && !setup.channel(channel)?.local
}

export const isCutAnnouncement = ({ source, labels }: Incident) =>
  source === 'own' && isAlert(labels.alertname, 'ProxmoxCutAnnounced')

/** The announcement of a cut is of no use once the host is back, is being cut, or has been held. */
export function isOutdatedAnnouncement({ setup }: AlertTransaction, incident: Incident): boolean {
  if (!isCutAnnouncement(incident)) return false
  const { refusals = [] } = setup.site?.().state.liveHosts[incident.labels.host ?? ''] ?? {}
  return refusals.length !== 1 || refusals[0]?.code !== 'rebooting'
}

/** A warning that rings for a guest also goes where critical alerts go, because that is where the phone is. */
export function listReceivers(
  { setup: { routing } }: AlertTransaction,
  incident: Incident,
  isRinging: boolean,
): readonly string[] {
  const receivers = selectReceivers(routing, incident)
  if (!isRinging || receivers.length === 0 || findReportedCondition(incident.labels.alertname) === undefined)
    return receivers
  const labels = { ...incident.labels, severity: 'critical' }
  return [...receivers, ...selectReceivers(routing, { labels, severity: 'critical' })]
}

/** Reports whether a chain goes on from a channel to a program, such as a siren, unless somebody acknowledges. */
export function precedesProgram({ policy, isHumanFacing }: AlertingSetup, channel: string): boolean {
  return policy.receivers.some(({ chain, until }) => {
    const step = until === 'acknowledged' ? chain.findIndex((channels) => channels.includes(channel)) : -1
    return (
      step >= 0 &&
      !chain
        .slice(step + 1)
        .flat()
        .every(isHumanFacing)
    )
  })
}

/** Reports whether a problem is kept quiet, so that nobody has to acknowledge it. */
export function isKeptQuiet(tx: AlertTransaction, record: ProblemRecord | undefined): boolean {
  if (record === undefined || !getRingMode(tx.setup.policy).mayBeSilent || record.calls !== undefined) return false
  return getStatus(loadSituation(tx, record)) !== 'needs-you'
}

/**
 * Returns the next message to send to `channel` about a problem, or undefined if there is nothing to send. Alerts that
 * are silenced or not routed to the channel are left out.
 */
export function buildNextProblemMessage(
  tx: AlertTransaction,
  record: ProblemRecord,
  allMembers: readonly LoadedProblemMember[],
  channel: string,
  events: readonly AlertEvent[],
): ProblemMessage | undefined {
  const { rows, setup } = tx
  const hasChannel = (receiver: string) => setup.receiver(receiver)?.chain.flat().includes(channel) === true
  const isRouted = (incident: Incident) =>
    events.some((event) => event.incident === incident.id) ||
    listReceivers(tx, incident, record.calls !== undefined).some(hasChannel)
  const members = allMembers.filter(
    ({ incident }) => !isMuted(tx, incident) && isRouted(incident) && !isDisprovedByDelivery(tx, incident, channel),
  )
  const isUnmuted = ({ incident, kind, atMs }: AlertEvent) =>
    kind === 'reminder' &&
    rows.timeline(incident, MAX_TIMELINE_ENTRIES).some((entry) => entry.kind === 'unmuted' && entry.atMs === atMs)
  const inhibited = members
    .filter(({ role }) => role === 'cause')
    .reduce((sum, { incident }) => sum + rows.countInhibitedBy(incident.id), 0)
  const listedInhibitedCount = allMembers.filter(
    ({ alert }) => alert.status === 'firing' && alert.muted?.by === 'inhibition',
  ).length
  const isLeftToLeader = (incident: Incident) => setup.shouldRemind?.(incident) === false
  const site = setup.site?.()
  const told =
    site === undefined
      ? { record, members }
      : withoutRelapses(site, {
          record: withoutAnsweredApplications(site, withoutReturnedGuests(site, record)),
          members,
        })
  return nextProblemMessage({
    ...loadSituation(tx, record, told.members),
    record: told.record,
    channel,
    calls: listCalledReasons(record, hasChannel),
    events: events.map((event) => ({
      ...event,
      isUnmuteReminder: isUnmuted(event),
      isRoutine: hasTag(event, 'routine'),
      isWorse: hasTag(event, 'worse'),
    })),
    followUp: findFollowUp(events),
    channelRecord: getChannelRecord(record, channel),
    precedesProgram: precedesProgram(setup, channel),
    hasRungForDisk: site && hasRungForDisk(tx, site, record, members, channel),
    isHandedOver:
      site && members.some(({ incident }) => isLeftToLeader(incident) && wasInheritedByLeader(site.state, incident)),
    messageEditSupport: setup.getEditSupport(channel),
    inhibitedCount: inhibited - listedInhibitedCount,
    remindEveryMs: setup.policy.remindEveryMs,
    ringMode: getRingMode(setup.policy),
    formatTime: site?.formatTime ?? formatUtcTime,
    clockStep: site && findClockStep(site.state, site.now),
  })
}

function hasRungForDisk(
  tx: AlertTransaction,
  site: ProblemContext,
  { key }: ProblemRecord,
  members: readonly ProblemMember[],
  channel: string,
): boolean {
  const alerts = listDiskAlerts(members)
  if (alerts.length === 0) return false
  const rung = listProblemRecords(tx).flatMap((other) => {
    const sent = getChannelRecord(other, channel)
    if (other.key === key || sent === undefined || !hasJustRung(sent, tx.nowMs)) return []
    return listDiskAlerts(loadProblemMembers(tx, other)).filter(
      ({ startsMs, muted }) => startsMs <= sent.postedMs && muted === undefined,
    )
  })
  return alerts.some((alert) => isSameDiskFailure(site, alert, rung))
}

export function findMessageHold(
  tx: AlertTransaction,
  record: ProblemRecord,
  channel: string,
  message: ProblemMessage,
): PostHold | undefined {
  if (tx.setup.site !== undefined && mayBeLastMessage(tx.setup.site(), record)) return undefined
  return findPostHold(record, channel, message, (severity) => isHeldByQuietHours(tx, severity))
}

/** A ring, or any post that leaves during quiet hours, has only overtaken the post that they were holding. */
export function hasWaitedForQuietHours(
  tx: AlertTransaction,
  record: ProblemRecord,
  channel: string,
  { severity }: Level,
): boolean {
  const isHeld = getChannelRecord(record, channel)?.isHeldByQuietHours === true
  return isHeld && !isCriticalOrWorse(severity) && !isHeldByQuietHours(tx, severity)
}

export function isHeldByQuietHours({ setup, nowMs }: AlertTransaction, severity: AlertSeverity): boolean {
  return isDeferredByQuietHours(setup.policy.quietHours, severity, setup.getQuietHoursMinuteOfDay(nowMs))
}

/**
 * Records that a channel has accepted a message about a problem. `ref` is the message reference that the channel
 * returned.
 */
export function recordProblemSent(tx: AlertTransaction, channel: string, sent: SentProblemMessage, ref?: string): void {
  markWoken(tx, channel, new Set(sent.covers))
  const record = getProblemRecord(tx, sent.key)
  if (record === undefined) return
  const edits = tx.setup.getEditSupport(channel)
  const refToStore = edits === true ? (ref ?? sent.ref) : edits === 'end' && sent.how === 'post' ? ref : undefined
  saveChannelRecord(
    tx,
    sent.key,
    channel,
    recordSentMessage(getChannelRecord(record, channel), sent, refToStore, tx.nowMs),
  )
}

/** Removes the stored reference to a sent message, because the channel can no longer edit that message. */
export function forgetProblemMessage(tx: AlertTransaction, channel: string, { key, ref }: SentProblemMessage): void {
  const record = getProblemRecord(tx, key)
  const sent = record && getChannelRecord(record, channel)
  if (sent !== undefined)
    saveChannelRecord(tx, key, channel, { ...sent, refs: sent.refs.filter((storedRef) => storedRef !== ref) })
}
