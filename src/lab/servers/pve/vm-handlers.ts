import { resumeGuest } from '../../world/cluster/act-on-guest.ts'
import { configLockFailure, guestLockedMessage } from '../../world/cluster/guest-options.ts'
import { getGuestSystem, isMonitorBlocked, resetGuest } from '../../world/cluster/guest-system.ts'
import type { RouteHandler } from './api-call.ts'
import { hasPrivilege } from './auth.ts'
import { requireLocalGuest } from './guest-handlers.ts'
import { noQuorumError, PveHttpError } from './http-error.ts'
import { rejectRootOptions, startTask } from './power-handlers.ts'

// These handlers follow PVE/API2/Qemu.pm of qemu-server 9.2.6. The emulated API can change only one VM option,
// `watchdog`.

const MONITOR_TIMEOUT_MS = 5_000

const WATCHDOG_OPTION_PATTERN =
  /^(?:(?:model=)?(?:i6300esb|ib700)|action=(?:reset|shutdown|poweroff|pause|debug|none))$/

export const setVmConfig: RouteHandler = (call) => {
  const { watchdog, delete: deleted, vmid } = call.parameters
  const validationError = (errors: Record<string, string>) =>
    new PveHttpError(400, 'Parameter verification failed.', { errors })
  if (watchdog?.split(',').some((part) => !WATCHDOG_OPTION_PATTERN.test(part)))
    throw validationError({ watchdog: 'invalid format' })
  if (watchdog === undefined && deleted === undefined) throw new PveHttpError(500, 'no options specified')
  if (deleted !== undefined && deleted !== 'watchdog') throw validationError({ delete: `unknown option '${deleted}'` })
  if (deleted !== undefined && watchdog !== undefined) {
    throw validationError({ delete: "you can't use '-watchdog' and -delete watchdog' at the same time" })
  }
  if (!hasPrivilege(call.caller, `/vms/${vmid}`, 'VM.Config.HWType')) {
    throw new PveHttpError(403, `Permission check failed (/vms/${vmid}, VM.Config.HWType)`)
  }
  const { guest } = requireLocalGuest(call, 'qemu')
  if (guest.lock !== undefined) throw new PveHttpError(500, guestLockedMessage(guest))
  if (!call.node.quorate) throw noQuorumError(call.delays.lockMs)
  const system = getGuestSystem(guest)
  if (!guest.running) guest.watchdog = watchdog
  system.pending = watchdog === guest.watchdog ? undefined : { watchdog }
  return null
}

/** Resets a VM without involving HA. If the VM is locked, the request succeeds and the task fails. */
export const resetVm: RouteHandler = (call) => {
  const { guest, status } = requireLocalGuest(call, 'qemu')
  if (status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} not running`)
  if (guest.reboot !== undefined) {
    const { forMs, finalStatus } = configLockFailure(guest)
    return startTask(call, 'qmreset', `${guest.vmid}`, forMs, finalStatus)
  }
  if (guest.lock !== undefined) return startTask(call, 'qmreset', `${guest.vmid}`, 0, guestLockedMessage(guest))
  if (isMonitorBlocked(guest)) {
    const error = `unable to connect to VM ${guest.vmid} qmp socket - timeout after 51 retries`
    return startTask(
      call,
      'qmreset',
      `${guest.vmid}`,
      MONITOR_TIMEOUT_MS,
      `VM ${guest.vmid} qmp command 'system_reset' failed - ${error}`,
    )
  }
  resetGuest(call.world, call.cluster, guest)
  return startTask(call, 'qmreset', `${guest.vmid}`, 0)
}

/** Resumes a VM. The task fails if the VM has any lock other than a backup lock. */
export const resumeVm: RouteHandler = (call) => {
  rejectRootOptions(call)
  const { guest, status } = requireLocalGuest(call, 'qemu')
  if (status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} not running`)
  const startResumeTask = (endsAs: string) => startTask(call, 'qmresume', `${guest.vmid}`, 0, endsAs)
  if (guest.lock !== undefined && guest.lock !== 'backup') return startResumeTask(guestLockedMessage(guest))
  const result = resumeGuest(call.world, call.cluster, guest)
  return startResumeTask(result.ok ? 'OK' : result.sentence)
}
