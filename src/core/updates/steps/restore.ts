import { type SharedSetting, settingOwnersOf } from '../../actions/shared-settings.ts'
import type { UpdateGuest } from '../../state/features/update-observation.ts'
import type { GuestMove } from '../../state/features/updates.ts'
import { cephBlockers } from '../checks.ts'
import type { HostContext } from '../host-context.ts'
import { beginProofIfDue } from '../proof/monthly.ts'
import type { UpdateRunEditor } from '../run-edit.ts'
import { findGuestById } from '../site.ts'
import { DEFAULT_GUEST_SHUTDOWN_MS, guestOf, lastFailureOf } from './drain.ts'
import { finishHost, needsCanaryObservation } from './finish.ts'
import { rearmHa } from './two-nodes.ts'

/** HA moves its guests back once a node leaves maintenance, so a migration is requested only after this time. */
const HA_RETURN_MS = 90_000
/** Proxmox begins to start guests a little after its services are up. */
const ONBOOT_WAIT_MS = 90_000

/**
 * Starts the guests that were shut down, unless Proxmox has already started them. HA guests are started later, after HA
 * maintenance has ended.
 */
export function startGuests(edit: UpdateRunEditor, context: HostContext): void {
  // HA ignores the shutdown of a guest that it regards as stopped, so such guests are shut down before HA is armed
  // again.
  if (edit.host.haRelease !== undefined && edit.host.keptStopped?.length) {
    if (!stopGuestsStartedByReboot(edit, context)) return
    if (context.node.startsGuests || mayStillAutostartGuests(edit)) return waitForOnboot(edit, context)
  }
  if (!rearmHa(edit)) return
  if (edit.host.trial !== undefined) {
    if (edit.host.hadFallback && edit.host.result !== 'updated') {
      edit.note(`${context.host} will keep its previous kernel as the default. Its next boot may try the new one once.`)
    } else if (!edit.wasActionAccepted({ do: 'end-trial' })) {
      const failure = edit.trySendAction({ do: 'end-trial' })
      if (failure === undefined) return
      edit.recordDeferredProblem('end-trial-failed', failure)
    }
    edit.setHost({ trial: undefined })
  }
  if (context.node.startsGuests) return waitForOnboot(edit, context)
  if (beginProofIfDue(edit, context)) return
  if (!stopGuestsStartedByReboot(edit, context)) return
  if (context.site.ha.busy === undefined) recordReturnedGuests(edit, context)
  for (const move of guestsNotBack(edit)) {
    const guest = guestOf(context, move)
    if (guest?.node === context.node.node && !guest.ha && !restoreGuest(edit, context, move, guest)) return
  }
  if (mayStillAutostartGuests(edit)) return waitForOnboot(edit, context)
  edit.goToStep('leaving-maintenance')
}

function mayStillAutostartGuests(edit: UpdateRunEditor): boolean {
  return Boolean(edit.host.keptStopped?.length) && edit.sinceMs(edit.host.since) < ONBOOT_WAIT_MS
}

function waitForOnboot(edit: UpdateRunEditor, { host }: HostContext): void {
  edit.wait('guests-starting', `${host} is starting its guests.`)
}

/**
 * Shuts down the guests that were stopped before the reboot and were started by it. Returns true if none of them is
 * running.
 */
function stopGuestsStartedByReboot(edit: UpdateRunEditor, { site, node }: HostContext): boolean {
  for (const id of edit.host.keptStopped ?? []) {
    const guest = findGuestById(site, id)
    const work = {
      do: 'stop-guest',
      node: node.node,
      guest: id,
      timeoutMs: guest?.downMs ?? DEFAULT_GUEST_SHUTDOWN_MS,
    } as const
    if (guest?.node === node.node && !edit.wasActionAccepted(work)) {
      if (guest.running !== true || guest.runsWatchdog) continue
      const failure = edit.trySendAction(work)
      if (failure === undefined) return false
      edit.recordDeferredProblem(
        'guest-not-back',
        `${guest.name} was stopped before the reboot, but is now running. ${failure}`,
      )
      edit.setHost({ leftRunning: true })
    } else if (guest?.node === node.node) {
      edit.note(`${guest.name} was stopped before the reboot, but onboot started it, so it was shut down again.`)
    }
    edit.setHost({ keptStopped: edit.host.keptStopped?.filter((each) => each !== id) })
  }
  return true
}

