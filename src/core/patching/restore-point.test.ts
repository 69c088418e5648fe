import { expect, test } from 'vitest'
import type { GuestModel } from '../cluster/model-types.ts'
import { restoreCommand, rollbackCommand } from './restore-point.ts'

// These commands have been run on Proxmox VE 9.2 (docs/tested.md). Try a changed command there too, with an HA guest.

const guest = (fields: Partial<GuestModel>) => ({ vmid: 100, needs: ['nas'], ...fields }) as GuestModel
const ha = { state: 'started' }

test('the command that restores a VM waits until the VM has stopped', () => {
  expect(restoreCommand(guest({ type: 'qemu' }), 'pbs:backup')).toBe(
    'qm stop 100 && qm wait 100 && qmrestore pbs:backup 100 --force 1 && qm start 100',
  )
})

test('the command that restores a container waits until it has stopped, and goes on if it was already stopped', () => {
  expect(restoreCommand(guest({ type: 'lxc' }), 'pbs:backup')).toBe(
    'pct stop 100 && while pct status 100 | grep -q running; do sleep 1; done; pct restore 100 pbs:backup --force 1 --storage nas && pct start 100',
  )
})

test('the command that rolls back an HA guest stops it through HA first', () => {
  expect(rollbackCommand(guest({ type: 'qemu', ha }), 'before')).toBe(
    'qm stop 100 && qm wait 100 && qm rollback 100 before --start 1',
  )
  expect(rollbackCommand(guest({ type: 'lxc', ha }), 'before')).toBe(
    'pct stop 100 && while pct status 100 | grep -q running; do sleep 1; done; pct rollback 100 before --start 1',
  )
})

test('the command that rolls back a guest without HA leaves it running if the rollback is refused', () => {
  expect(rollbackCommand(guest({ type: 'qemu' }), 'before')).toBe('qm rollback 100 before --start 1')
})
