import { CHECKS, collectDeclarations } from '../../checks/catalog.ts'
import { type Feature, type RequiredPrivilege, SECTION_TABLE } from '../../cluster/sections.ts'

/** The features that use the Proxmox API. The configuration determines which of them are enabled. */
export const PROXMOX_FEATURES = [
  'views',
  'agent',
  'journals',
  'updates',
  'start-services',
  'start-missed',
  'guest-restart',
  'ha-errors',
  'guest-resets',
  'guest-watchdog',
  'guest-recover',
  'app-restart',
  'repair-buttons',
  'node-watchdog',
  'power',
  'ceph-flags',
  'host-updates',
] as const
export type ProxmoxFeature = (typeof PROXMOX_FEATURES)[number]

/**
 * The privileges that each feature needs. They are taken from the `permissions` of each API call in Proxmox VE 7.4, 8.4
 * and 9.2 (PVE/API2 in pve-manager, qemu-server and pve-ha-manager).
 *
 * Some entries are limited to certain versions, because `pveum` rejects a command that names an unknown privilege.
 * Version 9.0 removed VM.Monitor and added VM.GuestAgent.* and VM.Replicate (pve-access-control, PVE/AccessControl.pm).
 */
export const FEATURES: Readonly<Record<ProxmoxFeature, Feature>> = {
  views: {
    means: 'nodes, quorum, HA, guests, storage, backups and replication',
    needs: listCheckPrivileges(),
  },
  agent: {
    means: 'guest agents, used to check the disks in VMs and to find the guest that runs the watchdog',
    needs: [
      { path: '/vms', anyOf: ['VM.GuestAgent.Audit', 'VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  journals: {
    means: 'node journals, used to explain reboots, detect imminent fencing and audit watchdog devices',
    needs: [{ path: '/nodes', anyOf: ['Sys.Syslog'], below: true }],
  },
  updates: {
    means: 'the pending updates of all packages instead of only Proxmox’s own',
    needs: [{ path: '/nodes', anyOf: ['Sys.Modify'], below: true }],
  },
  'start-services': {
    means: 'starting Proxmox’s services after they have failed',
    needs: [{ path: '/nodes', anyOf: ['Sys.Modify'], below: true }],
  },
  'start-missed': {
    means: 'starting guests that did not start after a boot',
    needs: [{ path: '/vms', anyOf: ['VM.PowerMgmt'], below: true }],
  },
  'guest-restart': {
    means: 'starting and resuming guests that were running before a failure',
    needs: [{ path: '/vms', anyOf: ['VM.PowerMgmt'], below: true }],
  },
  'ha-errors': {
    means: 'taking guests out of HA’s error state',
    needs: [{ path: '/', anyOf: ['Sys.Console'], below: false }],
  },
  'guest-resets': {
    means: 'reading files in VMs, to check that their watchdog devices are fed and to detect resets',
    needs: [
      { path: '/vms', anyOf: ['VM.GuestAgent.FileRead', 'VM.GuestAgent.Unrestricted'], below: true, from: 9 },
      { path: '/vms', anyOf: ['VM.Monitor'], below: true, until: 9 },
    ],
  },
  'guest-watchdog': {
    means: 'adding watchdog devices to VMs, and running commands as root in the VMs to set up and test the devices',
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
  'app-restart': {
    means: 'rebooting guests whose applications are down',
    needs: [{ path: '/vms', anyOf: ['VM.PowerMgmt'], below: true }],
  },
  'repair-buttons': {
    means: 'starting, resuming, restarting and resetting guests with the buttons of a ring',
    needs: [{ path: '/vms', anyOf: ['VM.PowerMgmt'], below: true }],
  },
  'node-watchdog': {
    means: 'disarming and arming HA',
    needs: [{ path: '/', anyOf: ['Sys.Console'], below: false }],
  },
  power: {
    means:
      'disarming HA and shutting down guests and nodes in order during a power failure, then waking the nodes and starting replication',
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

/** Adds `ha-errors` if guests are restarted and HA can be in use. Its privilege is too powerful to demand elsewhere. */
export function withHaFeature(features: readonly ProxmoxFeature[], mayUseHa: boolean): readonly ProxmoxFeature[] {
  const isMissing = mayUseHa && features.includes('guest-restart') && !features.includes('ha-errors')
  return isMissing ? [...features, 'ha-errors'] : features
}

/** The newest known major version, which is assumed if no node reports its version. */
const LATEST_MAJOR_VERSION = 9

/** Returns the privileges that a feature needs on a major version of Proxmox VE. */
export function getRequiredPrivileges(
  feature: ProxmoxFeature,
  major = LATEST_MAJOR_VERSION,
): readonly RequiredPrivilege[] {
  return FEATURES[feature].needs.filter(
    ({ from = 0, until = Number.POSITIVE_INFINITY }) => major >= from && major < until,
  )
}

export const ROOT_IN_VMS_WARNING =
  'Before Proxmox VE 9, VM.Monitor lets the token run any command as root in every VM that has a guest agent.'

/** Returns those of `features` that need VM.Monitor. */
export function listVmMonitorFeatures(features: readonly ProxmoxFeature[], major: number): readonly ProxmoxFeature[] {
  return features.filter((name) => getRequiredPrivileges(name, major).some(({ anyOf }) => anyOf.includes('VM.Monitor')))
}

/** Returns the oldest major version among version strings such as `9.2.11` or `pve-manager/8.4.1/...`. */
export function oldestMajorVersion(versions: readonly (string | undefined)[]): number {
  const majorVersions = versions.flatMap((version) => /(?:^|\/)(\d+)\./.exec(version ?? '')?.[1] ?? [])
  return majorVersions.length === 0 ? LATEST_MAJOR_VERSION : Math.min(...majorVersions.map(Number))
}

export function isFeature(name: string): name is ProxmoxFeature {
  return Object.hasOwn(FEATURES, name)
}

/** Returns the privileges needed to poll the cluster state and run the cluster checks, without duplicates. */
function listCheckPrivileges(): readonly RequiredPrivilege[] {
  const readings = [...Object.values(SECTION_TABLE), ...collectDeclarations(CHECKS.cluster, (check) => check.readings)]
  const needs = readings.flatMap((reading) => reading.requiredPrivileges)
  return [...new Map(needs.map((need) => [`${need.path} ${need.anyOf} ${need.from} ${need.until}`, need])).values()]
}

/** Bridges and mapped devices are hidden without these privileges, but no request fails. */
const FAILOVER_DETAILS: Feature = {
  means: 'bridges and mapped devices, used to predict whether HA can restart a guest',
  needs: [
    { path: '/', anyOf: ['SDN.Audit'], below: false },
    { path: '/', anyOf: ['Mapping.Audit'], below: false, from: 8 },
  ],
}

/** Returns the enabled features whose privileges no check demands. A check reports it if its own request is refused. */
export function listOptionalFeatures(enabled: readonly ProxmoxFeature[]): readonly Feature[] {
  const setsCephFlags = enabled.includes('power') || enabled.includes('host-updates')
  return [
    ...enabled.filter((name) => name !== 'views' && name !== 'journals').map((name) => FEATURES[name]),
    ...(setsCephFlags ? [FEATURES['ceph-flags']] : []),
    FAILOVER_DETAILS,
  ]
}
