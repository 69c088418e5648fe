import { LAB_API_TOKEN } from '../../../src/lab/servers/pve/options.ts'
import type { GuestSpec, ProxmoxVersion, WorldSpec } from '../../../src/lab/world/index.ts'

/** The differences between the sites. A site with three nodes has Ceph, and one with two nodes has no QDevice. */
export type Layout = {
  readonly nodes: readonly string[]
  readonly version: ProxmoxVersion
  /** Further sections of the configuration. */
  readonly settings?: { readonly alerts?: object; readonly [section: string]: unknown }
  /** Replaces the usual site, which has one UPS, one metered strip and a watchdog on its own machine. */
  readonly surroundings?: Surroundings
}

/** Where a watchdog runs: in the guest `vmid`, or else on its own machine, which is plugged into the first UPS. */
export type Home = {
  readonly address?: string
  readonly vmid?: number
  readonly hasOwnBattery?: boolean
  /** The time from the start of the machine or guest to that of the watchdog. */
  readonly bootMs: number
}

/** A configured power device. It switches the strip `strip`, or only the outlet `outlet` of it if it is a hub's entity. */
export type Device = {
  readonly name: string
  readonly driver: string
  readonly address: string
  readonly strip: string
  readonly outlet?: number
  readonly hasMeter: boolean
  /** Whether it reports the names of its outlets. */
  readonly hasNames?: boolean
  /** Whether its OFF starts a timer that turns the outlet on again, as on a Shelly. */
  readonly hasTimer?: boolean
}

export type Surroundings = {
  readonly world: WorldSpec
  readonly gateway: string
  readonly homes: readonly Home[]
  readonly devices: readonly Device[]
  /** Whether the nodes say that they have the service that restores a lost address. */
  readonly hasNetworkRescue?: boolean
  /** Returns the configuration file of the watchdog in a home. */
  configure(home: Home): object
}
export type Mode = 'act' | 'dry-run'

/** The environment variables that the configurations refer to. */
export const SECRETS = { TOKEN: 'unused', WEBHOOK: 'https://chat.example/webhook' }
export const GATEWAY = '127.78.0.254'
/** The guest that hangs, the one that is patched, and the one whose storage is mounted late after a boot. */
export const [HANGING, PATCHED, LATE] = [102, 103, 104]

export const STRIP: Device = { name: 'strip', driver: 'kasa', address: '127.78.0.253', strip: 'strip', hasMeter: true }

export const addressOf = (node: string) => `127.78.0.${node.at(-1)}`
export const macOf = (node: string) => `bc:24:11:00:00:0${node.at(-1)}`

export function usualSurroundings(layout: Layout): Surroundings {
  const configure = () => configurationOf(layout, 'act', '')
  return { world: worldOf(layout), gateway: GATEWAY, homes: [{ bootMs: 0 }], devices: [STRIP], configure }
}

function guestsOf({ nodes }: Layout): GuestSpec[] {
  const last = nodes.at(-1) as string
  const usual = { onboot: true, storage: 'shared' }
  return [
    { ...usual, vmid: 100, name: 'web', node: 'pve1', ha: 'started' },
    { ...usual, vmid: 101, name: 'db', node: last, ha: 'started' },
    { ...usual, vmid: HANGING, name: 'app', node: 'pve1', agent: true, addresses: ['192.0.2.102'] },
    { ...usual, vmid: PATCHED, name: 'wiki', node: 'pve2', tags: ['auto-rollback', 'shed'] },
    { ...usual, vmid: LATE, name: 'media', node: 'pve2', storage: 'slow' },
    { ...usual, vmid: 105, name: 'manual', node: last, onboot: false },
    { ...usual, vmid: 106, name: 'retired', node: last, onboot: false, running: false },
  ]
}

export function worldOf(layout: Layout): WorldSpec {
  const { nodes, version } = layout
  const storage = { type: 'nfs', content: 'images', shared: true }
  return {
    strips: [{ name: 'strip', deviceId: 'ID', outletCount: nodes.length }],
    hosts: nodes.map((name, outlet) => ({ name, supplies: [{ strip: 'strip', outlet }], bootMs: 60_000 })),
    upses: [{ name: 'ups', strips: ['strip'], capacityWattHours: 150, chargingWatts: 300 }],
    clusters: [
      {
        name: 'main',
        version,
        ceph: nodes.length > 2,
        nodes: nodes.map((host) => ({ host, address: addressOf(host) })),
        storages: ['shared', 'slow'].map((name) => ({ ...storage, name })),
        guests: guestsOf(layout),
      },
    ],
  }
}

/** Returns a configuration with every feature on. Waits are short, so that the features overlap within an hour. */
export function configurationOf({ nodes, settings }: Layout, mode: Mode, stateDirectory: string): object {
  return {
    ...settings,
    alerts: { ring: 'critical', ...settings?.alerts },
    mode,
    stateDirectory,
    rounds: { interval: '20s', failureThreshold: 3 },
    recovery: { offHold: '30s', bootGrace: '3m', startupGrace: '40s' },
    thresholds: { backupOverdue: '5m' },
    references: [{ name: 'gateway', address: GATEWAY, probes: ['icmp'] }],
    powerDevices: [{ name: 'strip', driver: 'kasa', address: STRIP.address }],
    hosts: nodes.map((name, outlet) => ({
      name,
      address: addressOf(name),
      cluster: 'main',
      probes: ['icmp'],
      power: [{ device: 'strip', outlet }],
    })),
    proxmox: [
      {
        cluster: 'main',
        token: { id: LAB_API_TOKEN.id, secret: { env: 'TOKEN' } },
        poll: '30s',
        ssh: { keyFile: '/dev/null' },
        endpoints: nodes.map((node) => ({ node, url: `https://${addressOf(node)}:8006` })),
      },
    ],
    guests: { startMissed: true, recover: true, recovery: { after: '2m', bootGrace: '1m' } },
    updates: { twoNodes: 'disarm-ha', onHungReboot: 'cycle', rebootDeadline: '5m', waitDeadline: '15m' },
    ups: {
      poll: '10s',
      stableFor: '1m',
      firmwareWait: '30s',
      units: [{ name: 'ups', server: '127.78.0.252' }],
      hosts: nodes.map((host) => ({ host, units: ['ups'], startBy: ['firmware', 'outlet'] })),
      stages: [
        { name: 'shed', after: '1m', shed: ['shed'] },
        { name: 'secondaries', after: '2m', hosts: nodes.slice(1) },
        { name: 'last', after: '6m', hosts: ['pve1'] },
      ],
    },
  }
}
