import { listSettingOwners, type SharedSetting } from '../../actions/shared-settings.ts'
import type { Hold } from '../../codes.ts'
import { stripFinalPeriod } from '../../format.ts'
import { findMountWarning, reportMountWarning } from '../../guests/start/mount-warning.ts'
import { buildStartAction, planGuestStart } from '../../guests/start/starter.ts'
import type { GuestForUpdate } from '../../state/features/update-observation.ts'
import type { GuestMove } from '../../state/features/updates.ts'
import { cephBlockers } from '../checks.ts'
import { findGuestById } from '../cluster-state.ts'
import type { HostContext } from '../host-context.ts'
import { startRecoveryTestIfDue } from '../proof/periodic.ts'
import type { UpdateRunEditor } from '../run-editor.ts'
import { DEFAULT_GUEST_SHUTDOWN_MS, describeLastTaskFailure, findPlacedGuest } from './drain.ts'
import { finishHost, needsCanaryObservation } from './finish.ts'
import { rearmHa } from './two-nodes.ts'

/**
 * How long to wait for HA to move its guests back after a node leaves maintenance. After this time, the update requests
 * the migrations itself.
 */
const HA_FAILBACK_WAIT_MS = 90_000
/**
 * How long to wait for Proxmox to start the `onboot` guests. Proxmox starts them shortly after its own services are up.
 */
const ONBOOT_WAIT_MS = 90_000

/**
 * Starts the guests that were shut down, unless Proxmox has already started them. HA guests are started later, after HA
 * maintenance has ended.
 */
export function restoreGuestStates(editor: UpdateRunEditor, context: HostContext): void {
  // The reboot may have started HA guests that are meant to stay stopped. Shut them down before HA is re-armed, because
  // HA ignores a shutdown request for a guest that it regards as stopped.
  if (editor.host.haRelease !== undefined && editor.host.keptStopped?.length) {
    if (!stopGuestsStartedByReboot(editor, context)) return
    if (context.node.isStartingGuests || mayStillAutostartGuests(editor)) return waitForOnboot(editor, context)
  }
  if (!rearmHa(editor)) return
  if (editor.host.trial !== undefined) {
    if (editor.host.hadFallback && editor.host.result !== 'updated') {
      editor.note(
        `${context.host} will keep its previous kernel as the default. Its next boot may try the new one once.`,
      )
    } else if (!editor.wasActionAccepted({ do: 'end-trial' })) {
      const failure = editor.trySendAction({ do: 'end-trial' })
      if (failure === undefined) return
      editor.recordDeferredProblem('end-trial-failed', failure)
    }
    editor.setHost({ trial: undefined })
  }
  if (context.node.isStartingGuests) return waitForOnboot(editor, context)
  if (startRecoveryTestIfDue(editor, context)) return
  if (!stopGuestsStartedByReboot(editor, context)) return
  if (context.clusterState.ha.busy === undefined) recordReturnedGuests(editor, context)
  for (const move of listUnrestoredGuests(editor, context)) {
    const guest = findPlacedGuest(context, move)
    if (guest?.node === context.node.node && !guest.ha && !restoreGuest(editor, context, move, guest)) return
  }
  if (mayStillAutostartGuests(editor)) return waitForOnboot(editor, context)
  editor.goToStep('leaving-maintenance')
}

function mayStillAutostartGuests(editor: UpdateRunEditor): boolean {
  return Boolean(editor.host.keptStopped?.length) && editor.elapsedMs(editor.host.since) < ONBOOT_WAIT_MS
}

function waitForOnboot(editor: UpdateRunEditor, { host }: HostContext): void {
  editor.wait('guests-starting', `${host} is starting its guests.`)
}

/**
 * Shuts down guests that Proxmox started at boot but that are meant to stay stopped. Returns true once all of them have
 * been handled.
 */
function stopGuestsStartedByReboot(editor: UpdateRunEditor, { clusterState, node }: HostContext): boolean {
  for (const id of editor.host.keptStopped ?? []) {
    const guest = findGuestById(clusterState, id)
    const action = {
      do: 'stop-guest',
      node: node.node,
      guest: id,
      timeoutMs: guest?.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS,
    } as const
    if (guest?.node === node.node && !editor.wasActionAccepted(action)) {
      if (guest.running !== true || guest.runsWatchdog) continue
      const failure = editor.trySendAction(action)
      if (failure === undefined) return false
      editor.recordDeferredProblem(
        'guest-not-back',
        `${guest.name} was stopped before the reboot, but is now running. ${failure}`,
      )
      editor.setHost({ leftRunning: true })
    } else if (guest?.node === node.node) {
      editor.note(`${guest.name} was stopped before the reboot, but onboot started it, so it was shut down again.`)
    }
    editor.setHost({ keptStopped: editor.host.keptStopped?.filter((guestId) => guestId !== id) })
  }
  return true
}

