import { describe, expect, test } from 'vitest'
import { createClusterContext } from '../../../../src/core/checks/frame/context.ts'
import { buildClusterModel } from '../../../../src/core/cluster/model.ts'
import { listUnstartedGuestRisks } from '../../../../src/core/risks/cluster.ts'
import { NodeWallClock } from '../../../../src/lab/servers/pve/node-wall-clock.ts'
import { formatUpid } from '../../../../src/lab/servers/pve/task-handlers.ts'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { guestMemoryUsedBytes } from '../../../../src/lab/world/cluster/memory.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { AS_CONTAINER, INSIDE, LONE, NAS, open, removeLastEndpoint } from '../guest-night.ts'

const GIB = 2 ** 30

function listRisks({ site }): string[] {
  const { daemon } = site.watchdog
  const model = buildClusterModel(daemon.clusters()[0].views(), daemon.now())
  const context = createClusterContext(model, daemon.checkDataProvider().getCheckInputs('main'))
  return listUnstartedGuestRisks(daemon.state(), context, false).map(({ sentence }) => sentence)
}

deepTest('nodes bring their guests back side by side, and notice the end of a start within a second', async () => {
  const night = await open({}, { prepare: (_, guest) => (guest('wiki').onboot = false) })
  await night.blackout()
  expect(await night.wait(5, () => night.lines('guest-started').length === 2)).toBe(true)
  expect(night.lines('guest-start').map((line) => line.includes('will start'))).toEqual([true, true, false, false])
  const startedAtMs = Math.max(night.guest('wiki').sinceMs, night.guest('minecraft').sinceMs)
  expect(night.site.time.nowMs - startedAtMs).toBeLessThan(2_000)
})

