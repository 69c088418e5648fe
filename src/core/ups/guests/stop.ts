import { mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { asClause, durationText, guestTitle } from '../../phrase.ts'
import type { GuestProgress, HostProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-site.ts'
import { elapsedMs, later } from '../../time.ts'
import { batteryOf, urgencyOf } from '../battery/runtime.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { guestDurationKey, measuredMs, nodeDurationKey, recordDuration } from '../timing/learned.ts'
import {
  describeGuestLock,
  groupByShutdownOrder,
  guestKey,
  recordGuestBlocked,
  runningGuestsOfHost,
} from './progress.ts'

/** The time allowed for a forced stop, after the guest's own shutdown timeout. */
const HARD_STOP_MS = 30_000
const MIN_GUEST_SHUTDOWN_MS = 20_000

/**
 * Records the running guests of all hosts that the plan will shut down, before the first node of a cluster goes down.
 * The cluster may be unable to report them later, and they have to be restarted.
 */
export function rememberGuests(edit: OutageEditor, name: string): void {
  for (const host of edit.hosts()) {
    if (host.cluster !== name || host.stage < 0) continue
    const ran = (edit.site(name)?.lastRunning ?? []).filter(({ node }) => node === host.node)
    const known = [...runningGuestsOfHost(edit.state, host.host), ...ran.map((guest) => ({ cluster: name, guest }))]
    for (const { cluster, guest } of known) {
      const key = guestKey({ cluster, guest: guest.guest })
      if (edit.outage.guests[key] !== undefined) continue
      edit.setGuest(key, { ...newGuestProgress(edit, cluster, guest, host.host), step: 'running' })
    }
  }
}

/**
 * Records the running guests of a host that is about to shut down, so that they can be stopped now and restarted later.
 */
export function collectGuests(edit: OutageEditor, host: HostProgress): void {
  skipGuestsInUnknownState(edit, host)
  const isRefused = edit.cluster(host.cluster).ha === 'refused'
  for (const { cluster, guest } of runningGuestsOfHost(edit.state, host.host)) {
    const key = guestKey({ cluster, guest: guest.guest })
    const before = edit.outage.guests[key]
    if (before !== undefined && before.step !== 'running' && before.step !== 'given-up') continue
    // If HA could not be disarmed, it would restart any HA guest that the plan stops. Such guests are skipped, because
    // HA stops them itself when their node shuts down.
    const step = guest.ha && isRefused ? 'left' : 'to-stop'
    edit.setGuest(key, { ...newGuestProgress(edit, cluster, guest, host.host), step })
  }
}

/** Skips guests whose state is unknown, such as on a node without quorum. They stop when their node shuts down. */
function skipGuestsInUnknownState(edit: OutageEditor, host: HostProgress): void {
  const site = edit.site(host.cluster)
  for (const guest of edit.guestsOn(host.host)) {
    if (guest.step !== 'running' || guest.shed) continue
    const seen = site?.guests.find((each) => each.guest === guest.guest)
    if (seen?.running === undefined) edit.setGuest(guestKey(guest), { ...guest, step: 'left' })
  }
}

/** Marks guests with one of the tags for shutdown on every host that is on battery, to save power. */
export function shedGuests(edit: OutageEditor, tags: readonly string[]): void {
  const { state, policy, outage, now } = edit
  for (const host of edit.hosts()) {
    if (host.step !== 'running' || batteryOf(state, policy, outage, host.hostPlan, now) === undefined) continue
    for (const { cluster, guest } of runningGuestsOfHost(state, host.host)) {
      const key = guestKey({ cluster, guest: guest.guest })
      // HA guests are skipped, because an armed HA would restart them at once.
      const step = edit.outage.guests[key]?.step ?? 'running'
      if (guest.ha || step !== 'running' || !guest.tags.some((tag) => tags.includes(tag))) continue
      edit.setGuest(key, { ...newGuestProgress(edit, cluster, guest, host.host), shed: true })
    }
  }
}

function newGuestProgress(
  edit: OutageEditor,
  cluster: string,
  guest: PowerPlanGuest,
  host: string | undefined,
): GuestProgress {
  return {
    cluster,
    guest: guest.guest,
    name: guest.name,
    node: guest.node,
    host,
    order: guest.order,
    downMs: guest.downMs ?? edit.policy.guestDownMs,
    upMs: guest.upMs ?? 0,
    shed: false,
    ha: guest.ha,
    onboot: guest.onboot,
    step: 'to-stop',
    attempt: NO_ATTEMPT,
  }
}

/** Shuts down the guests of a host. Returns true once none is left to wait for. */
export function stopGuests(edit: OutageEditor, host: HostProgress): boolean {
  if (elapsedMs(host.since, edit.now) >= guestDeadlineMs(edit, host)) {
    for (const guest of edit.guestsOn(host.host)) leaveGuestToNode(edit, guest)
    return true
  }
  edit.draft.wakeIn(guestDeadlineMs(edit, host) - elapsedMs(host.since, edit.now))
  return stopGuestsInOrder(edit, edit.guestsOn(host.host))
}

/** Shuts guests down group by group, each after the previous one has stopped. Returns true once all are down. */
export function stopGuestsInOrder(edit: OutageEditor, guests: readonly GuestProgress[]): boolean {
  const now = (guest: GuestProgress) => edit.outage.guests[guestKey(guest)]
  for (const group of groupByShutdownOrder(guests)) {
    for (const guest of group) stopSingleGuest(edit, guest)
    if (group.some((guest) => isBeingStopped(now(guest)) && now(guest)?.heldUp !== 'stop')) return false
  }
  return !guests.some((guest) => isBeingStopped(now(guest)))
}

function isBeingStopped(guest: GuestProgress | undefined): boolean {
  return guest?.step === 'to-stop' || guest?.step === 'stopping'
}

function stopSingleGuest(edit: OutageEditor, guest: GuestProgress): void {
  if (!isBeingStopped(guest)) return
  const seen = trustedGuestState(edit, guest)
  if (seen !== undefined && seen.node !== guest.node) return trackMigratedGuest(edit, guest, seen)
  if (hasStopped(edit, guest)) return recordGuestStopped(edit, guest)
  const { stopAskedAt, attempt } = guest
  if (stopAskedAt !== undefined) {
    const leftMs = guest.downMs + HARD_STOP_MS - elapsedMs(stopAskedAt, edit.now)
    if (leftMs <= 0) return leaveGuestToNode(edit, guest)
    edit.draft.wakeIn(leftMs)
  }
  const locked = seen === undefined ? undefined : describeGuestLock(seen)
  if (locked !== undefined && attempt.actionId === undefined) {
    edit.setGuest(guestKey(guest), { ...guest, stopAskedAt: stopAskedAt ?? edit.now })
    return recordGuestBlocked(edit, guestKey(guest), locked)
  }
  const force = isTimeToForce(edit, guest)
  if (!force && !mayRetry(edit.draft, attempt)) return
  const timeoutMs = guestShutdownTimeoutMs(edit, guest)
  const work = {
    do: 'stop-guest',
    cluster: guest.cluster,
    node: guest.node,
    guest: guest.guest,
    timeoutMs,
    ...(force ? { force } : {}),
  } as const
  edit.setGuest(guestKey(guest), {
    ...guest,
    step: 'stopping',
    attempt: sendPlanAction(edit.draft, attempt, work, timeoutMs + HARD_STOP_MS),
    stopAskedAt: stopAskedAt ?? edit.now,
  })
}

/**
 * Reports whether to force-stop a guest whose shutdown keeps being refused. This happens once, when its timeout
 * expires.
 */
function isTimeToForce(edit: OutageEditor, { heldUp, stopAskedAt, downMs, attempt }: GuestProgress): boolean {
  if (heldUp !== 'stop' || stopAskedAt === undefined || attempt.actionId !== undefined) return false
  const endsAt = later(stopAskedAt, downMs)
  return edit.draft.hasReached(endsAt) && (attempt.askedAt === undefined || elapsedMs(attempt.askedAt, endsAt) > 0)
}

function trustedGuestState(edit: OutageEditor, { cluster, guest }: GuestProgress): PowerPlanGuest | undefined {
  const site = edit.site(cluster)
  return site?.trusted === true ? site.guests.find((each) => each.guest === guest) : undefined
}

/** Tracks a guest that migrated during the shutdown. It now follows the stage of its new node. */
function trackMigratedGuest(edit: OutageEditor, guest: GuestProgress, { node }: PowerPlanGuest): void {
  const host = edit.site(guest.cluster)?.nodes.find((each) => each.node === node)?.host
  const step = guest.shed ? 'to-stop' : 'running'
  const fresh = { attempt: NO_ATTEMPT, stopAskedAt: undefined, heldUp: undefined }
  edit.setGuest(guestKey(guest), { ...guest, ...fresh, node, host, step })
}

/**
 * Reports whether the guest was seen stopped after the shutdown request. This check works even if the response to the
 * request was lost.
 */
function hasStopped(edit: OutageEditor, { cluster, guest, attempt, stopAskedAt }: GuestProgress): boolean {
  const site = edit.site(cluster)
  const from = attempt.askedAt ?? stopAskedAt
  if (site === undefined || from === undefined) return false
  const isSince = elapsedMs(from, site.at) > 0
  return isSince && site.guests.find((each) => each.guest === guest)?.running === false
}

export function recordGuestStopped(edit: OutageEditor, guest: GuestProgress): void {
  edit.setGuest(guestKey(guest), { ...guest, attempt: NO_ATTEMPT, step: 'stopped', stoppedAt: edit.now })
  const { stopAskedAt, attempt } = guest
  // Only a shutdown that succeeded at the first attempt is a valid measurement.
  if (stopAskedAt !== undefined && attempt.attempts === 1) {
    recordDuration(edit.draft, guestDurationKey(guest.cluster, guest.guest), elapsedMs(stopAskedAt, edit.now))
  }
  edit.report('power-guest-stopped', `${guestTitle(guest.name, guest.guest)} on ${guest.node} has shut down.`)
}

/**
 * Returns a guest's shutdown timeout. In an urgent shutdown, it is shortened so that enough battery remains for the
 * node's own shutdown.
 */
function guestShutdownTimeoutMs(edit: OutageEditor, { downMs, host }: GuestProgress): number {
  const part = host === undefined ? undefined : edit.outage.hosts[host]
  if (part === undefined || !isUrgent(edit, part)) return downMs
  return Math.min(downMs, Math.max(MIN_GUEST_SHUTDOWN_MS, runtimeForGuestsMs(edit, part) - HARD_STOP_MS))
}

function guestDeadlineMs(edit: OutageEditor, host: HostProgress): number {
  const { guestDeadlineMs } = edit.policy
  if (!isUrgent(edit, host)) return guestDeadlineMs
  const passedMs = elapsedMs(host.since, edit.now)
  return Math.min(
    guestDeadlineMs,
    Math.max(MIN_GUEST_SHUTDOWN_MS + HARD_STOP_MS, passedMs + runtimeForGuestsMs(edit, host)),
  )
}

function isUrgent({ state, policy, outage, now }: OutageEditor, { hostPlan }: HostProgress): boolean {
  return urgencyOf(state, policy, outage, hostPlan, now) !== undefined
}

/** Returns the battery runtime available for guests, which is unlimited if the UPS reports none. */
function runtimeForGuestsMs(edit: OutageEditor, host: HostProgress): number {
  const { state, policy, outage, now } = edit
  const runtimeMs = batteryOf(state, policy, outage, host.hostPlan, now)?.runtimeMs
  if (runtimeMs === undefined) return Number.MAX_SAFE_INTEGER
  return Math.max(0, runtimeMs - (measuredMs(state, nodeDurationKey(host.host)) ?? policy.nodeDownMs))
}

function leaveGuestToNode(edit: OutageEditor, guest: GuestProgress): void {
  if (!isBeingStopped(guest)) return
  edit.setGuest(guestKey(guest), { ...guest, step: 'left' })
  const who = `${guestTitle(guest.name, guest.guest)} on ${guest.node}`
  if (guest.stopAskedAt === undefined) {
    const sentence = `${who} will stop with its node: there was no time left to shut it down first.`
    return edit.report('power-guest-left', sentence)
  }
  const seen = trustedGuestState(edit, guest)
  const error = (seen === undefined ? undefined : describeGuestLock(seen)) ?? guest.attempt.lastError
  const why = error === undefined ? '' : `: ${asClause(error)}`
  edit.report(
    'power-guest-left',
    `${who} did not stop within ${durationText(elapsedMs(guest.stopAskedAt, edit.now))}${why}.`,
  )
}
