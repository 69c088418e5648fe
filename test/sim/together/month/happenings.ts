import { appendJournal } from '../../../../src/lab/world/cluster/journal.ts'
import { addTask } from '../../../../src/lab/world/cluster/tasks.ts'
import type { ClusterNode, Storage } from '../../../../src/lab/world/index.ts'
import { BY, powerFailure, update } from '../episodes.ts'
import { MINUTE_MS } from '../site.ts'
import { type Home, VMIDS } from './home.ts'
import { updateNameServer, updateRouter } from './provider-updates.ts'

/** Something that is played at full pace. */
export type Happening = {
  /** The sentence for month.txt. What happens every day has none. */
  readonly sentence?: string
  /** How long the pace stays full once `play` is over. */
  readonly settleMinutes: number
  /** The alerts of checks that must begin to warn. Any other is a false alarm. */
  readonly warnings?: readonly string[]
  /** Matches the changes that the watchdog has to make. Any other is needless. */
  readonly changes?: RegExp
  readonly needs?: 'peers' | 'ups' | 'no ups'
  play?(home: Home): unknown
}

const HOT_NVME = {
  health: 'FAILED!',
  type: 'text',
  text: '- temperature is above or below threshold\n\nSMART/Health Information (NVMe Log 0x02)\nCritical Warning:                   0x02\nTemperature:                        84 Celsius\nPercentage Used:                    3%\n',
  wearout: 97,
}
/** systemd waits 90 seconds for a stop job, such as the unmounting of a share, while the node still answers pings. */
const SLOW_SHUTDOWN_MS = 100_000
const GUEST_STARTS = /\/status\/start/

/** Turns something on, and off again after some minutes. */
async function disturb({ site }: Home, minutes: number, turn: (isOn: boolean) => unknown): Promise<void> {
  site.atThisMoment(() => turn(true))
  await site.sleep(minutes * MINUTE_MS)
  site.atThisMoment(() => turn(false))
}

const loseInternet = (home: Home, minutes: number) =>
  disturb(home, minutes, (isOn) => (home.site.network.isInternetDown = isOn))

/** The owner reboots a node, and starts `minecraft`, which has no "Start at boot", once the node is back. */
async function reboot(home: Home, { host }: ClusterNode): Promise<void> {
  const { site } = home
  site.act({ kind: 'reboot', host: host.name })
  while (site.atThisMoment(() => host.state !== 'up')) await site.sleep(5_000)
  await site.sleep(MINUTE_MS)
  if (!home.guest('minecraft').running) site.act({ kind: 'guest-start', guest: 'minecraft' })
}

const firstNode = ({ site }: Home) => site.cluster.nodes[0] as ClusterNode
const findNas = ({ site }: Home) => site.cluster.storages.find(({ name }) => name === 'nas') as Storage
const lastNode = ({ site }: Home) => site.cluster.nodes.at(-1) as ClusterNode

