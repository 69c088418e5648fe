import { describe, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { HA, INSIDE, LONE, NAS, open } from '../guest-night.ts'

/** Waits for the next boot of pve1, which loses the journals of the earlier ones. */
async function bootWithoutJournal({ site, wait }) {
  const [node] = site.cluster.nodes
  expect(await wait(3, () => node.host.state === 'booting')).toBe(true)
  for (const { lines } of node.boots) lines.length = 0
}

describe('the end of the boot in which a guest ran', () => {
  test.each([INSIDE, LONE])(
    'a guest that was off before a clean reboot without a journal stays off on %j',
    async (spec) => {
      const night = await open(spec)
      if (spec === LONE) night.site.kill(4 * MINUTE)
      night.act('guest-stop', { guest: 'minecraft' })
      night.act('reboot', { host: 'pve1' })
      await bootWithoutJournal(night)
      await night.comesBack('wiki')
      night.pushTasksOutOfList()
      expect(await night.comesBack('minecraft')).toBe(false)
      night.crash()
      expect(await night.comesBack('minecraft')).toBe(false)
    },
  )

  test('a guest that was seen to outlive a bulk stop of others is lost in a blackout', async () => {
    const night = await open(LONE)
    night.addTask({ type: 'stopall', id: '' })
    await night.wait(1)
    await night.blackout()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a guest that was seen to outlive a bulk stop of others is lost in a crash without a journal', async () => {
    const night = await open(LONE)
    night.addTask({ type: 'stopall', id: '' })
    await night.wait(1.5)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a guest is lost in a hang that a bulk stop of others has caused', async () => {
    const night = await open(LONE)
    night.addTask({ type: 'stopall', id: '' })
    await night.wait(0.3)
    night.act('hang', { host: 'pve1' })
    await night.wait(3)
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a guest is lost in a known crash just after a bulk stop of others', async () => {
    const night = await open(LONE)
    const { site } = night
    site.kill(4 * MINUTE)
    night.addTask({ type: 'stopall', id: '' })
    site.atThisMoment(() => appendJournal(site.world, site.cluster, site.cluster.nodes[0], 'pvestatd', 'status update'))
    await night.wait(1)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test.each([
    ['a crash and a reboot', true],
    ['a poweroff, a reboot and a crash', false],
  ])('after %s that no watchdog saw, the guest is lost: %s', async (_, isLost) => {
    const night = await open(LONE)
    const steps = [night.crash, () => night.act('reboot', { host: 'pve1' })]
    night.site.kill(7 * MINUTE)
    if (!isLost) night.act('guest-stop', { guest: 'minecraft' })
    for (const step of isLost ? steps : steps.toReversed()) {
      step()
      await night.wait(3.2)
    }
    night.pushTasksOutOfList()
    // This delays the start until the watchdog has restarted without the earlier tasks.
    night.addTask({ type: 'qmclone', id: '103', forMs: 3 * MINUTE })
    await night.wait(2.5)
    night.site.cluster.tasks = night.site.cluster.tasks.slice(-1)
    night.site.kill(1_000)
    expect(await night.comesBack('minecraft', 3)).toBe(isLost)
  })

  deepTest('a guest is still lost after a second blackout that comes before the watchdog has started', async () => {
    const night = await open(INSIDE)
    await night.blackout()
    await night.wait(3, () => night.site.cluster.nodes[0].host.state === 'up')
    await night.blackout()
    expect(await night.comesBack('minecraft')).toBe(true)
  })
})

test('after three self-fences for lost quorum a guest is still started, and the third rings', async () => {
  const night = await open(HA, { prepare: (_, guest) => (guest('minecraft').node = 'pve1') })
  const rings = []
  for (const _ of [1, 2, 3]) {
    const before = night.countRings()
    // Only a node that runs a guest of HA fences itself.
    night.site.cluster.ha.services[0].node = 'pve1'
    night.guest('webshop').node = 'pve1'
    await night.wait(1)
    night.act('partition', { host: 'pve1' })
    expect(await night.wait(3, () => !night.guest('minecraft').running)).toBe(true)
    night.act('rejoin', { host: 'pve1' })
    expect(await night.comesBack('minecraft')).toBe(true)
    await night.wait(7)
    rings.push(night.countRings() - before)
  }
  expect(rings[2]).toBeGreaterThan(0)
  expect(night.messages()).toContain('This is failure number 3 within a day.')
  expect(night.messages()).not.toContain('may be the cause')
})

describe('a boot gate', () => {
  async function openGated(timeoutMinutes: number, guests?: object) {
    const prepare = (site, guest) => {
      const { configure } = site.surroundings
      const storages = [guest('postgres').storage]
      const nodes = { bootGate: { storages, timeout: `${timeoutMinutes}m` } }
      site.surroundings.configure = (home) => ({ ...configure(home), nodes })
      site.act({ kind: 'boot-gate', host: 'pve1', storages, timeoutMs: timeoutMinutes * MINUTE })
      guest('minecraft').onboot = true
    }
    return open(NAS, { guests, prepare })
  }

  deepTest.each([
    [11, 'blackout', 0],
    [11, 'reboot', 0],
    [20, 'blackout', 1],
  ])('guests that wait %i minutes at the gate after a %s have not failed to start', async (minutes, event, rings) => {
    const night = await openGated(30, { restart: false })
    night.act('set-boot-time', { host: 'nas', bootMs: minutes * MINUTE })
    if (event === 'blackout') await night.blackout()
    else for (const host of ['pve1', 'nas']) night.act('reboot', { host })
    await night.wait(2)
    expect(await night.comesBack('postgres', minutes)).toBe(true)
    await night.wait(2)
    expect(night.messages()).not.toMatch(/did not start|failed to start/)
    if (event === 'blackout') expect(night.messages()).toContain('waiting for the boot gate of pve1')
    expect(night.countRings()).toBe(rings)
  })

  test('guests that wait for a target other than a storage share one problem, which rings after 15 minutes', async () => {
    const night = await openGated(30)
    night.act('startall-mask', { host: 'pve1' })
    night.act('reboot', { host: 'pve1' })
    await night.wait(14)
    expect(night.countRings()).toBe(0)
    await night.wait(4)
    expect(night.countRings()).toBe(1)
  })

  test('guests are reported as not started if no startall follows the timeout of the gate', async () => {
    const night = await openGated(2)
    night.act('startall-mask', { host: 'pve1' })
    night.act('reboot', { host: 'pve1' })
    await night.wait(12)
    expect(night.messages()).toContain('did not start')
  })
})
