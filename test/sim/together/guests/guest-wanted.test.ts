import { describe, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER, HA, INSIDE, LONE, NAS, open, removeLastEndpoint } from '../guest-night.ts'

describe('a dead pvestatd', () => {
  test.each([1, 20])('a poweroff %i minutes after pvestatd has died is seen', async (minutes) => {
    const night = await open(INSIDE)
    night.act('service-break', { host: 'pve1', service: 'pvestatd' })
    await night.wait(minutes)
    night.act('guest-stop', { guest: 'minecraft' })
    await night.wait(0.5)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  deepTest('without pvestatd a killed container is brought back, and the owner is told about the service', async () => {
    const night = await open(LONE, { prepare: (_, guest) => Object.assign(guest('minecraft'), AS_CONTAINER) })
    night.act('service-break', { host: 'pve1', service: 'pvestatd' })
    await night.wait(20)
    night.act('guest-oom', { guest: 'minecraft' })
    expect(await night.comesBack('minecraft', 2)).toBe(true)
    expect(night.messages()).toContain('pvestatd')
  })

  deepTest('a node without pvestatd and without an endpoint is asked through a peer', async () => {
    const prepare = (site, guest) => {
      guest('postgres').onboot = false
      removeLastEndpoint(site)
    }
    const night = await open({}, { prepare })
    night.act('service-break', { host: 'pve3', service: 'pvestatd' })
    await night.wait(7)
    night.act('guest-stop', { guest: 'minecraft' })
    await night.wait(1)
    night.crash('pve3')
    await night.wait(5)
    expect(['postgres', 'minecraft'].filter(night.runs)).toEqual(['postgres'])
  })
})

describe('what a person has done', () => {
  test.each(['vzstop', 'vzshutdown'])('a container stays off after a %s just before the crash', async (type) => {
    const night = await open(INSIDE, { prepare: (_, guest) => Object.assign(guest('minecraft'), AS_CONTAINER) })
    night.addTask({ type, id: '103' })
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a guest stays off if its node crashed in a stopall that had not reached it', async () => {
    const night = await open(LONE)
    night.addTask({ type: 'stopall', id: '', forMs: 10 * MINUTE })
    await night.wait(1)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a guest stays off if the journal shows that its node crashed in a stopall', async () => {
    const night = await open(LONE)
    const { site } = night
    site.kill(4 * MINUTE)
    night.addTask({ type: 'stopall', id: '', forMs: 10 * MINUTE })
    site.atThisMoment(() => appendJournal(site.world, site.cluster, site.cluster.nodes[0], 'pvestatd', 'status update'))
    await night.wait(1)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a guest stays off after a clean reboot whose stop tasks are lost', async () => {
    const night = await open(LONE)
    night.site.kill(4 * MINUTE)
    night.act('reboot', { host: 'pve1' })
    await night.wait(3.5)
    const { cluster } = night.site
    cluster.tasks = cluster.tasks.filter(({ type }) => type.includes('start'))
    night.addTask({ type: 'qmclone', id: '103', forMs: 3 * MINUTE })
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a guest that was powered off and moved while no watchdog ran is not lost with its new node', async () => {
    const night = await open({})
    night.site.kill(3 * MINUTE)
    night.act('guest-stop', { guest: 'minecraft' })
    night.guest('minecraft').node = 'pve1'
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a lost guest waits while a task runs on it', async () => {
    const night = await open(LONE)
    night.crash()
    await night.comesBack('webshop')
    night.addTask({ type: 'qmclone', id: '103', forMs: 4 * MINUTE })
    expect(await night.comesBack('minecraft', 3)).toBe(false)
    expect(await night.comesBack('minecraft', 2)).toBe(true)
  })

  test('a retry reads the node’s log again, and finds a stop that the cluster’s list has dropped', async () => {
    const night = await open(LONE)
    Object.assign(night.guest('minecraft'), { hasPassthrough: true, deviceNode: 'nowhere' })
    night.crash()
    await night.wait(8, () => night.lines('guest-start-failed').length === 2)
    await night.wait(1)
    night.guest('minecraft').deviceNode = 'pve1'
    night.addTask({ type: 'qmstop', id: '103' })
    night.pushTasksOutOfList()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a guest in HA’s error state that its owner disables is no longer lost', async () => {
    const night = await open(HA)
    const [service] = night.site.cluster.ha.services
    night.act('set-boot-time', { host: 'nas', bootMs: 8 * MINUTE })
    await night.blackout()
    await night.wait(6)
    expect(service.state).toBe('error')
    service.requestedState = 'disabled'
    expect(await night.comesBack('webshop')).toBe(false)
    expect(night.site.watchdog.daemon.state().guestRepairs['main/qemu/100']?.loss).toBeUndefined()
  })

  test.each([0, 10])('a VM that its owner paused %i minutes before a crash stays off', async (minutes) => {
    const night = await open(INSIDE)
    night.act('guest-pause', { guest: 'minecraft' })
    await night.wait(minutes)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  deepTest('a VM that its owner paused and resumed is brought back', async () => {
    const night = await open(LONE)
    night.act('guest-pause', { guest: 'minecraft' })
    await night.wait(1)
    night.addTask({ type: 'qmresume', id: '103' })
    night.guest('minecraft').system.haltReason = undefined
    await night.wait(1)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a VM that its owner paused stays off after a shutdown on battery', async () => {
    const night = await open({ upses: 'one', timing: 'clock' })
    night.act('guest-pause', { guest: 'minecraft' })
    await night.wait(1)
    await night.blackout(12)
    expect(await night.comesBack('postgres', 15)).toBe(true)
    expect(await night.comesBack('minecraft', 10)).toBe(false)
  })

  test('a start that the owner has cancelled is not tried again', async () => {
    const night = await open(LONE)
    night.crash()
    await night.wait(5, () => night.guest('minecraft').startsAtMs !== undefined)
    night.act('guest-cancel-start', { guest: 'minecraft' })
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  async function openWithLateNas() {
    const night = await open(NAS)
    night.act('set-boot-time', { host: 'nas', bootMs: 15 * MINUTE })
    await night.blackout()
    await night.wait(9)
    return night
  }

  deepTest('a guest that waits for its storage is still lost after its node has been rebooted', async () => {
    const night = await openWithLateNas()
    night.act('reboot', { host: 'pve1' })
    expect(await night.comesBack('minecraft', 9)).toBe(true)
    expect(night.messages()).not.toContain('no longer expected')
  })

  deepTest('a VM that is paused on an I/O error is still lost after its node has been rebooted', async () => {
    const night = await open(NAS)
    night.act('reboot', { host: 'nas' })
    night.act('guest-freeze', { guest: 'minecraft', state: 'io-error' })
    await night.wait(1.5)
    night.act('reboot', { host: 'pve1' })
    expect(await night.comesBack('minecraft', 12)).toBe(true)
  })

  test('a bulk shutdown of a VM that is paused on an I/O error is not undone', async () => {
    const night = await open(LONE)
    const { storage } = night.guest('minecraft')
    night.act('storage-full', { storage })
    night.act('guest-freeze', { guest: 'minecraft', state: 'io-error' })
    await night.wait(2)
    night.addTask({ type: 'stopall', id: '', forMs: 20_000 })
    night.addTask({ type: 'qmshutdown', id: '103' })
    night.act('guest-stop', { guest: 'minecraft' })
    night.act('storage-freed', { storage })
    expect(await night.comesBack('minecraft', 17)).toBe(false)
  })

  test('the tags that a message advises keep a guest off', async () => {
    const night = await openWithLateNas()
    const tags = [...new Set(night.messages().match(/no-alert|no-recover/g))]
    for (const guest of ['minecraft', 'webshop']) night.act('guest-tags', { guest, tags })
    await night.wait(10)
    expect(['postgres', 'webshop', 'minecraft'].filter(night.runs)).toEqual(['postgres'])
  })
})

describe('crash loops', () => {
  /** Fails the site in these ways, and returns whether minecraft came back each time. */
  async function fail(night, kinds, gapMinutes = 5) {
    const results = []
    for (const kind of kinds) {
      await night[kind]()
      results.push(await night.comesBack('minecraft', 7))
      await night.wait(gapMinutes)
    }
    return results
  }

  test('after a third failure within six hours, a guest without "Start at boot" waits for the button', async () => {
    const night = await open(INSIDE)
    expect(await fail(night, ['crash', 'crash', 'crash', 'blackout'], 20)).toEqual([true, true, false, false])
    expect(night.messages()).toContain('pve1 has failed three times within six hours')
    void night.pressStart('qemu/103')
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('after a third failure, a guest with "Start at boot" is still started', async () => {
    const night = await open({ ...NAS, watchdog: 'guest', outlets: 'none' })
    expect(await fail(night, ['blackout', 'blackout', 'blackout'])).toEqual([true, true, false])
    expect(night.runs('postgres')).toBe(true)
  })

  test('failures that are more than six hours apart are no crash loop', async () => {
    const night = await open(LONE)
    await fail(night, ['crash', 'crash'], 180)
    expect(await fail(night, ['crash'])).toEqual([true])
  })

  test.each([LONE, { watchdog: 'guest', outlets: 'none' }])('known blackouts are no crash loop on %j', async (spec) => {
    expect(await fail(await open(spec), ['blackout', 'blackout', 'blackout'], 1)).toEqual([true, true, true])
  })

  deepTest('the owner’s reboots are no crash loop', async () => {
    const night = await open(LONE)
    for (const _ of [1, 2]) {
      night.act('reboot', { host: 'pve1' })
      expect(await night.comesBack('minecraft')).toBe(false)
    }
    night.act('guest-start', { guest: 'minecraft' })
    await night.wait(1)
    expect(await fail(night, ['crash'])).toEqual([true])
  })
})
