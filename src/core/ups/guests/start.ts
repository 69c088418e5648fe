import { INITIAL_ATTEMPT, isInFlight, sendPowerPlanAction } from '../../actions/attempt.ts'
import type { Hold } from '../../codes.ts'
import { rankGuests } from '../../dependencies/order.ts'
import { getDependencies } from '../../dependencies/queries.ts'
import { formatDurationText, formatGuestName, stripFinalPeriod } from '../../format.ts'
import { findMountWarning, reportMountWarning } from '../../guests/start/mount-warning.ts'
import {
  describeBlockingLock,
  findReadinessHold,
  planGuestStarts,
  type StartRequest,
} from '../../guests/start/starter.ts'
import { getBootTime } from '../../power/presence/presence.ts'
import { isGuestPending, isIdle } from '../../queries/plan-progress.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import { findUnaidedBoot } from '../hosts/presence.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { hasOvertakenPerson, isStoppedByPersonSince } from './personal-stops.ts'
import { guestKey, recordGuestBlocked } from './progress.ts'

const START_ACTION_TIMEOUT_MS = 2 * 60_000
/** How long to wait for Proxmox (at boot) or HA (once re-armed) to start a guest before the watchdog starts it. */
const AUTOSTART_WAIT_MS = 3 * 60_000
const GUEST_START_DEADLINE_MS = 30 * 60_000
/** After this time, the status of a guest is no longer the one from before a stop or a boot. */
const STATUS_DELAY_MS = 30_000

/** Hands the guests that ran before the power failure to the starter. Returns true once each is running or left off. */
export function startGuests(editor: OutageEditor, isChosen = (_guest: GuestProgress) => true): boolean {
  const listGuests = () => Object.values(editor.outage.guests).filter(isChosen)
  for (const guest of listGuests()) if (isGuestPending(guest)) trackGuest(editor, guest)
  const guests = listGuests()
  const requests = guests.flatMap((guest) => toStartRequest(editor, guest) ?? [])
  for (const [{ progress, attempt, unreadiness }, step] of planGuestStarts(editor.draft, 'power-failure', requests)) {
    if (step.kind === 'blocked') recordHold(editor, progress, step.hold)
    if (step.kind !== 'send' || step.action.do !== 'start-guest') continue
    const action = { ...step.action, cluster: progress.cluster }
    editor.setGuest(guestKey(progress), {
      ...progress,
      step: 'starting',
      mountWarning: findMountWarning(unreadiness),
      attempt: sendPowerPlanAction(editor.draft, attempt, action, START_ACTION_TIMEOUT_MS),
    })
  }
  return !guests.some(isGuestPending)
}

function recordHold(editor: OutageEditor, guest: GuestProgress, { sentence, lasting }: Hold): void {
  if (lasting) giveUp(editor, guest, `is left off (${stripFinalPeriod(sentence)})`)
  else recordGuestBlocked(editor, guestKey(guest), sentence)
}

/**
 * Starts the remaining guests of each node that has booted by itself. They need not wait for stable mains or for the other
 * nodes, unless one of those has a guest that others depend on. HA's guests wait, because HA is still disarmed.
 */
export function startGuestsOnBootedNodes(editor: OutageEditor): void {
  const hosts = editor
    .hosts()
    .filter(({ host, step }) => ['off', 'on', 'running'].includes(step) && findUnaidedBoot(editor, host) !== undefined)
    .map(({ host }) => host)
  if (hosts.length === 0) return
  const isEarly = (guest: GuestProgress) =>
    !guest.ha && hosts.includes(guest.host ?? '') && findTrustedStatus(editor, guest)?.missingStorage === undefined
  const ranks = rankGuests(getDependencies(editor.state))
  const isAwaited = (guest: GuestProgress) =>
    (ranks.get(guestKey(guest)) ?? 0) > 0 && isGuestPending(guest) && !isEarly(guest)
  if (!Object.values(editor.outage.guests).some(isAwaited)) startGuests(editor, isEarly)
}

/** A guest whose node has not come back gets no request, so that it does not keep the later guests down. */
function toStartRequest(
  editor: OutageEditor,
  progress: GuestProgress,
): (StartRequest & { readonly progress: GuestProgress }) | undefined {
  const { step, attempt, startedAt } = progress
  if (!isGuestPending(progress)) return startedAt && { ...progress, progress }
  const upSince = nodeUpSince(editor, progress)
  if (upSince === undefined) return undefined
  const status = findFreshStatus(editor, progress, upSince)
  const isBusy = step === 'stopping' ? mayStillStop(editor, progress) : isInFlight(editor.draft, attempt)
  const isFirstTry = attempt.attempts === 1 && attempt.lastError === undefined
  return {
    ...progress,
    progress,
    startedAt: undefined,
    status: status && { ...status, ha: progress.ha },
    unreadiness: status?.unreadiness,
    rivals: status?.rivals,
    waitingSince: findEarlyStartTime(editor, progress) ?? upSince,
    // Until the first start, the attempts are those of the shutdown.
    attempt: step === 'starting' ? attempt : INITIAL_ATTEMPT,
    isHeld: progress.isUnwanted || isLeftToProxmox(editor, progress, upSince) || isBusy,
    hasLostTurn: progress.heldUp === 'start' && step === 'starting' && !isFirstTry,
  }
}

