import { join } from 'node:path'
import type { ProxmoxSettings } from '../../clients/proxmox/settings.ts'
import { type SshSettings, toForcedCommand } from '../../clients/ssh/settings.ts'
import { toApplicationPolicy } from '../../config/applications.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { ProxmoxConfiguration } from '../../config/proxmox.ts'
import { type ProxmoxFeature, withHaFeature } from '../../core/audit/access/features.ts'

/** The configuration of one Proxmox cluster. */
export type ConfiguredCluster = {
  readonly settings: ProxmoxSettings
  /** The features that are enabled for the cluster. They always include `views`. */
  readonly features: readonly ProxmoxFeature[]
  /** The SSH settings, if the watchdog may log in to the nodes. */
  readonly ssh?: SshSettings
}

/** The host keys of nodes are stored in this file in the state directory. A changed key is rejected. */
export const KNOWN_HOSTS_FILE = 'known_hosts'

/** Returns the clusters in the order of the configuration. */
export function configuredClusters(configuration: Configuration): readonly ConfiguredCluster[] {
  return configuration.proxmox.map((entry) => ({
    settings: toClusterSettings(entry),
    features: [
      ...withHaFeature(enabledFeatures(entry, usesApiShutdown(entry, configuration)), entry.endpoints.length > 1),
      ...serviceFeatures(configuration),
      ...applicationFeatures(entry, configuration),
      ...buttonFeatures(configuration),
      ...hostUpdateFeatures(entry, configuration),
    ],
    ...(entry.ssh === undefined ? {} : { ssh: buildSshSettings(entry, entry.ssh, configuration) }),
  }))
}

function toClusterSettings({
  cluster,
  endpoints,
  auth,
  tls,
  pollMs,
  timeoutMs,
}: ProxmoxConfiguration): ProxmoxSettings {
  return { cluster, endpoints, auth, tls, pollMs, timeoutMs }
}

/** Reports whether the UPS settings use the Proxmox API to shut down any of the cluster's hosts. */
function usesApiShutdown({ cluster }: ProxmoxConfiguration, { hosts, ups }: Configuration): boolean {
  const names = hosts.filter((host) => host.cluster === cluster).map(({ name }) => name)
  return ups?.policy.hosts.some(({ host, shutdownBy }) => names.includes(host) && shutdownBy.includes('api')) === true
}

function enabledFeatures(
  { journals, startMissed, restart, agentPrivileges = true, watchdogPrivileges, recover, ssh }: ProxmoxConfiguration,
  needsPowerControl: boolean,
): ProxmoxFeature[] {
  return [
    'views',
    ...(agentPrivileges ? (['agent'] as const) : []),
    ...(journals ? (['journals'] as const) : []),
    ...(startMissed ? (['start-missed'] as const) : []),
    ...(restart ? (['guest-restart'] as const) : []),
    ...(watchdogPrivileges === 'none' ? [] : (['guest-resets'] as const)),
    ...(watchdogPrivileges === 'manage' ? (['guest-watchdog'] as const) : []),
    ...(recover ? (['guest-recover'] as const) : []),
    ...(ssh === undefined ? [] : (['node-watchdog'] as const)),
    ...(needsPowerControl ? (['power'] as const) : []),
  ]
}

/** Sys.Modify can change a node's network, so the full list of updates comes only with a repair that needs it anyway. */
function serviceFeatures({ recovery }: Configuration): ProxmoxFeature[] {
  return recovery.startFailedServices === true ? ['updates', 'start-services'] : []
}

function applicationFeatures({ cluster }: ProxmoxConfiguration, { applications }: Configuration): ProxmoxFeature[] {
  const { guests } = toApplicationPolicy(applications, cluster)
  return [...guests.values()].some(({ mayRestart }) => mayRestart) ? ['app-restart'] : []
}

function buttonFeatures({ alerting }: Configuration): ProxmoxFeature[] {
  return alerting.channels.some(({ buttons }) => buttons === 'repair') ? ['repair-buttons'] : []
}

function hostUpdateFeatures({ cluster }: ProxmoxConfiguration, { hosts, updates }: Configuration): ProxmoxFeature[] {
  return hosts.some((host) => host.cluster === cluster && updates?.hosts.includes(host.name)) ? ['host-updates'] : []
}

/** Returns the SSH settings of a cluster, with the addresses of its configured hosts. */
function buildSshSettings(
  { cluster }: ProxmoxConfiguration,
  ssh: NonNullable<ProxmoxConfiguration['ssh']>,
  { hosts, stateDirectory, ups }: Configuration,
): SshSettings {
  const nodes = hosts.filter((host) => host.cluster === cluster)
  // A NAS can be listed in a cluster, and its restrictions then apply to the cluster's login as the same user too.
  const ownLogins = ups?.logins?.filter(({ user }) => user === ssh.user) ?? []
  return {
    ...ssh,
    forcedCommands: Object.fromEntries(ownLogins.map((login) => [login.host, toForcedCommand(login.forcedCommand)])),
    knownHostsFile: join(stateDirectory, KNOWN_HOSTS_FILE),
    addresses: Object.fromEntries(nodes.map(({ name, address }) => [name, address])),
  }
}
