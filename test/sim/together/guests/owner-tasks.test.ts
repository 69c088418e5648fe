import { expect, test } from 'vitest'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { MINUTE } from '../../setup.ts'
import { LONE, open } from '../guest-night.ts'

/** The owner pauses minecraft and shuts postgres down. Then the cluster's list forgets both tasks. */
async function pauseAndShutDown(isWatched: boolean, isAfterBoot = false) {
  const night = await open(LONE)
  if (isAfterBoot) {
    night.crash()
    await night.wait(6)
  }
  if (!isWatched) night.site.kill(2 * MINUTE)
  night.act('guest-pause', { guest: 'minecraft' })
  night.addTask({ type: 'qmshutdown', id: '101' })
  night.act('guest-stop', { guest: 'postgres' })
  await night.wait(1)
  night.pushTasksOutOfList()
  if (isWatched) night.site.kill(MINUTE)
  await night.wait(7)
  return night
}

test.each([
  ['before', true, false],
  ['during', false, false],
  ['between a boot and', true, true],
])(
  'a pause and a shutdown %s a restart of the watchdog are known to be the owner’s',
  async (_, isWatched, isAfterBoot) => {
    const night = await pauseAndShutDown(isWatched, isAfterBoot)
    const observed = night.lines('trouble-observed').join('\n') + night.messages()
    expect.soft(observed).not.toMatch(/frozen|did not start/)
    expect(observed).toMatch(/postgres.*by root@pam/)
  },
)

test('a pause by the owner does not explain the next one, once the VM has run again', async () => {
  const night = await pauseAndShutDown(true)
  getGuestSystem(night.guest('minecraft')).haltReason = undefined
  await night.wait(1)
  expect(night.messages()).not.toContain('frozen')
  night.act('guest-freeze', { guest: 'minecraft', state: 'paused' })
  await night.wait(3)
  expect(night.messages()).toContain('no Proxmox task appears to have paused it')
})

test.each(['guest-stop', 'guest-oom'])(
  'a guest that its owner has stopped and started is not called stopped by them after an unseen %s in that boot',
  async (kind) => {
    const night = await open(LONE, { guests: {} })
    night.addTask({ type: 'qmshutdown', id: '101' })
    night.act('guest-stop', { guest: 'postgres' })
    await night.wait(8)
    const earlier = night.messages()
    expect(earlier).toContain('was stopped by root@pam')
    night.addTask({ type: 'qmstart', id: '101' })
    night.startForBackup('postgres')
    await night.wait(0.02)
    night.act(kind, { guest: 'postgres' })
    await night.wait(20)
    const later = night.messages().slice(earlier.length)
    expect(later).toContain('CRITICAL')
    expect(later).not.toMatch(/stopped by root|on purpose/)
    expect(night.countRings()).toBe(1)
  },
)

test('a guest that its owner has stopped, moved away for a reboot of its node and moved back, does not ring', async () => {
  const night = await open({ nodes: '3' })
  const { node } = night.guest('postgres')
  night.act('guest-shutdown', { guest: 'postgres' })
  await night.wait(1)
  night.act('migrate', { guest: 'postgres', to: node === 'pve3' ? 'pve2' : 'pve3' })
  await night.wait(0.5)
  night.act('reboot', { host: node })
  await night.wait(5)
  night.act('migrate', { guest: 'postgres', to: node })
  await night.wait(12)
  expect(night.messages()).toMatch(/postgres.*by root@pam/)
  expect(night.messages()).not.toContain('CRITICAL')
})