/** Records, in a single change, the guests that are already running on their host again. */
function recordReturnedGuests(edit: UpdateRunEditor, context: HostContext): void {
  const returned = edit.host.guests.filter(
    (move) => move.step === 'away' && isGuestBack(context, move, guestOf(context, move)),
  )
  edit.setGuests(returned.map((move) => ({ ...move, step: 'back' })))
}

function isGuestBack({ node }: HostContext, { handling }: GuestMove, guest: UpdateGuest | undefined): boolean {
  // If the host rebooted while HA was disarmed, the guest started without HA's knowledge, and HA would shut it down
  // again.
  if (handling === 'shut-down' && guest?.isStoppedInHa) return false
  return guest?.node === node.node && guest.running === true && guest.lock !== 'migrate'
}

/**
 * Ends HA maintenance. The command is sent even if maintenance is not visible, because the command that enables it may
 * still be queued.
 */
export function leaveMaintenance(edit: UpdateRunEditor, { node, host }: HostContext): void {
  const work = { do: 'maintenance', target: node.node, enable: false } as const
  if (hasToUndo(edit, 'ha-maintenance') && !edit.wasActionAccepted(work)) {
    const failure = edit.trySendAction(work)
    if (failure === undefined) return
    if (node.inMaintenance) return edit.stop('maintenance-failed', failure)
  }
  if (node.inMaintenance) return edit.waitBriefly('maintenance', `${host} is still in HA maintenance.`)
  edit.goToStep('returning-guests', { maintenance: undefined })
}

export function returnGuests(edit: UpdateRunEditor, context: HostContext): void {
  const { site } = context
  if (!stopGuestsStartedByReboot(edit, context)) return
  if (site.ha.busy === undefined) recordReturnedGuests(edit, context)
  for (const move of guestsNotBack(edit)) {
    const guest = guestOf(context, move)
    if (guest?.ha && site.ha.busy !== undefined) return edit.wait('ha-transition', site.ha.busy)
    if (guest?.ha && site.ha.disarmed)
      return edit.wait('ha-disarmed', `HA is disarmed, so it cannot bring ${move.name} back.`)
    if (guest === undefined) leaveGuestAsIs(edit, move, `${move.name} no longer exists.`)
    else if (!restoreGuest(edit, context, move, guest)) return
  }
  const goesOn = edit.run.abortedBy === undefined && edit.host.trouble === undefined
  if (hasToUndo(edit, 'noout')) {
    if (goesOn && edit.isBlockedBy(cephBlockers(site))) return
    const work = { do: 'ceph-flags', set: false, flags: ['noout'] } as const
    if (!edit.wasActionAccepted(work)) return edit.send(work)
    edit.setHost({ noout: undefined })
  }
  if (goesOn && needsCanaryObservation(edit)) edit.goToStep('observing')
  else finishHost(edit)
}

/**
 * Reports whether the update has to undo a cluster setting. A setting that existed before the update must have been
 * made by hand, because no other feature can own a setting while an update is active. Such a setting is kept.
 */
function hasToUndo({ draft, host }: UpdateRunEditor, setting: SharedSetting): boolean {
  return settingOwnersOf(draft.state, host.cluster, setting).some(({ id }) => id === 'update')
}

/** Returns the guests that are not back yet, in the order in which Proxmox would start them. */
function guestsNotBack({ host }: UpdateRunEditor): readonly GuestMove[] {
  return host.guests.filter(({ step }) => step === 'leaving' || step === 'away').toReversed()
}

