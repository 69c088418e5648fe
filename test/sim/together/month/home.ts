import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { DAY_MS, HOUR_MS } from '../../../../src/core/time.ts'
import { sendFailure } from '../../../../src/drivers/channels/outcome.ts'
import type { PbsFault } from '../../../../src/lab/servers/pbs/routes.ts'
import { getGuestSystem } from '../../../../src/lab/world/cluster/guest-system.ts'
import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { addTask, backupLogLines } from '../../../../src/lab/world/cluster/tasks.ts'
import type { ClusterSpec, Guest, GuestSpec } from '../../../../src/lab/world/index.ts'
import type { Notifier } from '../../../../src/ports/notifier.ts'
import wearReports from '../../../fixtures/pve/ssd-wear.json' with { type: 'json' }
import { Audience } from '../../problems/audience.ts'
import { connectBackupServers } from '../backup-server.ts'
import type { Layout, Surroundings } from '../layout.ts'
import { MINUTE_MS, Site } from '../site.ts'
import { buildLayout } from '../sites/build.ts'
import { removeClockBatteries } from '../sites/clock-battery.ts'
import { connectChannels, replaceMachine } from '../sites/outside.ts'
import type { SiteSpec } from '../sites/traits.ts'

export const HOMES = {
  'lone/container': { nodes: '1', watchdog: 'guest', router: 'guest', nameServer: 'guest', upses: 'one', upsd: 'node' },
  // Without a UPS, a power failure also takes down the Pi, which has no clock battery.
  'three-ha/pi': { ha: 'yes', storage: 'ceph 3/2', nameServer: 'guest' },
} as const satisfies Record<string, SiteSpec>

/** The simulated clocks start at 08:00 on a Friday. */
export const START_MS = 8 * HOUR_MS

export const VMIDS = { nextcloud: 104, retired: 106, pihole: 111, photos: 130, parked: 131 }

/** The watchdog has to find these applications. That of `webshop` asks for a login, so only its port is watched. */
const APPLICATIONS: Readonly<Record<string, Partial<GuestSpec>>> = {
  webshop: { agent: true, addresses: ['192.0.2.140'], applications: [{ port: 443, protocol: 'https', status: 401 }] },
  postgres: { agent: true, addresses: ['192.0.2.141'], applications: [{ port: 80, status: 404, startMs: MINUTE_MS }] },
  // The configuration lists only its web page, and its owner lets its DNS ring once that has been found.
  pihole: {
    applications: [
      { port: 80, status: 403 },
      { port: 53, protocol: 'dns' },
    ],
  },
}

const FURTHER_GUESTS: readonly GuestSpec[] = [
  // The configuration lists this application, which is slow to start.
  {
    ...{ vmid: VMIDS.nextcloud, name: 'nextcloud', node: 'pve1', onboot: true, agent: true },
    ...{ addresses: ['192.0.2.144'], applications: [{ port: 8080, startMs: 8 * MINUTE_MS }] },
  },
  {
    ...{ vmid: VMIDS.photos, name: 'photos', node: 'pve1', type: 'lxc' },
    ...{ addresses: ['192.0.2.130'], applications: [{ port: 2283, startMs: 45_000 }] },
  },
  { vmid: VMIDS.parked, name: 'parked', node: 'pve1', type: 'lxc', onboot: true },
  { vmid: VMIDS.retired, name: 'retired', node: 'pve1', running: false },
]

/** A site with all that `setup` proposes, and with the guests, backups and oddities of one that is lived in. */
export class Home {
  readonly site: Site
  readonly audience = new Audience()
  /** The faults of the Backup Server that is always on. */
  readonly vaultFaults = new Set<PbsFault>()
  /** The paths that the Backup Servers have answered, each with the name of its server. */
  readonly answered: ReadonlySet<string>
  /** While this is set, Slack responds to every request with an error. */
  isSlackDown = false

  constructor(spec: SiteSpec) {
    const site = new Site(furnish(buildLayout(spec)), 0)
    this.site = site
    site.observer = { inspect() {}, change() {} }
    replaceMachine(site, spec)
    removeClockBatteries(site, spec)
    connectChannels(site, this.audience)
    this.#connectSlackOutages()
    const attic = { storage: 'attic', faults: new Set<PbsFault>(['off']) }
    this.answered = connectBackupServers(site, { vault: { storage: 'pbs', faults: this.vaultFaults }, attic })
    this.#scheduleOtherPrograms(attic.faults)
    this.#addOddities()
  }

  guest(name: string): Guest {
    return this.site.cluster.guests.find((guest) => guest.name === name) as Guest
  }

