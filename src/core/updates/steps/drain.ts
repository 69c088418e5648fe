import { list } from '../../phrase.ts'
import type { UpdateGuest } from '../../state/features/update-observation.ts'
import type { GuestMove, Placement } from '../../state/features/updates.ts'
import type { HostContext } from '../host-context.ts'
import { placeGuests } from '../placement.ts'
import { MAX_ATTEMPTS, type UpdateRunEditor } from '../run-edit.ts'
import { findGuestById, runningGuestsOnNode } from '../site.ts'

/** The shutdown timeout that Proxmox uses for a guest without a `down=` setting. */
export const DEFAULT_GUEST_SHUTDOWN_MS = 180_000

/**
 * Puts the node into HA maintenance. HA guests that cannot move, or that HA might place badly, are handled first,
 * because HA chooses the targets during maintenance.
 */
export function enterMaintenance(edit: UpdateRunEditor, context: HostContext): void {
  if (!context.site.ha.inUse || context.node.inMaintenance) return edit.goToStep('draining')
  const leaving = planGuestMoves(edit, context)
  if (leaving === undefined) return
  const first = leaving.find((move) => move.handling !== 'ha' && guestOf(context, move)?.ha && !isLeftToHa(edit, move))
  if (first !== undefined && !edit.host.maintenance) {
    const failure = evacuateGuest(edit, context, first)
    if (failure === undefined) return
    if (first.handling === 'shut-down') return edit.stop('guest-not-moved', failure)
    return edit.note(haChoseTargetNote(first))
  }
  edit.send({ do: 'maintenance', target: context.node.node, enable: true }, { maintenance: true })
}

/**
 * Reports whether HA has to choose the node that the guest moves to. If an HA rule prefers the current node, HA refuses
 * or undoes any requested migration.
 */
function isLeftToHa({ host }: UpdateRunEditor, move: GuestMove): boolean {
  return move.handling === 'migrate' && (move.returns > 0 || host.notes.includes(haChoseTargetNote(move)))
}

function haChoseTargetNote({ name }: GuestMove): string {
  return `HA did not move ${name} on request, so it chose the node itself.`
}

/** Moves the guests away one at a time, placing each according to the current state of the cluster. */
export function drain(edit: UpdateRunEditor, context: HostContext): void {
  const leaving = planGuestMoves(edit, context)
  if (leaving === undefined) return
  const ofHa = leaving.filter((move) => guestOf(context, move)?.ha && move.handling !== 'shut-down')
  if (ofHa.length > 0) {
    const failures = ofHa.map((move) => lastFailureOf(guestOf(context, move))).find((sentence) => sentence !== '') ?? ''
    const names = list(ofHa.map(({ name }) => name))
    return edit.wait('ha-moving', `HA has not moved ${names} off ${context.host} yet.${failures}`)
  }
  if (leaving[0] === undefined) return edit.goToStep('upgrading')
  const failure = evacuateGuest(edit, context, leaving[0])
  if (failure !== undefined) edit.stop('guest-not-moved', failure)
}

/**
 * Returns a message about the guest's last failed task, or an empty string. HA accepts every command, so only the task
 * list shows why a command had no effect.
 */
export function lastFailureOf(guest: UpdateGuest | undefined): string {
  return guest?.lastFailure === undefined ? '' : ` The last task for ${guest.name} failed with: ${guest.lastFailure}.`
}

/** Reports whether no guest is left that has to leave the host before a reboot. */
export function isDrained({ host }: UpdateRunEditor, { site, node }: HostContext): boolean {
  if (site.ha.inUse && !node.inMaintenance) return false
  const goAlong = new Set(host.guests.filter(({ handling }) => handling === 'with-host').map(({ guest }) => guest))
  return runningGuestsOnNode(site, node.node).every(({ guest }) => goAlong.has(guest))
}

export function guestOf({ site }: HostContext, { guest }: Placement): UpdateGuest | undefined {
  return findGuestById(site, guest)
}

/**
 * Stores each guest's placement and returns the guests that still have to leave, or undefined if the run waits or has
 * stopped.
 */
function planGuestMoves(edit: UpdateRunEditor, context: HostContext): readonly GuestMove[] | undefined {
  if (!haveMigratedGuestsArrived(edit, context)) return undefined
  const { placements, objections } = placeGuests(edit.policy, context, edit.host.work?.rebootReasons.length !== 0)
  if (edit.isBlockedBy(objections)) return undefined
  const known = new Map(edit.host.guests.map((move) => [move.guest, move]))
  const moves = placements.map((placement) => updatedMoveFor(placement, known.get(placement.guest)))
  edit.setGuests(moves.filter((move) => move !== known.get(move.guest)))
  const restless = moves.find(({ returns }) => returns >= MAX_ATTEMPTS)
  if (restless === undefined) return moves.filter(({ step }) => step === 'leaving')
  edit.stop(
    'guest-returns',
    `${restless.name} keeps coming back to ${context.host}. Pause the balancer that moves or starts it.`,
  )
  return undefined
}

function updatedMoveFor(placement: Placement, known: GuestMove | undefined): GuestMove {
  const step = placement.handling === 'stay' ? 'back' : placement.handling === 'with-host' ? 'away' : 'leaving'
  if (known?.step === step && known.sentence === placement.sentence) return known
  const returns = (known?.returns ?? 0) + (known?.step === 'away' && step === 'leaving' ? 1 : 0)
  return { ...placement, step, returns }
}

/** Reports whether the migrated guests are running again. No further guest is moved until they are. */
function haveMigratedGuestsArrived(edit: UpdateRunEditor, context: HostContext): boolean {
  const arrived: GuestMove[] = []
  for (const move of edit.host.guests.filter(({ step }) => step === 'leaving')) {
    const guest = guestOf(context, move)
    const isHere = guest?.node === context.node.node
    if (isHere && guest.running !== false) continue
    if (guest !== undefined && guest.running !== true && move.handling !== 'shut-down') {
      const sentence = `${move.name} is not running on ${guest.node} after its migration. Start it.${lastFailureOf(guest)}`
      edit.setGuests(arrived)
      edit.waitBriefly('guest-not-running', sentence)
      return false
    }
    arrived.push({ ...move, step: 'away', target: isHere ? undefined : guest?.node })
  }
  edit.setGuests(arrived)
  return true
}

function evacuateGuest(edit: UpdateRunEditor, context: HostContext, move: GuestMove): string | undefined {
  const about = {
    node: context.node.node,
    guest: move.guest,
    timeoutMs: guestOf(context, move)?.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS,
  }
  const { target } = move
  return edit.trySendAction(
    target === undefined ? { do: 'stop-guest', ...about } : { do: 'migrate-guest', ...about, target },
  )
}
