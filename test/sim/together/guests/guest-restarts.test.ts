import { describe, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { HA, LONE, NAS, open } from '../guest-night.ts'

describe('a guest that went down with its node', () => {
  test('a guest without "Start at boot" is started once after a crash that killed the watchdog too', async () => {
    const night = await open({ ...LONE, watchdog: 'guest' })
    night.crash()
    await night.wait(5)
    expect(night.runs('minecraft')).toBe(true)
    expect(night.lines('guest-started')).toEqual(['minecraft (103) went down with pve1. The watchdog has started it.'])
    expect(night.lines('SENT')).toHaveLength(1)
  })

  test('without consent a lost guest stays down, and the Start button starts it', async () => {
    const night = await open(LONE, { guests: { startMissed: true } })
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
    void night.pressStart('qemu/103')
    expect(await night.comesBack('minecraft', 1)).toBe(true)
  })

  test.each([
    ['shut down in Proxmox a second', 'guest-shutdown', 1 / 60],
    ['powered off from inside half a minute', 'guest-stop', 0.5],
  ])('a guest that was %s before the crash stays off', async (_, kind, minutes) => {
    const night = await open({ ...LONE, watchdog: 'guest' })
    night.act(kind, { guest: 'minecraft' })
    await night.wait(minutes)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
    expect(night.runs('postgres')).toBe(true)
  })

  test.each([
    ['has the tag no-recover', (night) => night.act('guest-tags', { guest: 'minecraft', tags: ['no-recover'] })],
    ['is locked (snapshot)', (night) => night.act('guest-lock', { guest: 'minecraft', lock: 'snapshot' })],
    ['task log of pve1 cannot be read', (night) => night.act('task-log-fail', { host: 'pve1' })],
  ])('a lost guest is not started, and the reason says: %s', async (reason, change) => {
    const night = await open(LONE)
    change(night)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
    expect(night.lines('guest-not-started')).toEqual([expect.stringContaining(reason)])
  })

  test.each([
    [20, true],
    [25, false],
  ])('after a blackout of %i hours, whether the guest is started is %s', async (hours, isStarted) => {
    const night = await open({ ...LONE, watchdog: 'guest' })
    await night.blackout(hours * 60)
    expect(await night.comesBack('minecraft')).toBe(isStarted)
  })

  test.each([
    ['its owner', false],
    ['upsmon', true],
  ])('after a clean shutdown by %s, whether the guest is started is %s', async (by, isStarted) => {
    const night = await open({ ...LONE, watchdog: 'guest' })
    const { world, cluster } = night.site
    if (by === 'upsmon')
      appendJournal(world, cluster, cluster.nodes[0], 'nut-monitor', 'Executing automatic power-fail shutdown')
    night.site.kill(MINUTE)
    night.act('shutdown', { host: 'pve1' })
    await night.wait(5)
    // These push the `stopall` out of the cluster's list of tasks.
    for (let count = 0; count < 17; count += 1) night.addTask({ type: 'aptupdate', id: '' })
    night.act('press-power-button', { host: 'pve1' })
    expect(await night.comesBack('minecraft')).toBe(isStarted)
  })

  test('a guest that was powered off, and then moved to a node that has crashed, stays off', async () => {
    const night = await open({})
    night.crash()
    await night.wait(3)
    night.act('guest-stop', { guest: 'minecraft' })
    await night.wait(1)
    night.act('migrate', { guest: 'minecraft', to: 'pve1' })
    expect(await night.comesBack('minecraft', 2)).toBe(false)
  })

  deepTest('a guest is started after a crash during its backup in stop mode', async () => {
    const night = await open(LONE)
    night.act('backup-start', { guest: 'minecraft', forMs: 30 * MINUTE })
    night.addTask({ type: 'qmshutdown', id: '103' })
    night.act('guest-stop', { guest: 'minecraft' })
    await night.wait(0.3)
    night.startForBackup('minecraft')
    await night.wait(2)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a pause holds the start back, and a stale backup lock is cleared for that guest alone', async () => {
    const night = await open(LONE)
    void night.order({ order: 'pause', target: '*' })
    night.crash()
    expect(await night.comesBack('minecraft', 3)).toBe(false)
    night.act('guest-lock', { guest: 'minecraft', lock: 'backup' })
    night.act('guest-shutdown', { guest: 'wiki' })
    void night.order({ order: 'resume', target: '*' })
    expect(await night.comesBack('minecraft')).toBe(true)
    expect(night.runs('wiki')).toBe(false)
  })

  test('dry-run reports the start once, and sends nothing', async () => {
    const night = await open(LONE, { prepare: (site) => (site.watchdog.configuredMode = 'dry-run') })
    night.crash()
    await night.wait(4)
    night.site.kill(1_000)
    await night.wait(2)
    expect(night.lines('guest-would-start')).toEqual([expect.stringContaining('minecraft')])
    expect(night.lines('SENT')).toEqual([])
  })

  test('failed starts quote Proxmox, and end after six attempts although the watchdog restarts', async () => {
    const night = await open(LONE)
    Object.assign(night.guest('minecraft'), { hasPassthrough: true, deviceNode: 'nowhere' })
    night.crash()
    await night.wait(12)
    night.site.kill(1_000)
    await night.wait(30)
    const failures = night.lines('guest-start-failed')
    expect(failures.map((line) => /in (\d+) min\.$/.exec(line)?.[1])).toEqual(['1', '2', '4', '8', '16', undefined])
    expect(failures[0]).toContain('PCI device')
    expect(night.lines('SENT')).toHaveLength(6)
  })
})

describe('a late storage', () => {
  test('startMissed starts only the guests with "Start at boot", once their storage is there', async () => {
    const night = await open(NAS, { guests: { startMissed: true } })
    await night.blackout()
    await night.wait(6)
    expect(['webshop', 'postgres', 'minecraft'].filter(night.runs)).toEqual(['webshop', 'postgres'])
    expect(night.lines('guest-start-failed')).toEqual([])
  })

  deepTest('lost guests start in their order, and after the delay of the one before', async () => {
    const night = await open(NAS, { prepare: (_, guest) => (guest('minecraft').startup = 'order=1,up=90') })
    await night.blackout()
    expect(await night.comesBack('webshop', 8)).toBe(true)
    expect(night.guest('webshop').sinceMs - night.guest('minecraft').sinceMs).toBeGreaterThan(90_000)
    expect(night.runs('minecraft')).toBe(true)
  })

  test('a guest in HA’s error state is enabled again, although the watchdog restarts in dry-run in between', async () => {
    const night = await open(HA)
    const [service] = night.site.cluster.ha.services
    await night.blackout()
    expect(await night.wait(8, () => service.requestedState === 'disabled')).toBe(true)
    night.site.watchdog.configuredMode = 'dry-run'
    night.site.kill(MINUTE)
    expect(await night.comesBack('webshop')).toBe(true)
    expect(service.state).toBe('started')
  })

  test('a guest is enabled again although the network fails just after it was disabled', async () => {
    const night = await open(HA)
    await night.blackout()
    expect(await night.wait(8, () => night.site.cluster.ha.services[0].requestedState === 'disabled')).toBe(true)
    night.act('isolate-watcher')
    await night.wait(0.8)
    night.act('rejoin-watcher')
    expect(await night.comesBack('webshop')).toBe(true)
  })

  test('an HA error without a storage fault is left to the Start button, which may be pressed twice', async () => {
    const night = await open(HA)
    Object.assign(night.guest('webshop'), { hasPassthrough: true, deviceNode: 'nowhere' })
    night.act('guest-stop', { guest: 'webshop' })
    await night.wait(3)
    expect(night.lines('SENT')).toEqual([])
    night.guest('webshop').deviceNode = 'pve1'
    void night.pressStart('qemu/100')
    await night.wait(1, () => night.lines('SENT').length > 0)
    await night.wait(1 / 60)
    void night.pressStart('qemu/100')
    expect(await night.comesBack('webshop', 2)).toBe(true)
  })

  test('a paused VM is not resumed while its storage is full', async () => {
    const night = await open(LONE)
    const { storage } = night.guest('minecraft')
    night.act('storage-full', { storage })
    night.act('guest-freeze', { guest: 'minecraft', state: 'io-error' })
    await night.wait(3)
    expect(night.lines('SENT')).toEqual([])
    night.act('storage-freed', { storage })
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a VM that is paused on an I/O error is resumed only once its storage has failed and recovered', async () => {
    const night = await open(NAS)
    night.addTask({ type: 'vncproxy', id: '101', forMs: 60 * MINUTE })
    night.act('guest-freeze', { guest: 'postgres', state: 'io-error' })
    await night.wait(3)
    night.act('reboot', { host: 'nas' })
    await night.wait(2)
    expect(night.lines('SENT')).toEqual([])
    await night.wait(4)
    expect(night.lines('guest-started')).toEqual([
      'postgres (101) was paused by an I/O error. The watchdog has resumed it.',
    ])
  })
})

describe('a guest that was killed for memory', () => {
  test('a killed guest waits until its node has room', async () => {
    const night = await open(LONE, { prepare: (_, guest) => (guest('postgres').memoryBytes = 8 * 2 ** 30) })
    night.act('guest-oom', { guest: 'postgres' })
    night.act('memory-full', { host: 'pve1' })
    expect(await night.comesBack('postgres', 3)).toBe(false)
    night.act('memory-freed', { host: 'pve1' })
    expect(await night.comesBack('postgres', 1)).toBe(true)
  })

  test('the watchdog stops trying if its start gets another guest killed', async () => {
    const night = await open(LONE)
    night.act('guest-oom', { guest: 'postgres' })
    night.act('memory-tight', { host: 'pve1' })
    await night.wait(4)
    night.site.kill(1_000)
    await night.wait(4)
    expect(night.lines('SENT')).toHaveLength(1)
    expect(night.lines('guest-not-started')).toEqual([expect.stringContaining('do not all fit')])
  })

  test('a guest that is killed again and again is started three times a day', async () => {
    const night = await open(LONE)
    for (const isStarted of [true, true, true, false]) {
      night.act('guest-oom', { guest: 'postgres' })
      expect(await night.comesBack('postgres', 17)).toBe(isStarted)
      await night.wait(1)
    }
  })

  test('an earlier kill in the journal does not explain a poweroff while the watchdog was stopped', async () => {
    const night = await open(LONE)
    night.act('guest-oom', { guest: 'postgres' })
    await night.wait(7)
    night.site.kill(10_000)
    night.act('guest-stop', { guest: 'postgres' })
    expect(await night.comesBack('postgres')).toBe(false)
  })
})

test('a guest that its owner stops on battery stays off, although its node is then shut down', async () => {
  const night = await open({ upses: 'one', timing: 'clock' })
  night.act('mains-off')
  await night.wait(1)
  night.act('guest-shutdown', { guest: 'minecraft' })
  await night.wait(1)
  night.act('shutdown', { host: 'pve3' })
  await night.wait(2.5)
  night.act('mains-on')
  expect(await night.comesBack('postgres', 15)).toBe(true)
  expect(await night.comesBack('minecraft')).toBe(false)
})

test('a bulk shutdown on battery is not undone if the node stays up', async () => {
  const night = await open({ ...LONE, upses: 'one', timing: 'clock' })
  night.act('mains-off')
  await night.wait(0.7)
  night.addTask({ type: 'stopall', id: '', forMs: 20_000 })
  night.act('guest-shutdown', { guest: 'minecraft', user: 'root@pam' })
  await night.wait(1)
  night.act('mains-on')
  expect(await night.comesBack('minecraft', 8)).toBe(false)
})

test('before mains is stable, the plan lets go of a guest that has run again, but not of one that was backed up', async () => {
  const night = await open({ upses: 'one', timing: 'clock' }, { guests: {} })
  await night.blackout(8)
  await night.wait(0.3)
  for (const host of ['pve2', 'pve3']) night.act('press-power-button', { host })
  // A job that was missed runs at the boot, before the plan can start the guest.
  await night.wait(1.1)
  night.act('backup-start', { guest: 'minecraft', forMs: 100_000 })
  night.startForBackup('minecraft')
  await night.wait(1.6)
  for (const guest of ['minecraft', 'wiki']) night.act('guest-stop', { guest })
  await night.wait(8)
  expect(['minecraft', 'wiki'].filter(night.runs)).toEqual(['minecraft'])
})
