import { formatList } from '../../format.ts'
import type { GuestForUpdate } from '../../state/features/update-observation.ts'
import type { GuestMove, Placement } from '../../state/features/updates.ts'
import { findGuestById, runningGuestsOnNode } from '../cluster-state.ts'
import type { HostContext } from '../host-context.ts'
import { placeGuests, rankForMigration } from '../placement.ts'
import { MAX_ATTEMPTS, type UpdateRunEditor } from '../run-editor.ts'

/** The shutdown timeout that Proxmox uses for a guest without a `down=` setting. */
export const DEFAULT_GUEST_SHUTDOWN_MS = 180_000

/**
 * Puts the node into HA maintenance. Once the node is in maintenance, HA chooses the migration targets itself. Some HA
 * guests are therefore handled beforehand:
 * - A guest that cannot migrate is shut down.
 * - A guest that HA might move to an unsuitable node is migrated explicitly.
 */
export function enterMaintenance(editor: UpdateRunEditor, context: HostContext): void {
  if (!context.clusterState.ha.inUse || context.node.inMaintenance) return editor.goToStep('draining')
  const pendingMoves = planGuestMoves(editor, context)
  if (pendingMoves === undefined) return
  // HA moves its guests as soon as the maintenance begins, so the guests that others need have to move before that.
  const neededMove = pendingMoves.find((move) => {
    const guest = findPlacedGuest(context, move)
    return move.handling === 'migrate' && guest?.ha === false && rankForMigration(context, guest) > 0
  })
  if (neededMove !== undefined) return evacuateOrStop(editor, context, neededMove)
  const manualMove = pendingMoves.find(
    (move) => move.handling !== 'ha' && findPlacedGuest(context, move)?.ha && !mustHaChooseTarget(editor, move),
  )
  if (manualMove !== undefined && !editor.host.maintenance) {
    const failure = evacuateGuest(editor, context, manualMove)
    if (failure === undefined) return
    if (manualMove.handling === 'shut-down') return editor.stop('guest-not-moved', failure)
    editor.setHost({ leftToHa: [...(editor.host.leftToHa ?? []), manualMove.guest] })
    return editor.note(`HA did not move ${manualMove.name} on request, so it chose the node itself.`)
  }
  editor.send({ do: 'maintenance', target: context.node.node, enable: true }, { maintenance: true })
}

/**
 * Reports whether HA must choose the guest's migration target. This is the case if an HA rule prefers the current node,
 * because HA then refuses or undoes any requested migration.
 */
function mustHaChooseTarget({ host }: UpdateRunEditor, move: GuestMove): boolean {
  return move.handling === 'migrate' && (move.returns > 0 || host.leftToHa?.includes(move.guest) === true)
}

/** Moves the guests off the host one at a time, choosing each target from the current state of the cluster. */
export function drain(editor: UpdateRunEditor, context: HostContext): void {
  const pendingMoves = planGuestMoves(editor, context)
  if (pendingMoves === undefined) return
  const haMoves = pendingMoves.filter((move) => findPlacedGuest(context, move)?.ha && move.handling !== 'shut-down')
  if (haMoves.length > 0) {
    const failureNote =
      haMoves
        .map((move) => describeLastTaskFailure(findPlacedGuest(context, move)))
        .find((sentence) => sentence !== '') ?? ''
    const names = formatList(haMoves.map(({ name }) => name))
    return editor.wait('ha-moving', `HA has not moved ${names} off ${context.host} yet.${failureNote}`)
  }
  if (pendingMoves[0] === undefined) return editor.goToStep('upgrading')
  evacuateOrStop(editor, context, pendingMoves[0])
}

function evacuateOrStop(editor: UpdateRunEditor, context: HostContext, move: GuestMove): void {
  const failure = evacuateGuest(editor, context, move)
  if (failure !== undefined) editor.stop('guest-not-moved', failure)
}

/**
 * Returns a message about the guest's last failed task, or an empty string. HA accepts every command, so only the task
 * list shows why a command had no effect.
 */
export function describeLastTaskFailure(guest: GuestForUpdate | undefined): string {
  return guest?.lastFailure === undefined ? '' : ` The last task for ${guest.name} failed with: ${guest.lastFailure}.`
}