describe('the startall of this boot', () => {
  test('in a boot with pve-guests masked nothing is started, and the owner gets the reason and the button', async () => {
    const night = await open(LONE)
    // The crash loses this task, and with it the next entry of the log.
    night.addTask({ type: 'aptupdate', id: '' })
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    await night.wait(2)
    night.act('guest-start', { guest: 'wiki' })
    await night.wait(10)
    expect(night.lines('SENT')).toEqual([])
    expect(night.messages()).toContain('pve-guests.service may be masked')
    void night.pressStart('qemu/103')
    expect(await night.comesBack('minecraft', 1)).toBe(true)
  })

  test('the startall of an earlier boot does not count on a node whose boot ID is unknown', async () => {
    const night = await open({}, { prepare: removeLastEndpoint })
    night.crash('pve3')
    await night.wait(4)
    night.act('startall-mask', { host: 'pve3' })
    night.crash('pve3')
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a bulk start of chosen guests is not taken for that of a masked boot', async () => {
    const night = await open(LONE)
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    await night.wait(2)
    night.addTask({ type: 'startall', id: '', lines: ['Starting VM 101'], forMs: MINUTE })
    expect(await night.comesBack('minecraft', 7)).toBe(false)
    expect(night.messages()).toContain('may be masked')
  })

  test.each([
    ['pvedaemon', false],
    ['pve-guests', true],
  ])('a start of all guests in a masked boot that %s has logged brings lost guests back: %s', async (who, isBack) => {
    const night = await open(LONE)
    const { world, cluster, epochMs } = night.site
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    await night.wait(2)
    const lines = ['Starting VM 100', 'Starting VM 101', 'Starting VM 102']
    const task = night.addTask({ type: 'startall', id: '', lines, forMs: 20_000 })
    const upid = formatUpid({ wallClock: new NodeWallClock(epochMs, 0, 1) }, task)
    appendJournal(world, cluster, cluster.nodes[0], who, `<root@pam> starting task ${upid}`)
    for (const guest of ['webshop', 'postgres', 'wiki']) night.act('guest-start', { guest })
    expect(await night.comesBack('minecraft', 7)).toBe(isBack)
    expect(night.messages().includes('may be masked')).toBe(!isBack)
  })

  test.for([
    ['is late', 0.1, undefined],
    ['cannot be read for a moment', 0.6, { kind: 'journal', how: 'error' }],
  ])(
    'a quick start of all guests in a masked boot waits for its journal line, which %s',
    async ([, minutes, fault]) => {
      const night = await open(LONE)
      const { world, cluster, epochMs } = night.site
      night.act('startall-mask', { host: 'pve1' })
      night.crash()
      await night.wait(5)
      const lines = ['Starting VM 100', 'Starting VM 101', 'Starting VM 102']
      const task = night.addTask({ type: 'startall', id: '', lines, forMs: 1_000 })
      for (const guest of ['webshop', 'postgres', 'wiki']) night.act('guest-start', { guest })
      if (fault !== undefined) night.site.network.failingRequests.add(fault)
      await night.wait(minutes)
      night.site.network.failingRequests.clear()
      const upid = formatUpid({ wallClock: new NodeWallClock(epochMs, 0, 1) }, task)
      appendJournal(world, cluster, cluster.nodes[0], 'pvedaemon', `<root@pam> starting task ${upid}`)
      expect(await night.comesBack('minecraft', 4)).toBe(false)
    },
  )

  test('a guest that has run in a masked boot is brought back after a kill', async () => {
    const night = await open(LONE)
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    await night.wait(2)
    night.act('guest-start', { guest: 'wiki' })
    await night.wait(2)
    night.act('guest-oom', { guest: 'wiki' })
    expect(await night.comesBack('wiki')).toBe(true)
  })

  test('a boot gate is waited for, however long it takes', async () => {
    const night = await open(NAS, { prepare: (_, guest) => (guest('minecraft').storage = 'local') })
    night.act('boot-gate', { host: 'pve1', storages: [night.guest('postgres').storage], timeoutMs: 15 * MINUTE })
    night.act('set-boot-time', { host: 'nas', bootMs: 9 * MINUTE })
    await night.blackout()
    expect(await night.comesBack('minecraft', 8)).toBe(false)
    expect(await night.comesBack('minecraft', 3)).toBe(true)
  })

  test.each([
    ['first', 'order=1,up=120'],
    ['last', 'up=120'],
  ])('a startall that was stopped at its %s guest is remembered for that boot', async (place, startup) => {
    const name = place === 'first' ? 'webshop' : 'wiki'
    const night = await open(LONE, { prepare: (_, guest) => (guest(name).startup = startup) })
    night.crash()
    await night.comesBack(name)
    night.act('startall-stop', { host: 'pve1' })
    await night.wait(2)
    Object.assign(night.site.cluster, { tasks: [], earlierTasks: [] })
    night.site.kill(1_000)
    expect(await night.comesBack('minecraft', 6)).toBe(false)
    expect(night.messages()).toContain('Somebody stopped pve1 from starting its guests.')
    night.act('reboot', { host: 'pve1' })
    expect(await night.comesBack('minecraft', 8)).toBe(true)
  })

  test('a stopped startall is respected although its log cannot be fetched', async () => {
    const night = await open(LONE, { prepare: (_, guest) => (guest('webshop').startup = 'order=1,up=120') })
    night.site.kill(3 * MINUTE)
    night.crash()
    await night.comesBack('webshop')
    night.act('startall-stop', { host: 'pve1' })
    await night.wait(0.5)
    night.pushTasksOutOfList()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test.each([
    ['only the node’s own log has its startall', () => {}],
    ['the log no longer reaches the boot', (cluster) => Object.assign(cluster, { tasks: [], earlierTasks: [] })],
    [
      'the clock was wrong at the boot',
      ({ tasks }) => tasks.map((task) => Object.assign(task, { startMs: 0, endMs: 0 })),
    ],
    ['the clock was set during startall', ({ tasks }) => (tasks.find(({ type }) => type === 'startall').startMs = 0)],
    [
      'startall lost quorum',
      ({ tasks }) => (tasks.find(({ type }) => type === 'startall').status = 'cluster not ready - no quorum?'),
    ],
  ])('a lost guest is started if %s', async (_, change) => {
    const night = await open(LONE)
    night.site.kill(3 * MINUTE)
    night.crash()
    await night.wait(2.5)
    change(night.site.cluster)
    night.pushTasksOutOfList()
    expect(await night.comesBack('minecraft', 1.5)).toBe(true)
  })

  /** Crashes a node on which no guest has "Start at boot". Its clock is wrong until `startall` has ended. */
  async function bootWithWrongDate(errorMs, before = undefined) {
    const night = await open(LONE, { prepare: ({ cluster }) => cluster.guests.map((each) => (each.onboot = false)) })
    await before?.(night)
    night.site.kill(3 * MINUTE)
    night.crash()
    await night.wait(2.5)
    const task = night.site.cluster.tasks.findLast(({ type }) => type === 'startall')
    task.clockErrorMs = errorMs
    return night
  }

  test.each([-400 * 24, 2])('a lost guest is started if the date of startall is wrong by %i hours', async (hours) => {
    const night = await bootWithWrongDate(hours * 60 * MINUTE)
    expect(await night.comesBack('minecraft', 3)).toBe(true)
  })

  deepTest('a lost guest is started if startall is dated within the last boot, after all of its tasks', async () => {
    const night = await bootWithWrongDate(-2.5 * 60 * MINUTE, async ({ crash, wait }) => {
      crash()
      await wait(3 * 60)
    })
    expect(await night.comesBack('minecraft', 3)).toBe(true)
  })

  test('a startall with a wrong date does not count again in a later boot with pve-guests masked', async () => {
    const night = await bootWithWrongDate(-400 * 24 * 60 * MINUTE)
    expect(await night.comesBack('minecraft', 3)).toBe(true)
    await night.wait(2)
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    expect(await night.comesBack('minecraft', 8)).toBe(false)
  })

  test('the startall of a boot that no watchdog saw does not count in a later boot with pve-guests masked', async () => {
    const night = await open(LONE)
    night.site.kill(8 * MINUTE)
    night.crash()
    await night.wait(4)
    night.act('startall-mask', { host: 'pve1' })
    night.crash()
    expect(await night.comesBack('minecraft', 10)).toBe(false)
  })
})

describe('bind mounts', () => {
  /** minecraft is a container with a bind mount of `path`. All disks are local, and the NAS serves `media`. */
  function openWithShare(path, storage = {}, spec = {}, { guests = undefined, prepareMore = undefined } = {}) {
    const prepare = (site, guest) => {
      const { cluster } = site
      prepareMore?.(site)
      const share = cluster.storages.find(({ serverHost }) => serverHost !== undefined)
      Object.assign(share, { name: 'media', path: '/mnt/pve/media', alsoMountedAt: '/srv/media', ...storage })
      for (const each of cluster.guests) each.storage = 'local'
      Object.assign(guest('minecraft'), { ...AS_CONTAINER, devices: { mp0: `${path},mp=/media` } })
    }
    return open({ ...NAS, ...spec }, { prepare, guests })
  }

  test.each([
    ['/mnt/pve/media', { content: 'backup' }],
    ['/mnt/nas', { type: 'dir', path: '/mnt/nas', isMountpoint: true }],
    ['/srv/media', {}],
  ])(
    'a container that binds %s waits for its share, is reported, and starts when it returns',
    async (path, storage) => {
      const night = await openWithShare(path, storage, INSIDE)
      night.act('set-boot-time', { host: 'nas', bootMs: 10 * MINUTE })
      await night.blackout()
      expect(await night.comesBack('minecraft', 9)).toBe(false)
      expect(night.messages()).toMatch(new RegExp(`It uses ${path}, which (is|may be) on storage media`))
      expect(await night.comesBack('minecraft', 2)).toBe(true)
      expect(night.site.cluster.harmfulStarts).toEqual([])
    },
  )

  test.each([
    [3, false],
    [10, true],
  ])(
    'after running for %i minutes without a share, whether a container starts without it is %s',
    async (minutes, isStarted) => {
      const night = await openWithShare('/srv/local')
      night.act('shutdown', { host: 'nas' })
      await night.wait(minutes)
      night.crash()
      expect(await night.comesBack('minecraft')).toBe(isStarted)
    },
  )

  test('on a node without an endpoint, a container waits for a share that has failed during startall', async () => {
    const night = await openWithShare('/mnt/pve/media', {}, { nodes: '3' }, { prepareMore: removeLastEndpoint })
    night.guest('postgres').startup = 'order=1,up=240'
    night.crash('pve3')
    await night.comesBack('postgres')
    await night.wait(2.5)
    night.site.cluster.storages.find(({ name }) => name === 'media').unmountedAtMsByNode = {
      pve3: night.site.time.nowMs,
    }
    expect(await night.comesBack('minecraft', 3)).toBe(false)
  })

  deepTest(
    'on a node without an endpoint, a container is started as soon as its share is mounted after a boot',
    async () => {
      const night = await openWithShare('/mnt/pve/media', {}, { nodes: '3' }, { prepareMore: removeLastEndpoint })
      night.crash('pve3')
      expect(await night.comesBack('minecraft', 4)).toBe(true)
    },
  )

  test('a container waits for a share that the cluster still lists as active after a boot', async () => {
    const night = await openWithShare('/mnt/pve/media', {}, { nodes: '3' }, { prepareMore: removeLastEndpoint })
    night.site.api.setFaults('pve3', { responseMode: 'silent', only: '/nodes/pve3/storage' })
    night.crash('pve3')
    await night.comesBack('postgres')
    night.site.cluster.storages.find(({ name }) => name === 'media').unmountedAtMsByNode = {
      pve3: night.site.time.nowMs - MINUTE,
    }
    expect(await night.comesBack('minecraft', 7)).toBe(false)
  })

  test.each([true, false])(
    'after a drain, a container is started only if its share returns in time: %s',
    async (isBack) => {
      const night = await openWithShare('/mnt/pve/media', {}, { nodes: '3' })
      for (const guest of ['postgres', 'minecraft']) night.act('guest-tags', { guest, tags: ['update-shutdown'] })
      // A drain waits by itself only for the storages that were active when it began.
      night.act('shutdown', { host: 'nas' })
      void night.site.ask('drain', (daemon) =>
        daemon.updates().startDrain({ host: 'pve3', reason: 'new disk' }, 'anna'),
      )
      await night.wait(4)
      expect(night.runs('minecraft')).toBe(false)
      void night.order({ order: 'maintenance-end', host: 'pve3' })
      expect(await night.comesBack('minecraft', 3)).toBe(false)
      if (isBack) night.act('press-power-button', { host: 'nas' })
      expect(await night.comesBack('minecraft', 45)).toBe(isBack)
      expect(night.lines('cannot be started: It uses /mnt/pve/media').length > 0).toBe(!isBack)
    },
  )

  async function expectStartWithoutShare(night) {
    expect(await night.comesBack('minecraft', 20)).toBe(true)
    await night.wait(3)
    expect(night.lines('SLACK post').filter((line) => /minecraft.*folder may be empty/.test(line))).toHaveLength(1)
  }

  const startAtBoot = ({ cluster }) =>
    Object.assign(
      cluster.guests.find(({ name }) => name === 'minecraft'),
      { onboot: true },
    )

  deepTest('the plan reports a container that it starts without a suspected share', async () => {
    const night = await openWithShare(
      '/srv/media',
      {},
      { ...INSIDE, upses: 'one', primary: 'upsmon', upsd: 'node', battery: 'small' },
      { prepareMore: startAtBoot },
    )
    night.act('set-boot-time', { host: 'nas', bootMs: 60 * MINUTE })
    night.act('mains-off')
    await night.wait(15, () => !night.runs('minecraft'))
    await night.wait(1)
    night.act('mains-on')
    await expectStartWithoutShare(night)
  })

  deepTest('a drain reports a container that it starts without a suspected share', async () => {
    const night = await openWithShare('/srv/media', {}, { nodes: '3' }, { prepareMore: startAtBoot })
    for (const guest of ['postgres', 'minecraft']) night.act('guest-tags', { guest, tags: ['update-shutdown'] })
    night.act('shutdown', { host: 'nas' })
    void night.site.ask('drain', (daemon) => daemon.updates().startDrain({ host: 'pve3', reason: 'new disk' }, 'anna'))
    await night.wait(4)
    void night.order({ order: 'maintenance-end', host: 'pve3' })
    await expectStartWithoutShare(night)
  })

  deepTest('a repair reports a container that it starts without a suspected share', async () => {
    const night = await openWithShare('/srv/media', {}, {}, { prepareMore: startAtBoot })
    night.act('shutdown', { host: 'nas' })
    await night.wait(2)
    night.act('guest-oom', { guest: 'minecraft' })
    await expectStartWithoutShare(night)
  })

  test('a mounted directory is not waited for by the container that a tag names as its server', async () => {
    const night = await openWithShare('/tank', { type: 'dir', isMountpoint: true })
    night.act('shutdown', { host: 'nas' })
    night.crash()
    expect(await night.comesBack('minecraft', 8)).toBe(false)
    night.act('guest-tags', { guest: 'minecraft', tags: [/provides-storage\.\w+/.exec(night.messages())[0]] })
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test.each([true, false])(
    'a disabled storage is ignored only if the container ran without it: %s',
    async (disabled) => {
      const night = await openWithShare('/mnt/pve/media', { disabled })
      night.act('shutdown', { host: 'nas' })
      night.crash()
      await night.wait(3)
      night.site.cluster.storages.find(({ name }) => name === 'media').disabled = true
      expect(await night.comesBack('minecraft')).toBe(disabled)
    },
  )

  test('a container does not wait for the share that it serves', async () => {
    const prepare = ({ cluster }, guest) => {
      cluster.storages.find(({ serverHost }) => serverHost !== undefined).serverHost = '192.0.2.77'
      const devices = { mp0: '/tank,mp=/export' }
      Object.assign(guest('minecraft'), { ...AS_CONTAINER, storage: 'local', addresses: ['192.0.2.77'], devices })
    }
    const night = await open(NAS, { prepare })
    night.crash()
    expect(await night.comesBack('postgres')).toBe(true)
  })

  deepTest('a missing mount is listed as a risk, and the Start button only warns of it', async () => {
    const night = await openWithShare('/mnt/pve/media')
    expect(listRisks(night)).toEqual([])
    night.act('shutdown', { host: 'nas' })
    await night.wait(2)
    expect(listRisks(night)).toEqual([expect.stringContaining('is on storage media')])
    night.crash()
    await night.wait(4)
    const answer = night.pressStart('lxc/103')
    expect(await night.comesBack('minecraft', 1)).toBe(true)
    expect((await answer).sentence).toContain('has been started. Warning: It uses /mnt/pve/media')
  })

  test.each([
    [15, true],
    [60, false],
  ])('if a share returns after %i minutes, whether the plan starts its container is %s', async (minutes, isStarted) => {
    const night = await openWithShare('/srv/media', {}, { upses: 'one', timing: 'clock' }, { guests: {} })
    night.act('set-boot-time', { host: 'nas', bootMs: minutes * MINUTE })
    await night.blackout(19)
    expect(await night.comesBack('minecraft', 45)).toBe(isStarted)
    expect(night.site.cluster.harmfulStarts).toEqual([])
    expect(night.lines('power-guest-not-back')).toEqual(isStarted ? [] : [expect.stringContaining('storage media')])
  })
})

describe('memory', () => {
  /** Makes pve1 so small that it has `freeGiB` free beside the guests that run now. */
  function leaveFree({ site: { cluster } }, freeGiB) {
    const [node] = cluster.nodes
    node.memoryBytes = node.ownMemoryBytes + guestMemoryUsedBytes(cluster, node) + freeGiB * GIB
  }

  /** minecraft and wiki each hold 4 of their 8 GiB. */
  const prepare = (_, guest) => ['minecraft', 'wiki'].map((name) => (guest(name).memoryBytes = 8 * GIB))

  test('a guest fits beside those that it ran with, although its peak would not', async () => {
    const night = await open(LONE, { prepare })
    night.act('guest-memory', { guest: 'minecraft', usedMiB: 2_000 })
    leaveFree(night, 0)
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test.each([
    [1, false],
    [5, true],
  ])(
    'if a boot starts another guest of 4 GiB where %i were free, whether a lost one fits is %s, as predicted',
    async (freeGiB, fits) => {
      const night = await open(INSIDE, { prepare })
      night.act('guest-shutdown', { guest: 'wiki' })
      await night.wait(1)
      leaveFree(night, freeGiB)
      await night.wait(1)
      expect(listRisks(night)).toEqual(fits ? [] : [expect.stringContaining('would not have enough free memory')])
      night.crash()
      expect(await night.comesBack('minecraft', 8)).toBe(fits)
      expect(night.messages().includes('does not have enough free memory')).toBe(!fits)
      expect(night.site.cluster.harmfulStarts).toEqual([])
    },
  )

  test('the memory that a booting guest has yet to take is not free', async () => {
    const night = await open(LONE, { prepare })
    night.act('guest-shutdown', { guest: 'wiki' })
    await night.wait(1)
    leaveFree(night, 1)
    night.act('guest-memory', { guest: 'wiki', usedMiB: 100 })
    night.crash()
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  test('a booting guest that was never measured counts with its configured size', async () => {
    const night = await open(LONE, {
      prepare: (_, guest) =>
        Object.assign(guest('wiki'), { running: false, memoryBytes: 8 * GIB, usedMemoryBytes: GIB / 2 }),
    })
    leaveFree(night, 1)
    night.crash()
    expect(await night.comesBack('minecraft', 2.5)).toBe(false)
    expect(await night.comesBack('minecraft', 2)).toBe(true)
  })

  test('a killed VM needs only what it held last, and not its size or its peak', async () => {
    const night = await open(LONE, { prepare })
    night.act('guest-memory', { guest: 'minecraft', usedMiB: 3_000 })
    await night.wait(1)
    leaveFree(night, 0)
    night.act('guest-oom', { guest: 'minecraft' })
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('a VM with a PCI device needs its whole size, although Proxmox VE 8 shows less', async () => {
    const withCard = (_, guest) =>
      Object.assign(guest('minecraft'), { memoryBytes: 8 * GIB, devices: { hostpci0: '01:00' } })
    const night = await open({ ...LONE, version: '8.4' }, { prepare: withCard })
    night.act('guest-oom', { guest: 'minecraft' })
    leaveFree(night, 6)
    await night.wait(3)
    expect(night.lines('SENT')).toEqual([])
  })
})

describe('rivals', () => {
  const SHARED = [
    ['same MAC address', { seed: 'copy' }],
    ['same fixed IP address', { devices: { net1: 'virtio,bridge=vmbr0', ipconfig1: 'ip=192.0.2.77/24' } }],
    ['device that is passed through', { devices: { usb0: 'host=1a86:55d4' } }],
  ]
  const share =
    (fields, name = 'postgres', more = {}) =>
    (_, guest) => {
      Object.assign(guest('minecraft'), fields)
      Object.assign(guest(name), fields, more)
    }

  test.each(SHARED)(
    'a lost guest is not started beside one with the %s, nor once that one stops',
    async (reason, fields) => {
      const night = await open(LONE, { prepare: share(fields, 'postgres', { running: false }) })
      expect(listRisks(night)).toEqual([expect.stringContaining(reason)])
      night.crash()
      expect(await night.comesBack('minecraft')).toBe(false)
      night.act('guest-stop', { guest: 'postgres' })
      expect(await night.comesBack('minecraft')).toBe(false)
      expect(night.lines('guest-not-started')).toEqual([expect.stringContaining(reason)])
    },
  )

  test.each(['postgres', 'wiki'])(
    'a guest with the same address is no rival if it ran at the same time: %s',
    async (name) => {
      const night = await open({}, { prepare: share({ seed: 'copy' }, name) })
      await night.wait(4)
      night.crash('pve3')
      expect(await night.comesBack('minecraft')).toBe(true)
    },
  )

  test.each(SHARED.slice(0, 2))(
    'of two lost rivals on different nodes, only one is started: %s',
    async (reason, fields) => {
      const night = await open({}, { prepare: share(fields, 'wiki', { running: false, onboot: false }) })
      night.act('guest-start', { guest: 'wiki' })
      await night.wait(1)
      await night.blackout()
      await night.wait(5)
      expect(['minecraft', 'wiki'].filter(night.runs)).toHaveLength(1)
      expect(night.lines('guest-not-started')).toEqual([expect.stringContaining(reason)])
    },
  )

  test('a neighbour becomes a rival if it is given the device of a guest that waits', async () => {
    const devices = { usb0: 'host=1a86:55d4' }
    const night = await open(NAS, { prepare: (_, guest) => (guest('minecraft').devices = devices) })
    await night.blackout()
    night.guest('wiki').devices = devices
    expect(await night.comesBack('minecraft', 8)).toBe(false)
  })

  test('a copy that its owner has stopped again is a rival when it later stands in', async () => {
    const night = await open({}, { prepare: share({ seed: 'copy' }, 'wiki') })
    await night.wait(4)
    night.act('guest-shutdown', { guest: 'wiki' })
    await night.wait(3)
    night.crash('pve3')
    night.act('guest-start', { guest: 'wiki' })
    expect(await night.comesBack('minecraft')).toBe(false)
  })

  /** pve3 hangs with minecraft, and a restored copy runs on pve1. The watchdog restarts, and so forgets the configurations. */
  async function openWithStandIn() {
    const night = await open({ outlets: 'none' })
    night.act('hang', { host: 'pve3' })
    await night.wait(3)
    night.site.kill(5_000)
    await night.wait(1)
    night.act('guest-restore', { guest: 'minecraft', to: 'pve1', vmid: 203, name: 'standin' })
    await night.wait(4)
    return night
  }

  test.each([
    ['both nodes boot together', 60_000],
    ['the node of the original boots first', 5 * MINUTE],
  ])('a copy that has stood in is brought back instead of its original if %s', async (_, bootMs) => {
    const night = await openWithStandIn()
    night.act('set-boot-time', { host: 'pve1', bootMs })
    night.site.kill(MINUTE)
    await night.blackout()
    await night.wait(10)
    expect(['minecraft', 'standin'].filter(night.runs)).toEqual(['standin'])
    expect(night.lines('guest-not-started')).toEqual([
      expect.stringMatching(/minecraft.*standin.*same MAC.*may have newer data/),
    ])
    void night.pressStart('qemu/103')
    expect(await night.comesBack('minecraft', 1)).toBe(true)
  })

  test('an original that has run again since its copy was lost is the one that is brought back', async () => {
    const night = await openWithStandIn()
    night.guest('standin').tags = ['no-recover']
    await night.blackout()
    await night.wait(5)
    night.act('guest-start', { guest: 'minecraft' })
    await night.wait(2)
    night.crash('pve3')
    expect(await night.comesBack('minecraft')).toBe(true)
  })

  test('an original stays off if its copy is off only because its node was rebooted', async () => {
    const night = await openWithStandIn()
    night.act('reboot', { host: 'pve1' })
    await night.wait(6)
    await night.blackout()
    expect(await night.comesBack('minecraft')).toBe(false)
    expect(night.messages()).toContain('may have newer data')
  })

  test.each(['before', 'after'])(
    'a guest is brought back if its stand-in is given another address %s it is lost',
    async (moment) => {
      const withAddress = (host) => ({ net1: 'virtio,bridge=vmbr0', ipconfig1: `ip=192.0.2.${host}/24` })
      const spare = { running: false, onboot: false, tags: ['no-recover'] }
      const night = await open({ outlets: 'none' }, { prepare: share({ devices: withAddress(77) }, 'wiki', spare) })
      night.act('hang', { host: 'pve3' })
      await night.wait(3)
      night.act('guest-start', { guest: 'wiki' })
      await night.wait(3)
      if (moment === 'after') night.act('guest-oom', { guest: 'wiki' })
      night.guest('wiki').devices = withAddress(78)
      if (moment === 'before') night.act('guest-reboot', { guest: 'wiki' })
      // If no poll sees the reboot, the configuration is read again within an hour.
      await night.wait(60)
      // Only the stored record shows the address of a guest whose node boots late.
      if (moment === 'before') {
        night.act('set-boot-time', { host: night.guest('wiki').node, bootMs: 9 * MINUTE })
        night.site.kill(MINUTE)
      }
      await night.blackout()
      expect(await night.comesBack('minecraft')).toBe(true)
    },
  )

  test('a VM that takes turns with another on a device is started, although the other one ran last', async () => {
    const prepare = (site, guest) => {
      share({ devices: { hostpci0: '0000:01:00' } })(site, guest)
      Object.assign(guest('minecraft'), { running: false, tags: ['no-recover'] })
    }
    const night = await open(NAS, { prepare })
    night.act('guest-shutdown', { guest: 'postgres' })
    await night.wait(2)
    night.act('guest-start', { guest: 'minecraft' })
    await night.wait(4)
    await night.blackout()
    expect(await night.comesBack('postgres', 12)).toBe(true)
    expect(night.lines('guest-started').join()).toContain('postgres')
  })

  test('guests that have run side by side are both brought back, although one was lost later', async () => {
    const night = await open({ outlets: 'none' }, { prepare: share({ seed: 'copy' }, 'wiki', { onboot: false }) })
    await night.wait(4)
    night.act('hang', { host: 'pve3' })
    await night.wait(4)
    await night.blackout()
    await night.wait(5)
    expect(['minecraft', 'wiki'].filter(night.runs)).toHaveLength(2)
  })

  test.each([
    ['shut the copy down in Proxmox', 'guest-shutdown'],
    ['powered the copy off from inside', 'guest-stop'],
  ])('an original is brought back if its owner has %s', async (_, action) => {
    const night = await openWithStandIn()
    night.act(action, { guest: 'standin' })
    await night.wait(2)
    await night.blackout()
    expect(await night.comesBack('minecraft')).toBe(true)
    expect(night.runs('standin')).toBe(false)
  })

  test('on a node without an endpoint, a guest with a rival stays off, and the next one is started', async () => {
    const prepare = (site, guest) => {
      share({ seed: 'copy' }, 'postgres', { running: false })(site, guest)
      Object.assign(guest('wiki'), { node: 'pve3', onboot: false })
      removeLastEndpoint(site)
    }
    const night = await open({}, { prepare })
    night.crash('pve3')
    await night.wait(5)
    expect(['postgres', 'wiki', 'minecraft'].filter(night.runs)).toEqual(['postgres', 'wiki'])
  })

  deepTest(
    'on a node without an endpoint, a guest is started beside a lookalike that ran on another node',
    async () => {
      const prepare = (site, guest) => {
        share({ seed: 'copy' }, 'wiki', { node: 'pve1' })(site, guest)
        removeLastEndpoint(site)
      }
      const night = await open({}, { prepare })
      await night.wait(6)
      night.crash('pve3')
      expect(await night.comesBack('minecraft')).toBe(true)
    },
  )

  test('after another crash, the copy that has replaced a guest is started, and the old guest stays off', async () => {
    const prepare = (_, guest) => {
      Object.assign(guest('postgres'), { seed: 'copy', onboot: false })
      Object.assign(guest('wiki'), { seed: 'copy', running: false })
    }
    const night = await open(LONE, { prepare })
    for (const _ of [1, 2]) {
      night.crash()
      await night.wait(6)
      expect(['postgres', 'wiki'].filter(night.runs)).toEqual(['wiki'])
      night.guest('wiki').onboot = false
    }
  })
})