/** Marks guests as restored if they are running on their original host again. */
function recordReturnedGuests(editor: UpdateRunEditor, context: HostContext): void {
  const completedMoves = editor.host.guests.filter(
    (move) => move.step === 'away' && isGuestRestored(context, move, findPlacedGuest(context, move)),
  )
  recordBack(editor, completedMoves)
}

function recordBack(editor: UpdateRunEditor, moves: readonly GuestMove[]): void {
  editor.setGuests(moves.map((move) => ({ ...move, step: 'back', mountWarning: undefined })))
  for (const move of moves) reportMountWarning(editor.draft, { ...move, cluster: editor.host.cluster })
}

function isGuestRestored({ node }: HostContext, { handling }: GuestMove, guest: GuestForUpdate | undefined): boolean {
  // A guest that HA regards as stopped is not restored yet, even if it is running. It was started at boot while HA was
  // disarmed, and HA would shut it down again.
  if (handling === 'shut-down' && guest?.isStoppedInHa) return false
  return guest?.node === node.node && guest.running === true && guest.lock !== 'migrate'
}

/**
 * Takes the node out of HA maintenance. The command is sent even if the node is not shown as in maintenance, because
 * the earlier command that enables maintenance may still be queued.
 */
export function leaveMaintenance(editor: UpdateRunEditor, { node, host }: HostContext): void {
  const action = { do: 'maintenance', target: node.node, enable: false } as const
  if (mustRevertSetting(editor, 'ha-maintenance') && !editor.wasActionAccepted(action)) {
    const failure = editor.trySendAction(action)
    if (failure === undefined) return
    if (node.inMaintenance) return editor.stop('maintenance-failed', failure)
  }
  if (node.inMaintenance) return editor.waitWithShortDeadline('maintenance', `${host} is still in HA maintenance.`)
  editor.goToStep('returning-guests', { maintenance: undefined })
}

export function returnGuests(editor: UpdateRunEditor, context: HostContext): void {
  const { clusterState } = context
  if (!stopGuestsStartedByReboot(editor, context)) return
  if (clusterState.ha.busy === undefined) recordReturnedGuests(editor, context)
  for (const move of listUnrestoredGuests(editor, context)) {
    const guest = findPlacedGuest(context, move)
    if (guest?.ha && clusterState.ha.busy !== undefined) return editor.wait('ha-transition', clusterState.ha.busy)
    if (guest?.ha && clusterState.ha.disarmed)
      return editor.wait('ha-disarmed', `HA is disarmed, so it cannot bring ${move.name} back.`)
    if (guest === undefined) leaveGuestAsIs(editor, move, `${move.name} no longer exists.`)
    else if (!restoreGuest(editor, context, move, guest)) return
  }
  const willContinue = editor.run.abortedBy === undefined && editor.host.trouble === undefined
  if (mustRevertSetting(editor, 'noout')) {
    if (willContinue && editor.isBlockedBy(cephBlockers(clusterState))) return
    const action = { do: 'ceph-flags', set: false, flags: ['noout'] } as const
    if (!editor.wasActionAccepted(action)) return editor.send(action)
    editor.setHost({ noout: undefined })
  }
  if (willContinue && needsCanaryObservation(editor)) editor.goToStep('observing')
  else finishHost(editor)
}

/**
 * Reports whether the update changed a cluster setting and therefore has to revert it. If the setting was already in
 * effect, the update assumes that an operator made it, and keeps it. No other watchdog feature uses these settings
 * during an update.
 */
function mustRevertSetting({ draft, host }: UpdateRunEditor, setting: SharedSetting): boolean {
  return listSettingOwners(draft.state, host.cluster, setting).some(({ id }) => id === 'update')
}

const isAboutMount = ({ code }: Hold) => code === 'mount'

/** Returns the guests that are not back yet, in start order. Those that have to wait for a storage come last. */
function listUnrestoredGuests({ host }: UpdateRunEditor, context: HostContext): readonly GuestMove[] {
  const rank = (move: GuestMove) => {
    const { missingStorage, unreadiness } = findPlacedGuest(context, move) ?? {}
    return (missingStorage ?? unreadiness?.find(isAboutMount)) === undefined ? 0 : 1
  }
  const moves = host.guests.filter(({ step }) => step === 'leaving' || step === 'away')
  return moves.toReversed().sort((a, b) => rank(a) - rank(b))
}

/**
 * Takes the next step to restore one guest. Returns true once the guest is back. Also returns true if restoring it has
 * failed permanently, so that one failure does not block the other guests.
 */
