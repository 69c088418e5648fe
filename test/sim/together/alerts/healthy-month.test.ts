import { expect, test } from 'vitest'
import { CHECK_ALERTS } from '../../../../src/core/checks/catalog.ts'
import type { PbsFault } from '../../../../src/lab/servers/pbs/routes.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { addTask, backupLogLines } from '../../../../src/lab/world/cluster/tasks.ts'
import type { ClusterSpec, Guest, GuestSpec } from '../../../../src/lab/world/index.ts'
import wearReports from '../../../fixtures/pve/ssd-wear.json' with { type: 'json' }
import { connectBackupServers } from '../backup-server.ts'
import { powerFailure, reboot, update } from '../episodes.ts'
import { configurationOf, LATE, type Layout, usualSurroundings } from '../layout.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
/** The routine below fills 30 days. A shorter run has only its first days. */
const DAYS = Number(process.env.HEALTHY_DAYS ?? 2)
const COARSE_MS = 5 * MINUTE_MS

const nodeOf = ({ cluster }: Site, guest: string) => cluster.guests.find(({ name }) => name === guest)?.node

type Work = (site: Site) => unknown
const migrate: Work = (site) =>
  site.act({ kind: 'migrate', guest: 'web', to: nodeOf(site, 'web') === 'pve1' ? 'pve2' : 'pve1' })
const scrub: Work = (site) =>
  site.cluster.nodes.map(({ name }) => site.act({ kind: 'pool-scrub', host: name, pool: 'tank' }))
const updateAll: Work = (site) => {
  const packages = [{ package: 'proxmox-kernel', from: '1', to: `${site.time.nowMs}` }]
  for (const { name } of site.cluster.nodes) site.act({ kind: 'updates', host: name, packages })
  return update(site)
}

const rebootGuests: Work = (site) => ['app', 'db'].map((guest) => site.act({ kind: 'guest-reboot', guest }))
/** A hook script stops the application for as long as its guest is backed up. */
const backUpApplication: Work = async (site) => {
  const forMs = 10 * MINUTE_MS
  site.act({ kind: 'backup-start', guest: 'app', forMs })
  site.act({ kind: 'application-die', guest: 'app' })
  await site.sleep(forMs)
  site.act({ kind: 'application-revive', guest: 'app' })
}
const renewLease: Work = (site) => site.act({ kind: 'guest-addresses', guest: 'web', addresses: ['192.0.2.200'] })

const createContainer: Work = ({ cluster }) => {
  const model = cluster.guests.find(({ name }) => name === 'retired') as Guest
  cluster.guests.push({ ...structuredClone(model), id: 'lxc/200', vmid: 200, type: 'lxc', name: 'dns' })
  cluster.backupJobs = [...cluster.backupJobs, { id: 'new', schedule: '04:00', storage: 'pbs', vmids: [200] }]
}

/** An upgrade by hand stops Proxmox's services for a while. */
const restartServices: Work = (site) => {
  for (const [service, minutes] of Object.entries({ pvedaemon: 1, pvestatd: 4, pvescheduler: 4 })) {
    site.act({ kind: 'service-shutdown', host: 'pve2', service })
    site.time.after(minutes * MINUTE_MS, () => site.act({ kind: 'service-start', host: 'pve2', service }))
  }
}
const killPvestatd: Work = (site) => site.act({ kind: 'service-stop', host: 'pve1', service: 'pvestatd' })

/** What happens on each day besides the backup, and how many minutes it takes to settle. */
const ROUTINE: Readonly<Record<number, readonly [minutes: number, ...Work[]]>> = {
  1: [12, scrub, migrate, backUpApplication, createContainer, (site) => reboot(site, 'pve3')],
  2: [12, rebootGuests, renewLease, restartServices, killPvestatd],
  4: [5, migrate],
  8: [35, updateAll],
  12: [5, migrate],
  15: [45, (site) => powerFailure(site, 20 * MINUTE_MS)],
  18: [12, (site) => reboot(site, 'pve2')],
  20: [12, backUpApplication],
  22: [35, updateAll],
  27: [5, scrub, migrate],
}

/** The configuration lists the application of `app`, which is slow to start. The watchdog has to find the others. */
const APPLICATIONS: Readonly<Record<string, Partial<GuestSpec>>> = {
  app: { applications: [{ port: 8080, startMs: 8 * MINUTE_MS }] },
  web: { agent: true, addresses: ['192.0.2.100'], applications: [{ port: 443, protocol: 'https', status: 401 }] },
  db: { agent: true, addresses: ['192.0.2.101'], applications: [{ port: 80, status: 404, startMs: MINUTE_MS }] },
}