  #connectSlackOutages(): void {
    const create = this.site.watchdog.replace(lookUpDriver(REGISTRIES.channels, 'slack'), 'create', async (...args) => {
      const notifier: Notifier = await create(...args)
      const failure = sendFailure('server-error', 'later', 'the server returned HTTP 503')
      return { ...notifier, send: async (...request) => (this.isSlackDown ? failure : notifier.send(...request)) }
    })
  }

  /**
   * Adds what looks like a fault but is none: a RAID volume without SMART data, new SSDs with odd wear attributes,
   * certificates that last seven days, and a VM whose agent is enabled but not installed. The VMs with applications
   * have an agent that also reports full read-only file systems.
   */
  #addOddities(): void {
    const newSsds = wearReports.filter((report) => report.percentageUsedByDeviceStatistics === 0)
    const reports = [{ type: 'text', text: 'Current Drive Temperature: 0 C' }, ...newSsds.map(({ smart }) => smart)]
    const ssd = { type: 'ssd', condition: 'ok', replacements: 0 }
    const disks = reports.map((smart, index) => ({ ...ssd, name: `sd${'cde'[index]}`, smart }))
    for (const node of this.site.cluster.nodes) {
      Object.assign(node.health, { disks: [...node.health.disks, ...structuredClone(disks)] })
      node.certificateLifetimeMs = 7 * DAY_MS
    }
    getGuestSystem(Object.assign(this.guest('wiki'), { agent: true })).agent = 'stopped'
  }

  /** cron logs every hour. Each night, one script wakes `attic` and enables its storage, and one backs up a guest. */
  #scheduleOtherPrograms(atticFaults: Set<PbsFault>): void {
    const { site } = this
    const { world, cluster, time } = site
    const repeat = (firstMs: number, everyMs: number, work: () => unknown) =>
      time.after(firstMs, () => {
        site.atThisMoment(work)
        repeat(everyMs, everyMs, work)
      })
    repeat(17 * MINUTE_MS, HOUR_MS, () => {
      for (const node of cluster.nodes.filter(({ host }) => host.state === 'up'))
        appendJournal(world, cluster, node, 'CRON', 'pam_unix(cron:session): session closed for user root')
    })
    const backUp = (agoMs: number) => {
      const guest = this.guest('retired')
      const lines = [
        `INFO: starting new backup job: vzdump ${guest.vmid} --storage dumps`,
        ...backupLogLines([guest], false),
      ]
      const task = addTask(world, cluster, { node: guest.node, type: 'vzdump', id: `${guest.vmid}`, forMs: 0, lines })
      Object.assign(task, { user: 'cron@pve', startMs: world.nowMs - agoMs, endMs: world.nowMs - agoMs })
    }
    for (const hours of [33, 9]) backUp(hours * HOUR_MS)
    const storage = cluster.storages.find(({ name }) => name === 'attic') as object
    const nightly = (hour: number, work: () => unknown) => repeat(hour * HOUR_MS - START_MS, DAY_MS, work)
    nightly(23, () => backUp(0))
    nightly(25.5, () => Object.assign(storage, { disabled: false, serverHost: 'booting' }))
    nightly(25.75, () => atticFaults.delete('off') && Object.assign(storage, { serverHost: undefined }))
    nightly(27, () => Object.assign(storage, { disabled: true }))
    nightly(28, () => atticFaults.add('off'))
  }
}

/**
 * Adds two Backup Servers and two shares for backups. `vault` is always on, and also has an unplugged removable datastore
 * and one in S3. `attic` sleeps for most of the day.
 */
function furnishCluster(cluster: ClusterSpec): ClusterSpec {
  const usual = (cluster.guests ?? []).map((guest) => ({ ...guest, ...APPLICATIONS[guest.name] }))
  const further = FURTHER_GUESTS.map((guest) => ({ ...guest, storage: cluster.ceph ? 'shared' : 'local' }))
  const guests = [...usual, ...further]
  const vmids = guests.map(({ vmid }) => vmid).filter((vmid) => vmid !== VMIDS.retired)
  const pbs = { type: 'pbs', content: 'backup', shared: true }
  const monthly = { id: '102-0', target: 'pve1', schedule: 'sat *-1..7 15:00', everyMs: 35 * DAY_MS }
  return {
    ...cluster,
    guests,
    storages: [
      ...(cluster.storages ?? []).map((storage) =>
        storage.shared ? { ...storage, content: 'images,rootdir' } : storage,
      ),
      { name: 'dumps', type: 'nfs', content: 'backup', shared: true },
      { name: 'nas', type: 'cifs', content: 'backup', shared: true },
      { ...pbs, name: 'pbs' },
      { ...pbs, name: 'attic', disabled: true },
      { ...pbs, name: 'travel', datastore: 'usb', serverHost: 'unplugged' },
      { ...pbs, name: 'cloud', datastore: 'cloud', totalBytes: 2 ** 36, usedBytes: 0.97 * 2 ** 36 },
    ],
    backupJobs: [
      { id: 'replaced', schedule: '01:00', storage: 'dumps', vmids: [100, 101], enabled: false },
      { id: 'nightly', schedule: '02:00', storage: 'attic', vmids: vmids.filter((vmid) => vmid !== 101) },
      { id: 'pool', schedule: '03:00', storage: 'pbs', pool: 'prod', vmids: [100, 101] },
      { id: 'often', schedule: '*/5:00', storage: 'dumps', vmids: [VMIDS.nextcloud] },
    ],
    replications: cluster.standalone ? [] : [monthly],
  }
}

function furnish(layout: Layout): Layout {
  const usual = layout.surroundings as Surroundings
  const token = { id: 'watchdog@pbs!lab', secret: { env: 'TOKEN' } }
  const configure: Surroundings['configure'] = (home) => {
    const proposed = usual.configure(home) as { alerts: object; applications: object }
    const nextcloud = { vmid: VMIDS.nextcloud, restart: true, checks: [{ port: 8080 }] }
    const pihole = { vmid: VMIDS.pihole, restart: true, checks: [{ port: 80 }] }
    return {
      ...proposed,
      // The default is the name of the machine that runs the test.
      alerts: { ...proposed.alerts, sender: 'watchdog' },
      applications: { ...proposed.applications, guests: [nextcloud, pihole] },
      channels: [
        { name: 'telegram', type: 'telegram', token: { env: 'TOKEN' }, chats: 42 },
        { name: 'slack', type: 'slack', webhook: { env: 'WEBHOOK' } },
      ],
      pbs: [
        { name: 'vault', url: 'https://192.0.2.240', token, storages: ['pbs', 'travel', 'cloud'] },
        { name: 'attic', url: 'https://192.0.2.241', token, storages: ['attic'], mayBeOff: true },
      ],
    }
  }
  const world = { ...usual.world, clusters: usual.world.clusters?.map(furnishCluster) }
  return { ...layout, surroundings: { ...usual, world, configure } }
}
