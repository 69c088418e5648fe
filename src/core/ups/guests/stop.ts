import { INITIAL_ATTEMPT, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { groupByShutdownOrder, stopsWithNode } from '../../dependencies/order.ts'
import { getDependencies } from '../../dependencies/queries.ts'
import { formatDurationText, formatGuestName, stripFinalPeriod } from '../../format.ts'
import { isIdle } from '../../queries/plan-progress.ts'
import type { GuestProgress, HostProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { addMs, elapsedMs } from '../../time.ts'
import { computeHostBattery, findUrgentShutdownReason, findUsableRuntimeMs, mayShutDown } from '../battery/runtime.ts'
import { releaseHaWatchdogs } from '../ha/release.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { findRemaining, isLeftToNode } from '../remaining.ts'
import {
  guestDurationKey,
  longestRecentDurationMs,
  nodeDurationKey,
  recordDuration,
} from '../timing/measured-durations.ts'
import { listAlertGuests } from './alert-guests.ts'
import { recordHeadroom } from './headroom.ts'
import { isStoppedByPersonSince } from './personal-stops.ts'
import { describeGuestLock, guestKey, hasBootedSinceStop, recordGuestBlocked, runningGuestsOfHost } from './progress.ts'
import { type HostedGuest, listStorageUsers, listStrandedGuests, listUsersToStopBefore } from './users.ts'

/** The time allowed for a forced stop, after the guest's own shutdown timeout. */
const FORCE_STOP_TIMEOUT_MS = 30_000
const MIN_GUEST_SHUTDOWN_MS = 20_000

/**
 * Records the cluster's running guests, so that they can be restarted later. This runs before the first node shuts
 * down, because the cluster may be unable to list its guests afterwards.
 */
export function recordClusterGuests(editor: OutageEditor, name: string): void {
  for (const host of editor.hosts()) {
    if (host.cluster !== name) continue
    const lastRunningGuests = (editor.getClusterState(name)?.lastRunning ?? []).filter(
      ({ node, running }) => running && node === host.node,
    )
    const guests = [
      ...runningGuestsOfHost(editor.state, host.host),
      ...lastRunningGuests.map((guest) => ({ cluster: name, guest })),
    ]
    for (const { cluster, guest } of guests) {
      const key = guestKey({ cluster, guest: guest.guest })
      if (editor.outage.guests[key] !== undefined) continue
      editor.setGuest(key, { ...newGuestProgress(editor, cluster, guest, host.host), step: 'running' })
    }
  }
}

/**
 * Records the running guests of a host that is about to shut down, so that they can be stopped now and restarted later.
 */
export function markGuestsForShutdown(editor: OutageEditor, host: HostProgress): void {
  markGuestsInUnknownState(editor, host)
  const isRefused = editor.cluster(host.cluster).ha === 'refused'
  for (const { cluster, guest } of runningGuestsOfHost(editor.state, host.host)) {
    const key = guestKey({ cluster, guest: guest.guest })
    const previous = editor.outage.guests[key]
    if (!isStillToStop(editor, previous) && previous?.step !== 'given-up') continue
    // Skip HA guests if HA could not be disarmed, because HA would restart them. HA stops these guests itself when
    // their node shuts down.
    const step =
      (guest.ha && isRefused) || isLeftToNode(editor.state, { cluster, guest: guest.guest }) ? 'left' : 'to-stop'
    editor.setGuest(key, { ...newGuestProgress(editor, cluster, guest, host.host), step })
  }
}

/**
 * Reports whether the plan has yet to deal with a running guest. One that it has stopped counts again if its node has
 * booted since, because mains power returned for a moment and Proxmox started it.
 */
function isStillToStop({ state }: OutageEditor, guest: GuestProgress | undefined): boolean {
  if (guest === undefined || guest.step === 'running') return true
  return guest.step === 'stopped' && hasBootedSinceStop(state, guest)
}

/**
 * Skips guests whose state is unknown, such as on a node without quorum. They stop when their node shuts down. A node
 * that is to stay up has to be emptied all the same, and Proxmox shuts a guest down without quorum if HA leaves it alone.
 */
function markGuestsInUnknownState(editor: OutageEditor, host: HostProgress): void {
  const { state, outage } = editor
  const clusterStatus = editor.getClusterState(host.cluster)
  const mustEmpty =
    findRemaining(state)?.hosts.has(host.host) === true &&
    outage.urgent === undefined &&
    editor.cluster(host.cluster).ha !== 'refused'
  for (const guest of editor.listHostGuests(host.host)) {
    if (guest.step !== 'running' || guest.shed) continue
    const guestStatus = clusterStatus?.guests.find((candidate) => candidate.guest === guest.guest)
    if (guestStatus?.running !== undefined) continue
    const step = mustEmpty && guestStatus !== undefined && !isLeftToNode(state, guest) ? 'to-stop' : 'left'
    editor.setGuest(guestKey(guest), { ...guest, step })
  }
}

/**
 * Marks guests for shutdown to save power, if they have one of the given tags and their host is on battery. A guest
 * keeps running while the watchdog or another guest needs it.
 */
export function shedGuests(editor: OutageEditor, tags: readonly string[]): void {
  const { state, policy, outage, now } = editor
  // HA guests are skipped, because an armed HA would restart them at once.
  const isShed = (guest: PowerPlanGuest) => !guest.ha && guest.tags.some((tag) => tags.includes(tag))
  for (const host of editor.hosts()) {
    if (host.step !== 'running' || computeHostBattery(state, policy, outage, host.hostPlan, now) === undefined) continue
    for (const { cluster, guest } of runningGuestsOfHost(state, host.host)) {
      const key = guestKey({ cluster, guest: guest.guest })
      const step = editor.outage.guests[key]?.step ?? 'running'
      if (step !== 'running' || !isShed(guest)) continue
      const place = { cluster, guest: guest.guest }
      const isInUse = listStorageUsers(state, place).some((user) => !isShed(user.guest))
      if (isInUse || stopsWithNode(state, place) || isLeftToNode(state, place)) continue
      editor.setGuest(key, { ...newGuestProgress(editor, cluster, guest, host.host), shed: true })
    }
  }
}

function newGuestProgress(
  editor: OutageEditor,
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
    downMs: guest.downMs ?? editor.policy.guestDownMs,
    upMs: guest.upMs ?? 0,
    shed: false,
    ha: guest.ha,
    onboot: guest.onboot,
    step: 'to-stop',
    attempt: INITIAL_ATTEMPT,
  }
}

/**
 * Shuts down a host's guests, and the guests on other hosts that would lose their storage or could not be stopped
 * later. Returns true once every guest has stopped, been skipped or timed out.
 */
export function stopGuests(editor: OutageEditor, host: HostProgress): boolean {
  const users = listUsersElsewhere(editor, host)
  const haStates = new Map(
    users.flatMap(({ cluster, guest }) => (guest.ha ? [[cluster, releaseHaWatchdogs(editor, cluster)]] : [])),
  )
  if ([...haStates.values()].includes('wait')) return false
  const others = users.flatMap(({ cluster, guest, host: otherHost }) => {
    if (guest.ha && haStates.get(cluster) === 'refused') return []
    const key = guestKey({ cluster, guest: guest.guest })
    if (isStillToStop(editor, editor.outage.guests[key]))
      editor.setGuest(key, newGuestProgress(editor, cluster, guest, otherHost))
    return editor.outage.guests[key] ?? []
  })
  const alertGuestsElsewhere = listAlertGuests(editor, host).filter((guest) => guest.host !== host.host)
  const guests = [...editor.listHostGuests(host.host), ...others, ...alertGuestsElsewhere]
  // A host that is waiting for HA has no deadline yet.
  if (host.step === 'preparing') return stopGuestsInOrder(editor, guests)
  if (elapsedMs(host.since, editor.now) >= guestDeadlineMs(editor, host)) {
    for (const guest of guests) deferGuestStopToNode(editor, guest)
    return true
  }
  editor.draft.scheduleWakeIn(guestDeadlineMs(editor, host) - elapsedMs(host.since, editor.now))
  return stopGuestsInOrder(editor, guests)
}

function listUsersElsewhere(editor: OutageEditor, { host }: HostProgress): readonly HostedGuest[] {
  const leavingHosts = editor
    .hosts()
    .flatMap((other) => (isIdle(other) || other.step === 'preparing' ? [] : [other.host]))
  const { state, policy, outage, now } = editor
  const hostsOnBattery = editor
    .hosts()
    .flatMap((other) => (mayShutDown(state, policy, outage, other.hostPlan, now) ? [other.host] : []))
  const stranded = listStrandedGuests(state, leavingHosts).filter((guest) => hostsOnBattery.includes(guest.host ?? ''))
  return listUsersToStopBefore(state, host, leavingHosts, stranded).filter((user) => user.host !== host)
}

/**
 * Shuts guests down in reverse startup order, waiting for each group to stop before starting on the next. Returns true
 * once no guest is left to wait for.
 */
export function stopGuestsInOrder(editor: OutageEditor, guests: readonly GuestProgress[]): boolean {
  const latestProgress = (guest: GuestProgress) => editor.outage.guests[guestKey(guest)]
  for (const group of groupByShutdownOrder(getDependencies(editor.state), guests)) {
    for (const guest of group) stopSingleGuest(editor, guest)
    if (group.some((guest) => isBeingStopped(latestProgress(guest)) && latestProgress(guest)?.heldUp !== 'stop'))
      return false
  }
  return !guests.some((guest) => isBeingStopped(latestProgress(guest)))
}

function isBeingStopped(guest: GuestProgress | undefined): boolean {
  return guest?.step === 'to-stop' || guest?.step === 'stopping'
}

function stopSingleGuest(editor: OutageEditor, guest: GuestProgress): void {
  if (!isBeingStopped(guest)) return
  const guestStatus = trustedGuestState(editor, guest)
  if (guestStatus !== undefined && guestStatus.node !== guest.node)
    return trackMigratedGuest(editor, guest, guestStatus)
  if (isGuestConfirmedStopped(editor, guest)) return recordGuestStopped(editor, guest)
  if (guestStatus?.haError) return editor.setGuest(guestKey(guest), { ...guest, step: 'left' })
  const { stopAskedAt, attempt } = guest
  if (stopAskedAt !== undefined) {
    const remainingMs = guest.downMs + FORCE_STOP_TIMEOUT_MS - elapsedMs(stopAskedAt, editor.now)
    if (remainingMs <= 0) return deferGuestStopToNode(editor, guest)
    editor.draft.scheduleWakeIn(remainingMs)
  }
  if (stopAskedAt === undefined) recordHeadroom(editor)
  if (attempt.attempts === 0 && isStoppedByPersonSince(editor, guest, guestStatus, editor.now)) {
    const unwanted = { ...guest, isUnwanted: true, stopAskedAt: stopAskedAt ?? editor.now } as const
    // A second request would only wait for the lock of the person's task. But a disarmed HA carries no request out.
    if (!guestStatus?.stopRequest?.isToHa) return editor.setGuest(guestKey(guest), unwanted)
    if (!guest.isUnwanted) return stopSingleGuest(editor, unwanted)
  }
  const lockReason = guestStatus === undefined ? undefined : describeGuestLock(guestStatus)
  if (lockReason !== undefined && attempt.actionId === undefined) {
    editor.setGuest(guestKey(guest), { ...guest, stopAskedAt: stopAskedAt ?? editor.now })
    return recordGuestBlocked(editor, guestKey(guest), lockReason)
  }
  const force = shouldForceStop(editor, guest)
  if (!force && !mayRetry(editor.draft, attempt)) return
  const timeoutMs = guestShutdownTimeoutMs(editor, guest)
  const action = {
    do: 'stop-guest',
    cluster: guest.cluster,
    node: guest.node,
    guest: guest.guest,
    timeoutMs,
    ...(force ? { force } : {}),
  } as const
  editor.setGuest(guestKey(guest), {
    ...guest,
    step: 'stopping',
    attempt: sendPowerPlanAction(editor.draft, attempt, action, timeoutMs + FORCE_STOP_TIMEOUT_MS),
    stopAskedAt: stopAskedAt ?? editor.now,
  })
}

/**
 * Reports whether to force-stop a guest because a lock or a failed task is blocking its shutdown. The plan attempts
 * this once, after the guest's shutdown timeout expires.
 */
function shouldForceStop(editor: OutageEditor, { heldUp, stopAskedAt, downMs, attempt }: GuestProgress): boolean {
  if (heldUp !== 'stop' || stopAskedAt === undefined || attempt.actionId !== undefined) return false
  const endsAt = addMs(stopAskedAt, downMs)
  return editor.draft.hasReached(endsAt) && (attempt.askedAt === undefined || elapsedMs(attempt.askedAt, endsAt) > 0)
}

function trustedGuestState(editor: OutageEditor, { cluster, guest }: GuestProgress): PowerPlanGuest | undefined {
  const clusterStatus = editor.getClusterState(cluster)
  return clusterStatus?.trusted === true
    ? clusterStatus.guests.find((candidate) => candidate.guest === guest)
    : undefined
}

/** Updates the record of a guest that migrated during the shutdown, so that it is stopped on its new node. */
function trackMigratedGuest(editor: OutageEditor, guest: GuestProgress, { node }: PowerPlanGuest): void {
  const host = editor.getClusterState(guest.cluster)?.nodes.find((candidate) => candidate.node === node)?.host
  const step = guest.shed ? 'to-stop' : 'running'
  const resetFields = { attempt: INITIAL_ATTEMPT, stopAskedAt: undefined, heldUp: undefined }
  editor.setGuest(guestKey(guest), { ...guest, ...resetFields, node, host, step })
}

/**
 * Reports whether the guest was seen stopped after the shutdown request. This check works even if the response to the
 * request was lost.
 */
function isGuestConfirmedStopped(
  editor: OutageEditor,
  { cluster, guest, attempt, stopAskedAt }: GuestProgress,
): boolean {
  const clusterStatus = editor.getClusterState(cluster)
  const requestedAt = attempt.askedAt ?? stopAskedAt
  if (clusterStatus === undefined || requestedAt === undefined) return false
  const isAfterRequest = elapsedMs(requestedAt, clusterStatus.at) > 0
  return isAfterRequest && clusterStatus.guests.find((candidate) => candidate.guest === guest)?.running === false
}

export function recordGuestStopped(editor: OutageEditor, guest: GuestProgress): void {
  editor.setGuest(guestKey(guest), { ...guest, attempt: INITIAL_ATTEMPT, step: 'stopped', stoppedAt: editor.now })
  const { stopAskedAt, attempt } = guest
  // Record the duration only if the first attempt succeeded, because retries would inflate it.
  if (stopAskedAt !== undefined && attempt.attempts === 1) {
    recordDuration(editor.draft, guestDurationKey(guest.cluster, guest.guest), elapsedMs(stopAskedAt, editor.now))
  }
  editor.report('power-guest-stopped', `${formatGuestName(guest)} on ${guest.node} has shut down.`, {
    facts: { guest: guestKey(guest) },
  })
}

/**
 * Returns a guest's shutdown timeout. In an urgent shutdown, it is shortened so that enough battery remains for the
 * node's own shutdown.
 */
function guestShutdownTimeoutMs(editor: OutageEditor, { downMs, host }: GuestProgress): number {
  const hostProgress = host === undefined ? undefined : editor.outage.hosts[host]
  if (hostProgress === undefined || !isUrgent(editor, hostProgress)) return downMs
  return Math.min(
    downMs,
    Math.max(MIN_GUEST_SHUTDOWN_MS, runtimeForGuestsMs(editor, hostProgress) - FORCE_STOP_TIMEOUT_MS),
  )
}

function guestDeadlineMs(editor: OutageEditor, host: HostProgress): number {
  const { guestDeadlineMs } = editor.policy
  if (!isUrgent(editor, host)) return guestDeadlineMs
  const spentMs = elapsedMs(host.since, editor.now)
  return Math.min(
    guestDeadlineMs,
    Math.max(MIN_GUEST_SHUTDOWN_MS + FORCE_STOP_TIMEOUT_MS, spentMs + runtimeForGuestsMs(editor, host)),
  )
}

function isUrgent({ state, policy, outage, now }: OutageEditor, { hostPlan }: HostProgress): boolean {
  return findUrgentShutdownReason(state, policy, outage, hostPlan, now) !== undefined
}

/**
 * Returns the battery runtime that is left for stopping guests after reserving time for the node's own shutdown. The
 * result is unlimited if the runtime is unknown.
 */
function runtimeForGuestsMs(editor: OutageEditor, host: HostProgress): number {
  const { state, policy, outage, now } = editor
  const runtimeMs = findUsableRuntimeMs(state, policy, outage, host.hostPlan, now)
  if (runtimeMs === undefined) return Number.MAX_SAFE_INTEGER
  return Math.max(0, runtimeMs - (longestRecentDurationMs(state, nodeDurationKey(host.host)) ?? policy.nodeDownMs))
}

function deferGuestStopToNode(editor: OutageEditor, guest: GuestProgress): void {
  if (!isBeingStopped(guest)) return
  editor.setGuest(guestKey(guest), { ...guest, step: 'left' })
  const guestLabel = `${formatGuestName(guest)} on ${guest.node}`
  if (guest.stopAskedAt === undefined) {
    const sentence = `${guestLabel} will be stopped along with its node, because there is not enough time to shut it down first.`
    return editor.report('power-guest-left', sentence, { facts: { guest: guestKey(guest) } })
  }
  const guestStatus = trustedGuestState(editor, guest)
  const error = (guestStatus === undefined ? undefined : describeGuestLock(guestStatus)) ?? guest.attempt.lastError
  const errorSuffix = error === undefined ? '' : `: ${stripFinalPeriod(error)}`
  editor.report(
    'power-guest-left',
    `${guestLabel} did not stop within ${formatDurationText(elapsedMs(guest.stopAskedAt, editor.now))}${errorSuffix}.`,
    { facts: { guest: guestKey(guest) } },
  )
}
