import { INITIAL_ATTEMPT, isInFlight, mayRetry, sendPowerPlanAction } from '../../actions/attempt.ts'
import { getDependencies } from '../../dependencies/queries.ts'
import { formatDurationText, formatGuestName, stripFinalPeriod } from '../../format.ts'
import { isIdle } from '../../queries/plan-progress.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-observation.ts'
import { memoizeByIdentity } from '../../state/memoize.ts'
import { addMs, elapsedMs, type Instant } from '../../time.ts'
import type { OutageEditor } from '../outage-editor.ts'
import { describeGuestLock, groupByShutdownOrder, guestKey, recordGuestBlocked } from './progress.ts'

const START_ACTION_TIMEOUT_MS = 2 * 60_000
/** How long to wait for Proxmox (at boot) or HA (once re-armed) to start a guest before the watchdog starts it. */
const AUTOSTART_WAIT_MS = 3 * 60_000
const GUEST_START_DEADLINE_MS = 30 * 60_000

/**
 * Starts the guests that ran before the power failure, in order. Returns true once each is running or has timed out.
 */
export function startGuests(editor: OutageEditor): boolean {
  const groups = [...groupByShutdownOrder(getDependencies(editor.state), Object.values(editor.outage.guests))].reverse()
  let areEarlierGuestsReady = true
  let areAllDone = true
  for (const group of groups) {
    for (const { cluster, guest } of group) {
      const key = guestKey({ cluster, guest })
      stepGuest(editor, key, areEarlierGuestsReady)
      const step = editor.outage.guests[key]?.step
      const isDone = step === 'running' || step === 'given-up'
      if (!isDone) areAllDone = false
      if (!isDone && isWorthWaitingFor(editor, editor.outage.guests[key])) areEarlierGuestsReady = false
    }
    if (areEarlierGuestsReady && !hasStartupDelayPassed(editor, group)) areEarlierGuestsReady = false
  }
  return areAllDone
}

/** A guest that is blocked, or whose node has not come back, must not keep the later guests down. */
function isWorthWaitingFor(editor: OutageEditor, guest: GuestProgress | undefined): boolean {
  return guest !== undefined && guest.heldUp !== 'start' && nodeUpSince(editor, guest) !== undefined
}

/** Reports whether the `up=` delay of every guest in the group has passed. */
function hasStartupDelayPassed(editor: OutageEditor, group: readonly GuestProgress[]): boolean {
  return group.every((guest) => {
    const { startedAt, upMs } = editor.outage.guests[guestKey(guest)] ?? guest
    return upMs === 0 || startedAt === undefined || editor.draft.hasReached(addMs(startedAt, upMs))
  })
}

function stepGuest(editor: OutageEditor, key: string, mayStart: boolean): void {
  const guest = editor.outage.guests[key]
  if (guest === undefined || guest.step === 'running' || guest.step === 'given-up') return
  // A stop command that is still in flight may yet take effect.
  if (guest.step === 'stopping' && isInFlight(editor.draft, guest.attempt)) return
  const clusterStatus = editor.getClusterState(guest.cluster)
  const guestStatus = clusterStatus && indexGuestsById(clusterStatus.guests).get(guest.guest)
  if (clusterStatus?.trusted === true && guestStatus !== undefined && guestStatus.node !== guest.node) {
    // HA has recovered the guest from a node that did not come back, or a person has moved it.
    const host = clusterStatus.nodes.find(({ node }) => node === guestStatus.node)?.host
    editor.setGuest(key, { ...guest, node: guestStatus.node, host })
    return stepGuest(editor, key, mayStart)
  }
  const upSince = nodeUpSince(editor, guest)
  // The cluster status is stale if it was read before the guest's node came up.
  const isFresh = clusterStatus?.trusted === true && upSince !== undefined && elapsedMs(upSince, clusterStatus.at) > 0
  if (isFresh && guestStatus?.running === true)
    return editor.setGuest(key, { ...guest, step: 'running', startedAt: editor.now })
  if (upSince === undefined) return
  const waitedMs = elapsedMs(upSince, editor.now)
  if (waitedMs >= GUEST_START_DEADLINE_MS) return giveUpStartingGuest(editor, key, guest)
  editor.draft.scheduleWakeIn(GUEST_START_DEADLINE_MS - waitedMs)
  if (!isFresh || guestStatus === undefined || !mayStart) return
  const lockReason = describeBlockingLock(guest, guestStatus)
  if (lockReason !== undefined) return recordGuestBlocked(editor, key, lockReason)
  if (startsAutomatically(editor, guest) && waitedMs < AUTOSTART_WAIT_MS)
    return editor.draft.scheduleWakeIn(AUTOSTART_WAIT_MS - waitedMs)
  requestGuestStart(editor, key, guest, guestStatus)
}

/**
 * Returns a message if a lock prevents the guest from starting. Hibernated guests and HA guests can start despite a
 * lock. If the shutdown interrupted a backup, the backup's lock remains until root removes it.
 */
function describeBlockingLock({ ha, guest }: GuestProgress, guestStatus: PowerPlanGuest): string | undefined {
  if (ha || guestStatus.lock === 'suspended') return undefined
  const [type, id] = guest.split('/')
  const lockReason = describeGuestLock(guestStatus)
  return lockReason && `${lockReason}; if no task is using it, run ${type === 'lxc' ? 'pct' : 'qm'} unlock ${id}`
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
  const hasHostRestarted = guest.host !== undefined && editor.outage.hosts[guest.host]?.step === 'on'
  return guest.ha || (guest.onboot && hasHostRestarted)
}

function requestGuestStart(editor: OutageEditor, key: string, guest: GuestProgress, guestStatus: PowerPlanGuest): void {
  if (!mayRetry(editor.draft, guest.attempt)) return
  // Reset the attempt counter on the first start, because it still holds the shutdown attempts. A guest may not be
  // listed as running right after a start command. The `mayRetry` check above prevents resending the command too soon.
  const previousAttempt = guest.step === 'starting' ? guest.attempt : INITIAL_ATTEMPT
  const action = { do: 'start-guest', cluster: guest.cluster, node: guestStatus.node, guest: guest.guest } as const
  editor.setGuest(key, {
    ...guest,
    step: 'starting',
    attempt: sendPowerPlanAction(editor.draft, previousAttempt, action, START_ACTION_TIMEOUT_MS),
  })
}

function giveUpStartingGuest(editor: OutageEditor, key: string, guest: GuestProgress): void {
  editor.setGuest(key, { ...guest, step: 'given-up' })
  const guestStatus = indexGuestsById(editor.getClusterState(guest.cluster)?.guests ?? []).get(guest.guest)
  const error = (guestStatus && describeBlockingLock(guest, guestStatus)) ?? guest.attempt.lastError
  const errorSuffix = error === undefined ? '' : `: ${stripFinalPeriod(error)}`
  editor.report(
    'power-guest-not-back',
    `${formatGuestName(guest)} was running before the power failure but is still not running ${formatDurationText(GUEST_START_DEADLINE_MS)} after its node came back${errorSuffix}.`,
    { facts: { guest: key } },
  )
}
