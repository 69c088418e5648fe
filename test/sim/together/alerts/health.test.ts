import { afterEach, expect, test } from 'vitest'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import type { Action } from '../../../../src/lab/world/index.ts'
import { deepTest } from '../../../support/sampling.ts'
import { powerFailure, update } from '../episodes.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

const HEALTH_ALERTS =
  /^Pve(?:Guest(?:Frozen|OomKilled|DiskFull)|Zfs|ThinPool|Pool|Disk|Ceph|Service|Node(?:Memory|RootDisk)|Corosync|Bond|Unwatched)/

/** Each row has a fault, the action that ends it, and its alerts. They all happen at the same time. */
const FAULTS: readonly (readonly [cause: Action, end: Action, ...alerts: string[]])[] = [
  [{ kind: 'guest-freeze', guest: 'web' }, { kind: 'guest-resume', guest: 'web' }, 'PveGuestFrozen main/qemu/100'],
  [{ kind: 'guest-oom', guest: 'manual' }, { kind: 'guest-start', guest: 'manual' }, 'PveGuestOomKilled main/qemu/105'],
  [
    { kind: 'disk-fail', host: 'pve1', disk: 'sdb' },
    { kind: 'disk-replace', host: 'pve1', disk: 'sdb' },
    ...['PveDiskFailing main/pve1/sdb', 'PveDiskIoErrors main/pve1/sdb'],
    ...['PveZfsPoolDegraded main/pve1/tank', 'PveZfsErrors main/pve1/tank'],
  ],
  [
    { kind: 'disk-errors', host: 'pve2', disk: 'sda' },
    { kind: 'disk-replace', host: 'pve2', disk: 'sda' },
    ...['PveDiskBadSectors main/pve2/sda', 'PveDiskIoErrors main/pve2/sda', 'PveZfsErrors main/pve2/tank'],
  ],
  [
    { kind: 'disk-wear', host: 'pve3', disk: 'nvme0n1' },
    { kind: 'disk-replace', host: 'pve3', disk: 'nvme0n1' },
    'PveDiskWorn main/pve3/nvme0n1',
  ],
  [
    { kind: 'disk-heat', host: 'pve2', disk: 'nvme0n1' },
    { kind: 'disk-cool', host: 'pve2', disk: 'nvme0n1' },
    'PveDiskHot main/pve2/nvme0n1',
  ],
  [
    { kind: 'pool-metadata-full', host: 'pve1', pool: 'data' },
    { kind: 'pool-repair', host: 'pve1', pool: 'data' },
    'PveThinPoolMetadataFull main/pve1/pve/data',
  ],
  [
    { kind: 'pool-stop', host: 'pve2', pool: 'data' },
    { kind: 'pool-repair', host: 'pve2', pool: 'data' },
    'PvePoolStopped main/pve2/252:4',
  ],
  [
    { kind: 'pool-stop', host: 'pve3', pool: 'tank' },
    { kind: 'pool-repair', host: 'pve3', pool: 'tank' },
    ...['PvePoolStopped main/pve3/tank', 'PveZfsPoolDegraded main/pve3/tank'],
  ],
  [{ kind: 'ceph-error' }, { kind: 'ceph-mute' }, 'PveCephError main'],
  [
    { kind: 'service-stop', host: 'pve1', service: 'pvescheduler' },
    { kind: 'service-start', host: 'pve1', service: 'pvescheduler' },
    'PveServiceDown main/pve1/pvescheduler',
  ],
  [{ kind: 'memory-full', host: 'pve2' }, { kind: 'memory-freed', host: 'pve2' }, 'PveNodeMemoryHigh main/pve2'],
  [{ kind: 'root-full', host: 'pve3' }, { kind: 'root-freed', host: 'pve3' }, 'PveNodeRootDiskFull main/pve3'],
  [{ kind: 'link-down', host: 'pve2' }, { kind: 'link-up', host: 'pve2' }, 'PveCorosyncLinkDown main/1'],
]

let site: Site
afterEach(() => site.watchdog.close())