/**
 * Reports whether the host is drained. If HA is in use, the node must be in HA maintenance. No guest may be running on
 * it, except for guests that stop and start with the host.
 */
export function isDrained({ host }: UpdateRunEditor, { clusterState, node }: HostContext): boolean {
  if (clusterState.ha.inUse && !node.inMaintenance) return false
  const stopsWithHost = new Set(
    host.guests.filter(({ handling }) => handling === 'with-host').map(({ guest }) => guest),
  )
  return runningGuestsOnNode(clusterState, node.node).every(({ guest }) => stopsWithHost.has(guest))
}

export function findPlacedGuest({ clusterState }: HostContext, { guest }: Placement): GuestForUpdate | undefined {
  return findGuestById(clusterState, guest)
}

/**
 * Decides what to do with each guest (for example, migrate it or shut it down) and stores the result. Returns the
 * guests that still have to leave the host, or undefined if the update is waiting or has stopped.
 */
function planGuestMoves(editor: UpdateRunEditor, context: HostContext): readonly GuestMove[] | undefined {
  if (!haveMigratedGuestsArrived(editor, context)) return undefined
  const willGoDown = editor.run.kind !== 'load-test' && editor.host.work?.rebootReasons.length !== 0
  const { placements, objections } = placeGuests(editor.policy, context, willGoDown)
  if (editor.isBlockedBy(objections)) return undefined
  const movesByGuest = new Map(editor.host.guests.map((move) => [move.guest, move]))
  const moves = placements.map((placement) => updateGuestMove(placement, movesByGuest.get(placement.guest)))
  editor.setGuests(moves.filter((move) => move !== movesByGuest.get(move.guest)))
  const flappingGuest = moves.find(({ returns }) => returns >= MAX_ATTEMPTS)
  if (flappingGuest === undefined) return moves.filter(({ step }) => step === 'leaving')
  editor.stop(
    'guest-returns',
    `${flappingGuest.name} keeps coming back to ${context.host}. Pause any load balancer that is migrating or starting it.`,
  )
  return undefined
}

function updateGuestMove(placement: Placement, previous: GuestMove | undefined): GuestMove {
  const step = placement.handling === 'stay' ? 'back' : placement.handling === 'with-host' ? 'away' : 'leaving'
  const isSamePlan = previous?.handling === placement.handling && previous.target === placement.target
  if (isSamePlan && previous.step === step && previous.sentence === placement.sentence) return previous
  const returns = (previous?.returns ?? 0) + (previous?.step === 'away' && step === 'leaving' ? 1 : 0)
  return { ...placement, step, returns }
}

/** Reports whether the migrated guests are running again. No further guest is moved until they are. */
function haveMigratedGuestsArrived(editor: UpdateRunEditor, context: HostContext): boolean {
  const completedMoves: GuestMove[] = []
  for (const move of editor.host.guests.filter(({ step }) => step === 'leaving')) {
    const guest = findPlacedGuest(context, move)
    const isOnSourceNode = guest?.node === context.node.node
    if (isOnSourceNode && guest.running !== false) continue
    if (guest !== undefined && guest.running !== true && move.handling !== 'shut-down') {
      const sentence = `${move.name} is not running on ${guest.node} after its migration. Start it.${describeLastTaskFailure(guest)}`
      editor.setGuests(completedMoves)
      editor.waitWithShortDeadline('guest-not-running', sentence)
      return false
    }
    completedMoves.push({ ...move, step: 'away', target: isOnSourceNode ? undefined : guest?.node })
  }
  editor.setGuests(completedMoves)
  return true
}

function evacuateGuest(editor: UpdateRunEditor, context: HostContext, move: GuestMove): string | undefined {
  const guestFields = {
    node: context.node.node,
    guest: move.guest,
    timeoutMs: findPlacedGuest(context, move)?.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS,
  }
  const { target } = move
  return editor.trySendAction(
    target === undefined ? { do: 'stop-guest', ...guestFields } : { do: 'migrate-guest', ...guestFields, target },
  )
}
