/** What the watchdog does with Proxmox beyond looking, and looking itself. Which of them are wanted, the configuration says. */
export const PROXMOX_FEATURES = [
  'views',
  'agent',
  'journals',
  'updates',
  'start-missed',
  'guest-resets',
  'guest-watchdog',
  'guest-recover',
  'node-watchdog',
  'power',
  'ceph-flags',
  'host-updates',
] as const
export type ProxmoxFeature = (typeof PROXMOX_FEATURES)[number]

export type AccessPath = '/' | '/nodes' | '/vms' | '/storage'

export type Need = {
  readonly path: AccessPath
  /** One of these is enough; the first is the one to grant. */
  readonly anyOf: readonly string[]
  /** Below it, too: a token without that sees only a part. */
  readonly below: boolean
  /** The first major version of Proxmox VE that asks for it, and the first that no longer does. */
  readonly from?: number
  readonly until?: number
}

type Feature = { readonly means: string; readonly needs: readonly Need[] }

/**
 * From the `permissions` of each call in the sources of 7.4, 8.4 and 9.2 (pve-manager, qemu-server and pve-ha-manager,
 * PVE/API2). A privilege that a version does not know makes the whole `pveum` command fail: with 9.0 VM.Monitor went, and
 * VM.GuestAgent.* and VM.Replicate came (pve-access-control, PVE/AccessControl.pm).
 */
export const FEATURES: Readonly<Record<ProxmoxFeature, Feature>> = {
  views: {
    means: 'nodes, quorum, HA, guests, storage, backups and replication',
    needs: [
      { path: '/', anyOf: ['Sys.Audit'], below: false },
      { path: '/nodes', anyOf: ['Sys.Audit'], below: true },
      { path: '/vms', anyOf: ['VM.Audit'], below: true },
      { path: '/storage', anyOf: ['Datastore.Audit'], below: true },
    ],
  },
  agent: {
    means: 'addresses of guests from their agent, to find the guest that runs the watchdog',
    needs: [
      { path: '/vms', anyOf: ['VM.GuestAgent.Audit', 'VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  journals: {
    means: 'journals: why a node rebooted, the fence countdown, the watchdog audit',
    needs: [{ path: '/nodes', anyOf: ['Sys.Syslog'], below: true }],
  },
  updates: {
    means: 'the list of pending updates, which Proxmox shows only with Sys.Modify',
    needs: [{ path: '/nodes', anyOf: ['Sys.Modify'], below: true }],
  },
  'start-missed': {
    means: 'starting guests that did not start after a boot',
    needs: [{ path: '/vms', anyOf: ['VM.PowerMgmt'], below: true }],
  },
  'guest-resets': {
    means: 'reading files in VMs, to see whether their watchdog is fed and has reset them',
    needs: [
      { path: '/vms', anyOf: ['VM.GuestAgent.FileRead', 'VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  'guest-watchdog': {
    means: 'adding watchdogs to VMs, and running commands as root in VMs to set them up and test them',
    needs: [
      { path: '/vms', anyOf: ['VM.Config.HWType'], below: true },
      { path: '/vms', anyOf: ['VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  'guest-recover': {
    means: 'pinging guest agents and resetting hung VMs',
    needs: [
      { path: '/vms', anyOf: ['VM.PowerMgmt'], below: true },
      { path: '/vms', anyOf: ['VM.GuestAgent.Audit', 'VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  'node-watchdog': {
    means: 'disarming and arming HA',
    needs: [{ path: '/', anyOf: ['Sys.Console'], below: false }],
  },
  power: {
    means:
      'shutting guests and nodes down in order on battery, with HA disarmed meanwhile, waking nodes again, and then running replication at once',
    needs: [
      { path: '/nodes', anyOf: ['Sys.PowerMgmt'], below: true },
      { path: '/vms', anyOf: ['VM.PowerMgmt'], below: true },
      { path: '/', anyOf: ['Sys.Console'], below: false },
      { path: '/vms', anyOf: ['VM.Replicate'], below: true, from: 9 },
      { path: '/storage', anyOf: ['Datastore.Allocate'], below: false, until: 9 },
    ],
  },
  'host-updates': {
    means: 'migrating guests, or shutting them down and starting them, while their host is updated',
    needs: [
      { path: '/vms', anyOf: ['VM.Migrate'], below: true },
      { path: '/vms', anyOf: ['VM.PowerMgmt'], below: true },
    ],
  },
  'ceph-flags': {
    means: 'setting Ceph flags before the nodes are shut down',
    needs: [{ path: '/', anyOf: ['Sys.Modify'], below: false }],
  },
}

/** The newest major version that is known: taken where nobody reports it. */
const LATEST = 9

/** What a major version of Proxmox VE asks for. */
export function needsOf(feature: ProxmoxFeature, major = LATEST): readonly Need[] {
  return FEATURES[feature].needs.filter(
    ({ from = 0, until = Number.POSITIVE_INFINITY }) => major >= from && major < until,
  )
}

/** Of a cluster whose nodes have these versions, such as `9.2.11` or `pve-manager/8.4.1/...`: the oldest counts. */
export function majorOf(versions: readonly (string | undefined)[]): number {
  const known = versions.flatMap((version) => /(?:^|\/)(\d+)\./.exec(version ?? '')?.[1] ?? [])
  return known.length === 0 ? LATEST : Math.min(...known.map(Number))
}

export function isFeature(name: string): name is ProxmoxFeature {
  return Object.hasOwn(FEATURES, name)
}
