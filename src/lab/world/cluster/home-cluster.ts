import { DAY_MS } from '../../../core/time.ts'
import { homeLab } from '../home-lab.ts'
import type { WorldSpec } from '../spec.ts'
import type { ClusterSpec, GuestSpec } from './spec.ts'

/** Returns a typical home cluster with four nodes, a QDevice, a few guests and shared storage on the NAS. */
export function homeClusterSpec(): ClusterSpec {
  return {
    name: 'main',
    qdevice: { algorithm: 'ffsplit', host: '10.99.0.9' },
    storages: [
      { name: 'local', content: 'vztmpl,iso,images,rootdir,backup' },
      {
        name: 'nas',
        type: 'nfs',
        content: 'images,backup',
        shared: true,
        serverHost: 'nas',
        totalBytes: 8 * 1024 ** 4,
      },
    ],
    guests: [
      {
        vmid: 100,
        name: 'web1',
        node: 'pve1',
        tags: ['prod', 'web'],
        onboot: true,
        startup: 'order=1,up=30,down=60',
        agent: true,
        watchdog: 'model=i6300esb,action=reset',
        storage: 'nas',
        ha: 'started',
      },
      { vmid: 101, name: 'db1', node: 'pve2', onboot: true, startup: 'order=1', storage: 'nas', ha: 'started' },
      { vmid: 102, name: 'app3', node: 'pve2', onboot: true, startup: 'order=2', memoryMiB: 256 },
      { vmid: 103, name: 'c3', type: 'lxc', node: 'pve3', onboot: true, memoryMiB: 256 },
      { vmid: 104, name: 'old', node: 'pve4', running: false, tags: ['maintenance'] },
      { vmid: 900, name: 'template', node: 'pve1', template: true },
    ],
    replications: [{ id: '102-0', target: 'pve3' }],
    backupJobs: [{ id: 'backup-nightly', schedule: '02:00', storage: 'nas', vmids: [100, 101, 102, 103] }],
    nodes: ['pve1', 'pve2', 'pve3', 'pve4'].map((host) => ({ host })),
  }
}

/** Returns the home lab with its Proxmox cluster. */
export function homeLabWithCluster(): WorldSpec {
  return { ...homeLab(), clusters: [homeClusterSpec()] }
}

/** Returns the home lab with its cluster and a UPS whose battery lasts about half an hour. */
export function homeLabWithUps(): WorldSpec {
  return { ...homeLabWithCluster(), upses: [{ name: 'ups', strips: ['strip'], capacityWattHours: 165 }] }
}

/** The nodes of the `lab` command have booted since the last failure in their made-up history. */
export const LAB_UPTIME_MS = 8 * DAY_MS

/** Each port is the usual one plus 20,000, which needs no root and leaves the usual one to this machine's own services. */
const WEB_PAGES = {
  homeAssistant: { name: 'Home Assistant', port: 28_123 },
  pihole: { name: 'Pi-hole', port: 20_080 },
  jellyfin: { name: 'Jellyfin', port: 28_096 },
  nextcloud: { name: 'Nextcloud', port: 20_080, redirectsToLogin: true },
  immich: { name: 'Immich', port: 22_283 },
  paperless: { name: 'Paperless', port: 28_000 },
  grafana: { name: 'Grafana', port: 23_000 },
}

/** The guests with applications that the cluster of `npm start` has as well. None is on the node that the tour hangs. */
export const FAMILIAR_GUESTS: readonly GuestSpec[] = [
  { vmid: 105, name: 'home-assistant', node: 'pve1', onboot: true, agent: true, webPage: WEB_PAGES.homeAssistant },
  { vmid: 106, name: 'pihole', type: 'lxc', node: 'pve1', onboot: true, webPage: WEB_PAGES.pihole },
  { vmid: 107, name: 'jellyfin', type: 'lxc', node: 'pve4', onboot: true, webPage: WEB_PAGES.jellyfin },
  { vmid: 108, name: 'nextcloud', node: 'pve4', onboot: true, agent: true, webPage: WEB_PAGES.nextcloud },
  { vmid: 109, name: 'immich', type: 'lxc', node: 'pve4', onboot: true, webPage: WEB_PAGES.immich },
]

/** The container in which the watchdog runs on the single node. */
export const WATCHDOG_CONTAINER = { vmid: 110, name: 'watchdog', type: 'lxc', tags: ['proxmox-watchdog'] } as const

/** Returns a home lab with one node, a NAS that boots more slowly than the node, and no UPS. */
export function singleNodeLab(): WorldSpec {
  const { hosts, strips } = homeLab()
  const guests: Omit<GuestSpec, 'node'>[] = [
    { vmid: 100, name: 'hass', onboot: true, agent: true, webPage: WEB_PAGES.homeAssistant },
    { vmid: 101, name: 'pihole', type: 'lxc', webPage: WEB_PAGES.pihole },
    { vmid: 102, name: 'jellyfin', onboot: true, storage: 'nas', agent: true, webPage: WEB_PAGES.jellyfin },
    { vmid: 103, name: 'nextcloud', agent: true, webPage: WEB_PAGES.nextcloud },
    { vmid: 104, name: 'minecraft' },
    { vmid: 105, name: 'immich', type: 'lxc', onboot: true, webPage: WEB_PAGES.immich },
    { vmid: 106, name: 'paperless', type: 'lxc', onboot: true, webPage: WEB_PAGES.paperless },
    { vmid: 107, name: 'grafana', type: 'lxc', onboot: true, webPage: WEB_PAGES.grafana },
    { ...WATCHDOG_CONTAINER, onboot: true, startup: 'order=1', shutdownMs: 15_000 },
  ]
  return {
    strips: strips?.map((strip) => ({ ...strip, aliases: ['pve1', 'unused', 'unused', 'unused', 'nas', 'unused'] })),
    hosts: hosts.filter(({ name }) => name === 'pve1' || name === 'nas'),
    clusters: [
      {
        name: 'main',
        standalone: true,
        initialUptimeMs: LAB_UPTIME_MS,
        storages: homeClusterSpec().storages,
        guests: guests.map((guest) => ({ ...guest, node: 'pve1' })),
        backupJobs: [{ id: 'backup-nightly', schedule: '02:00', storage: 'nas' }],
      },
    ],
  }
}
