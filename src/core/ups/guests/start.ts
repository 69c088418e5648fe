import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { asClause, durationText, guestTitle } from '../../phrase.ts'
import { memoized } from '../../state/derived.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { PowerPlanGuest } from '../../state/features/ups-site.ts'
import { elapsedMs, later } from '../../time.ts'
import type { OutageEditor } from '../outage-edit.ts'
import { describeGuestLock, groupByShutdownOrder, guestKey, recordGuestBlocked } from './progress.ts'

const START_LIMIT_MS = 2 * 60_000
/** The time that Proxmox (at boot) or HA (once armed) gets to start a guest before the watchdog does. */
const AUTOSTART_WAIT_MS = 3 * 60_000
const GUEST_START_DEADLINE_MS = 30 * 60_000

/**
 * Starts the guests that ran before the power failure, in order. Returns true once each is running or has timed out.
 */
export function startGuests(edit: OutageEditor): boolean {
  const groups = [...groupByShutdownOrder(Object.values(edit.outage.guests))].reverse()
  let isClear = true
  let areAllDone = true
  for (const group of groups) {
    for (const { cluster, guest } of group) {
      const key = guestKey({ cluster, guest })
      stepGuest(edit, key, isClear)
      const step = edit.outage.guests[key]?.step
      const isDone = step === 'running' || step === 'given-up'
      if (!isDone) areAllDone = false
      if (!isDone && edit.outage.guests[key]?.heldUp !== 'start') isClear = false
    }
    if (isClear && !hasStartupDelayPassed(edit, group)) isClear = false
  }
  return areAllDone
}

/** Reports whether the `up=` delay of every guest in the group has passed. */
function hasStartupDelayPassed(edit: OutageEditor, group: readonly GuestProgress[]): boolean {
  return group.every((guest) => {
    const { startedAt, upMs } = edit.outage.guests[guestKey(guest)] ?? guest
    return upMs === 0 || startedAt === undefined || edit.draft.hasReached(later(startedAt, upMs))
  })
}

function stepGuest(edit: OutageEditor, key: string, isItsTurn: boolean): void {
  const guest = edit.outage.guests[key]
  if (guest === undefined || guest.step === 'running' || guest.step === 'given-up') return
  // A stop command that is still in flight may yet take effect.
  if (guest.step === 'stopping' && isInFlight(edit.draft, guest.attempt)) return
  const site = edit.site(guest.cluster)
  const seen = site && indexGuestsById(site.guests).get(guest.guest)
  const since = nodeUpSince(edit, guest)
  // Data from before the guest's node came up is stale.
  const isFresh = site?.trusted === true && since !== undefined && elapsedMs(since, site.at) > 0
  if (isFresh && seen?.running === true) return edit.setGuest(key, { ...guest, step: 'running', startedAt: edit.now })
  if (since === undefined) return
  const waitedMs = elapsedMs(since, edit.now)
  if (waitedMs >= GUEST_START_DEADLINE_MS) return giveUpStartingGuest(edit, key, guest)
  edit.draft.wakeIn(GUEST_START_DEADLINE_MS - waitedMs)
  if (!isFresh || seen === undefined || !isItsTurn) return
  const locked = describeStartBlockingLock(guest, seen)
  if (locked !== undefined) return recordGuestBlocked(edit, key, locked)
  if (startsByItself(edit, guest) && waitedMs < AUTOSTART_WAIT_MS)
    return edit.draft.wakeIn(AUTOSTART_WAIT_MS - waitedMs)
  requestGuestStart(edit, key, guest, seen)
}

/**
 * Returns a message if a lock prevents the start. Hibernated guests and HA guests start despite a lock. A lock from a
 * backup that was interrupted by the shutdown stays until root removes it.
 */
function describeStartBlockingLock({ ha, guest }: GuestProgress, seen: PowerPlanGuest): string | undefined {
  if (ha || seen.lock === 'suspended') return undefined
  const [type, id] = guest.split('/')
  const locked = describeGuestLock(seen)
  return locked && `${locked}; if no task is using it, run ${type === 'lxc' ? 'pct' : 'qm'} unlock ${id}`
}

const indexGuestsById = memoized(
  (guests: readonly PowerPlanGuest[]) => new Map(guests.map((guest) => [guest.guest, guest])),
)

/** Returns the time since which the guest could run again, because its node is up. */
function nodeUpSince(edit: OutageEditor, { host }: GuestProgress): GuestProgress['startedAt'] {
  const part = host === undefined ? undefined : edit.outage.hosts[host]
  if (part?.step === 'on') return part.onAt ?? part.since
  return part?.step === 'running' ? edit.outage.returningAt : undefined
}

function startsByItself(edit: OutageEditor, guest: GuestProgress): boolean {
  const isDown = guest.host !== undefined && edit.outage.hosts[guest.host]?.step === 'on'
  return guest.ha || (guest.onboot && isDown)
}

function requestGuestStart(edit: OutageEditor, key: string, guest: GuestProgress, seen: PowerPlanGuest): void {
  if (!mayRetry(edit.draft, guest.attempt)) return
  // An accepted start is not repeated for a while, even if the guest is not seen running yet.
  const before = guest.step === 'starting' ? guest.attempt : NO_ATTEMPT
  const work = { do: 'start-guest', cluster: guest.cluster, node: seen.node, guest: guest.guest } as const
  edit.setGuest(key, { ...guest, step: 'starting', attempt: sendPlanAction(edit.draft, before, work, START_LIMIT_MS) })
}

function giveUpStartingGuest(edit: OutageEditor, key: string, guest: GuestProgress): void {
  edit.setGuest(key, { ...guest, step: 'given-up' })
  const seen = indexGuestsById(edit.site(guest.cluster)?.guests ?? []).get(guest.guest)
  const error = (seen && describeStartBlockingLock(guest, seen)) ?? guest.attempt.lastError
  const why = error === undefined ? '' : `: ${asClause(error)}`
  edit.report(
    'power-guest-not-back',
    `${guestTitle(guest.name, guest.guest)} was running before the power failure but is still not running ${durationText(GUEST_START_DEADLINE_MS)} after its node came back${why}.`,
  )
}
