import { NOT_A_NODE } from '../core/state/policy.ts'
import type { UpsPolicy } from '../core/state/ups-policy.ts'
import { exactTypeChecker } from './exactly.ts'
import type { ParsedFile } from './schema/configuration.ts'
import { stageSchema } from './schema/ups.ts'

export type UpsConfiguration = Readonly<NonNullable<ReturnType<typeof resolveUps>>>

/** Returns the UPS connection settings and the power failure policy, or undefined if no UPS is configured. */
export function resolveUps(parsed: ParsedFile) {
  const { units, hosts, primary, stages = [], pollMs, ...plan } = parsed.ups
  if (units.length === 0) return undefined
  const logins = hosts.flatMap(({ host, ssh }) =>
    ssh ? [{ host, ...ssh, sudo: ssh.sudo ?? ssh.user !== 'root' }] : [],
  )
  const ignoredMethods = hosts.flatMap((entry) => {
    const usable = listShutdownMethods(parsed, entry)
    return (entry.shutdownBy ?? []).flatMap((method) => (usable.includes(method) ? [] : [{ host: entry.host, method }]))
  })
  // Stages that the owner has written keep their times.
  const staysUpByDefault = plan.stayUp === undefined && stages.length === 0
  return {
    ...(logins.length === 0 ? {} : { logins }),
    /** The entries of `shutdownBy` for which nothing is configured. The policy does not contain them. */
    ...(ignoredMethods.length === 0 ? {} : { ignoredMethods }),
    /** Set if `policy.stayUp` is true although the file does not say so. */
    ...(staysUpByDefault && { staysUpByDefault }),
    units: units.map(({ deadMs, nominalWatts, login, ...connection }) => ({ ...connection, ...login })),
    pollMs,
    policy: exactTypeChecker<UpsPolicy>()({
      units: units.map(({ server, port, upsName, login, tls, ...unit }) => unit),
      hosts: hosts.map((entry) => resolvePoweredHost(parsed, entry)),
      stages: stages.length === 0 ? defaultStages(hosts, primary) : stages,
      ...plan,
      ...(staysUpByDefault && { stayUp: true }),
    }),
  }
}

/** Returns the default stages, which shut down the secondary hosts after 5 minutes and the primary hosts after 15. */
function defaultStages(poweredHosts: ParsedFile['ups']['hosts'], primary: readonly string[]) {
  const names = poweredHosts.map(({ host }) => host)
  const primaries = primary.length > 0 ? primary : names.slice(0, 1)
  const secondaries = names.filter((name) => !primaries.includes(name))
  return [
    { name: 'secondaries', after: '5m', hosts: secondaries },
    { name: 'last', after: '15m', hosts: primaries },
  ]
    .filter(({ hosts }) => hosts.length > 0)
    .map((stage) => stageSchema.parse(stage))
}

/** Returns the shutdown methods for which a host has the necessary settings. */
function listShutdownMethods(parsed: ParsedFile, entry: ParsedFile['ups']['hosts'][number]): ('api' | 'ssh')[] {
  const host = parsed.hosts.find(({ name }) => name === entry.host)
  const proxmox = parsed.proxmox.find(({ cluster }) => cluster === host?.cluster && host.node !== NOT_A_NODE)
  return [
    ...(proxmox === undefined ? [] : (['api'] as const)),
    ...((entry.ssh ?? proxmox?.ssh) === undefined ? [] : (['ssh'] as const)),
  ]
}

/**
 * Fills in a host's default shutdown and start methods. The defaults depend on what is configured for the host: Proxmox
 * API access, SSH access, a MAC address and outlets.
 */
function resolvePoweredHost(parsed: ParsedFile, entry: ParsedFile['ups']['hosts'][number]) {
  const host = parsed.hosts.find(({ name }) => name === entry.host)
  const proxmox = parsed.proxmox.find(({ cluster }) => cluster === host?.cluster)
  const usable = listShutdownMethods(parsed, entry)
  const { ssh, shutdownBy = ssh === undefined ? usable : (['ssh'] as const), ...rest } = entry
  const canWake = proxmox !== undefined || (entry.mac ?? host?.wakeOnLan) !== undefined
  const startMethods = [
    'firmware' as const,
    ...(canWake ? (['wake'] as const) : []),
    ...((host?.power.length ?? 0) > 0 ? (['outlet'] as const) : []),
  ]
  return {
    ...rest,
    ...(ssh === undefined ? {} : { hasOwnSsh: true }),
    shutdownBy: shutdownBy.filter((method) => usable.includes(method)),
    ...(entry.startBy === undefined ? {} : { hasOwnStartBy: true }),
    startBy: entry.startBy ?? startMethods,
  }
}