function restoreGuest(editor: UpdateRunEditor, context: HostContext, move: GuestMove, guest: GuestForUpdate): boolean {
  const isOnOriginalNode = guest.node === context.node.node
  const isNodeUp = context.clusterState.nodes.some(({ node, online }) => node === guest.node && online)
  if (!isNodeUp) return giveUpOnGuest(editor, move, `${guest.name} is on ${guest.node}, which is offline.`)
  // After an abort, a migration or shutdown that was just requested may not be visible in the cluster status yet.
  if (move.step === 'leaving' && editor.isAwaitingActionEffect()) return false
  if (isGuestRestored(context, move, guest)) {
    recordBack(editor, [move])
    return true
  }
  if (guest.locked) editor.wait('guest-locked', `${guest.name} is locked (${guest.lock}).`)
  else if (guest.running === undefined)
    editor.waitWithShortDeadline('guest-unknown', `The state of ${guest.name} is not known.`)
  else return isOnOriginalNode ? startGuestAgain(editor, move, guest) : migrateBack(editor, context, move, guest)
  return false
}

function startGuestAgain(editor: UpdateRunEditor, move: GuestMove, guest: GuestForUpdate): boolean {
  // A container that has just been migrated is listed as stopped for a moment.
  if (move.target !== undefined && editor.isAwaitingActionEffect()) return false
  const action = buildStartAction(guest.node, guest.guest)
  const request = {
    ...guest,
    cluster: editor.host.cluster,
    status: guest,
    attempt: editor.findAttempt(action),
    unreadiness: guest.unreadiness?.filter(isAboutMount),
    waitingSince: editor.host.since,
  }
  const step = planGuestStart(editor.draft, 'update', request)
  if (step.kind === 'send') {
    editor.setGuests([{ ...move, mountWarning: findMountWarning(guest.unreadiness) }])
    editor.send(action)
  }
  if (step.kind === 'blocked') {
    const sentence = `${guest.name} cannot be started: ${stripFinalPeriod(step.hold.sentence)}.`
    // Other waits end when the attempts are used up, but no start is attempted without a mount.
    const isOverdue = editor.elapsedMs(editor.host.since) >= editor.policy.waitDeadlineMs
    if (step.hold.code === 'mount' && isOverdue) return giveUpOnGuest(editor, move, sentence)
    editor.waitWithoutDeadline(step.hold.code, sentence)
  }
  if (step.kind !== 'give-up') return false
  return giveUpOnGuest(editor, move, editor.describeFailure(action) + describeLastTaskFailure(guest))
}

function migrateBack(editor: UpdateRunEditor, context: HostContext, move: GuestMove, guest: GuestForUpdate): boolean {
  const { name, node, running, downMs: timeoutMs = DEFAULT_GUEST_SHUTDOWN_MS } = guest
  if (guest.ha && editor.elapsedMs(editor.host.since) < HA_FAILBACK_WAIT_MS) {
    editor.wait('ha-moving', `HA has not moved ${name} back to ${context.host} yet.`)
    return false
  }
  // An operator may have stopped the guest on the other node on purpose, so the update does not start it.
  if (!running)
    return (
      !editor.isAwaitingActionEffect() &&
      giveUpOnGuest(editor, move, `${name} was moved to ${node}, and is not running.`)
    )
  if (hasNewerPackages(editor, context, node) && guest.guest.startsWith('qemu/')) {
    return leaveGuestAsIs(
      editor,
      move,
      `${name} will stay on ${node}: a VM cannot safely migrate back to an older QEMU.`,
    )
  }
  const failure = editor.trySendAction({
    do: 'migrate-guest',
    node,
    guest: guest.guest,
    target: context.node.node,
    timeoutMs,
  })
  return (
    failure !== undefined &&
    giveUpOnGuest(editor, move, `${name} will stay on ${node}. ${failure}${describeLastTaskFailure(guest)}`)
  )
}

/** Reports whether the named node has the new packages while the current host does not. */
function hasNewerPackages(
  { run, host: currentUpdate }: UpdateRunEditor,
  { clusterState }: HostContext,
  name: string,
): boolean {
  if (currentUpdate.work?.packages === 0 || currentUpdate.upgrade?.state === 'done') return false
  const host = clusterState.nodes.find(({ node }) => node === name)?.host
  return run.hosts.some(
    (update) => update.host === host && (update.upgrade !== undefined || update.work?.packages === 0),
  )
}

/** Records that a guest will not be restored, and adds a note to the update's report. */
function leaveGuestAsIs(editor: UpdateRunEditor, move: GuestMove, sentence: string): true {
  editor.note(sentence)
  editor.setGuests([{ ...move, step: 'left' }])
  return true
}

function giveUpOnGuest(editor: UpdateRunEditor, move: GuestMove, sentence: string): true {
  editor.recordDeferredProblem('guest-not-back', sentence)
  return leaveGuestAsIs(editor, move, sentence)
}
