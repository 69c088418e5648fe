import { isInFlight, mayRetry, NO_ATTEMPT, sendPlanAction } from '../../actions/attempt.ts'
import { clause, spell } from '../../phrase.ts'
import { memoized } from '../../state/derived.ts'
import type { GuestProgress } from '../../state/features/ups.ts'
import type { SiteGuest } from '../../state/features/ups-site.ts'
import { elapsedMs, later } from '../../time.ts'
import type { OutageEdit } from '../outage-edit.ts'
import { guestKey, guestOrders, lockSentence, noteHeldUp } from './progress.ts'

const START_LIMIT_MS = 2 * 60_000
/** What Proxmox starts by itself at boot, or HA once it is armed, is given this long to do so. */
const BY_ITSELF_MS = 3 * 60_000
const PATIENCE_MS = 30 * 60_000

/**
 * Whether every guest that ran before runs again, or was given up and reported. Missed ones are started, in their
 * order.
 */
export function startGuests(edit: OutageEdit): boolean {
  const groups = [...guestOrders(Object.values(edit.outage.guests))].reverse()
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
    if (isClear && !hasSettled(edit, group)) isClear = false
  }
  return areAllDone
}

/** Whether the `up=` of everything in the group has passed since it runs. */
function hasSettled(edit: OutageEdit, group: readonly GuestProgress[]): boolean {
  return group.every((guest) => {
    const { startedAt, upMs } = edit.outage.guests[guestKey(guest)] ?? guest
    return upMs === 0 || startedAt === undefined || edit.draft.hasReached(later(startedAt, upMs))
  })
}

function stepGuest(edit: OutageEdit, key: string, isItsTurn: boolean): void {
  const guest = edit.outage.guests[key]
  if (guest === undefined || guest.step === 'running' || guest.step === 'given-up') return
  // An order to stop that is still out may land yet.
  if (guest.step === 'stopping' && isInFlight(edit.draft, guest.ask)) return
  const site = edit.site(guest.cluster)
  const seen = site && guestsIn(site.guests).get(guest.guest)
  const since = upSince(edit, guest)
  // What was read before its node came up says nothing about now.
  const isFresh = site?.trusted === true && since !== undefined && elapsedMs(since, site.at) > 0
  if (isFresh && seen?.running === true) return edit.setGuest(key, { ...guest, step: 'running', startedAt: edit.now })
  if (since === undefined) return
  const waitedMs = elapsedMs(since, edit.now)
  if (waitedMs >= PATIENCE_MS) return giveUp(edit, key, guest)
  edit.draft.wakeIn(PATIENCE_MS - waitedMs)
  if (!isFresh || seen === undefined || !isItsTurn) return
  const locked = startLock(guest, seen)
  if (locked !== undefined) return noteHeldUp(edit, key, locked)
  if (startsByItself(edit, guest) && waitedMs < BY_ITSELF_MS) return edit.draft.wakeIn(BY_ITSELF_MS - waitedMs)
  ask(edit, key, guest, seen)
}

/**
 * One that was hibernated starts all the same, and HA starts without looking at locks. A lock that was left by a backup
 * which ended with its node stays for ever, and only root may take it off.
 */
function startLock({ ha, guest }: GuestProgress, seen: SiteGuest): string | undefined {
  if (ha || seen.lock === 'suspended') return undefined
  const [type, id] = guest.split('/')
  const locked = lockSentence(seen)
  return locked && `${locked}; if no task is using it, run ${type === 'lxc' ? 'pct' : 'qm'} unlock ${id}`
}

const guestsIn = memoized((guests: readonly SiteGuest[]) => new Map(guests.map((guest) => [guest.guest, guest])))

/** Since when it could run again: its node is alive, and HA is as it was. */
function upSince(edit: OutageEdit, { host }: GuestProgress): GuestProgress['startedAt'] {
  const part = host === undefined ? undefined : edit.outage.hosts[host]
  if (part?.step === 'on') return part.onAt ?? part.since
  return part?.step === 'running' ? edit.outage.returningAt : undefined
}

function startsByItself(edit: OutageEdit, guest: GuestProgress): boolean {
  const isDown = guest.host !== undefined && edit.outage.hosts[guest.host]?.step === 'on'
  return guest.ha || (guest.onboot && isDown)
}

function ask(edit: OutageEdit, key: string, guest: GuestProgress, seen: SiteGuest): void {
  if (!mayRetry(edit.draft, guest.ask)) return
  // A start that was taken and is not seen yet needs no second one for a while.
  const before = guest.step === 'starting' ? guest.ask : NO_ATTEMPT
  const work = { do: 'start-guest', cluster: guest.cluster, node: seen.node, guest: guest.guest } as const
  edit.setGuest(key, { ...guest, step: 'starting', ask: sendPlanAction(edit.draft, before, work, START_LIMIT_MS) })
}

function giveUp(edit: OutageEdit, key: string, guest: GuestProgress): void {
  edit.setGuest(key, { ...guest, step: 'given-up' })
  const seen = guestsIn(edit.site(guest.cluster)?.guests ?? []).get(guest.guest)
  const error = (seen && startLock(guest, seen)) ?? guest.ask.lastError
  const why = error === undefined ? '' : `: ${clause(error)}`
  edit.report(
    'power-guest-not-back',
    `${guest.name} (${guest.guest}) ran before the power failure but is still not running ${spell(PATIENCE_MS)} after its node came back${why}.`,
  )
}