/**
 * The site has two Backup Servers. `vault` is always on, and also has an unplugged removable datastore and one in S3.
 * `attic` sleeps for most of the day. The month begins at 08:00.
 */
function createSite(): Site {
  const usual = usualSurroundings(THREE_NODES)
  const cluster = usual.world.clusters?.[0] as ClusterSpec
  const pbs = { type: 'pbs', content: 'backup', shared: true }
  const main: ClusterSpec = {
    ...cluster,
    // The guest whose storage is mounted too late is not part of a healthy site.
    guests: cluster.guests
      ?.filter(({ vmid }) => vmid !== LATE)
      .map((guest) => ({ ...guest, ...APPLICATIONS[guest.name] })),
    storages: [
      ...(cluster.storages ?? []).filter(({ name }) => name !== 'slow'),
      { ...pbs, name: 'pbs' },
      { ...pbs, name: 'attic', disabled: true },
      { ...pbs, name: 'travel', datastore: 'usb', serverHost: 'unplugged' },
      { ...pbs, name: 'cloud', datastore: 'cloud', totalBytes: 2 ** 36, usedBytes: 0.97 * 2 ** 36 },
    ],
    backupJobs: [
      { id: 'replaced', schedule: '01:00', storage: 'shared', vmids: [100, 101], enabled: false },
      { id: 'nightly', schedule: '02:00', storage: 'attic', vmids: [100, 102, 103, 105] },
      { id: 'pool', schedule: '03:00', storage: 'pbs', pool: 'prod', vmids: [100, 101] },
      { id: 'often', schedule: '*/5:00', storage: 'shared', vmids: [102] },
    ],
    replications: [{ id: '105-0', target: 'pve1', schedule: 'sat *-1..7 15:00', everyMs: 35 * DAY_MS }],
  }
  const token = { id: 'watchdog@pbs!lab', secret: { env: 'TOKEN' } }
  const layout: Layout = {
    ...THREE_NODES,
    surroundings: { ...usual, world: { ...usual.world, clusters: [main] } },
    settings: {
      applications: { discover: true, guests: [{ vmid: 102, restart: true, checks: [{ port: 8080 }] }] },
      pbs: [
        { name: 'vault', url: 'https://127.78.0.240', token, storages: ['pbs', 'travel', 'cloud'] },
        { name: 'attic', url: 'https://127.78.0.241', token, storages: ['attic'], mayBeOff: true },
      ],
    },
  }
  return new Site(layout, 0)
}

/**
 * Adds what looks like a fault but is none: a RAID volume without SMART data, new SSDs with odd wear attributes,
 * certificates that last seven days, and a VM whose agent is enabled but not installed. The VMs with applications
 * have an agent that also reports full read-only file systems, and the rest have none.
 */
function addOddities({ cluster }: Site): void {
  const newSsds = wearReports.filter((report) => report.percentageUsedByDeviceStatistics === 0)
  const disks = [{ type: 'text', text: 'Current Drive Temperature: 0 C' }, ...newSsds.map(({ smart }) => smart)].map(
    (smart, index) => ({ name: `sd${'cde'[index]}`, type: 'ssd', condition: 'ok', replacements: 0, smart }),
  )
  for (const node of cluster.nodes) {
    Object.assign(node.health, { disks: [...node.health.disks, ...structuredClone(disks)] })
    node.certificateLifetimeMs = 7 * DAY_MS
  }
  const wiki = cluster.guests.find(({ name }) => name === 'wiki') as Guest
  getGuestSystem(Object.assign(wiki, { agent: true })).agent = 'stopped'
}

/** Schedules what other programs do each night: one wakes `attic` and enables its storage, and one backs up a guest. */
function scheduleNights(site: Site, atticFaults: Set<PbsFault>): void {
  const { world, cluster, time } = site
  const storage = cluster.storages.find(({ name }) => name === 'attic') as object
  const backUp = (agoMs: number) => {
    const guest = cluster.guests.find(({ name }) => name === 'retired') as Guest
    const lines = ['INFO: starting new backup job: vzdump 106 --storage shared', ...backupLogLines([guest], false)]
    const task = addTask(world, cluster, { node: guest.node, type: 'vzdump', id: '106', forMs: 0, lines })
    Object.assign(task, { user: 'cron@pve', startMs: world.nowMs - agoMs, endMs: world.nowMs - agoMs })
  }
  for (const hours of [33, 9]) backUp(hours * HOUR_MS)
  for (let day = 0; day <= DAYS; day += 1) {
    const at = (hour: number, work: () => unknown) =>
      time.after(day * DAY_MS + (hour - 8) * HOUR_MS, () => site.atThisMoment(work))
    at(23, () => backUp(0))
    at(25.5, () => Object.assign(storage, { disabled: false, serverHost: 'booting' }))
    at(25.75, () => atticFaults.delete('off') && Object.assign(storage, { serverHost: undefined }))
    at(27, () => Object.assign(storage, { disabled: true }))
    at(28, () => atticFaults.add('off'))
  }
}