/** On a node that has booted by itself, a guest begins to wait before the plan counts the node as back. */
function findEarlyStartTime(editor: OutageEditor, { host }: GuestProgress): Instant | undefined {
  const bootedAt = findUnaidedBoot(editor, host)
  const { mainsBackAt = editor.now } = editor.outage
  return bootedAt && (elapsedMs(bootedAt, mainsBackAt) > 0 ? mainsBackAt : bootedAt)
}

function isLeftToProxmox(editor: OutageEditor, guest: GuestProgress, upSince: Instant): boolean {
  return startsAutomatically(editor, guest) && !editor.draft.hasReached(addMs(upSince, AUTOSTART_WAIT_MS))
}

/** Records that a guest has moved, is running or has timed out. */
function trackGuest(editor: OutageEditor, guest: GuestProgress): void {
  if (guest.step === 'stopping' && mayStillStop(editor, guest)) return
  const key = guestKey(guest)
  const { node = guest.node } = findTrustedStatus(editor, guest) ?? {}
  if (node !== guest.node) {
    // HA has recovered the guest from a node that did not come back, or a person has moved it.
    const host = editor.getClusterState(guest.cluster)?.nodes.find((candidate) => candidate.node === node)?.host
    editor.setGuest(key, { ...guest, node, host })
    return trackGuest(editor, { ...guest, node, host })
  }
  const upSince = nodeUpSince(editor, guest)
  if (upSince === undefined) return
  const status = isListedFromBeforeStop(editor, guest) ? undefined : findFreshStatus(editor, guest, upSince)
  // Proxmox lists a stopped VM as running while it is backed up.
  const isOnlyBackedUp = status?.lock === 'backup' && guest.step === 'stopped' && !startsAutomatically(editor, guest)
  if (status?.running === true && !isOnlyBackedUp) return recordRunning(editor, guest)
  // Proxmox would refuse the start. The error has its own alert, and its repair waits until the plan lets go.
  if (status?.haError) return editor.setGuest(key, { ...guest, step: 'given-up' })
  if (editor.draft.hasReached(addMs(upSince, GUEST_START_DEADLINE_MS))) giveUpAtDeadline(editor, guest)
}

function isListedFromBeforeStop(editor: OutageEditor, guest: GuestProgress): boolean {
  const { step, stoppedAt } = guest
  if (step !== 'stopped' || stoppedAt?.bootId !== editor.now.bootId) return false
  return findFreshStatus(editor, guest, addMs(stoppedAt, STATUS_DELAY_MS)) === undefined
}

/** A request whose result was lost runs until its timeout. A clock that was set back must not prolong that wait. */
function mayStillStop(editor: OutageEditor, guest: GuestProgress): boolean {
  const { attempt, heldUp, downMs } = guest
  if (isInFlight(editor.draft, attempt)) return true
  if (heldUp === 'stop' || attempt.askedAt === undefined || elapsedMs(attempt.askedAt, editor.now) < 0) return false
  if (findTrustedStatus(editor, guest)?.running === false) return false
  return !editor.draft.hasReached(addMs(attempt.askedAt, downMs + STATUS_DELAY_MS))
}

function recordRunning(editor: OutageEditor, guest: GuestProgress): void {
  editor.setGuest(guestKey(guest), {
    ...guest,
    step: 'running',
    startedAt: editor.now,
    isUnwanted: undefined,
    mountWarning: undefined,
  })
  reportMountWarning(editor.draft, guest)
}

/** Ends the plan's claim on the guests that a person has stopped, or that are back before the plan has started them. */
export function releaseGuests(editor: OutageEditor): void {
  for (const [key, guest] of Object.entries(editor.outage.guests)) {
    if (wasStoppedByPerson(editor, guest)) {
      const { [key]: _released, ...guests } = editor.outage.guests
      editor.set({ guests })
    } else if (isBackEarly(editor, guest)) recordRunning(editor, guest)
    else if (!guest.isUnwanted && hasOvertakenPerson(editor, guest, findTrustedStatus(editor, guest)))
      editor.setGuest(key, { ...guest, isUnwanted: true })
  }
}

function wasStoppedByPerson(editor: OutageEditor, guest: GuestProgress): boolean {
  const status = findTrustedStatus(editor, guest)
  const { isKeptOff, running } = status ?? {}
  if (running !== false) return false
  // The record of any other guest first has to say that it is kept off, or it would be repaired.
  if (guest.isUnwanted && guest.ha) return true
  if (isKeptOff && !guest.ha && !isInFlight(editor.draft, guest.attempt)) return true
  const { step, stopAskedAt, startedAt = editor.outage.startedAt } = guest
  // HA keeps the request of upsmon's script, and once mains is back the plan no longer knows that the battery was low.
  if (status?.stopRequest?.isToHa && step !== 'running' && editor.outage.mainsBackAt !== undefined) return false
  const isUntouched = step === 'running' || ((step === 'to-stop' || step === 'left') && stopAskedAt === undefined)
  return isUntouched && isStoppedByPersonSince(editor, guest, status, addMs(startedAt, -STATUS_DELAY_MS))
}