function firingAlerts(): string[] {
  return Object.values(site.watchdog.daemon?.state().alerts ?? {})
    .filter(({ name, state }) => HEALTH_ALERTS.test(name) && state === 'firing')
    .map(({ name, subject }) => `${name} ${subject}`)
    .sort()
}

const wokenDisks = () => site.cluster.nodes.flatMap(({ health }) => health.wokenDisks)

test('each fault of a disk, guest or node raises its alerts, which outlast a restart and end with their cause', async () => {
  site = new Site(THREE_NODES, 0)
  const expected = FAULTS.flatMap(([, , ...alerts]) => alerts).sort()
  await site.pass(2 * MINUTE_MS)
  for (const [cause] of FAULTS) expect(site.act(cause)).toBe(true)
  await site.pass(40 * MINUTE_MS, () => firingAlerts().length >= expected.length)
  expect(firingAlerts()).toEqual(expected)

  site.kill(MINUTE_MS)
  await site.pass(2 * MINUTE_MS)
  await site.pass(6 * MINUTE_MS, () => firingAlerts().length !== expected.length)
  expect(firingAlerts()).toEqual(expected)

  for (const [, end] of FAULTS) expect(site.act(end)).toBe(true)
  await site.pass(40 * MINUTE_MS, () => firingAlerts().length === 0)
  expect(firingAlerts()).toEqual([])
  expect(wokenDisks()).toEqual([])
})

deepTest(
  'a scrub, a backup, a migration, an update with its reboot and a power failure raise no alert about health',
  async () => {
    site = new Site(THREE_NODES, 0)
    const passCalmly = async (minutes: number) => {
      await site.pass(minutes * MINUTE_MS, () => firingAlerts().length > 0)
      expect(firingAlerts()).toEqual([])
    }
    await passCalmly(2)
    site.act({ kind: 'pool-scrub', host: 'pve1', pool: 'tank' })
    site.act({ kind: 'backup-start', guest: 'manual', forMs: 5 * MINUTE_MS })
    site.act({ kind: 'guest-freeze', guest: 'manual', state: 'paused' })
    site.act({ kind: 'migrate', guest: 'web', to: 'pve3' })
    await passCalmly(4)
    site.act({ kind: 'guest-resume', guest: 'manual' })
    void update(site, ['pve2'])
    await passCalmly(12)
    void powerFailure(site, 9 * MINUTE_MS)
    await passCalmly(21)
    expect(site.diary.filter((line) => /SENT .*noout/.test(line))).toHaveLength(4)
    expect([site.faults, wokenDisks()]).toEqual([[], []])
  },
)

deepTest('a hung network card is named as the cause after a person has reset the node', async () => {
  site = new Site(THREE_NODES, 0)
  await site.pass(2 * MINUTE_MS)
  expect(site.act({ kind: 'hang-card', host: 'pve2' })).toBe(true)
  await site.pass(45_000)
  // No meter can see a reset, so the node has to be back before it is declared down.
  site.act({ kind: 'set-boot-time', host: 'pve2', bootMs: 15_000 })
  site.act({ kind: 'hold-power-button', host: 'pve2' })
  site.act({ kind: 'press-power-button', host: 'pve2' })
  const isNamed = () => site.diary.some((line) => /hangs on eno1 \(e1000e\)/.test(line))
  expect(await site.pass(20 * MINUTE_MS, isNamed), site.diary.join('\n')).toBe(true)
})

deepTest('a bond that loses or regains a link just before the watchdog restarts is reported as it is', async () => {
  site = new Site(THREE_NODES, 0)
  const changeLinkAndRestart = async (status: string) => {
    const message = `bond0: (slave eno2): link status definitely ${status}`
    appendJournal(site.world, site.cluster, site.cluster.nodes[1]!, 'kernel', message)
    await site.pass(40_000)
    void site.watchdog.terminate()
    await site.pass(8 * MINUTE_MS)
  }
  await site.pass(2 * MINUTE_MS)
  await changeLinkAndRestart('down')
  expect(firingAlerts()).toEqual(['PveBondDegraded main/pve2/bond0/eno2'])
  await changeLinkAndRestart('up')
  expect(firingAlerts()).toEqual([])
})