/**
 * Returns a function that restarts the watchdog, with all features or for quiet hours. In those it only watches the
 * cluster, and its timers fire every five minutes. At its usual pace, a month would take over an hour.
 */
function paceControlOf(site: Site): (isQuiet: boolean) => void {
  const { watchdog } = site
  const { proxmox, recovery } = configurationOf(THREE_NODES, 'act', '') as { proxmox: object[]; recovery: object }
  const quietSections = {
    ...{ hosts: [], powerDevices: [], references: [], guests: {}, ups: undefined, updates: undefined },
    rounds: { interval: '1h' },
    proxmox: proxmox.map((cluster) => ({ ...cluster, poll: '5m' })),
  }
  const usual = watchdog.machine.process.bind(watchdog.machine)
  watchdog.replace(watchdog.machine, 'process', () => {
    const clock = usual()
    if (watchdog.sections !== quietSections) return clock
    const coarse = (ms: number) => Math.ceil((site.time.nowMs + ms) / COARSE_MS) * COARSE_MS - site.time.nowMs
    return { ...clock, sleep: (ms, signal) => clock.sleep(ms > 1_000 ? coarse(ms) : ms, signal) }
  })
  return (isQuiet) => {
    watchdog.sections = isQuiet ? quietSections : { recovery: { ...recovery, startFailedServices: true } }
    site.kill(0)
  }
}

test('backups, migrations, scrubs, reboots, updates and a power failure raise no warning from any check', async () => {
  const site = createSite()
  const vault = { storage: 'pbs', faults: new Set<PbsFault>() }
  const attic = { storage: 'attic', faults: new Set<PbsFault>(['off']) }
  const answered = connectBackupServers(site, { vault, attic })
  scheduleNights(site, attic.faults)
  addOddities(site)
  const setQuiet = paceControlOf(site)
  const warnings = () =>
    Object.values(site.watchdog.daemon?.state().alerts ?? {})
      .filter(({ name, state }) => state === 'firing' && (CHECK_ALERTS.get(name)?.severity ?? 'info') !== 'info')
      .map(({ key, raised }) => `${key}: ${raised?.sentence}`)
  const passCalmly = async (ms: number) => {
    await site.pass(ms, () => warnings().length > 0)
    expect([...warnings(), ...site.faults], site.diary.slice(-30).join('\n')).toEqual([])
  }
  try {
    setQuiet(true)
    for (const [day, [minutes, ...works]] of Object.entries(ROUTINE).filter(([each]) => Number(each) < DAYS)) {
      await passCalmly(Number(day) * DAY_MS - site.time.nowMs)
      setQuiet(false)
      await passCalmly(2 * MINUTE_MS)
      for (const work of works) void work(site)
      await passCalmly(minutes * MINUTE_MS)
      setQuiet(true)
    }
    await passCalmly(DAYS * DAY_MS - site.time.nowMs)
    const happened = [/WORLD .*scrub/, ...(DAYS > 15 ? [/SENT ssh pve\d reboot/, /SENT .*shutdown/] : [])]
    expect(happened.filter((pattern) => !site.diary.some((line) => pattern.test(line)))).toEqual([])
    expect(site.cluster.nodes.flatMap(({ health }) => health.wokenDisks)).toEqual([])
    expect([...answered]).toEqual(
      expect.arrayContaining(['vault', 'attic'].map((name) => `${name} /admin/datastore/tank/snapshots`)),
    )

    // The checks were not blind: a fault is still noticed.
    site.act({ kind: 'disk-fail', host: 'pve1', disk: 'sdb' })
    site.act({ kind: 'guest-disk-full', guest: 'app' })
    for (const guest of ['app', 'db']) site.act({ kind: 'application-die', guest, how: 503 })
    // This application asks for a login, so only its port is watched.
    site.act({ kind: 'application-die', guest: 'web' })
    vault.faults.add('verify-fail')
    const expected = [
      'PveZfs',
      'PveGuestDiskFull',
      'PbsVerificationFailed',
      'PveApplicationDown',
      'PveApplicationMissing/main/100',
      'PveApplicationMissing/main/101',
    ]
    const isNoticed = (name: string) => warnings().some((each) => each.startsWith(name))
    await site.pass(60 * MINUTE_MS, () => expected.every(isNoticed))
    expect(expected.filter((name) => !isNoticed(name))).toEqual([])
  } finally {
    site.watchdog.close()
  }
})
