import { resumeGuest } from '../../world/cluster/act-on-guest.ts'
import { resetGuest, systemOf } from '../../world/cluster/guest-system.ts'
import { lockedMessage } from '../../world/cluster/guests.ts'
import { hasPrivilege } from './access.ts'
import type { RouteHandler } from './call.ts'
import { guestConfig, requireLocalGuest } from './guest-answers.ts'
import { startTask } from './power-answers.ts'
import { noQuorumError, PveHttpError } from './refusal.ts'

// These handlers follow PVE/API2/Qemu.pm of qemu-server 9.2.6. `watchdog` is the only VM option that the lab can
// change.

export const pendingConfig: RouteHandler = (call) => {
  const { guest } = requireLocalGuest(call, 'qemu')
  const { pending } = systemOf(guest)
  const { watchdog: _, ...others } = guestConfig('qemu')(call) as Record<string, unknown>
  const rows = Object.entries(others).map(([key, value]) => ({ key, value }))
  if (guest.watchdog === undefined && pending === undefined) return rows
  const change = pending && (pending.watchdog === undefined ? { delete: 1 } : { pending: pending.watchdog })
  return [...rows, { key: 'watchdog', value: guest.watchdog, ...change }]
}

const WATCHDOG_OPTION_PATTERN =
  /^(?:(?:model=)?(?:i6300esb|ib700)|action=(?:reset|shutdown|poweroff|pause|debug|none))$/

export const setConfig: RouteHandler = (call) => {
  const { watchdog, delete: deleted, vmid } = call.parameters
  const invalid = (errors: Record<string, string>) =>
    new PveHttpError(400, 'Parameter verification failed.', { errors })
  if (watchdog?.split(',').some((part) => !WATCHDOG_OPTION_PATTERN.test(part)))
    throw invalid({ watchdog: 'invalid format' })
  if (watchdog === undefined && deleted === undefined) throw new PveHttpError(500, 'no options specified')
  if (deleted !== undefined && deleted !== 'watchdog') throw invalid({ delete: `unknown option '${deleted}'` })
  if (deleted !== undefined && watchdog !== undefined) {
    throw invalid({ delete: "you can't use '-watchdog' and -delete watchdog' at the same time" })
  }
  if (!hasPrivilege(call.caller, `/vms/${vmid}`, 'VM.Config.HWType')) {
    throw new PveHttpError(403, `Permission check failed (/vms/${vmid}, VM.Config.HWType)`)
  }
  const { guest } = requireLocalGuest(call, 'qemu')
  if (guest.lock !== undefined) throw new PveHttpError(500, lockedMessage(guest))
  if (!call.node.quorate) throw noQuorumError(call.delays.lockMs)
  const system = systemOf(guest)
  if (!guest.running) guest.watchdog = watchdog
  system.pending = watchdog === guest.watchdog ? undefined : { watchdog }
  return null
}

/** Resets a VM without involving HA. If the VM is locked, the request succeeds and the task fails. */
export const resetVm: RouteHandler = (call) => {
  const { guest, status } = requireLocalGuest(call, 'qemu')
  if (status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} not running`)
  if (guest.lock !== undefined) return startTask(call, 'qmreset', `${guest.vmid}`, 0, lockedMessage(guest))
  resetGuest(call.world, call.cluster, guest)
  return startTask(call, 'qmreset', `${guest.vmid}`, 0)
}

/** Resumes a VM. The task fails if the VM has any lock other than a backup lock. */
export const resumeVm: RouteHandler = (call) => {
  const errors = Object.fromEntries(
    ['skiplock', 'nocheck']
      .filter((name) => name in call.parameters)
      .map((name) => [name, 'Only root may use this option.']),
  )
  if (Object.keys(errors).length > 0) throw new PveHttpError(400, 'Parameter verification failed.', { errors })
  const { guest, status } = requireLocalGuest(call, 'qemu')
  if (status !== 'running') throw new PveHttpError(500, `VM ${guest.vmid} not running`)
  const task = (endsAs: string) => startTask(call, 'qmresume', `${guest.vmid}`, 0, endsAs)
  if (guest.lock !== undefined && guest.lock !== 'backup') return task(lockedMessage(guest))
  const resumed = resumeGuest(guest)
  return task(resumed.ok ? 'OK' : resumed.sentence)
}