/**
 * Takes the next step to restore one guest. Returns true once the guest is back or restoring it has failed for good, so
 * that one failure does not block the others.
 */
function restoreGuest(edit: UpdateRunEditor, context: HostContext, move: GuestMove, guest: UpdateGuest): boolean {
  const isHome = guest.node === context.node.node
  const isNodeUp = context.site.nodes.some(({ node, online }) => node === guest.node && online)
  if (!isNodeUp) return giveUpOnGuest(edit, move, `${guest.name} is on ${guest.node}, which is offline.`)
  // After an abort, an earlier migration or shutdown may not be visible yet.
  if (move.step === 'leaving' && edit.isSettling()) return false
  if (isGuestBack(context, move, guest)) {
    edit.setGuests([{ ...move, step: 'back' }])
    return true
  }
  if (guest.locked) edit.wait('guest-locked', `${guest.name} is locked (${guest.lock}).`)
  else if (guest.running === undefined) edit.waitBriefly('guest-unknown', `The state of ${guest.name} is not known.`)
  else return isHome ? startGuestAgain(edit, move, guest) : migrateBack(edit, context, move, guest)
  return false
}

function startGuestAgain(edit: UpdateRunEditor, move: GuestMove, guest: UpdateGuest): boolean {
  // A container that has just been migrated is listed as stopped for a moment.
  if (move.target !== undefined && edit.isSettling()) return false
  const failure = edit.trySendAction({ do: 'start-guest', node: guest.node, guest: guest.guest })
  return failure !== undefined && giveUpOnGuest(edit, move, failure + lastFailureOf(guest))
}

function migrateBack(edit: UpdateRunEditor, context: HostContext, move: GuestMove, guest: UpdateGuest): boolean {
  const { name, node, running, downMs: timeoutMs = DEFAULT_GUEST_SHUTDOWN_MS } = guest
  if (guest.ha && edit.sinceMs(edit.host.since) < HA_RETURN_MS) {
    edit.wait('ha-moving', `HA has not moved ${name} back to ${context.host} yet.`)
    return false
  }
  // A person may have stopped the guest on the other node, so the update does not start it.
  if (!running)
    return !edit.isSettling() && giveUpOnGuest(edit, move, `${name} was moved to ${node}, and is not running.`)
  if (hasNewerPackages(edit, context, node) && guest.guest.startsWith('qemu/')) {
    return leaveGuestAsIs(edit, move, `${name} will stay on ${node}: a VM cannot safely migrate back to an older QEMU.`)
  }
  const failure = edit.trySendAction({
    do: 'migrate-guest',
    node,
    guest: guest.guest,
    target: context.node.node,
    timeoutMs,
  })
  return (
    failure !== undefined &&
    giveUpOnGuest(edit, move, `${name} will stay on ${node}. ${failure}${lastFailureOf(guest)}`)
  )
}

/** Reports whether the named node has the new packages while the current host does not. */
function hasNewerPackages({ run, host: own }: UpdateRunEditor, { site }: HostContext, name: string): boolean {
  if (own.work?.packages === 0 || own.upgrade?.state === 'done') return false
  const host = site.nodes.find(({ node }) => node === name)?.host
  return run.hosts.some((each) => each.host === host && (each.upgrade !== undefined || each.work?.packages === 0))
}

/** Records that a guest is left as it is, with a note for the report. */
function leaveGuestAsIs(edit: UpdateRunEditor, move: GuestMove, sentence: string): true {
  edit.note(sentence)
  edit.setGuests([{ ...move, step: 'left' }])
  return true
}

function giveUpOnGuest(edit: UpdateRunEditor, move: GuestMove, sentence: string): true {
  edit.recordDeferredProblem('guest-not-back', sentence)
  return leaveGuestAsIs(edit, move, sentence)
}