function isBackEarly(editor: OutageEditor, guest: GuestProgress): boolean {
  const { step, host = '', stoppedAt } = guest
  if (editor.outage.mainsBackAt === undefined || (step !== 'stopped' && step !== 'left')) return false
  const { shutdownAt, offAt } = editor.outage.hosts[host] ?? {}
  const bootedAt = getBootTime(editor.state, host)?.at
  const downAt = shutdownAt ?? offAt
  const hasBooted = downAt !== undefined && bootedAt !== undefined && elapsedMs(downAt, bootedAt) > 0
  const since = stoppedAt ?? (hasBooted ? bootedAt : undefined)
  const status = since && findFreshStatus(editor, guest, addMs(since, STATUS_DELAY_MS))
  // Proxmox lists a stopped VM as running while it is backed up.
  return status?.running === true && !status.locked
}

function findTrustedStatus(editor: OutageEditor, { cluster, guest }: GuestProgress): PowerPlanGuest | undefined {
  const clusterStatus = editor.getClusterState(cluster)
  return clusterStatus?.trusted === true ? indexGuestsById(clusterStatus.guests).get(guest) : undefined
}

/** Returns a guest's status if a node with quorum has reported it after `since`. */
function findFreshStatus(editor: OutageEditor, guest: GuestProgress, since: Instant): PowerPlanGuest | undefined {
  const readAt = editor.getClusterState(guest.cluster)?.at
  return readAt !== undefined && elapsedMs(since, readAt) > 0 ? findTrustedStatus(editor, guest) : undefined
}

const indexGuestsById = memoizeByIdentity(
  (guests: readonly PowerPlanGuest[]) => new Map(guests.map((guest) => [guest.guest, guest])),
)

/**
 * Returns the time at which the guest's node came back up, or undefined if the node is not up. If the node was never
 * shut down, returns the time since which its guests could be started.
 */
function nodeUpSince(editor: OutageEditor, { host, cluster }: GuestProgress): GuestProgress['startedAt'] {
  const hostProgress = host === undefined ? undefined : editor.outage.hosts[host]
  if (hostProgress?.step === 'on') return hostProgress.onAt ?? hostProgress.since
  if (editor.outage.phase === 'on-battery') return findUnaidedBoot(editor, host)
  return hostProgress === undefined || hostProgress.step === 'running' ? quorumBackSince(editor, cluster) : undefined
}

/**
 * A node that has stayed up can start guests only with quorum, which may have come back as late as the last of the other
 * nodes. Returns undefined while the cluster is still waiting for one.
 */
function quorumBackSince(editor: OutageEditor, cluster: string): Instant | undefined {
  const hosts = editor.hosts().filter((host) => host.cluster === cluster)
  if (editor.getClusterState(cluster)?.trusted !== true && !hosts.every(isIdle)) return undefined
  return [editor.outage.returningAt, ...hosts.map(({ onAt }) => onAt)].reduce((latest, at) =>
    latest !== undefined && at !== undefined && elapsedMs(latest, at) > 0 ? at : latest,
  )
}

function startsAutomatically(editor: OutageEditor, guest: GuestProgress): boolean {
  const hasHostRestarted =
    editor.outage.hosts[guest.host ?? '']?.step === 'on' || findUnaidedBoot(editor, guest.host) !== undefined
  return guest.ha || (guest.onboot && hasHostRestarted)
}

function giveUpAtDeadline(editor: OutageEditor, guest: GuestProgress): void {
  const guestStatus = indexGuestsById(editor.getClusterState(guest.cluster)?.guests ?? []).get(guest.guest)
  const lockText = guestStatus && describeBlockingLock(guest.guest, guestStatus)
  const request = toStartRequest(editor, guest)
  const hold = request && findReadinessHold(editor.draft, request)
  const error = lockText ?? hold?.sentence ?? guest.attempt.lastError
  const errorSuffix = error === undefined ? '' : `: ${stripFinalPeriod(error)}`
  const waitText = formatDurationText(GUEST_START_DEADLINE_MS)
  giveUp(
    editor,
    guest,
    `was running before the power failure but is still not running ${waitText} after its node came back${errorSuffix}`,
  )
}

function giveUp(editor: OutageEditor, guest: GuestProgress, outcome: string): void {
  const key = guestKey(guest)
  editor.setGuest(key, { ...guest, step: 'given-up' })
  editor.report('power-guest-not-back', `${formatGuestName(guest)} ${outcome}.`, { facts: { guest: key } })
}