export const HAPPENINGS = {
  drill: { settleMinutes: 2 },
  report: { settleMinutes: 12 },
  plugIsAway: {
    settleMinutes: 3,
    play: (home) =>
      disturb(home, 5, (isOn) => home.site.act({ kind: isOn ? 'strip-offline' : 'strip-online', strip: 'strip' })),
  },
  internetReconnects: { settleMinutes: 3, play: (home) => loseInternet(home, 2) },

  // Nuisances
  shareIsAway: {
    sentence: 'The backup share is away for five minutes.',
    settleMinutes: 10,
    warnings: ['PveStorageInactive'],
    play(home) {
      const share = home.site.cluster.storages.find(({ name }) => name === 'dumps') as Storage
      return disturb(home, 5, (isOn) => Object.assign(share, { serverHost: isOn ? 'rebooting' : undefined }))
    },
  },
  nasFallsAsleep: {
    sentence: 'A NAS that holds only backups sleeps for eight hours.',
    settleMinutes: 12,
    warnings: ['PveStorageInactive'],
    play: (home) => Object.assign(findNas(home), { serverHost: 'asleep' }),
  },
  nasWakes: { settleMinutes: 6, play: (home) => Object.assign(findNas(home), { serverHost: undefined }) },
  storageFills: {
    sentence: 'The backup share becomes 97 % full.',
    settleMinutes: 20,
    warnings: ['PveStorageFull'],
    play: ({ site }) => site.act({ kind: 'storage-full', storage: 'dumps' }),
  },
  storageIsTidied: {
    sentence: 'The owner tidies the backup share.',
    settleMinutes: 15,
    play: ({ site }) => site.act({ kind: 'storage-freed', storage: 'dumps' }),
  },
  plugGetsNewAddress: {
    sentence: 'The plug gets a new address. After 40 minutes, the owner gives it the old one again.',
    settleMinutes: 10,
    play(home) {
      const { network, surroundings } = home.site
      const address = surroundings.devices[0]?.address ?? ''
      return disturb(home, 40, (isOn) => network.lostAddresses[isOn ? 'add' : 'delete'](address))
    },
  },
  drillFails: {
    sentence: 'Slack is down for 20 minutes, so the drill fails there.',
    settleMinutes: 58,
    play: (home) => disturb(home, 20, (isOn) => (home.isSlackDown = isOn)),
  },
  internetFails: {
    sentence: 'The internet is away for an hour, in which the drill is due.',
    settleMinutes: 45,
    play: (home) => loseInternet(home, 60),
  },
  verificationFails: {
    sentence: 'The verification of a backup fails.',
    settleMinutes: 35,
    warnings: ['PbsVerificationFailed', 'PbsJobFailed'],
    play: ({ vaultFaults }) => vaultFaults.add('verify-fail'),
  },
  verificationPasses: {
    sentence: 'The owner removes that backup, and the next verification passes.',
    settleMinutes: 15,
    play: ({ vaultFaults }) => vaultFaults.delete('verify-fail'),
  },
  diskIsHot: {
    sentence: 'An NVMe disk is at 84 degrees for 45 minutes.',
    settleMinutes: 35,
    warnings: ['PveDiskHot'],
    play(home) {
      const [{ world, cluster }, node] = [home.site, firstNode(home)]
      const disk = node.health.disks.find(({ type }) => type === 'nvme') as object
      return disturb(home, 45, (isOn) => {
        Object.assign(disk, { smart: isOn ? HOT_NVME : undefined })
        if (isOn)
          appendJournal(world, cluster, node, 'smartd', 'Device: /dev/nvme0, Critical Warning (0x02): Temperature')
      })
    },
  },
  guestIsParked: {
    sentence: 'The owner stops the container parked for good, and takes it out of its backup job.',
    settleMinutes: 10,
    play(home) {
      const { site } = home
      Object.assign(home.guest('parked'), { onboot: false })
      site.act({ kind: 'guest-shutdown', guest: 'parked' })
      site.cluster.backupJobs = site.cluster.backupJobs.map((job) => ({
        ...job,
        vmids: job.vmids?.filter((vmid) => vmid !== VMIDS.parked),
      }))
    },
  },
  applicationIsConfirmed: {
    sentence: 'The owner confirms the application of photos, which has no "Start at boot".',
    settleMinutes: 1,
    async play(home) {
      const { site } = home
      const target = { cluster: 'main', guest: home.guest('photos').id, by: BY }
      const answer = await site.ask('confirm', (daemon) =>
        daemon.applicationChoices()?.choose(target, { do: 'confirm', id: '2283' }),
      )
      if (answer?.ok !== true) site.fault('the application of photos has not been found')
    },
  },
  rebootLeavesGuestOff: {
    sentence:
      'The owner reboots pve1, and photos stays off. Half an hour later, they start it and set "Start at boot".',
    settleMinutes: 10,
    warnings: ['PveGuestOffAfterReboot'],
    async play(home) {
      await reboot(home, firstNode(home))
      await home.site.sleep(30 * MINUTE_MS)
      Object.assign(home.guest('photos'), { onboot: true })
      home.site.act({ kind: 'guest-start', guest: 'photos' })
    },
  },
  rebootIsSlow: {
    sentence: 'The owner reboots the last node, which answers pings for 100 seconds after its services have stopped.',
    settleMinutes: 13,
    async play(home) {
      const node = lastNode(home)
      const { shutdownDurationMs } = node.host
      Object.assign(node.host, { shutdownDurationMs: SLOW_SHUTDOWN_MS })
      await reboot(home, node)
      Object.assign(node.host, { shutdownDurationMs })
    },
  },
  clockSteps: {
    sentence: 'The mains fail for 45 minutes. The Pi boots with the old time, and its clock steps forward later.',
    settleMinutes: 25,
    needs: 'no ups',
    warnings: ['PveNodeRebooted'],
    changes: GUEST_STARTS,
    async play({ site }) {
      await powerFailure(site, 45 * MINUTE_MS)
      await site.sleep(MINUTE_MS)
      if (site.watchdog.machine.wallClockOffsetMs === 0) site.fault('the Pi has booted with the right time')
    },
  },
  routerIsUpdated: {
    sentence: 'The router is updated, and the Wi-Fi is away with it for four minutes.',
    settleMinutes: 13,
    play: ({ site }) => updateRouter(site),
  },
  nameServerIsUpdated: {
    sentence: 'The name server is updated for three minutes, and rebooted.',
    settleMinutes: 13,
    play: ({ site }) => updateNameServer(site),
  },

  // Routine work
  upsBridgesPowerFailure: {
    sentence: 'The mains fail for 12 minutes, so the plan shuts down most guests.',
    settleMinutes: 25,
    needs: 'ups',
    changes: /\/status\/(?:shutdown|start)/,
    play: ({ site }) => powerFailure(site, 12 * MINUTE_MS),
  },
  scrub: {
    sentence: 'ZFS scrubs its pools.',
    settleMinutes: 5,
    play: ({ site }) =>
      site.cluster.nodes.map(({ name }) => site.act({ kind: 'pool-scrub', host: name, pool: 'tank' })),
  },
  migration: {
    sentence: 'The owner migrates webshop.',
    settleMinutes: 5,
    needs: 'peers',
    play: (home) =>
      home.site.act({ kind: 'migrate', guest: 'webshop', to: home.guest('webshop').node === 'pve1' ? 'pve2' : 'pve1' }),
  },
  rollingUpdate: {
    sentence: 'A new kernel appears, and the owner starts a rolling update.',
    settleMinutes: 25,
    needs: 'peers',
    changes: /^ssh |\/migrate|\/status\/(?:shutdown|start)|noout/,
    play({ site }) {
      const packages = [{ package: 'proxmox-kernel', from: '1', to: `${site.time.nowMs}` }]
      for (const { name } of site.cluster.nodes) site.act({ kind: 'updates', host: name, packages })
      return update(site)
    },
  },
  applicationIsBackedUp: {
    sentence: 'A hook script stops the application of nextcloud while its guest is backed up.',
    settleMinutes: 3,
    play(home) {
      home.site.act({ kind: 'backup-start', guest: 'nextcloud', forMs: 10 * MINUTE_MS })
      return disturb(home, 10, (isOn) =>
        home.site.act({ kind: isOn ? 'application-die' : 'application-revive', guest: 'nextcloud' }),
      )
    },
  },
  applicationIsUpdated: {
    sentence: 'The owner updates the application of photos at its console, which takes 14 minutes.',
    settleMinutes: 4,
    warnings: ['PveApplicationDown'],
    async play(home) {
      const { site } = home
      const { node, vmid } = home.guest('photos')
      addTask(site.world, site.cluster, { node, type: 'vncproxy', id: `${vmid}`, forMs: 18 * MINUTE_MS })
      await site.sleep(MINUTE_MS)
      await disturb(home, 14, (isOn) =>
        site.act({ kind: isOn ? 'application-die' : 'application-revive', guest: 'photos' }),
      )
    },
  },
  containerIsCreated: {
    sentence: 'The owner creates a container and a backup job for it.',
    settleMinutes: 5,
    play(home) {
      const { cluster } = home.site
      cluster.guests.push({
        ...structuredClone(home.guest('retired')),
        id: 'lxc/200',
        vmid: 200,
        type: 'lxc',
        name: 'new',
      })
      cluster.backupJobs = [...cluster.backupJobs, { id: 'new', schedule: '04:00', storage: 'pbs', vmids: [200] }]
    },
  },
  guestsAreRebooted: {
    sentence: 'The owner reboots nextcloud and postgres, and webshop gets a new address.',
    settleMinutes: 12,
    play({ site }) {
      for (const guest of ['nextcloud', 'postgres']) site.act({ kind: 'guest-reboot', guest })
      site.act({ kind: 'guest-addresses', guest: 'webshop', addresses: ['192.0.2.150'] })
    },
  },
  servicesAreUpgraded: {
    sentence: 'An upgrade by hand stops the services of Proxmox for up to four minutes.',
    settleMinutes: 8,
    play: (home) =>
      Promise.all(
        Object.entries({ pvedaemon: 1, pvestatd: 4, pvescheduler: 4 }).map(([service, minutes]) =>
          disturb(home, minutes, (isOn) =>
            home.site.act({ kind: isOn ? 'service-shutdown' : 'service-start', host: lastNode(home).name, service }),
          ),
        ),
      ),
  },
  pvestatdIsKilled: {
    sentence: 'pvestatd is killed on pve1.',
    settleMinutes: 12,
    changes: /\/services\/pvestatd\/start/,
    play: ({ site }) => site.act({ kind: 'service-stop', host: 'pve1', service: 'pvestatd' }),
  },
} satisfies Record<string, Happening>
